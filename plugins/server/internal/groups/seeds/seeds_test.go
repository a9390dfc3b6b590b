package seeds

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func wantError(t *testing.T, what string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("%s: got %v, want %q", what, err, text)
	}
}

func TestUploadsHaveLimitsAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, free := t.TempDir(), int64(1<<30)
		k, err := Open(Config{
			Dir: dir, FreeBytes: func() (int64, bool) { return free, true },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer k.Close()
		for _, c := range []struct {
			user           string
			stream, offset int
			data, want     string
		}{
			{"ann", 1, 2, "cd", "no such upload"},
			{"ann", 1, 0, "", "a piece has 1 to"},
			{"ann", 1, 0, strings.Repeat("x", maxPieceBytes+1), "a piece has 1 to"},
			{"ann", 1, 0, "ab", ""},
			{"bob", 1, 2, "cd", "no such upload"},
			{"ann", 1, 3, "cd", "does not continue"},
			{"ann", 1, 2, "cd", ""},
			{"ann", 1, 2, "cd", ""},
			{"ann", 1, 0, "ab", "does not continue"},
			{"ann", 2, 0, "a", ""}, {"ann", 3, 0, "a", ""}, {"ann", 4, 0, "a", ""},
			{"ann", 5, 0, "a", "4 uploads at a time"},
		} {
			err := k.Upload(c.user, uint64(c.stream), int64(c.offset), []byte(c.data))
			wantError(t, fmt.Sprint(c.user, c.stream, c.offset), err, c.want)
		}
		if got, err := os.ReadFile(k.pathOf(1)); string(got) != "abcd" {
			t.Errorf("got %q, %v", got, err)
		}
		<-time.After(patience)
		wantError(t, "in time", k.Upload("ann", 1, 4, []byte("e")), "")
		free = 0
		wantError(t, "a full disk", k.Upload("ann", 2, 1, []byte("b")), "bytes free")
		<-time.After(time.Second)
		err = k.Sweep(new(directory.Directory))
		if files, _ := os.ReadDir(dir); err != nil || len(files) != 1 || files[0].Name() != "1.upload" {
			t.Errorf("got %v, %v, want only the upload that went on", files, err)
		}
	})
}

// damagedStore has a damaged log for every group.
type damagedStore struct{ core.Store }

func (damagedStore) State(core.GroupID) (core.State, error) { return core.State{}, core.ErrCorrupt }

// TestDamagedLogOfARestoredMachineStopsNoStart has no Snapshots, so it panics if Open removes one.
func TestDamagedLogOfARestoredMachineStopsNoStart(t *testing.T) {
	c := Config{Dir: t.TempDir(), Store: damagedStore{}}
	if err := (&Keeper{config: c}).mark(7); err != nil {
		t.Fatal(err)
	}
	k, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	if files, err := os.ReadDir(c.Dir); len(files) > 0 || err != nil {
		t.Errorf("got the files %v, %v, want none", files, err)
	}
}

func TestPlanNeedsALostMajorityAndTakesTheNewestLog(t *testing.T) {
	g := &directory.Group{ID: 7, Name: "a", Replicas: []core.NodeID{1, 2, 3, 4, 5}}
	var members []core.MemberStatus
	for _, id := range g.Replicas {
		members = append(members, core.MemberStatus{ID: id, Role: "voter", Disk: core.DiskID(id)})
	}
	has := func(id core.NodeID, disk core.DiskID, term core.Term, last core.Index) Report {
		at := core.Position{Term: term, Index: last}
		return Report{Node: id, Disk: disk, Last: at, Members: members}
	}
	follows := has(1, 1, 1, 9)
	follows.Leader = 5
	for _, c := range []struct {
		reports []Report
		want    string
	}{
		{[]Report{follows}, "has a leader"},
		{[]Report{{Node: 1}, {Node: 2, Silent: "no"}}, "no node that answers has data"},
		{[]Report{has(1, 1, 1, 9), has(2, 2, 1, 9), has(3, 3, 1, 9)}, "a majority of machine a answers"},
		{[]Report{has(1, 1, 1, 9), has(2, 2, 2, 5), has(3, 33, 1, 20)}, "from 2 at 5, lost [4 5]"},
		{[]Report{has(1, 1, 1, 9), has(2, 22, 0, 0), {Node: 3, Closed: true}}, "lost [2 3 4 5]"},
	} {
		r, _, err := Plan(g, c.reports)
		if err == nil {
			err = fmt.Errorf("from %d at %d, lost %v", r.Source, r.Last, r.Lost)
		}
		wantError(t, "plan", err, c.want)
	}
	before, _, err := Plan(g, []Report{has(1, 1, 1, 9)})
	after, _, errAfter := Plan(g, []Report{has(1, 1, 1, 10)})
	asked := directory.Request{Confirm: before.Confirm, Destroyed: []core.NodeID{5, 4, 3, 2}}
	wantError(t, "the same log", errors.Join(err, errAfter, Confirmed(before, asked)), "")
	wantError(t, "a longer log", Confirmed(after, asked), "does not match the current plan")
}
