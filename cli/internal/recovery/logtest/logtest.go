// Package logtest writes the data directory of a stopped node with a given log, for the tests of
// the commands that replay one.
package logtest

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Log is a log of one term, and a Lua machine that has applied it.
type Log struct {
	Player *moment.Player

	t       *testing.T
	members core.Membership
	entries []core.Entry
	now     time.Time
}

// New returns a log at the newest feature level whose entry 2 installs the script shop.lua. Its
// time is 2030-01-01T00:00:00Z until Advance is called.
func New(t *testing.T, script string) *Log {
	t.Helper()
	l := &Log{t: t, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	l.members = core.Membership{
		Members: []core.Member{{ID: 1, Role: core.Voter, Addr: "a:1", Disk: 1}}, Placed: true,
	}.AtLevel(core.NewestFeatureLevel())
	var err error
	l.Player, err = moment.NewPlayer(defaults.Machine, core.DefaultGroup)
	l.check(err)
	t.Cleanup(func() { l.check(l.Player.Close()) })
	members, err := l.members.AppendBinary(nil)
	l.check(err)
	l.Add(core.EntryMembership, members)
	l.Must(scripting.EncodeInstallIn(Source(script), scripting.NewestLanguage))
	return l
}

// Source returns a script as the file shop.lua.
func Source(script string) scripting.Source {
	return scripting.Source{Name: "shop.lua", Text: []byte(script)}
}

// Hash returns the hash of the running script.
func (l *Log) Hash() [sha256.Size]byte {
	running, _ := l.Player.Inner().(*scripting.Machine).Running()
	return running.Hash
}

// Advance advances the time of the next entries.
func (l *Log) Advance(d time.Duration) { l.now = l.now.Add(d) }

// Add appends an entry, and returns its index.
func (l *Log) Add(kind core.EntryKind, data []byte) core.Index {
	l.t.Helper()
	e := core.Entry{Kind: kind, Time: l.now.UnixNano(), Data: data}
	e.Position = core.Position{Term: 1, Index: core.Index(len(l.entries) + 1)}
	l.entries = append(l.entries, e)
	l.check(l.Player.Play(&e))
	return e.Index
}

// Must appends the result of an encoder as a command, which must succeed.
func (l *Log) Must(data []byte, err error) core.Index {
	l.t.Helper()
	l.check(err)
	index := l.Add(core.EntryCommand, data)
	if f := l.Player.Results()[0].Failure; f != nil {
		l.t.Fatalf("entry %d: %v", index, f)
	}
	return index
}

// Call appends a call of a command, which may fail.
func (l *Log) Call(name string, args ...any) core.Index {
	l.t.Helper()
	data, err := scripting.EncodeCallIn(scripting.NewestLanguage, name, args...)
	l.check(err)
	return l.Add(core.EntryCommand, data)
}

// Layout says what a directory has besides the entries.
type Layout struct {
	Snapshot    core.Index // the entry of its snapshot; zero: none
	Compact     core.Index // the last entry that it lacks, at most Snapshot
	Uncommitted core.Index // the number of last entries that are not known to be committed
}

// Dir writes a data directory.
func (l *Log) Dir(layout Layout) string {
	l.t.Helper()
	dir := l.t.TempDir()
	identity := `{"format":1,"node":1,"cluster":"c","store":"wal"}`
	l.check(os.WriteFile(filepath.Join(dir, "identity.json"), []byte(identity), 0o600))
	store, err := wal.Open(vfs.OS(), filepath.Join(dir, "wal"), wal.Config{SegmentBytes: 64 << 10})
	l.check(err)
	commit := core.Index(len(l.entries)) - layout.Uncommitted
	updates := []core.Update{{
		Group: core.DefaultGroup, Install: &core.SnapshotMeta{Membership: l.members},
		Hard: core.HardState{Term: 1, Vote: 1, Commit: commit}, Entries: l.entries,
	}}
	if layout.Snapshot > 0 {
		meta := l.save(filepath.Join(dir, "snapshots"), layout.Snapshot)
		updates = append(updates,
			core.Update{Group: core.DefaultGroup, Snapshot: &meta, Compact: layout.Compact})
	}
	l.check(store.Write(updates))
	l.check(store.Close())
	return dir
}

// save writes the state after an entry as a snapshot.
func (l *Log) save(dir string, at core.Index) core.SnapshotMeta {
	l.t.Helper()
	p, err := moment.NewPlayer(defaults.Machine, core.DefaultGroup)
	l.check(err)
	defer p.Close()
	for i := range at {
		l.check(p.Play(&l.entries[i]))
	}
	snapshot, err := p.Snapshot()
	l.check(err)
	defer snapshot.Release()
	files, err := snapfile.Open(vfs.OS(), dir)
	l.check(err)
	w, err := files.Create(core.DefaultGroup, p.At.Position)
	l.check(err)
	_, err = snapshot.WriteTo(w)
	l.check(err)
	meta := p.At
	meta.Size, meta.Checksum, err = w.Commit()
	l.check(err)
	return meta
}

func (l *Log) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}
