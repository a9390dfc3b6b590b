package faults

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// expendable returns a member of a cluster at rest that has no only replica, if there is one.
func expendable(w *whole.World) (core.NodeID, bool) {
	for _, id := range w.Shuffled() {
		if w.OnlyOn(id) == nil {
			return id, true
		}
	}
	return 0, false
}

// holders returns the members that have a replica of a machine, in random order.
func holders(w *whole.World, g *directory.Group) []core.NodeID {
	isOther := func(id core.NodeID) bool { return !slices.Contains(g.Replicas, id) }
	return slices.DeleteFunc(w.Shuffled(), isOther)
}
