package diagnose

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// noticing is a cluster in which a node does not answer clients. If it has stopped, the others
// count on it for another second.
type noticing struct {
	id         core.NodeID
	hasStopped bool
	since      time.Time
}

func (c noticing) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	w, ago := healthyNodes(), time.Since(c.since)
	for _, n := range w {
		if p := (&Replica{Node: &n}).peer(c.id); p != nil && c.hasStopped {
			p.HeardMS = ago.Milliseconds()
		}
	}
	hide(w, c.id)
	if c.hasStopped && ago > time.Second {
		silent(w, c.id)
	}
	for _, n := range w {
		if n.Endpoint == endpoint && n.Status != nil {
			return *n.Status, nil
		}
	}
	return core.NodeStatus{}, io.EOF
}

func TestNodeThatHasJustStoppedIsNotTakenForRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for id := core.NodeID(1); id <= 2; id++ { // the leader, and a follower
			for _, hasStopped := range []bool{true, false} {
				c := noticing{id, hasStopped, time.Now()}
				nodes := Ask(t.Context(), c, []Node{
					{ID: 1, Endpoint: "e:1"}, {ID: 2, Endpoint: "e:2"}, {ID: 3, Endpoint: "e:3"},
				})
				found := NewView(Confirm(t.Context(), c, nodes)).checkedFindings()
				if took := time.Since(c.since); Healthy(found) == hasStopped ||
					!hasStopped && took > confirmPause {
					t.Errorf("node %d, stopped %v: got %+v after %v", id, hasStopped, found, took)
				}
			}
		}
	})
}
