package redisapi

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// fill leaves so many bytes of a budget free, until the function that it returns is called.
func fill(b *core.Budget, free int) (undo func()) {
	n := int(b.Limit()-b.Used()) - free
	b.Add(n)
	return func() { b.Add(-n) }
}

func (p peer) sayLong(want string, args ...string) {
	p.t.Helper()
	_, _ = io.WriteString(p, array(args...))
	p.hear(time.Second/2, want)
}

func TestWhatAClientKeepsCountsUntilItEnds(t *testing.T) {
	long := strings.Repeat("x", 200_000)
	var keys []string
	for i := range 1000 {
		keys = append(keys, array(strings.Repeat("k", i%200), string(rune('a'+i/200))))
	}
	for name, c := range map[string]struct {
		before string
		keep   []string
		end    string
	}{
		"transaction":   {"MULTI", []string{"SET", "k", long}, "DISCARD"},
		"own command":   {"MULTI", []string{"ECHO", long}, "EXEC"},
		"watched keys":  {"PING", append([]string{"WATCH"}, keys...), "UNWATCH"},
		"subscriptions": {"PING", append([]string{"SUBSCRIBE"}, keys...), "RESET"},
		"tracked keys": {"CLIENT TRACKING on", append([]string{"MGET"}, keys...),
			"CLIENT TRACKING off"},
	} {
		withRedis(t, func(n *node) {
			p := n.dial()
			p.say(c.before, "+…")
			p.sayLong("…", c.keep...)
			if got := n.server.lasting.Used(); got < 100_000 {
				t.Errorf("%s: %d bytes are counted, want at least its text", name, got)
			}
			p.say(c.end, "…")
			if got := n.server.lasting.Used(); got != 0 {
				t.Errorf("%s: %d bytes are counted after %s", name, got, c.end)
			}
		})
	}
}

func TestTransactionWithoutRoomRunsNothing(t *testing.T) {
	withRedis(t, func(n *node) {
		p, long := n.dial(), strings.Repeat("x", 200_000)
		for _, b := range []*core.Budget{n.server.budget, n.server.lasting} {
			undo := fill(b, 0)
			p.say("MULTI; SET a 1", "+OK +QUEUED")
			p.sayLong("-TRYAGAIN …more than 268435456 bytes", "SET", "b", long)
			p.say("SET c 1; EXEC; DBSIZE", "+QUEUED -EXECABORT … :0")
			undo()
		}
	})
}

// TestRefusedWatchFailsItsTransaction has a client that sends EXEC before it reads a reply.
func TestRefusedWatchFailsItsTransaction(t *testing.T) {
	withRedis(t, func(n *node) {
		defer fill(n.server.budget, 0)()
		p := n.dial()
		p.sayLong("-TRYAGAIN …", "WATCH", strings.Repeat("x", 200_000))
		p.say("MULTI; SET a 1; EXEC", "+OK +QUEUED -EXECABORT …")
	})
}

func TestCommandWithoutRoomIsSkipped(t *testing.T) {
	withRedis(t, func(n *node) {
		defer fill(n.server.budget, 0)()
		p, long := n.dial(), strings.Repeat("*1\r\n$4\r\nQUIT\r\n", 20_000)
		_, _ = io.WriteString(p, array("SET", "a", "1")+array("MSET", "b", long, "c", long)+
			array("DBSIZE"))
		p.hear(time.Second, "+OK -TRYAGAIN the command was not carried out: … :1")
	})
}

func TestBeginningOfALargeCommandLeavesTheRoomForSmallOnes(t *testing.T) {
	withRedis(t, func(n *node) {
		budget := n.server.budget
		defer fill(budget, 0)()
		p, large := n.dial(), array("SET", "a", strings.Repeat("x", 200_000))
		_, _ = io.WriteString(p, large[:60_000])
		synctest.Wait()
		if budget.Used() > budget.Limit() {
			t.Errorf("%d bytes beyond the limit are in use", budget.Used()-budget.Limit())
		}
		_, _ = io.WriteString(p, large[60_000:])
		p.hear(time.Second, "-TRYAGAIN …")
		p.sayLong("+OK", "SET", "a", strings.Repeat("x", 60_000))
	})
}

func TestWriteWhoseReplyHasNoRoomIsNotToBeRepeated(t *testing.T) {
	withRedis(t, func(n *node) {
		p, budget := n.dial(), n.server.budget
		p.sayLong("+OK", "MSET", "a", strings.Repeat("x", 200_000), "b", strings.Repeat("x", 200_000))
		defer fill(budget, -int(budget.Limit())/4)()
		p.say("GETDEL a", "-UNKNOWN …")
		p.say("MULTI; GETDEL b; EXEC", "+OK +QUEUED -ERR the command was carried out: …")
		p.say("DBSIZE", ":0")
	})
}

func TestLoneClientGetsWhatItHasPoppedBeyondTheBudget(t *testing.T) {
	withRedis(t, func(n *node) {
		item := strings.Repeat("x", 200_000)
		n.dial().sayLong(":3", "RPUSH", "l", item, item, item)
		n.server.budget = core.NewBudget(800_000)
		n.dial().say("LPOP l 3", "*3 $200000 … $200000 … $200000 …")
	})
}

func TestClientGetsWhatItHasPoppedWhileOthersFillTheBudget(t *testing.T) {
	withRedis(t, func(n *node) {
		item := strings.Repeat("x", 200_000)
		n.dial().sayLong(":3", "RPUSH", "l", item, item, item)
		n.server.budget = core.NewBudget(2_000_000)
		n.server.budget.Add(1_990_000)
		n.dial().say("LPOP l 3", "*3 $200000 … $200000 … $200000 …")
		n.server.budget.Add(-1_990_000)
	})
}

func TestClientThatStallsInALargeCommandIsDisconnected(t *testing.T) {
	withRedis(t, func(n *node) {
		p := n.dial()
		_, _ = io.WriteString(p, array("ECHO", strings.Repeat("x", 200_000))[:150_000])
		synctest.Wait()
		if n.server.budget.Used() < 150_000 {
			t.Errorf("%d bytes are counted, want those that have arrived", n.server.budget.Used())
		}
		p.hear(11*time.Second, "EOF")
	})
}
