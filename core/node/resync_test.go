package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestResyncIsAnsweredUnderLightLoad writes too seldom to reach a checkpoint by the number of
// entries, and too often for the group to become idle.
func TestResyncIsAnsweredUnderLightLoad(t *testing.T) {
	for seed := range int64(5) {
		w := newWorld(t, seed, 3)
		c := newClient(w)
		w.work(c, 1, tick)
		follower := w.follower()
		var reply *core.Reply
		follower.events.Requests = append(follower.events.Requests, core.Request{
			Group: core.DefaultGroup, Kind: core.RequestResync,
			Caller: callerFunc(func(r core.Reply) { reply = &r }),
		})
		for n := 0; reply == nil && n < 8; n++ {
			w.work(c, 1, 12*tick)
		}
		if reply == nil || reply.Err != nil || reply.Result.Failure != nil {
			t.Fatalf("seed %d: got %+v", seed, reply)
		}
		w.converge(c)
	}
}
