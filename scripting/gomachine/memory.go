package gomachine

import (
	"reflect"
	"sync"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

const (
	// growthSlack is how much a function may grow the state before it counts as growing, in bytes.
	growthSlack = 4 << 10
	// maxTrialBytes bounds a call of a function that has not shrunk the state yet.
	maxTrialBytes = 16 << 10
)

// growth adds up what each function does to the size of the state, so that a node which lacks
// memory can tell deletions from growth. The size is known only when the state is encoded, so each
// change is put down to the function with the most bytes in the journal. No result depends on it.
type growth struct {
	mu   sync.Mutex
	sums map[string]int // nil: the machine is not watched
}

// WatchGrowth starts or ends the observation that ExpectedGrowth needs. It may be called from any
// goroutine.
func (m *machine) WatchGrowth(on bool) {
	g := &m.growth
	g.mu.Lock()
	defer g.mu.Unlock()
	if !on {
		g.sums = nil
	} else if g.sums == nil {
		g.sums = map[string]int{}
	}
}

// ExpectedGrowth returns 1 if a command is expected to grow the state, and -1 if it may shrink it.
// It may be called from any goroutine.
func (m *machine) ExpectedGrowth(command []byte) int {
	c, _ := script.OpenCall(command) // an invalid call changes nothing
	g := &m.growth
	g.mu.Lock()
	defer g.mu.Unlock()
	if sum := g.sums[string(c.Name)]; sum > growthSlack || sum >= 0 && len(command) > maxTrialBytes {
		return 1
	}
	return -1
}

// add records that the commands of a journal have changed the size of the state by so many bytes.
func (g *growth) add(journal []command, bytes int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.sums == nil || len(journal) == 0 {
		return
	}
	lengths, most := map[string]int{}, ""
	for _, one := range journal {
		c, _ := script.OpenCall(one.data) // it has run
		name := string(c.Name)
		if lengths[name] += len(one.data); lengths[name] > lengths[most] {
			most = name
		}
	}
	g.sums[most] += bytes
}

// Discard frees the state, so that a Restore needs no memory for two. The machine must not be used
// until a Restore has succeeded.
func (m *machine) Discard() {
	m.state = reflect.New(m.state.Type()).Elem()
	m.saved, m.journal, m.journalBytes = nil, nil, 0
	m.held.measure(nil)
}
