package records

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// logForTest is a log with an entry of each of these terms, all committed but the last.
func logForTest(t *testing.T, terms ...core.Term) core.Store {
	t.Helper()
	store := memory.New()
	u := core.Update{Group: core.DefaultGroup, Install: &core.SnapshotMeta{
		Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter, Addr: "h:1"}}},
	}}
	if len(terms) > 0 {
		u.Hard = core.HardState{Term: terms[len(terms)-1], Commit: core.Index(len(terms) - 1)}
	}
	for i, term := range terms {
		at := core.Position{Term: term, Index: core.Index(i + 1)}
		u.Entries = append(u.Entries, core.Entry{Position: at, Kind: core.EntryNoop, Time: 1})
	}
	if err := store.Write([]core.Update{u}); err != nil {
		t.Fatal(err)
	}
	return store
}

// TestLogThatLacksWhatItHeldIsRefused, whatever was done to it; what a leader may replace may go.
func TestLogThatLacksWhatItHeldIsRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		closed bool // in order, with all of t1/i1 t1/i2 t2/i3
		now    core.Store
		want   string // empty: it starts
	}{
		{"whole", true, logForTest(t, 1, 1, 2), ""},
		{"longer", true, logForTest(t, 1, 1, 2, 2), ""},
		{"shorter", true, logForTest(t, 1, 1), "the log ends at t1/i2, but t2/i3 was acknowledged"},
		{"another", true, logForTest(t, 1, 1, 3), "the log holds t3/i3, but t2/i3 was acknowledged"},
		{"empty", true, logForTest(t), "the log ends at t0/i0"},
		{"gone", true, memory.New(), "the log is empty, but t2/i3 was acknowledged"},
		{"killed", false, logForTest(t, 1, 1, 2), ""},
		{"killed, end replaced", false, logForTest(t, 1, 1, 3), ""},
		{"killed, end replaced by nothing", false, logForTest(t, 1, 1), ""},
		{"killed, shorter", false, logForTest(t, 1), "the log ends at t1/i1, but t1/i2 was acknowledged"},
		{"killed, gone", false, memory.New(), "the log is empty"},
	} {
		fsys := fsForTest(t)
		if err := errors.Join(fsys.MkdirAll("d/wal"), claimed(t, fsys),
			vfs.WriteFile(fsys, "d/wal/log", nil)); err != nil {
			t.Fatal(err)
		}
		r, err := Open(configForTest(fsys))
		if err == nil {
			r.runs.Heard = map[core.NodeID]nodedir.PeerRun{2: {Disk: 1, Run: 1}} // it is not alone
			err = r.begin(logForTest(t, 1, 1, 2), time.Now())
		}
		if err == nil && c.closed {
			err = r.extend(nodedir.Reach{Term: 2, Index: 3, Closed: true})
		}
		if err != nil {
			t.Fatal(err)
		}
		if r, err = Open(configForTest(fsys)); err != nil {
			t.Fatal(err)
		}
		err = r.begin(c.now, time.Now())
		if c.want == "" && err != nil {
			t.Errorf("%s: got %v", c.name, err)
		}
		if c.want != "" && (!errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), c.want) ||
			!strings.Contains(err.Error(), "tidelock rejoin d")) {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}

func claimed(t *testing.T, fsys vfs.FS) error {
	t.Helper()
	_, err := claim(configForTest(fsys))
	return err
}
