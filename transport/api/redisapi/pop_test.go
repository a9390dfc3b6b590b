package redisapi

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// worker returns a client that has a session.
func (n *node) worker() peer {
	p := n.dial()
	p.say("select 1; del other", "+OK :0")
	return p
}

// send sends commands without waiting for replies.
func (p peer) send(commands string) {
	_, _ = io.WriteString(p, strings.ReplaceAll(commands, "; ", "\r\n")+"\r\n")
}

const (
	fillQueues   = "rpush l a b c; zadd z -inf a 0.1 b 3 c"
	readQueues   = "lrange l 0 -1; zrange z 0 -1 withscores"
	filledQueues = "*3 $1 a $1 b $1 c *6 $1 a $4 -inf $1 b $19 0.10000000000000001 $1 c $1 3"
)

func TestNothingIsTakenAfterAHangUp(t *testing.T) {
	for _, pop := range []string{
		"brpop l 1", "lpop l", "zpopmin z", "blmove l other left left 0", "multi; rpop l; exec",
		`eval "return redis.call('lpop', 'l')" 0`,
	} {
		withRedis(t, func(n *node) {
			c, old, fresh := n.worker(), n.worker(), n.dial()
			c.say(fillQueues, ":3 :3")
			fresh.say("select 1; multi; discard", "+OK +OK +OK") // it has no session yet
			n.Fail(&core.NotLeaderError{})
			for _, p := range []peer{old, fresh} {
				p.send(pop)
				<-time.After(time.Second)
				_ = p.Close()
			}
			<-time.After(time.Millisecond)
			n.Fail(nil)
			<-time.After(time.Second)
			c.say(readQueues, filledQueues)
			if n.server.popsPutBack.Load() != 0 {
				t.Errorf("%s has run", pop)
			}
		})
	}
}

func TestOtherWritesOutliveTheirClient(t *testing.T) {
	withRedis(t, func(n *node) {
		p := n.worker()
		n.Fail(&core.NotLeaderError{})
		p.send("rpush l job")
		_ = p.Close()
		<-time.After(time.Second)
		n.Fail(nil)
		<-time.After(time.Second)
		n.worker().say("llen l", ":1")
	})
}

func TestUndeliveredPopIsPutBackOnce(t *testing.T) {
	faults := map[string]func(n *node, p peer, pop string){
		"the client leaves before the reply": func(n *node, p peer, pop string) {
			n.late.Store(1000)
			p.say(pop, "")
			_ = p.Close()
		},
		"the leader is lost too": func(n *node, p peer, pop string) {
			n.lose.Store(1 << 30) // also for the commands that put it back
			p.say(pop, "")
			_ = p.Close()
			<-time.After(time.Second)
			n.lose.Store(0)
		},
		"the time is up": func(n *node, p peer, pop string) {
			n.lose.Store(1 << 30)
			p.send(pop)
			p.hear(defaultTimeout, "-UNKNOWN …")
			n.lose.Store(0)
			p.say("del other", ":0")
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			withRedis(t, func(n *node) {
				c := n.worker()
				c.say(fillQueues, ":3 :3")
				for i, pop := range []string{
					"blpop none l 0", "brpop l 0", "blmpop 0 2 left l right count 2",
					"blmpop 0 1 l LEFT count 9", "bzpopmin z 0", "bzpopmax z 0", "bzmpop 0 1 z min count 2",
				} {
					fault(n, n.worker(), pop)
					<-time.After(2 * time.Second)
					c.say(readQueues, filledQueues)
					if n.server.popsPutBack.Load() != int64(i+1) {
						t.Fatalf("%s was not put back", pop)
					}
				}
			})
		})
	}
}

func TestPopOfAWaiterThatLeavesGoesToTheNext(t *testing.T) {
	withRedis(t, func(n *node) {
		first, second := n.worker(), n.worker()
		first.say("brpop l 0", "")
		second.say("brpop l 0", "")
		n.onCommand.Store(new(func(r *core.Request) {
			if strings.Contains(string(r.Data), "brpop") {
				n.onCommand.Store(nil)
				n.late.Store(1000)
			}
		}))
		n.worker().say("lpush l job", ":1")
		_ = first.Close()
		second.hear(2*time.Second, "*2 $1 l $3 job")
	})
}

// replaced answers after a second that the outcome is unknown.
type replaced struct{ core.Caller }

func (r replaced) Replied(token uint64, _ core.Reply) {
	delayed{r.Caller, time.Second}.Replied(token, core.Reply{Err: core.ErrUnknownOutcome})
}

// A pop that was on its way may reach the log after the node has given up on it.
func TestLatePopTakesNothing(t *testing.T) {
	withRedis(t, func(n *node) {
		c, p := n.worker(), n.worker()
		c.say(fillQueues, ":3 :3")
		n.onCommand.Store(new(func(r *core.Request) {
			n.onCommand.Store(nil)
			late := *r
			late.Kind, late.Caller = core.RequestKeyed, unheard{}
			time.AfterFunc(2*time.Second, func() { n.Node.Submit([]core.Request{late}) })
			r.Data, r.Caller = nil, replaced{r.Caller}
		}))
		p.say("brpop l 0", "")
		_ = p.Close()
		<-time.After(3 * time.Second)
		c.say(readQueues+"; info stats", filledQueues+" … pops_put_back:0 pops_lost:0")
	})
}

func TestPopThatCannotBePutBackIsCounted(t *testing.T) {
	withRedis(t, func(n *node) {
		c, p := n.worker(), n.worker()
		c.say("rpush l job", ":1")
		n.late.Store(2000)
		p.say("blpop l 0", "")
		_ = p.Close()
		c.say("set l text", "+OK")
		<-time.After(2 * time.Second)
		c.say("info stats", "… pops_put_back:0 pops_lost:1")
	})
}

func TestPopWhoseReplyHasNoRoomIsPutBack(t *testing.T) {
	withRedis(t, func(n *node) {
		const size = 1 << 20
		c, b := n.worker(), n.server.budget
		c.sayLong(":1", "RPUSH", "l", strings.Repeat("x", size))
		n.late.Store(1000)
		n.onCommand.Store(new(func(*core.Request) {
			n.onCommand.Store(nil)
			undo := fill(b, size*3/2-int(b.Limit()/4)) // the result fits, but not its copy
			time.AfterFunc(2*time.Second, undo)
		}))
		c.send("blpop l 0")
		c.hear(3*time.Second, "-UNKNOWN the popped elements are being put back…")
		c.say("llen l; info stats", ":1 … pops_put_back:1 pops_lost:0")
	})
}
