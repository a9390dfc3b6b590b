package node

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// levelled is a machine that answers every command with the same value, and records the feature
// level at which it has applied each.
type levelled struct {
	core.StateMachine
	value  []byte
	level  core.FeatureLevel
	levels []core.FeatureLevel
}

func (m *levelled) LargeReplies()                    {}
func (m *levelled) SetLevel(level core.FeatureLevel) { m.level = level }

func (m *levelled) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for range entries {
		dst, m.levels = append(dst, core.Result{Value: m.value}), append(m.levels, m.level)
	}
	return dst, nil
}

func newLevelled(t *testing.T, size int) (*levelled, *machine) {
	inner := &levelled{StateMachine: newJournal(), value: make([]byte, size)}
	snapshots, err := snapfile.Open(vfs.OS(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t, func(c *Config) {
		c.Snapshots = snapshots
		c.Machine = func(core.GroupID) (core.StateMachine, error) { return inner, nil }
	})
	return inner, b.machine(core.DefaultGroup)
}

// commandsOf returns a task of n commands with their calls.
func commandsOf(n int, caller core.Caller) *engine.Work {
	t := new(engine.Work)
	for i := range n {
		at := core.Position{Term: 1, Index: core.Index(i + 1)}
		t.Entries = append(t.Entries, core.Entry{Position: at, Kind: core.EntryCommand})
		t.Calls = append(t.Calls, engine.Call{Position: at, Token: uint64(i), Caller: caller})
	}
	return t
}

func TestSharesFollowTheLevelOfTheLog(t *testing.T) {
	inner, m := newLevelled(t, 1)
	raised := threeVoters()
	raised.Placed = true
	for i := range raised.Members {
		raised.Members[i].Disk = core.DiskID(i + 1)
	}
	raised = raised.AtLevel(core.LevelShares)
	replies := answers{}
	task := commandsOf(4, replies)
	task.Entries[1].Kind = core.EntryMembership
	task.Entries[1].Data, _ = raised.AppendBinary(nil)
	want := []core.FeatureLevel{core.FeatureLevel1, core.LevelShares, core.LevelShares}
	if err := m.apply(task); err != nil || !slices.Equal(inner.levels, want) {
		t.Fatalf("got the levels %v, %v, want %v", inner.levels, err, want)
	}
	for token, size := range []int{1, 0, 1, 1} {
		if r := replies[uint64(token)]; r.Index != core.Index(token+1) || len(r.Result.Value) != size {
			t.Errorf("call %d: got %+v", token, r)
		}
	}

	if err := m.freeze(); err != nil {
		t.Fatal(err)
	}
	meta, err := m.handler.write(m.group, m.frozenStates[0], m.handler.newPace())
	inner.level, meta.Membership = 0, raised
	if err == nil {
		err = m.restore(&meta)
	}
	if err != nil || inner.level != core.LevelShares {
		t.Errorf("got level %d, %v after a restore", inner.level, err)
	}
}

// ahead is a caller that notes how many commands a machine has applied beyond those answered.
type ahead struct {
	machine        *levelled
	answered, most int
}

func (a *ahead) Replied(uint64, core.Reply) {
	a.answered, a.most = a.answered+1, max(a.most, len(a.machine.levels)-a.answered)
}

func TestLargeResultsAreSentBeforeTheBatchEnds(t *testing.T) {
	for size, want := range map[int]int{10: 1000, 1 << 20: maxApplied} {
		inner, m := newLevelled(t, size)
		caller := &ahead{machine: inner}
		err := m.apply(commandsOf(1000, caller))
		if err != nil || caller.answered != 1000 || caller.most != want || m.at.Index != 1000 {
			t.Errorf("%d bytes: got %d answers, %d at a time, %v", size, caller.answered, caller.most, err)
		}
	}
}
