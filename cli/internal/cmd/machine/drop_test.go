package machine

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// waitingDrop is a dropper whose drop never ends.
type waitingDrop struct{ *directory.Directory }

func (waitingDrop) DropMachine(ctx context.Context, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

func (w waitingDrop) Machines(context.Context) (*directory.Directory, error) {
	return w.Directory, nil
}

func TestWaitingDropNamesTheRemovalOnce(t *testing.T) {
	d := &directory.Directory{
		Nodes: []directory.Node{{ID: 1, Down: true}, {ID: 2, Down: true}, {ID: 3, Down: true}, {ID: 4}},
		Groups: []*directory.Group{{
			Name: "shop", State: directory.Dropped, Replicas: []core.NodeID{4, 5, 6},
			Removed: []directory.Removal{{Node: 1}, {Node: 2}, {Node: 4}},
		}},
	}
	for name, want := range map[string]int{"shop": 1, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var out strings.Builder
			err := drop(ctx, &out, waitingDrop{d}, name)
			if err == nil || strings.Count(out.String(), "cluster remove 1 2\n") != want {
				t.Errorf("%s: got %v and %q, want %d warnings", name, err, &out, want)
			}
		})
	}
}
