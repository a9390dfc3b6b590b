package whole

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// releaseTime is the time within which the requests of clients who have left end.
const releaseTime = 30 * time.Second

// checkComingBack lets the greedy user, if refused a key, come back shortly before the time that
// the refusal names, and at that time. Nobody else is at work.
func (w *greedyWorld) checkComingBack() {
	const early = 4 * time.Second
	if w.greedy.protocol == byRedis {
		return
	}
	w.Pass(time.Second)
	l, c := w.greedy.open(w.Dial), invocation{function: "blob", argument: "0", key: "again"}
	defer l.close()
	refusal, at := l.do(context.Background(), c), time.Now()
	if refusal.code != session.CodeKeysFull {
		return
	}
	skipped := max(refusal.retryAfter-early, 0)
	for _, id := range w.ids() {
		w.Host(id).SetClock(skipped)
	}
	if skipped > 0 {
		w.Pass(time.Second)
		a := l.do(context.Background(), c)
		w.judge.holds(returnRule, "early returns", a.code == refusal.code,
			"%v: %v, but some seconds before that time: %v", w.greedy, refusal, a)
	}
	time.Sleep(time.Until(at.Add(refusal.retryAfter - skipped)))
	a := l.do(context.Background(), c)
	w.judge.holds(returnRule, "returns", a.code == "", "%v: %v, but after %v: %v", w.greedy, refusal,
		refusal.retryAfter, a)
}

// checkTime reports whether the steps of the greedy user in a time are within an end user's share.
func (w *greedyWorld) checkTime(steps int64, in time.Duration, isQuery bool) bool {
	const stepTime, atOnce, share = 8 * time.Nanosecond, 200 * time.Millisecond, 16
	most := atOnce + in/share
	if w.hasFault || w.greedy.address == GatewayAddr { // each node has an account, until it restarts
		most *= time.Duration(w.nodes)
	}
	if isQuery {
		most *= time.Duration(max(runtime.GOMAXPROCS(0)/2, 1))
	}
	holds := time.Duration(steps)*stepTime <= most
	w.judge.holds(timeRule, "slow calls", holds, "%v: %d steps in %v, at most %d", w.greedy, steps, in,
		int64(most/stepTime))
	return holds
}

// checkMemory compares what the nodes keep with the limits.
func (w *greedyWorld) checkMemory() {
	// A machine checks its keys before each entry, and its sessions before every sixteenth. The limit
	// of a node does not count the commands that are on their way.
	reply, machines := largeReply/w.shrink+256, len(w.routes())
	most := map[string]int{
		"keys":     session.MaxKeysBytes/w.shrink + reply,
		"sessions": session.MaxReplyBytes/w.shrink + 16*reply,
	}
	if machines > 1 {
		most["keys"] = (320<<20)/w.shrink + machines*takers*reply
		most["sessions"] = (320<<20)/w.shrink + machines*16*reply
	}
	for i, b := range w.budgets {
		w.judge.holds(memoryRule, "budgets", !b.IsFarExceeded(),
			"the clients of process %d hold %d bytes of %d", i+1, b.Used(), b.Limit())
	}
	if id := pick(w.r, w.ids()...); w.Host(id).Node != nil {
		metrics := w.metrics(id)
		for table, limit := range most {
			used, ok := metricIn(metrics, fmt.Sprintf(`kept_bytes{table=%q}`, table))
			w.judge.succeeds(memoryRule, table, ok && used <= limit,
				"node %d keeps %d bytes for %s, at most %d; known: %t", id, used, table, limit, ok)
		}
	}
}

// checkRelease checks that clients who have left hold no memory. An open connection keeps its
// buffers, so the gateway leaves too.
func (w *greedyWorld) checkRelease() {
	w.KillGateway()
	isHeld := func(b *core.Budget) bool { return b.Used() != 0 }
	for end := time.Now().Add(releaseTime); slices.ContainsFunc(w.budgets, isHeld) &&
		time.Now().Before(end); {
		w.Pass(time.Second)
	}
	for i, b := range w.budgets {
		w.judge.holds(memoryRule, "releases", !isHeld(b),
			"all clients have left, but process %d counts %d bytes", i+1, b.Used())
	}
}

// metrics returns the metrics of a node, or the reason why there are none.
func (w *greedyWorld) metrics(id core.NodeID) string {
	l := newRoute(byHTTP, w.Host(id).API, core.DefaultMachine, w.root).open(w.Dial).(*httpLink)
	defer l.close()
	return l.get("/metrics")
}

// metricIn returns the value of a metric, and whether there is one.
func metricIn(metrics, name string) (int, bool) {
	_, rest, _ := strings.Cut(metrics, "\ntidelock_"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	return int(value), err == nil
}
