package scripting

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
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
	r := value.NewReader(names.CallIn(command))
	r.Array()
	if name, _ := r.Text(); string(name) != batch.Name {
		return m.growth.expected(names.CallIn(command))
	}
	b := batch.Batch{Scopes: batch.MaxScopes}
	if b.Decode(r) != nil {
		return 1
	}
	most := -1
	for _, item := range b.Items {
		if item.Kind.IsCommand() {
			most = max(most, m.growth.expected(item.Data))
		}
	}
	return most
}

// expected is ExpectedGrowth for one call.
func (g *growth) expected(call []byte) int {
	name, isNamed := byname.FunctionOf(call)
	if !isNamed {
		r := value.NewReader(call)
		r.Array()
		name, _ = r.Text()
	}
	switch script.Text(name) {
	case fireCommand, answerCommand, callsCommand, installCommand, pushCommand, rollbackCommand,
		upgradeCommand, cancelCommand:
		return -1
	}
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

// add adds a call of a function.
func (g *growth) add(name []byte, bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	sum, ok := g.sums[script.Text(name)]
	if g.sums == nil {
		g.sums = map[string]growthSum{}
	}
	if ok || len(g.sums) < maxWatched && script.IsName(script.Text(name)) {
		g.sums[strings.Clone(script.Text(name))] = growthSum{sum.bytes + bytes, sum.calls + 1}
	}
}

func (g *growth) forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sums = nil
}
