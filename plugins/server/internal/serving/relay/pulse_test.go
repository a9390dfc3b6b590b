package relay

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestQueryLeavesANodeWhoseLoopHangs(t *testing.T) {
	inWorld(t, func(w *world) {
		resumed := make(chan struct{})
		defer close(resumed)
		w.set(func() {
			w.hangs = map[core.NodeID]chan struct{}{1: resumed}
			w.serve = func(at core.NodeID, q core.Request) {
				if at != 1 {
					q.Caller.Replied(q.Token, core.Reply{})
				}
			}
		})
		for _, within := range []time.Duration{minSilence + time.Second, tickTime} {
			select {
			case r := <-w.submit(query):
				if r.Err != nil {
					t.Errorf("got %v", r.Err)
				}
			case <-time.After(within):
				t.Errorf("no answer within %v", within)
			}
		}
	})
}
