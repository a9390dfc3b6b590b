package space

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// fakeFollower is node 1 with one replica.
type fakeFollower struct {
	group      core.GroupStatus
	disk       string
	redirected []core.GroupID
}

func (f *fakeFollower) Status() core.NodeStatus {
	return core.NodeStatus{
		Node: 1, Groups: []core.GroupStatus{f.group}, Disk: &core.DiskStatus{State: f.disk},
	}
}

func (f *fakeFollower) StatusOf(core.GroupID) core.NodeStatus { return f.Status() }
func (f *fakeFollower) RedirectReads(groups []core.GroupID)   { f.redirected = groups }

func TestReplicaIsStalledUntilItHasCaughtUp(t *testing.T) {
	k := New(Config{})
	f := &fakeFollower{group: core.GroupStatus{Group: 2, Leader: 3, KnownIndex: 9}, disk: core.DiskOK}
	want := func(when string, leader core.NodeID) {
		t.Helper()
		f.redirected = nil
		k.FindStalls(f)
		if got := k.LeaderIfStalled(f.group.Group); got != leader ||
			slices.Contains(f.redirected, f.group.Group) != (leader != 0) {
			t.Errorf("%s: got %d and redirected %v, want %d", when, got, f.redirected, leader)
		}
	}
	want("behind for another reason", 0)
	k.stalls.decline(2, core.StalledDisk)
	for range 2 * stallRounds {
		want("behind after a message without room", 3)
	}
	f.group.KnownIndex = 0
	want("caught up", 0)
	f.disk = core.DiskFull
	want("a write waits", 3)
	f.group.Leader = 1
	want("as the leader", 0)
	f.group = core.GroupStatus{Group: core.DefaultGroup, Leader: 3, FeatureLevel: core.FeatureLevel4}
	want("the leader may not serve the default machine", 0)
	f.group.FeatureLevel = core.LevelRelayedDefault
	want("the default machine", 3)
}
