package current

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// While room is short, a machine adds up for each function what its calls do to the size of the
// state, so that a leader can keep growing calls out of the log. Under a bound, the last call of a
// function replaces its sum. The sums are not replicated, and no result depends on them.
const (
	// growthSlack is how much a function may grow the state before it counts as growing, in bytes.
	// A function that deletes may also count its calls.
	growthSlack = 4 << 10
	// maxTrialBytes bounds a call that may be a deletion, of a function that has not shrunk the state
	// yet. A longer one is expected to grow the state, until its function has been observed.
	maxTrialBytes = 16 << 10
	// trialCalls is the number of calls after which such a function is no longer expected to.
	trialCalls = 1024
	// maxWatched bounds the names with sums. Clients can call any name.
	maxWatched = 4096
)

// Growth has the sums of the functions of a script. The zero value watches nothing.
type Growth struct {
	isWatched atomic.Bool

	mu   sync.Mutex
	sums map[string]growthSum
}

type growthSum struct{ bytes, calls int64 }

// Watch starts or ends the observation. Its end forgets the sums.
func (g *Growth) Watch(on bool) {
	if g.isWatched.Swap(on) && !on {
		g.Forget()
	}
}

// IsWatched reports whether calls are to be passed to Observe or Add.
func (g *Growth) IsWatched() bool { return g.isWatched.Load() }

// Expected is Machine.ExpectedGrowth for one call of a function.
func (g *Growth) Expected(name, call []byte) int {
	g.mu.Lock()
	sum := g.sums[script.Text(name)]
	g.mu.Unlock()
	switch isLong := len(call) > maxTrialBytes; {
	case sum.bytes < 0:
		return -1
	case sum.bytes > growthSlack, isLong && sum.calls == 0:
		return 1
	case sum.calls > trialCalls || isLong:
		return 0
	}
	return -1
}

// Observe records a call that has grown the state by so many bytes, and then perhaps failed.
func (g *Growth) Observe(
	st *State, name []byte, route *script.Routed, bytes int64, f *core.Failure,
) {
	refusal := st.bounds.refusal
	isRefused := f != nil && f == refusal
	switch {
	case isRefused && (bytes > 0 || !st.MustShrink()):
		g.update(name, route, func(growthSum) growthSum { return growthSum{bytes: growthSlack + 1} })
		return
	case f != nil:
		bytes = 0
	}
	if refusal == nil || st.inTransaction || bytes > 0 {
		g.Add(name, route, bytes)
		return
	}
	g.update(name, route, func(s growthSum) growthSum {
		return growthSum{min(s.bytes, bytes), s.calls + 1}
	})
}

// Add adds a call to the sum of its function.
func (g *Growth) Add(name []byte, route *script.Routed, bytes int64) {
	g.update(name, route, func(s growthSum) growthSum {
		return growthSum{s.bytes + bytes, s.calls + 1}
	})
}

// update changes the sum of a command, or of a route, whose name is its pattern.
func (g *Growth) update(function []byte, route *script.Routed, next func(growthSum) growthSum) {
	name, isRoute := script.Text(function), route.RouteSpec != nil
	g.mu.Lock()
	defer g.mu.Unlock()
	sum, ok := g.sums[name]
	if g.sums == nil {
		g.sums = map[string]growthSum{}
	}
	mayAdd := !ok && len(g.sums) < maxWatched && (isRoute || script.IsName(name))
	if ok || mayAdd {
		g.sums[strings.Clone(name)] = next(sum)
	}
}

// Forget drops all sums.
func (g *Growth) Forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sums = nil
}
