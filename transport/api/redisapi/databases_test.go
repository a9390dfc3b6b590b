package redisapi

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestEachConnectionSelectsADatabase(t *testing.T) {
	withRedis(t, func(n *node) {
		a, b := n.dial(), n.dial()
		a.say("set k 0; select 3; get k; set k 3; select 16; get k", "+OK +OK $-1 +OK -ERR DB … $1 3")
		b.say("get k; config get databases", "$1 0 *2 $9 databases $2 16")
		a.say("client info", "$… db=3 …")
		a.say("multi; select 0; get k; discard; get k", "+OK +QUEUED +QUEUED +OK $1 3")
		b.say("multi; get k; select 3; select x; get k; exec; get k",
			"+OK … *4 $1 0 +OK -ERR value is not an integer or out of range $1 3 $1 3")
		b.say(`eval_ro "redis.call('select', 0) return redis.call('get', 'k')" 0; get k`, "$1 0 $1 3")
		a.say("flushdb; dbsize; reset; keys *", "+OK :0 +RESET *1 $1 k")
	})
}

func TestFirstVersionHasOneDatabase(t *testing.T) {
	for _, language := range []uint32{6, 7} {
		with(t, firstRedis(t), language, func(n *node) {
			c := n.dial()
			c.say("select 0; select 1", "+OK -ERR DB index is out of range")
			c.say("config get databases", "*2 $9 databases $1 1")
			c.say("config set notify-keyspace-events KEA", "-ERR … needs version 2 of the machine redis")
			c.say("watch k; multi; set k 1; exec", "+OK +OK +QUEUED *1 +OK")
		})
	}
}

func TestRollbackTakesTheDatabasesAway(t *testing.T) {
	const outOfRange = "-ERR DB index is out of range"
	for first, want := range map[string]string{
		"get k; set k 1":           outOfRange + " " + outOfRange,
		"multi; set k 1; exec":     "+OK +QUEUED " + outOfRange,
		"select 2":                 outOfRange,
		"config get notify*":       "*2 $22 notify-keyspace-events $0",
		"select 0; set k 1; del k": "+OK +OK :1",
	} {
		with(t, firstRedis(t), 12, func(n *node) {
			n.push(fifthRedis())
			c := n.dial()
			c.say("select 1; get k", "+OK $-1")
			n.replace(scripting.EncodeRollback)
			c.say(first, want)
		})
	}
}

func TestBroadcastHasOnlyKeysOfClients(t *testing.T) {
	withRedis(t, func(n *node) {
		const invalidate = ">2 $10 invalidate *1 $1 k"
		c, other := n.dial(), n.dial()
		c.say("hello 3; client tracking on bcast", "%7 … +OK")
		other.say("select 1; set k 1", "+OK +OK")
		c.hear(time.Second, invalidate)
		other.say("swapdb 1 2", "+OK")
		c.hear(time.Second, invalidate+" "+invalidate)
	})
}

func TestBlockedClientsWaitInTheirDatabase(t *testing.T) {
	withRedis(t, func(n *node) {
		a, b, c := n.dial(), n.dial(), n.dial()
		a.say("blpop l 0", "")
		b.say("select 1; blpop l 0", "+OK")
		c.say("select 2; rpush l x; move l 1", "+OK :1 :1")
		b.hear(time.Second, "*2 $1 l $1 x")
		a.hear(time.Second, "")
		c.say("rpush l y; swapdb 0 2", ":1 +OK")
		a.hear(time.Second, "*2 $1 l $1 y")
	})
}

func TestTrackingCoversAllDatabases(t *testing.T) {
	withRedis(t, func(n *node) {
		c, long := n.dial(), strings.Repeat("k", 5000)
		c.say("hello 3; select 1; client tracking on", "%7 … +OK +OK")
		c.say("get k; set k 1", "_ +OK >2 $10 invalidate *1 $1 k")
		c.say("get "+long, "_")
		c.say("set "+long+" 1", "+OK >2 $10 invalidate _")
	})
}

func TestWatchSeesKeysThatHaveGoneAgain(t *testing.T) {
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		for between, want := range map[string]string{
			"set k 1; del k": "*-1", "set k 1 px 100": "*-1", "rpush k a; lpop k": "*-1",
			"set k 1; flushall": "*-1", "set j 1 px 100; rename j k": "*-1", "set k 1; move k 2": "*-1",
			"set j 1; del j; del k; flushall": "*0", "select 1; set k 1; del k; select 0": "*0",
		} {
			c.say("flushall; set k 0; del k; watch k; select 5", "+OK +OK :1 +OK +OK")
			other.say(between, "…")
			other.say("set tick 1", "+OK") // which removes what has expired
			c.say("multi; exec; select 0", "+OK "+want+" +OK")
		}
	})
}

func TestKeyspaceNotificationsAreOffUntilTheyAreSet(t *testing.T) {
	withRedis(t, func(n *node) {
		c, listener := n.dial(), n.dial()
		listener.say("psubscribe __key*", "*3 …")
		c.say("select 2; set a 1; config set notify-keyspace-events KQ", "+OK +OK -ERR …")
		c.say("config set notify-keyspace-events KA; config get notify*", "+OK *2 … $2 AK")
		listener.hear(time.Second, "")
		c.say("del a", ":1")
		listener.hear(time.Second, "*4 $8 pmessage $6 __key* $16 __keyspace@2__:a $3 del")
	})
}
