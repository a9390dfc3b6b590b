package scripting

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Only running a command shows whether it deletes. So while a disk is nearly full, a machine adds
// up for each function what its calls do to the size of the state. The sums are not replicated,
// and no result depends on them.
const (
	// growthSlack is how much a function may grow the state before it counts as growing, in bytes.
	// One that deletes may also leave a marker or count its calls.
	growthSlack = 4 << 10
	// maxTrialBytes bounds a call of a function that has not shrunk the state yet.
	maxTrialBytes = 16 << 10
	// trialCalls is the number of calls after which such a function is no longer expected to.
	trialCalls = 1024
	// maxWatched bounds the names with sums. Clients can call any name.
	maxWatched = 4096
)

// growth has the sums of the functions of a script.
type growth struct {
	isWatched atomic.Bool

	mu   sync.Mutex
	sums map[string]growthSum
}

type growthSum struct{ bytes, calls int64 }

// WatchGrowth starts or ends the observation that ExpectedGrowth needs. It may be called from any
// goroutine.
func (m *Machine) WatchGrowth(on bool) {
	if m.growth.isWatched.Swap(on) && !on {
		m.growth.forget()
	}
}

// ExpectedGrowth returns 1 if a command is expected to grow the state, -1 if it may shrink it or is
// one by which the machine is administered, and otherwise 0. It may be called from any goroutine.
func (m *Machine) ExpectedGrowth(command []byte) int {
	if c := commandOf(calls.Name(command)); c != nil {
		return c.growth(&m.growth, command)
	}
	return m.growth.expected(calls.Name(command), command)
}

// growthRule is ExpectedGrowth for a reserved command.
type growthRule func(g *growth, command []byte) int

// neverGrows is the rule of commands that must pass on a disk that is nearly full.
func neverGrows(*growth, []byte) int { return -1 }

// bySize is the rule of commands that are treated like a function which has not run yet.
func bySize(g *growth, command []byte) int { return g.expected(nil, command) }

// byFunctions is the rule of wrappers: the command that grows most decides. A wrapper without a
// function only grows the log.
func byFunctions(g *growth, command []byte) int {
	most, isEmpty := -1, true
	for f := range calls.Functions(command, false) {
		isEmpty = false
		if !f.IsQuery {
			most = max(most, g.expected(f.Name, f.Call))
		}
	}
	if isEmpty {
		return 1
	}
	return most
}

// expected is ExpectedGrowth for one call of a function.
func (g *growth) expected(name, call []byte) int {
	g.mu.Lock()
	sum := g.sums[script.Text(name)]
	g.mu.Unlock()
	switch {
	case sum.bytes < 0:
		return -1
	case sum.bytes > growthSlack || len(call) > maxTrialBytes:
		return 1
	case sum.calls > trialCalls:
		return 0
	}
	return -1
}

// add adds a call of a command, or of a route, whose name is its pattern.
func (g *growth) add(o *opened, bytes int64) {
	name, isRoute := script.Text(o.Name), o.route.RouteSpec != nil
	g.mu.Lock()
	defer g.mu.Unlock()
	sum, ok := g.sums[name]
	if g.sums == nil {
		g.sums = map[string]growthSum{}
	}
	if ok || len(g.sums) < maxWatched && (isRoute || script.IsName(name)) {
		g.sums[strings.Clone(name)] = growthSum{sum.bytes + bytes, sum.calls + 1}
	}
}

func (g *growth) forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sums = nil
}
