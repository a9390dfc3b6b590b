package records

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// beginForTest begins a run on an empty log.
func beginForTest(t *testing.T, fsys vfs.FS, now time.Time) (*Records, error) {
	t.Helper()
	r, err := Open(configForTest(fsys))
	if err != nil {
		return r, err
	}
	return r, r.begin(memory.New(), now)
}

// TestIncarnationRises from run to run, though the clock is set back and the power fails.
func TestIncarnationRises(t *testing.T) {
	disk := vfs.NewMemory(1)
	if err := disk.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if err := disk.SyncDir("."); err != nil {
		t.Fatal(err)
	}
	now, last := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC), uint32(0)
	for i, later := range []time.Duration{
		0, 0, -time.Hour, -1e4 * time.Hour, time.Minute, 2e4 * time.Hour,
	} {
		now = now.Add(later)
		r, err := beginForTest(t, disk, now)
		if err != nil || r.Incarnation() <= last || r.Incarnation() < node.Incarnation(now) ||
			r.runs.Before != last {
			t.Fatalf("run %d at %v: got %+v after %d, %v", i, now, r.runs, last, err)
		}
		last, disk = r.Incarnation(), disk.Crash()
	}
}

// TestIncarnationIsNotGuessed: where the number of the last run cannot be read, none is given.
func TestIncarnationIsNotGuessed(t *testing.T) {
	for content, want := range map[string]string{
		"":                               "d/incarnation.json: corrupt: unexpected end of JSON input",
		`{"format":1}`:                   "corrupt: a field is missing",
		`{"format":1,"last":-1}`:         "cannot unmarshal",
		`{"format":2,"last":7}`:          "format 2, want 1: written by another version",
		`{"format":1,"last":4294967295}`: "starts is at the limit, 4294967295",
		strings.Repeat(" ", 5000):        "4096",
	} {
		fsys := fsForTest(t)
		if err := vfs.WriteFile(fsys, "d/incarnation.json", []byte(content)); err != nil {
			t.Fatal(err)
		}
		_, err := beginForTest(t, fsys, time.Now())
		if err == nil || !strings.Contains(err.Error(), "d/incarnation.json: ") ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want an error with %q", content, err, want)
		}
		after, err := vfs.ReadFile(fsys, "d/incarnation.json", 2*4096)
		if err != nil || string(after) != content {
			t.Errorf("%.40q became %.40q, %v", content, after, err)
		}
	}
}

// TestIncarnationThatCannotBeWritten is an error whatever fails.
func TestIncarnationThatCannotBeWritten(t *testing.T) {
	broken := errors.New("broken")
	for _, kind := range []vfs.OpKind{
		vfs.OpCreate, vfs.OpWrite, vfs.OpSync, vfs.OpRename, vfs.OpSyncDir,
	} {
		fsys := vfs.NewFaulty(fsForTest(t), func(o vfs.Op) error {
			if o.Kind == kind && strings.Contains(o.Path, nodedir.RunsName) {
				return broken
			}
			return nil
		})
		if kind == vfs.OpSyncDir {
			continue // it names no file; TestClaimSurvivesPowerCuts has it
		}
		if _, err := beginForTest(t, fsys, time.Now()); !errors.Is(err, broken) {
			t.Errorf("%v fails: got %v", kind, err)
		}
	}
}

// TestFilesOfDifferentDirectoriesDoNotFit: an identity.json that was restored by itself speaks for
// another disk than the runs beside it.
func TestFilesOfDifferentDirectoriesDoNotFit(t *testing.T) {
	fsys := fsForTest(t)
	if _, err := beginForTest(t, fsys, time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := nodedir.NewIdentity(1, "tidelock", "wal").Write(fsys, "d"); err != nil {
		t.Fatal(err)
	}
	r, err := Open(configForTest(fsys))
	if err == nil {
		err = r.begin(logForTest(t, 1, 1), time.Now())
	}
	if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), "different data direct") {
		t.Errorf("got %v", err)
	}
}

// TestNodeThatRemembersNothingIsANewDisk, as one whose store is memory is at each start.
func TestNodeThatRemembersNothingIsANewDisk(t *testing.T) {
	fsys := fsForTest(t)
	seen := map[core.DiskID]bool{}
	for range 3 {
		r, err := beginForTest(t, fsys, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		seen[r.Identity().Disk] = true
	}
	if len(seen) != 3 {
		t.Errorf("three runs had %d disks", len(seen))
	}
}

// TestIncarnationStaysReadable by an earlier version, which reads 4096 bytes: the peers with the
// newest runs stay.
func TestIncarnationStaysReadable(t *testing.T) {
	fsys := fsForTest(t)
	i := nodedir.Runs{
		Format: 1, Last: math.MaxUint32, Before: math.MaxUint32, Disk: 1 << 62,
		Heard: map[core.NodeID]nodedir.PeerRun{},
		Reach: &nodedir.Reach{Term: math.MaxUint64, Index: math.MaxUint64, Closed: true},
	}
	for n := range core.NodeID(2 * core.MaxMembers) {
		i.Heard[math.MaxUint64-n] = nodedir.PeerRun{Disk: 1 << 62, Run: math.MaxUint32 - uint32(n)}
	}
	if err := i.Write(fsys, "d"); err != nil {
		t.Fatal(err)
	}
	got, err := nodedir.ReadRuns(fsys, "d")
	if err != nil || len(got.Heard) < 40 || *got.Reach != *i.Reach {
		t.Fatalf("got %+v, %v", got, err)
	}
	kept := slices.Sorted(maps.Keys(got.Heard))
	if want := math.MaxUint64 - core.NodeID(len(kept)) + 1; kept[0] != want {
		t.Errorf("%s", fmt.Sprintf("the oldest of %d is %d, want %d", len(kept), kept[0], want))
	}
}
