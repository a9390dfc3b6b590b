package redisapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

func TestClientsThatWaitAtTheirNodeAreServedInOrder(t *testing.T) {
	withSecondRedis(t, func(n *node) {
		c := n.dial()
		c.say("del l", ":0")
		var workers []peer
		for i := range 9 {
			workers = append(workers, n.dial())
			workers[i].say("blpop other l 0; ping", "")
		}
		_ = workers[0].Close()
		workers[1].say("echo late", "")
		before := n.entries.Load()
		c.hear(time.Minute, "")
		c.say("rpush l a b", ":2")
		workers[1].hear(time.Second, "*2 $1 l $1 a +PONG $4 late")
		workers[2].hear(time.Second, "*2 $1 l $1 b +PONG")
		if got := n.entries.Load() - before; got != 4 {
			t.Errorf("got %d entries, want a push, two pops and one that waits again", got)
		}
		c.say("info clients; rpush x c; rename x other", "… blocked_clients:6  :1 +OK")
		workers[3].hear(time.Second, "*2 $5 other $1 c +PONG")
	})
}

func TestBlockingEnds(t *testing.T) {
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		c.say("incr n; bzpopmin z 2", ":1")
		c.hear(time.Second, "")
		c.hear(time.Second, "*-1")
		c.say("blmove a b left left 0", "")
		other.say("client unblock 1 error; client unblock 2", ":1 :0")
		c.hear(time.Second, "-UNBLOCKED …")
		c.say(`eval "return redis.call('blpop', 'l', 0)" 0; blpop l 0`, "-ERR … not allowed from …")
		other.say("client list; client kill id 1", "$…flags=b… :1")
		c.hear(time.Second, "EOF")
	})
}

func TestEventBeforeTheWaiterIsListedWakesIt(t *testing.T) {
	withRedis(t, func(n *node) {
		for _, isFollowed := range []bool{false, true} {
			topic, c := fmt.Sprint(isFollowed), n.dial()
			index := n.Status().Groups[0].AppliedIndex + 1 // that opens the session of c
			c.say("publish "+topic+" x; subscribe other", ":0 *3 …")
			late, w := newConn(n.server, nil, 0), &waiter{turn: make(chan struct{}, 1)}
			late.ranAfter = index
			if err := late.enlist(w, []string{topic}, index); err != nil || len(w.turn) != 1 {
				t.Errorf("followed %v: got %v and %d turns, want one", isFollowed, err, len(w.turn))
			}
			n.server.hub.remove(w)
			late.leaveFeeds()
		}
	})
}

// A session answers a repeated command with the first result, at the index of the repetition.
func TestPushBetweenTwoAttemptsWakesTheWaiter(t *testing.T) {
	for _, isFirstCall := range []bool{true, false} {
		withSecondRedis(t, func(n *node) {
			c, other := n.dial(), n.dial()
			c.say("del l", ":0")
			other.say("del l", ":0")
			if !isFirstCall {
				c.say("blpop l 0", "")
			}
			attempts := 0
			n.onCommand.Store(new(func(r *core.Request) {
				if !strings.Contains(strings.ToLower(string(r.Data)), "blpop") {
					return
				}
				switch attempts++; attempts {
				case 1:
					n.lose.Store(1)
				case 2:
					n.replace(func([32]byte) ([]byte, error) {
						return scripting.EncodeCall("rpush", "l", "job")
					})
				}
			}))
			if isFirstCall {
				c.say("blpop l 0", "*2 $1 l $3 job")
				return
			}
			other.say("rpush l taken; lpop l", ":1 $5 taken")
			c.hear(time.Second, "*2 $1 l $3 job")
		})
	}
}

func TestSubscriptions(t *testing.T) {
	withRedis(t, func(n *node) {
		c, two, three := n.dial(), n.dial(), n.dial()
		c.say("publish a early", ":0")
		two.say("subscribe a; ping; get k", "*3 $9 subscribe $1 a :1 *2 $4 pong $0  -ERR Can't execute…")
		three.say("hello 3; psubscribe *; get k", "%7 … >3 $10 psubscribe $1 * :1 _")
		c.say("rpush l x; publish a hi; pubsub numsub a; pubsub numpat", ":1 :2 *2 $1 a :1 :1")
		three.hear(time.Second, ">4 $8 pmessage $1 * $1 a $2 hi")
		two.say("unsubscribe; ping", "*3 $7 message $1 a $2 hi *3 $11 unsubscribe $1 a :0 +PONG")

		c.say(`eval "for i = 0, 65536 do redis.call('publish', 'a', 'x') end" 0`, "$-1")
		three.hear(time.Second, "EOF") // it would have missed a message
		two.say("ping", "+PONG")
	})
}

func TestCountedMessageArrivesBeforeTheEndOfItsSubscription(t *testing.T) {
	withRedis(t, func(n *node) {
		c, publisher := n.dial(), n.dial()
		c.say("subscribe a", "*3 $9 subscribe $1 a :1")
		n.lag.Store(2000)
		publisher.say("publish a x", ":1")
		c.say("unsubscribe a a", "")
		publisher.say("pubsub numsub a", "*2 $1 a :0")
		c.hear(time.Second, "*3 $7 message $1 a $1 x"+strings.Repeat(" *3 $11 unsubscribe $1 a :0", 2))
	})
}

func TestSubscribersAndWorkersWaitAsLongAsCommands(t *testing.T) {
	config := Config{Timeout: time.Minute}
	withConfig(t, config, scripting.NewestRedis(), scripting.NewestLanguage, func(n *node) {
		c, subscriber := n.dial(), n.dial()
		subscriber.say("subscribe news", "*3 …")
		worker := n.dial()
		worker.say("blpop l 0; set k 1", "")
		for range 2 { // outages do not add up
			n.Fail(&core.NotLeaderError{})
			subscriber.hear(50*time.Second, "")
			n.Fail(nil)
			c.say("publish news hi", ":…")
			subscriber.hear(time.Second, "*3 $7 message $4 news $2 hi")
		}
		worker.hear(time.Second, "")
		n.Fail(&core.NotLeaderError{})
		subscriber.hear(70*time.Second, "EOF")
		worker.hear(time.Second, "EOF")
		n.Fail(nil)
		c.say("get k", "$-1")
	})
}

func TestServerThatIsCutOffEndsItsConnections(t *testing.T) {
	for timeout, why := range map[time.Duration]error{
		0: api.CutOff("use another node"), time.Minute: api.ErrRemoved,
	} {
		config := Config{Timeout: timeout}
		withConfig(t, config, scripting.NewestRedis(), scripting.NewestLanguage, func(n *node) {
			c, waiting, subscriber, worker := n.dial(), n.dial(), n.dial(), n.dial()
			c.say("incr n", ":1")
			subscriber.say("subscribe news", "*3 …")
			worker.say("blpop l 0", "")
			n.Fail(&core.NotLeaderError{})
			waiting.say("incr n", "")
			n.Fail(fmt.Errorf("%w: %w", &core.NotLeaderError{}, why))
			c.say("incr n; ping; multi; incr n; exec", "-TRYAGAIN …another node +PONG +OK +QUEUED "+
				"-TRYAGAIN …another node EOF")
			subscriber.hear(api.AliveTime, "EOF")
			worker.hear(time.Second, "EOF")
			n.Fail(nil)
			waiting.hear(time.Second, ":2")
		})
	}
}

func TestLongTimeoutOutlastsTheLossOfTheQuorum(t *testing.T) {
	config := Config{Timeout: time.Minute}
	withConfig(t, config, scripting.NewestRedis(), scripting.NewestLanguage, func(n *node) {
		c, cutOff := n.dial(), fmt.Errorf("%w: %w", &core.NotLeaderError{}, api.ErrCutOff)
		n.Fail(cutOff)
		c.say("incr n", "")
		c.hear(30*time.Second, "")
		n.Fail(nil)
		c.hear(time.Second, ":1")
		n.Fail(cutOff)
		c.say("incr n", "")
		c.hear(time.Minute, "-TRYAGAIN … EOF")
	})
}

func TestTrackingReportsEveryChange(t *testing.T) {
	const invalidate = ">2 $10 invalidate "
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		c.say("hello 3; client tracking on optin", "%7 … +OK")
		for _, change := range []string{"hset h f 1", "hset h f 2", "expire h 9", "rename h g"} {
			c.say("client caching yes; multi; pttl h; hget h f; exec; get k", "+OK +OK … _")
			other.say("set k 1; del k; "+change, "+OK …")
			c.hear(time.Second, invalidate+"*1 $1 h")
		}
		c.say("client tracking on; mget a b; set b 1; set b 2",
			"+OK *2 _ _ +OK +OK "+invalidate+"*1 $1 b")
		c.say(`eval "return redis.call('get', KEYS[1])" 1 b; del b`, "$1 2 :1 "+invalidate+"*1 $1 b")
		n.Fail(&core.NotLeaderError{})
		c.hear(3*leaderCheck, invalidate+"_…")
	})
}

func TestTrackingBroadcastsToAnotherConnection(t *testing.T) {
	withRedis(t, func(n *node) {
		listener, c := n.dial(), n.dial()
		listener.say("subscribe "+invalidations, "*3 …")
		c.say("client tracking on bcast prefix u: redirect 1", "+OK")
		c.say("set u:1 x; hset other u:2 x", "+OK :1")
		listener.hear(time.Second, "*3 $7 message $20 "+invalidations+" *1 $3 u:1")
	})
}

func TestPatterns(t *testing.T) {
	for pair, want := range map[string]bool{
		"* ": true, "a*c a/bcc": true, "a*c abcd": false, "a? a": false, `\* *`: true, `\* a`: false,
		"[c-a]x bx": true, "[^ab] a": false, "[^ab] c": true, "[a a": true, "*a*b bba": false,
	} {
		if pattern, text, _ := strings.Cut(pair, " "); reserved.Matches(pattern, text) != want {
			t.Errorf("%q: got %v", pair, !want)
		}
	}
}

func TestWakeUpsDoNotPushMessagesOut(t *testing.T) {
	withRedis(t, func(n *node) {
		c, subscriber := n.dial(), n.dial()
		subscriber.say("subscribe news", "*3 …")
		create := `eval "for i = 1, 1000 do redis.call('zadd', ARGV[1] .. i, 1, 'ann') end" 0 `
		c.say("multi; publish news first; "+create+"a; "+create+"b; "+create+"c; "+create+"d; "+
			create+"e; publish news last; exec", "+OK … :1")
		subscriber.hear(time.Second, "*3 $7 message $4 news $5 first *3 $7 message $4 news $4 last")
	})
}

func TestSubscriberHearsOfThousandsOfKeysOfOneCommand(t *testing.T) {
	withRedis(t, func(n *node) {
		c, subscriber := n.dial(), n.dial()
		subscriber.say("subscribe __keyspace@0__:1", "*3 …")
		c.say("config set notify-keyspace-events KEA", "+OK")
		c.say(`eval "local keys = {} for i = 1, 3000 do keys[i] = i redis.call('rpush', i, 'x') end `+
			`return redis.call('del', unpack(keys))" 0`, ":3000")
		const message = "*3 $7 message $16 __keyspace@0__:1 "
		subscriber.hear(time.Second, message+"$5 rpush "+message+"$3 del")
	})
}

func TestServerCountsItsOwnSubscribersInVersion6(t *testing.T) {
	with(t, firstRedis(t), 6, func(n *node) {
		n.dial().say("subscribe a; psubscribe ?", "*3 …")
		n.dial().say("publish a x; pubsub numsub a b; pubsub channels; pubsub numpat",
			":2 *4 $1 a :1 $1 b :0 *1 $1 a :1")
	})
}
