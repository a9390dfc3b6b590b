package log

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPurgeCountsTheNodesThatAMachineHasLeft(t *testing.T) {
	d := &directory.Directory{Groups: []*directory.Group{{
		Replicas: []core.NodeID{3, 4, 5}, Holders: []core.NodeID{2, 3, 4, 5},
		Removed: []directory.Removal{{Node: 1}},
	}}}
	if got := formerNodes(d); !slices.Equal(got, []core.NodeID{1, 2}) {
		t.Errorf("got %v, want [1 2]", got)
	}
}
