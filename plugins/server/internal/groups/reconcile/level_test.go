package reconcile

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// leadingHost leads one group, which lacks the floor, and records the requests for it.
type leadingHost struct {
	countingHost
	cluster, group core.GroupStatus
	asked          []core.RequestKind
}

func (h *leadingHost) Floor(core.GroupID) access.Floor { return access.Floor{History: 1} }

func (h *leadingHost) Status(g core.GroupID) (core.GroupStatus, bool) {
	if g == core.DefaultGroup {
		return h.cluster, true
	}
	return h.group, true
}

func (h *leadingHost) Submit(r core.Request, done func(core.Reply)) {
	if r.Group != core.DefaultGroup {
		h.asked = append(h.asked, r.Kind)
	}
	done(core.Reply{})
}

func TestGroupWaitsForTheServedLevelAndIsRaisedBeforeItsFloor(t *testing.T) {
	const old, served = core.LevelDirectory, core.ServedLevel
	for name, c := range map[string]struct {
		cluster, group core.FeatureLevel
		isUpgrading    bool
		want           []core.RequestKind
	}{
		"the cluster is below it":    {served - 1, old, false, nil},
		"the raise is not committed": {served, old, true, nil},
		"the group is below it":      {served, old, false, []core.RequestKind{core.RequestChange}},
		"both have it":               {served, served, false, []core.RequestKind{core.RequestStamped}},
	} {
		nodes := []core.NodeID{1}
		h := &leadingHost{
			cluster: core.GroupStatus{
				Group: core.DefaultGroup, FeatureLevel: c.cluster, Upgrading: c.isUpgrading,
			},
			group: core.GroupStatus{Group: 2, Role: "leader", Epoch: 1, FeatureLevel: c.group},
		}
		h.stored = map[core.GroupID]bool{}
		h.directory = &directory.Directory{
			Index: 1, Floor: 1, Access: true, Nodes: []directory.Node{{ID: 1}},
			Groups: []*directory.Group{
				{ID: 2, State: directory.Ready, Epoch: 1, Replicas: nodes, Holders: nodes},
			},
		}
		New(h, Config{Node: 1, Log: slog.New(slog.DiscardHandler)}).Step(0)
		if got := slices.Compact(h.asked); !slices.Equal(got, c.want) {
			t.Errorf("%s: got requests of the kinds %v, want %v", name, got, c.want)
		}
	}
}

func TestWantedLeaderThatLacksTheLevelIsNotPreferred(t *testing.T) {
	const served = core.ServedLevel
	for level, want := range map[core.FeatureLevel]bool{served - 1: false, served: true} {
		nodes := []core.NodeID{1, 2}
		h := &leadingHost{
			cluster: core.GroupStatus{Group: core.DefaultGroup, FeatureLevel: served},
			group: core.GroupStatus{
				Group: 2, Role: "leader", Epoch: 1, FeatureLevel: served, CommitIndex: 5,
				Members: []core.MemberStatus{
					{ID: 1, Role: "voter", FeatureLevel: served},
					{ID: 2, Role: "voter", FeatureLevel: level, Alive: true, Match: 5},
				},
			},
		}
		h.stored = map[core.GroupID]bool{}
		h.directory = &directory.Directory{
			Index: 1, Nodes: []directory.Node{{ID: 1}, {ID: 2}},
			Groups: []*directory.Group{{
				ID: 2, State: directory.Ready, Epoch: 1, Settled: 1, Replicas: nodes, Holders: nodes,
				Leader: 2,
			}},
		}
		New(h, Config{Node: 1, Log: slog.New(slog.DiscardHandler)}).Step(0)
		if got := slices.Contains(h.asked, core.RequestTransfer); got != want {
			t.Errorf("level %d: got a transfer %t, want %t", level, got, want)
		}
	}
}
