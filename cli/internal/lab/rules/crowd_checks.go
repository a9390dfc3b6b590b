package rules

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// releaseTime is the time within which the requests of clients who have left end.
	releaseTime = 30 * time.Second
	// nodeKeptBytes is the limit of a node for keys, and for sessions, before it is shrunk.
	nodeKeptBytes = 320 << 20
)

// CheckComingBack lets the greedy user, if refused a key, come back shortly before the time that
// the refusal names, and at that time. Nobody else is at work. skip sets all clocks ahead.
func (c *Crowd) CheckComingBack(skip func(time.Duration)) {
	const early = 4 * time.Second
	u, r := c.greedy, commandOf("blob", 0)
	if u.via != Native && u.via != HTTP && u.via != Batch && u.via != GRPC {
		return
	}
	c.moveTo(&u, u.at)
	r.Key = c.newID()
	l := u.open()
	defer l.close()
	time.Sleep(time.Second)
	refusal, at := u.call(context.Background(), l, r), time.Now()
	if refusal.Code != session.CodeKeysFull {
		return
	}
	skipped := max(refusal.RetryAfter-early, 0)
	if skipped > 0 {
		skip(skipped)
		time.Sleep(time.Second)
		reply := u.call(context.Background(), l, r)
		c.observe(c.comeback, "early returns", reply.Code == refusal.Code,
			"%v: %s, but some seconds before that time: %+v", u, refusal.Text, reply)
	}
	time.Sleep(time.Until(at.Add(refusal.RetryAfter - skipped)))
	reply := u.call(context.Background(), l, r)
	c.observe(c.comeback, "returns", reply.Outcome == Done, "%v: %s, but after %v: %s", u,
		refusal.Text, refusal.RetryAfter, reply.Text)
}

// checkTime reports whether the steps of the greedy user in a time are within an end user's share.
func (c *Crowd) checkTime(u user, steps int64, in time.Duration) bool {
	const stepTime, atOnce, share = 8 * time.Nanosecond, 200 * time.Millisecond, 16
	most := atOnce + in/share
	if u.at.ID == 0 { // each node has an account
		most *= time.Duration(len(c.period().Nodes))
	}
	holds := time.Duration(steps)*stepTime <= most
	c.observe(c.timeShare, "slow calls", holds, "%v: %d steps in %v, at most %d", u, steps, in,
		int64(most/stepTime))
	return holds
}

// checkMemory compares what the nodes keep with the limits.
func (c *Crowd) checkMemory() {
	c.checkBudgets("budgets", "beside a greedy user", (*core.Budget).IsFarExceeded)
	if c.way.Shrink == 0 || !c.isWatched.Load() {
		return
	}
	// A machine checks its keys before each entry, and its sessions before every sixteenth. The limit
	// of a node does not count the commands that are on their way.
	shrink, machines := c.way.Shrink, len(c.Machines)
	reply := largeReply/shrink + 256
	most := map[string]int{
		"keys":     session.MaxKeysBytes/shrink + reply,
		"sessions": session.MaxReplyBytes/shrink + 16*reply,
	}
	if machines > 1 {
		most["keys"] = nodeKeptBytes/shrink + machines*takers*reply
		most["sessions"] = nodeKeptBytes/shrink + machines*16*reply
	}
	at := pick(c.seeds, c.period().Nodes)
	for table, limit := range most {
		used, err := c.keptBytes(at, table)
		c.observe(c.memory, table, err == nil && used <= limit,
			"%v keeps %d bytes for %s, at most %d; error: %v", at, used, table, limit, err)
	}
}

// keptBytes returns the size of the keys or the sessions of a node.
func (c *Crowd) keptBytes(at Node, table string) (int, error) {
	l := c.openHTTP(at.API)
	defer l.close()
	_, metrics := l.ask(context.Background(), http.MethodGet, "/metrics", c.AdminToken())
	_, rest, _ := strings.Cut(metrics, fmt.Sprintf("\ntidelock_kept_bytes{table=%q} ", table))
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	return int(value), err
}

func (c *Crowd) checkBudgets(kind, when string, isWrong func(*core.Budget) bool) {
	for i, b := range c.Budgets() {
		c.memory.Holds(kind, !isWrong(b), "%s, the clients of process %d hold %d bytes of %d", when,
			i+1, b.Used(), b.Limit())
	}
}

// CheckRelease checks that no memory for clients is held. All have left, also the gateway.
func (c *Crowd) CheckRelease() {
	isHeld := func(b *core.Budget) bool { return b.Used() != 0 }
	end := time.Now().Add(releaseTime)
	for slices.ContainsFunc(c.Budgets(), isHeld) && time.Now().Before(end) {
		time.Sleep(time.Second)
	}
	c.checkBudgets("releases", "after all have left", isHeld)
}
