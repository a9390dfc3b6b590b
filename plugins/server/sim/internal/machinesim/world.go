package machinesim

import (
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// Units of virtual time.
const (
	millisecond = virtual.Millisecond
	second      = virtual.Second
)

// options describe the cluster that a world begins with.
type options struct {
	seed            uint64
	nodes           int
	voters          int // of core.DefaultGroup; the other nodes are learners
	zones           int
	snapshotEntries int
	replaceAfter    core.Instant // zero: replicas stay on silent nodes
	isPlain         bool         // all nodes are equal, and all machines empty
	log             io.Writer    // receives operations, faults and directories; nil: nothing does
}

// world is a simulated cluster with its environment.
type world struct {
	options
	*virtual.World
	coverage coverage

	hosts []*host // the host with id n is hosts[n-1]

	// Probabilities.
	crashes    float64 // of a power cut soon after a step of a creation or deletion
	hesitation float64 // that a request of a reconciler is late
	regret     float64 // that the operator cancels a plan at once

	ledgers    map[core.GroupID]*ledger
	truth      *directory.Directory // the newest that a node has applied in the current history
	users      users
	writes     uint64 // the number of writes that clients have begun
	healed     bool   // faults and the operator have ended
	recoveries int    // how often the directory was set back
}

// newWorld returns a world whose hosts run on empty disks.
func newWorld(o options) *world {
	w := &world{
		options: o, World: virtual.NewWorld(o.seed, o.log), coverage: coverage{},
		ledgers: map[core.GroupID]*ledger{}, truth: new(directory.Directory),
	}
	var first core.Membership
	for i := range o.nodes {
		h, role := w.addHost(), core.Voter
		if i >= o.voters {
			role = core.Learner
		}
		member := core.Member{ID: h.id, Role: role, Addr: virtual.Address(h.id)}
		first.Members = append(first.Members, member)
	}
	for _, h := range w.hosts {
		h.first = first
		h.start()
	}
	return w
}

// pick draws one of the elements that match, or returns the zero value.
func pick[T any](w *world, list []T, matches func(T) bool) (chosen T) {
	list = slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !matches(v) })
	if len(list) > 0 {
		chosen = list[w.Rand.IntN(len(list))]
	}
	return chosen
}

func (w *world) host(id core.NodeID) *host { return w.hosts[id-1] }
