package redisapi

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// blocked returns a client whose command has blocked.
func (n *node) blocked(command string) peer {
	n.t.Helper()
	p := n.dial()
	p.say(command, "")
	return p
}

// applied returns the number of entries.
func (n *node) applied() core.Index { return n.Status().Groups[0].AppliedIndex }

// remote is another server of the machine of a node, which can be cut off from it.
type remote struct {
	*node
	isCut atomic.Bool
}

func (r *remote) Submit(requests []core.Request) {
	for _, request := range requests {
		if r.isCut.Load() {
			request.Caller.Replied(request.Token, core.Reply{Err: &core.NotLeaderError{}})
		} else {
			r.node.Submit([]core.Request{request})
		}
	}
}

// startRemote starts a remote, which the caller stops.
func (n *node) startRemote() (r *remote, stop func()) {
	r = &remote{node: &node{
		Node: n.Node, t: n.t, machine: n.machine, links: make(chan net.Conn),
		server: New(Config{Timeout: time.Minute}, Node{}),
	}}
	go func() { _ = r.server.Serve(r, r) }()
	return r, func() {
		r.isCut.Store(false)
		_ = r.server.Drain(n.t.Context())
	}
}

const firstEntry = "*1 *2 $1 s *1 *2 $3 1-0 *2 $1 f $1 v"

func TestOneEntryServesAllReaders(t *testing.T) {
	withRedis(t, func(n *node) {
		c, readers := n.dial(), make([]peer, 200)
		c.say("del s", ":0")
		for i := range readers {
			readers[i] = n.dial()
			readers[i].send("xread block 0 streams s $")
		}
		c.hear(3*time.Second, "") // an idle leader appends a checkpoint after a second
		before := n.applied()
		c.say("xadd s 1 f v; xdel s 1", "$3 1-0 :1")
		for _, r := range readers {
			r.hear(time.Millisecond, firstEntry)
		}
		if got := n.applied() - before; got > 2 {
			t.Errorf("got %d entries, want at most one for each command", got)
		}
		c.hear(2*deskRenewTime, "")
		n.wantNoTickets()
	})
}

// wantNoTickets checks that the machine keeps nothing for blocked clients.
func (n *node) wantNoTickets() {
	n.t.Helper()
	for _, name := range []string{"blocked", "blocked_places", "blocked_replies"} {
		data, _ := scripting.EncodeCall("@rows", name, "", "", 1)
		done := make(answer, 1)
		n.Node.Submit([]core.Request{{Kind: core.RequestQuery, Data: data, Caller: done}})
		if r := (<-done).Result; r.Failure != nil || !bytes.Contains(r.Value, []byte("rows\x90")) {
			n.t.Errorf("%s: got %q, %v", name, r.Value, r.Failure)
		}
	}
}

func TestClientsOfAllServersAreServedInOrder(t *testing.T) {
	withRedis(t, func(n *node) {
		other, stop := n.startRemote()
		defer stop()
		first, left := other.blocked("blpop other l 0; ping"), n.blocked("blpop l 0")
		second, third := n.blocked("blmove l m right left 0"), other.blocked("brpop m l 0")
		_ = left.Close()
		c := n.dial()
		c.hear(5*time.Minute, "") // longer than the machine keeps a silent server
		c.say("rpush l a b c; lrange l 0 -1; llen m", ":3 *0 :1")
		first.hear(time.Second, "*2 $1 l $1 a +PONG")
		second.hear(time.Second, "$1 c")
		third.hear(time.Second, "*2 $1 l $1 b")
		n.wantNoTickets()
	})
}

func TestClientsAreServedAfterATransactionOrScript(t *testing.T) {
	withRedis(t, func(n *node) {
		c, p := n.dial(), n.blocked("blpop l 0")
		c.say("multi; rpush l a; llen l; del l; exec", "… *3 :1 :1 :1")
		c.say(`eval "redis.call('rpush', 'l', 'a') return redis.call('lpop', 'l')" 0`, "$1 a")
		c.say("watch l; multi; rpush l a; lpush l b; exec; lrange l 0 -1", "… *2 :1 :2 *1 $1 a")
		p.hear(time.Second, "*2 $1 l $1 b")
	})
}

func TestWritesOfOtherClientsServeInTheNextEntry(t *testing.T) {
	withRedis(t, func(n *node) {
		p := n.blocked("blpop l 0")
		n.replace(func([32]byte) ([]byte, error) { return scripting.EncodeCall("rpush", "l", "a") })
		p.hear(time.Second, "*2 $1 l $1 a")
	})
}

// takings are blocking commands, a write that serves each, and the end of their reply.
var takings = [][3]string{
	{"blpop k 0", "rpush k job", "$1 k $3 job"},
	{"blmpop 0 1 k right count 5", "rpush k job more", "*2 $4 more $3 job"},
	{"bzpopmax k 0", "zadd k -inf job", "$3 job $4 -inf"},
	{"bzmpop 0 1 k min count 2", "zadd k 0.5 job 2 more", "$3 job $3 0.5 *2 $4 more $1 2"},
	{"brpoplpush k to 0", "rpush k job", "$3 job"},
	{"xreadgroup group g ann block 0 streams s >", "xadd s 1 f v", firstEntry},
	{"xreadgroup group g ann block 0 noack streams s >", "xadd s 1 f v", firstEntry},
}

func TestClientOfALostServerTakesNothing(t *testing.T) {
	for _, taking := range takings {
		withRedis(t, func(n *node) {
			other, stop := n.startRemote()
			defer stop()
			c := n.dial()
			c.say("xgroup create s g $ mkstream", "+OK")
			lost := []peer{other.blocked(taking[0]), other.blocked(taking[0])}
			next := n.blocked(strings.Replace(taking[0], "ann", "bo", 1))
			other.isCut.Store(true)
			c.say(taking[1], "…")
			next.hear(4*time.Second, "…"+taking[2])
			other.isCut.Store(false) // it was only slow, and its clients go on waiting
			for _, p := range lost {
				p.hear(time.Second, "")
			}
			c.say("lrem to 1 job; exists k to; xpending s g - + 9 ann", ":… :0 *0")
			c.say(strings.Replace(taking[1], "s 1", "s 2", 1), "…")
			if got := other.server.blocked.Load(); got != 1 {
				t.Errorf("%s: %d of the two are still blocked, want 1", taking[0], got)
			}
			for _, p := range lost {
				_ = p.Close()
			}
		})
	}
}

func TestWhatNobodyClaimsReturnsToItsPlace(t *testing.T) {
	withRedis(t, func(n *node) {
		other, stop := n.startRemote()
		defer stop()
		c := n.dial()
		c.say("xgroup create s g $ mkstream", "+OK")
		for _, command := range []string{
			"blpop l 0", "blmove l to left left 0", "blpop l 0", "xread block 0 streams never $",
			"xreadgroup group g ann block 0 streams s >",
		} {
			defer other.blocked(command).Close()
		}
		other.isCut.Store(true)
		c.say("multi; rpush l a b c; expire l 99; exec; exists l", "… :0")
		c.say("xadd s 1 f v; xadd s 2 f v; xreadgroup group g bo streams s >", "… $3 2-0 *2 $1 f $1 v")
		c.hear(4*time.Second, "")
		c.say("xreadgroup group g bo streams s >; xpending s g", firstEntry+" *4 :2 … *1 *2 $2 bo $1 2")
		c.say("lrange l 0 -1; exists to; persist l", "*3 $1 a $1 b $1 c :0 :1")
		c.hear(time.Minute, "")
		n.wantNoTickets()
	})
}

func TestReplyThatComesWithTheTimeoutIsSent(t *testing.T) {
	withRedis(t, func(n *node) {
		c, p := n.dial(), n.blocked("blpop l 1")
		n.onCommand.Store(new(func(*core.Request) {
			n.onCommand.Store(nil)
			n.replace(func([32]byte) ([]byte, error) { return scripting.EncodeCall("rpush", "l", "a") })
			n.replace(func([32]byte) ([]byte, error) { return scripting.EncodeCall(serveCommand) })
		}))
		p.hear(time.Second, "*2 $1 l $1 a")
		c.say("exists l", ":0")
	})
}

func TestReaderOfAGroupLearnsThatItsStreamHasExpired(t *testing.T) {
	for _, expireFirst := range []bool{true, false} {
		withRedis(t, func(n *node) {
			c := n.dial()
			c.say("xgroup create s g $ mkstream", "+OK")
			if expireFirst {
				c.say("expire s 3", ":1")
			}
			p := n.blocked("xreadgroup group g ann block 0 streams s >")
			if !expireFirst {
				c.say("expire s 3", ":1")
			}
			p.hear(time.Second, "")
			p.hear(2*time.Second, "-UNBLOCKED the stream key no longer exists")
		})
	}
}

func TestLargeCommandsAndRepliesAreServedToo(t *testing.T) {
	withRedis(t, func(n *node) {
		c, long := n.dial(), strings.Repeat("k", maxTicketedBytes)
		for _, key := range []string{long[:300], long} {
			p := n.dial()
			p.sayLong("", "XREAD", "BLOCK", "0", "STREAMS", key, "$")
			c.sayLong("$3 1-0", "XADD", key, "1", "f", "v")
			p.hear(time.Second, "*1 *2 $… *1 *2 $3 1-0 *2 $1 f $1 v")
		}
		p := n.blocked("blmpop 0 1 l left count 2") // the machine cannot store its reply
		c.say(`eval "local x = ('x'):rep(3e6) return redis.call('rpush', 'l', x, x, 'rest')" 0`, ":3")
		_ = p.SetReadDeadline(time.Now().Add(time.Second))
		if got, _ := new(bytes.Buffer).ReadFrom(p); got < 6e6 {
			t.Errorf("got %d bytes, want both items", got)
		}
		c.say("lrange l 0 -1", "*1 $4 rest")
	})
}

func TestPushAndRollbackKeepBlockedClients(t *testing.T) {
	if _, ok := scripting.Successor(sha256.Sum256(secondRedis(t).Text)); !ok {
		t.Error("version 2 has no successor")
	}
	withSecondRedis(t, func(n *node) {
		other, stop := n.startRemote()
		defer stop()
		c, early := n.dial(), n.blocked("blpop early 0")
		n.push(fifthRedis())
		p := n.blocked("blpop l 0")
		c.say("rpush early a; rpush l b; llen l", ":1 :1 :0")
		early.hear(time.Second, "*2 $5 early $1 a")
		p.hear(time.Second, "*2 $1 l $1 b")

		reader, timed := n.blocked("xread block 0 streams s $"), n.blocked("blpop none 4")
		served := other.blocked("blpop l 0")
		other.isCut.Store(true)
		c.say("rpush l c; llen l", ":1 :0")
		n.replace(scripting.EncodeRollback)
		c.say("llen l; xadd s 1 f v", ":1 $3 1-0")
		other.isCut.Store(false)
		served.hear(time.Second, "*2 $1 l $1 c")
		reader.hear(time.Second/2, firstEntry)
		timed.hear(time.Second, "*-1")
		p.say("blpop l 0", "")
		c.say("rpush l d", ":1")
		p.hear(time.Second, "*2 $1 l $1 d")
	})
}

func TestOnlyWritesThatMayWakeCallTheMachineTwice(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		var calls atomic.Int64
		n.onCommand.Store(new(func(r *core.Request) {
			calls.Add(int64(bytes.Count(r.Data, []byte(serveCall))))
		}))
		for commands, want := range map[string]int64{
			"set k 1; incr k; hset h f v": 0, "rpush l a; lpop l": 1, "set k 1; zadd z 1 a": 2,
			"multi; rpush l a; rpush l b; exec": 1,
		} {
			c.say(commands, "…")
			if calls.Swap(0) != want {
				t.Errorf("%s: want %d calls of %s", commands, want, serveCommand)
			}
		}
	})
}

func TestUnblockedClientTakesNoLaterJob(t *testing.T) {
	withSecondRedis(t, func(n *node) {
		n.push(fifthRedis())
		c := n.dial()
		for id := 2; id < 30; id++ {
			p := n.blocked("blpop q 0")
			c.say(fmt.Sprintf("client unblock %d; rpush q j; lpop q", id), ":1 :1 $1 j")
			p.hear(time.Second, "*-1")
		}
	})
}

// describedOnce is a node that keeps the description of a script, as one does by its name and hash.
type describedOnce struct {
	*remote
	description core.Description
}

func (d describedOnce) Describe() core.Description { return d.description }

func TestScriptThatIsPushedAgainServesBlockedClients(t *testing.T) {
	withSecondRedis(t, func(n *node) {
		n.push(fifthRedis())
		kept, err := api.Describe(n.t.Context(), n)
		if err != nil {
			n.t.Fatal(err)
		}
		n.replace(scripting.EncodeRollback)
		other := &remote{node: &node{
			Node: n.Node, t: n.t, machine: n.machine, links: make(chan net.Conn),
			server: New(Config{Timeout: time.Minute}, Node{}),
		}}
		go func() { _ = other.server.Serve(other, describedOnce{other, kept}) }()
		defer other.server.Drain(n.t.Context())
		c := other.dial()
		c.say("rpush l a", ":1")
		n.push(fifthRedis())
		reader := other.blocked("xread block 0 streams s $")
		c.say("xadd s 1 f v; xdel s 1", "$3 1-0 :1")
		reader.hear(time.Second, firstEntry)
	})
}
