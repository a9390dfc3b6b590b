package records

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// oneEntry is a store whose log has one entry.
type oneEntry struct{ core.Store }

func (oneEntry) State(core.GroupID) (core.State, error) {
	return core.State{Last: core.Position{Term: 1, Index: 1}}, nil
}

// startOn begins an incarnation, and returns what it has logged about its digests.
func startOn(t *testing.T, fsys vfs.FS) (*Records, *Digests, string) {
	t.Helper()
	r := must(Open(configForTest(fsys)))
	if err := r.begin(oneEntry{}, time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	d := OpenDigests(r, oneEntry{}, slog.New(slog.NewTextHandler(&log, nil)))
	return r, d, log.String()
}

func put(t *testing.T, fsys vfs.FS, name, content string) {
	t.Helper()
	if err := vfs.WriteFile(fsys, "d/"+name, []byte(content)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyLostDigestsAreAWarning(t *testing.T) {
	fsys := fsForTest(t)
	put(t, fsys, nodedir.RunsName, `{"format":1,"last":7}`)
	if _, _, log := startOn(t, fsys); log != "" {
		t.Errorf("after an earlier version: got %s", log)
	}
	if _, _, log := startOn(t, fsys); log == "" {
		t.Error("no warning about a missing file")
	}
}

// onRename is a file system that calls a function before each rename.
type onRename struct {
	vfs.FS
	call func()
}

func (f *onRename) Rename(from, to string) error {
	f.call()
	return f.FS.Rename(from, to)
}

func TestDigestsAreWrittenAndCheckedLikeOtherSmallFiles(t *testing.T) {
	fsys := &onRename{fsForTest(t), func() {}}
	r, d, _ := startOn(t, fsys)
	fsys.call = func() {
		if r.mu.TryLock() {
			r.mu.Unlock()
			t.Error("another write or a check could run beside this write")
		}
	}
	files := r.SmallFiles()
	if err := errors.Join(d.Flush(), files.Check(nodedir.DigestsName)); err != nil {
		t.Fatal(err)
	}
	put(t, fsys.FS, nodedir.DigestsName, "{")
	if err := files.Check(nodedir.DigestsName); !errors.Is(err, core.ErrCorrupt) {
		t.Errorf("got %v, want damage", err)
	}
	if err := files.Rewrite(nodedir.DigestsName); err != nil {
		t.Fatal(err)
	}
	must(nodedir.ReadDigests(fsys, "d"))
}

func TestNotesOfBackupsAreCheckedLikeOtherSmallFiles(t *testing.T) {
	fsys := fsForTest(t)
	r, _, _ := startOn(t, fsys)
	if err := r.SaveBackups(nodedir.Backups{URL: "file:///b"}); err != nil {
		t.Fatal(err)
	}
	put(t, fsys, nodedir.BackupsName, "{")
	if err := r.SmallFiles().Rewrite(nodedir.BackupsName); err != nil {
		t.Fatal(err)
	}
	if b := must(nodedir.ReadBackups(fsys, "d")); b.URL != "file:///b" {
		t.Errorf("got %+v", b)
	}
}

func TestDamagedAuditIsLeftToTheOperator(t *testing.T) {
	fsys := fsForTest(t)
	put(t, fsys, nodedir.AuditName, "{")
	r, _, _ := startOn(t, fsys)
	if names := r.SmallFiles().Names(); slices.Contains(names, nodedir.AuditName) {
		t.Errorf("got %v", names)
	}
}
