package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// TestHistoryWaitsForEarlierVersions: in a group that already has a log, a new leader starts no
// history while members of earlier versions may exist, which would not record it.
func TestHistoryWaitsForEarlierVersions(t *testing.T) {
	placed := voters(1).Place(func(core.Member) core.DiskID { return 7 })
	for name, c := range map[string]struct {
		members core.Membership
		config  raft.Config
		want    core.HistoryID
	}{
		"votes belong to nodes": {voters(1), raft.Config{Disk: 7}, 0},
		"votes belong to disks": {placed, raft.Config{Disk: 7}, 5},
		"no disks are named":    {voters(1), raft.Config{}, 5},
		"restored":              {voters(1), raft.Config{Disk: 7, History: core.History{After: 3}}, 5},
	} {
		disk := raftscript.NewDisk(c.members)
		first := core.Entry{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryNoop}
		c.config.ID, c.config.Group, c.config.NewHistory = 1, 1, 5
		err := disk.Write(core.Update{
			Group: 1, Hard: core.HardState{Term: 1, Vote: 1, Commit: 1}, Entries: []core.Entry{first},
		})
		if err != nil {
			t.Fatal(err)
		}
		r, err := raft.New(c.config, disk.State(), disk)
		if err != nil {
			t.Fatal(err)
		}
		r.Campaign()
		var out raft.Output
		settle(t, r, disk, &out)
		if r.Commit() != 2 || r.History().ID != c.want {
			t.Errorf("%s: commit %d, history %v, want %v", name, r.Commit(), r.History(), c.want)
		}
	}
}

// TestEmptyEntryStartsTheHistoryAfterAnUpgrade, once, under the leader that has made the upgrade.
func TestEmptyEntryStartsTheHistoryAfterAnUpgrade(t *testing.T) {
	disk := raftscript.NewDisk(voters(1))
	first := core.Entry{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryNoop}
	err := disk.Write(core.Update{
		Group: 1, Hard: core.HardState{Term: 1, Vote: 1, Commit: 1}, Entries: []core.Entry{first},
	})
	if err != nil {
		t.Fatal(err)
	}
	r, err := raft.New(raft.Config{
		ID: 1, Group: 1, Disk: 7, NewHistory: 5, FeatureLevel: core.FeatureLevel3,
	}, disk.State(), disk)
	if err != nil {
		t.Fatal(err)
	}
	var out raft.Output
	r.Campaign()
	settle(t, r, disk, &out)
	placed := voters(1).Place(func(core.Member) core.DiskID { return 7 })
	upgraded, _ := placed.AtLevel(core.FeatureLevel3).AppendBinary(nil)
	for _, c := range []struct {
		entries []core.Entry
		want    core.History
	}{
		{[]core.Entry{{Kind: core.EntryNoop}}, core.History{}},
		{[]core.Entry{{Kind: core.EntryMembership, Data: upgraded}}, core.History{}},
		{[]core.Entry{{Kind: core.EntryCommand}, {Kind: core.EntryNoop}}, core.History{ID: 5, From: 5}},
		{[]core.Entry{{Kind: core.EntryNoop}}, core.History{ID: 5, From: 5}},
	} {
		err := r.Propose(c.entries)
		settle(t, r, disk, &out)
		if err != nil || r.History() != c.want {
			t.Errorf("at %d: got %+v, %v, want %+v", r.Commit(), r.History(), err, c.want)
		}
	}
}

func TestMessageWithACommitIndexNamesTheHistory(t *testing.T) {
	members := voters(1, 2)
	members.Members[1].Role = core.Learner
	disk := raftscript.NewDisk(members)
	r, err := raft.New(raft.Config{ID: 1, Group: 1, NewHistory: 5}, disk.State(), disk)
	if err != nil {
		t.Fatal(err)
	}
	r.Campaign()
	var out raft.Output
	seen := 0
	for range 10 {
		r.Take(&out)
		for _, m := range out.Send {
			if m.Commit > 0 && m.History() != 5 {
				t.Errorf("got %v with commit index %d and history %v, want 5", m.Kind, m.Commit, m.History())
			}
			seen += int(m.Commit)
		}
		if out.HasWrite {
			if err := disk.Write(out.Write); err != nil {
				t.Fatal(err)
			}
			r.Wrote(out.Seq)
		}
		r.Tick()
	}
	if seen == 0 {
		t.Error("no message had a commit index")
	}
}

func TestFirstLeaderAfterARestoreBeginsAnEra(t *testing.T) {
	disk := raftscript.NewDisk(voters(1))
	last := core.Entry{Position: core.Position{Term: 3, Index: 1}, Kind: core.EntryNoop}
	err := disk.Write(core.Update{
		Group: 1, Hard: core.HardState{Term: 3, Commit: 1}, Entries: []core.Entry{last},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []core.Term{1_000_001, 1_000_002} { // the second time after a restart
		r, err := raft.New(raft.Config{ID: 1, Group: 1, RestoredIndex: 1}, disk.State(), disk)
		if err != nil {
			t.Fatal(err)
		}
		r.Campaign()
		settle(t, r, disk, new(raft.Output))
		if got := disk.State().Last.Term; got != want {
			t.Errorf("got term %d, want %d", got, want)
		}
	}
}

// TestBackupDoesNotReplaceAGroupThatBeganWithoutIt: nodes 1 and 3 have begun a group. Node 2 comes
// late, with a backup whose log is longer and has a higher term. It must not lead node 1.
func TestBackupDoesNotReplaceAGroupThatBeganWithoutIt(t *testing.T) {
	for _, c := range []struct{ group, backup core.HistoryID }{{0, 0}, {0, 3}, {7, 0}, {7, 3}} {
		config := raft.Config{ElectionTicks: 10, HeartbeatTicks: 1, History: core.History{ID: c.group}}
		a := replicaOf(t, 1, 1, 4, config)
		config.History, config.RestoredIndex = core.History{After: c.backup}, 39
		b := replicaOf(t, 2, 4, 38, config)
		for range 100 {
			b.Tick()
			talk(t, a, b)
		}
		if leads, want := b.Role() == raft.Leader, c.group == 0; leads != want {
			t.Errorf("histories %+v: node 2 leads: got %v, want %v", c, leads, want)
		}
	}
}
