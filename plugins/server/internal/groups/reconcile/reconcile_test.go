package reconcile

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// countingHost is a follower of all its groups. The methods that it lacks must not be called.
type countingHost struct {
	Host
	directory     *directory.Directory
	stored        map[core.GroupID]bool
	looks, writes int // calls about a group other than core.DefaultGroup, and calls of Save
}

func (h *countingHost) Directory() *directory.Directory { return h.directory }
func (h *countingHost) History() core.HistoryID         { return 1 }
func (h *countingHost) Random() uint64                  { return 2 }

func (h *countingHost) Floor(core.GroupID) access.Floor { return access.Floor{History: 1} }

func (h *countingHost) Submit(_ core.Request, done func(core.Reply)) { done(core.Reply{}) }

func (h *countingHost) Status(g core.GroupID) (core.GroupStatus, bool) {
	if g != core.DefaultGroup {
		h.looks++
	}
	return core.GroupStatus{Group: g, Role: "follower", FeatureLevel: core.NewestFeatureLevel()}, true
}

func (h *countingHost) IsStored(g core.GroupID) bool {
	h.looks++
	return h.stored[g]
}

func (h *countingHost) Save([]Record) error {
	h.writes++
	return nil
}

func (h *countingHost) Open(r Record, _ *core.SnapshotMeta, done func(error)) {
	h.stored[r.Group] = true
	done(nil)
}

func TestWorkDoesNotGrowWithTheReplicasThatRest(t *testing.T) {
	nodes := []core.NodeID{1, 2}
	d := &directory.Directory{Index: 1, Nodes: []directory.Node{{ID: 1}, {ID: 2}}}
	for id := range core.GroupID(600) {
		d.Groups = append(d.Groups, &directory.Group{
			ID: id + 2, State: directory.Ready, Replicas: nodes, Holders: nodes,
		})
	}
	h := &countingHost{directory: d, stored: map[core.GroupID]bool{}}
	r := New(h, Config{Node: 1, Log: slog.New(slog.DiscardHandler)})
	r.Step(0)
	if h.writes != 1 || len(h.stored) != 600 {
		t.Fatalf("got %d writes for %d replicas, want 1 for 600", h.writes, len(h.stored))
	}
	r.Step(sweepTime)

	h.looks = 0
	for now := sweepTime + Period; now < 2*sweepTime; now += Period {
		r.Step(now)
	}
	if h.looks != 0 {
		t.Errorf("got %d looks between two sweeps, want none", h.looks)
	}

	next, moving := *d, *d.Groups[300]
	next.Index, next.Groups = 2, slices.Clone(d.Groups)
	moving.Epoch, next.Groups[300], h.directory = 1, &moving, &next
	r.Step(2*sweepTime - 1)
	if h.looks > 2 {
		t.Errorf("got %d looks after a change of one group, want 2 at most", h.looks)
	}
}
