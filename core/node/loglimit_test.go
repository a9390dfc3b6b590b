package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestFailureOfOneSnapshotIsLoggedOncePerInterval(t *testing.T) {
	var l logLimit
	for _, c := range []struct {
		index core.Index
		now   core.Instant
		want  bool
	}{{5, 0, true}, {5, repeatAfter - 1, false}, {5, repeatAfter, true}, {6, repeatAfter, true}} {
		if got := l.admit(c.index, c.now); got != c.want {
			t.Errorf("snapshot %d at %d: got %t, want %t", c.index, c.now, got, c.want)
		}
	}
}
