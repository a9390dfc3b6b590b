package redisapi

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestClientListDescribesAndFilters(t *testing.T) {
	withRedis(t, func(n *node) {
		c, subscriber, queuer := n.dial(), n.dial(), n.dial()
		subscriber.say("ssubscribe a", "*3 …")
		queuer.say("auth 'a b' secret; client setinfo LIB-NAME lib; multi; get a", "+OK +OK +OK +QUEUED")
		c.hear(time.Minute, "")
		c.say("client info", "$… id=1 addr=pipe … idle=0 flags=N … multi=-1 … cmd=client|info "+
			"user=default redir=-1 resp=2 lib-name= lib-ver=")
		c.say("client list type pubsub", "$2… id=2 … idle=61 flags=P db=0 sub=0 psub=0 ssub=1 …")
		c.say("client list id 3 9", "$2… id=3 … flags=x … multi=1 … cmd=get user=a_b … lib-name=lib …")
		c.say("client list type normal", "$… id=1 …\nid=3 …")
		c.say("client list type replica; client list id 9", "$0  $0")
		c.say("client list type x; client list id x; client list x; client setinfo x y",
			"-ERR Unknown client type 'x' -ERR Invalid client ID -ERR syntax error -ERR Unrecognized …")
	})
}

func TestClientKillNeedsAllFiltersToMatch(t *testing.T) {
	withRedis(t, func(n *node) {
		c, subscriber, ann := n.dial(), n.dial(), n.dial()
		subscriber.say("subscribe a", "*3 …")
		ann.say("auth ann secret; blpop q 0", "+OK")
		c.say("client kill user ann type pubsub; client kill addr a:1; client kill laddr a:1; "+
			"client kill maxage 60; client kill id 1; client kill a:1", ":0 :0 :0 :0 :0 -ERR No such client")
		c.say("client kill id 0; client kill id 2 skipme; client kill id 2 skipme x; client kill a b",
			"-ERR client-id should be greater than 0 -ERR syntax error -ERR syntax error -ERR syntax error")
		c.say("client kill user ann; client kill user ann; client list id 3", ":1 :0 $0")
		ann.hear(time.Minute, "EOF")
		subscriber.hear(time.Minute, "")
		young := n.dial()
		young.say("ping", "+PONG")
		c.say("client kill maxage 60 laddr pipe", ":1")
		subscriber.hear(time.Second, "EOF")
		c.say("client kill type normal skipme no; ping", ":2 EOF")
		young.hear(time.Second, "EOF")
		n.dial().say("client kill pipe", "+OK EOF")
	})
}

func TestClientReportsItsTracking(t *testing.T) {
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		other.say("client tracking on optin; client caching yes; client trackinginfo",
			"+OK +OK *6 $5 flags *3 $2 on $5 optin $11 caching-yes $8 redirect :0 $8 prefixes *0")
		c.say("client getredir; client trackinginfo",
			":-1 *6 $5 flags *1 $3 off $8 redirect :-1 $8 prefixes *0")
		c.say("client tracking on bcast prefix p redirect 2; client getredir; client kill id 2",
			"+OK :2 :1")
		c.say("client trackinginfo", "… $5 bcast $15 broken_redirect $8 redirect :2 $8 prefixes *1 $1 p")
	})
}

func TestSlowLogKeepsTheNewestSlowCommands(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("client setname me; set quick 1; blpop q 0.1; slowlog len", "+OK +OK *-1 :0")
		n.late.Store(25)
		c.say("SET slow 1", "+OK")
		c.say("slowlog get", "*1 *6 :0 :946684800 :25000 *3 $3 SET $4 slow $1 1 $4 pipe $2 me")
		c.say("config set slowlog-log-slower-than 0 slowlog-max-len 2; auth secret; hello 2 auth a b",
			"+OK +OK *14 …")
		c.say("slowlog get 1", "*1 *6 :1 … $6 config …")
		c.say("get a; get b; get c; slowlog get -1", "$-1 $-1 $-1 *2 *6 :5 … $1 c … *6 :4 … $1 b …")
		c.say("del "+strings.Repeat("k", 130)+strings.Repeat(" k", 40)+"; slowlog get 1",
			":0 *1 … *32 $3 del $146 k…k... (2 more bytes) … $23 ... (11 more arguments) $4 pipe $2 me")
		c.say("config set slowlog-log-slower-than -1 slowlog-max-len 1; slowlog len; slowlog reset; "+
			"slowlog len", "+OK :1 +OK :0")
		c.say("config set slowlog-log-slower-than 5 slowlog-max-len 10001; config get slowlog*",
			"-ERR … between 0 and 10000 inclusive *4 $23 slowlog-log-slower-than $2 -1 $15 … $1 1")
		c.say("slowlog get -2", "-ERR count should be greater than or equal to -1")
	})
}

func TestShardedChannelsAreApartFromOthers(t *testing.T) {
	for _, language := range []uint32{6, scripting.NewestLanguage} { // without and with shared counts
		source := scripting.NewestRedis()
		if language == 6 {
			source = firstRedis(t)
		}
		with(t, source, language, func(n *node) {
			c, sharded, plain := n.dial(), n.dial(), n.dial()
			plain.say("subscribe a; psubscribe *", "*3 … :1 *3 … :2")
			sharded.say("subscribe x; ssubscribe a b", "*3 … :1 *3 $10 ssubscribe $1 a :1 *3 … $1 b :2")
			c.say("spublish a 1; publish a 2; multi; spublish b 3; exec", ":1 :2 +OK +QUEUED *1 :1")
			sharded.hear(time.Second, "*3 $8 smessage $1 a $1 1 *3 $8 smessage $1 b $1 3")
			plain.hear(time.Second, "*3 $7 message $1 a $1 2 *4 $8 pmessage $1 * $1 a $1 2")
			c.say("pubsub channels; pubsub shardchannels; pubsub shardchannels b*; pubsub shardnumsub a x",
				"*2 $1 a $1 x *2 $1 a $1 b *1 $1 b *4 $1 a :1 $1 x :0")
			sharded.say("unsubscribe; get k", "*3 $11 unsubscribe $1 x :0 -ERR Can't execute 'get'…")
			sharded.say("sunsubscribe; get k", "*3 $12 sunsubscribe $1 a :1 *3 … $1 b :0 $-1")
			c.say("spublish a 4; spublish a", ":0 -ERR wrong number of arguments for 'spublish' command")
			c.say("ssubscribe "+strings.Repeat("a", 247), "-ERR a channel has 247 bytes, at most 246")
		})
	}
}

func TestMonitorSeesCommandsWithoutPasswords(t *testing.T) {
	withRedis(t, func(n *node) {
		c, monitor := n.dial(), n.dial()
		monitor.say("monitor", "+OK")
		c.say(`auth secret; nope secret; config set requirepass secret; select 2`, "+OK -ERR … +OK")
		_, _ = io.WriteString(c, array("SET", "k", "a\"\r\n\xff"))
		c.hear(time.Second, "+OK")
		monitor.hear(time.Second, `+946684800.500000 [0 pipe] "select" "2" `+
			`+946684801.000000 [2 pipe] "SET" "k" "a\"\r\n\xff"`)
		_, _ = io.WriteString(c, array("set", "k", strings.Repeat("v", 2*maxMonitoredBytes)))
		c.hear(time.Second, "+OK")
		monitor.hear(time.Second, `+… "set" "k" "v…v" "..."`)
		monitor.say("reset", "+RESET")
		c.say("ping", "+PONG")
		monitor.hear(time.Second, "")
	})
}

// revoking is a guard that allows everything until it is set.
type revoking struct {
	core.Guard
	atomic.Bool
}

func (g *revoking) Authorize(context.Context, core.Action) error {
	if g.Load() {
		return &core.Failure{Code: core.CodeForbidden, Message: "no"}
	}
	return nil
}

func TestMonitorEndsWithItsRight(t *testing.T) {
	withRedis(t, func(n *node) {
		g := new(revoking)
		n.server.guard = g
		monitor := n.dial()
		monitor.say("monitor", "+OK")
		monitor.hear(time.Minute, "")
		g.Store(true)
		monitor.hear(2*monitorCheck, "EOF")
		n.dial().say("monitor; slowlog get", "-NOPERM no -NOPERM no")
	})
}

func TestProbesAreAnswered(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("role; lastsave; wait 1 0; wait 1 -1", "*3 $6 master :0 *0 :946684800 :0 -ERR timeout …")
		c.say("acl whoami; auth ann secret; acl whoami", "$7 default +OK $3 ann")
		c.say("module list; function list; latency latest; latency history command", "*0 *0 *0 *0")
		c.say("set k abcd; substr k 1 2; config get maxclients", "+OK $2 bc *2 $10 maxclients …")
	})
}

func TestNewerCommandsHideNoFunctionOfAMachine(t *testing.T) {
	script := func(rest string) scripting.Source {
		return scripting.Source{Name: "x.lua", Text: []byte(`return { name = "x", ` + rest + ` }`)}
	}
	with(t, script(`version = 1, commands = { wait = function() return 7 end }`),
		scripting.NewestLanguage, func(n *node) {
			c := n.dial()
			c.say("WAIT; role; spublish a b", ":7 *3 … -ERR unknown command 'spublish'…")
			n.push(script(`version = 2, commands = { role = function() return "boss" end }`))
			c.say("role; wait 0 0", "$4 boss :0")
		})
}
