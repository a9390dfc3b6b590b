package wal

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestEraseWithLongSegments has files that are reused, and an active segment that is stale.
func TestEraseWithLongSegments(t *testing.T) {
	for _, size := range []int64{64 << 10, 1 << 20} {
		open := func(fs vfs.FS, dir string) (core.Store, error) {
			return Open(fs, dir, Config{SegmentBytes: size, Logger: slog.New(slog.DiscardHandler)})
		}
		for _, c := range persisttest.Checks() {
			if !strings.HasPrefix(c.Name, "Erase") {
				continue
			}
			if err := c.Run(persisttest.Subject{Open: open, Background: true}); err != nil {
				t.Errorf("%s with segments of %d bytes: %v", c.Name, size, err)
			}
		}
	}
}

// halfRemoved returns a log with the entries 41 to 60, whose files also have the ones before.
func halfRemoved(t *testing.T, fsys vfs.FS, segmentBytes int64) *Log {
	l := openForErase(t, fsys, segmentBytes)
	base := core.SnapshotMeta{}
	base.Membership.Members = []core.Member{{ID: 1, Role: core.Voter}}
	errs := l.Write([]core.Update{{Group: 1, Install: &base}})
	for i := core.Index(1); i <= 60; i++ {
		e := core.Entry{Position: core.Position{Term: 1, Index: i}, Kind: core.EntryCommand}
		e.Data = bytes.Repeat([]byte{byte(i)}, 300)
		errs = errors.Join(errs, l.Write([]core.Update{{Group: 1, Entries: []core.Entry{e}}}))
	}
	next := base
	next.Position = core.Position{Term: 1, Index: 40}
	errs = errors.Join(errs, l.Write([]core.Update{{Group: 1, Snapshot: &next, Compact: 40}}))
	if errs != nil {
		t.Fatal(errs)
	}
	return l
}

func openForErase(t *testing.T, fsys vfs.FS, segmentBytes int64) *Log {
	l, err := Open(fsys, "wal", Config{
		SegmentBytes: segmentBytes, Inline: true, Salt: 1, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestEraseOfACleanLogWritesNothing(t *testing.T) {
	changes := 0
	l := halfRemoved(t, vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if op.Kind.Changes() {
			changes++
		}
		return nil
	}), 8<<10)
	err := l.Erase(unpaced)
	changes = 0
	if err = errors.Join(err, l.Erase(unpaced)); err != nil || changes > 0 {
		t.Errorf("got %d changes and %v, want none", changes, err)
	}
}

// TestEraseNeedsLittleFreeSpace has live entries of many groups in each segment.
func TestEraseNeedsLittleFreeSpace(t *testing.T) {
	const groups, segmentBytes = 16, 64 << 10
	disk := vfs.NewMemory(1)
	l := openForErase(t, disk, segmentBytes)
	base := core.SnapshotMeta{}
	base.Membership.Members = []core.Member{{ID: 1, Role: core.Voter}}
	var errs error
	for n := range groups * 32 {
		u := core.Update{Group: core.GroupID(1 + n%groups), Install: &base}
		if i := core.Index(n / groups); i > 0 {
			at := core.Position{Term: 1, Index: i}
			u.Install = nil
			u.Entries = []core.Entry{{Position: at, Kind: core.EntryCommand, Data: make([]byte, 4000)}}
		}
		errs = errors.Join(errs, l.Write([]core.Update{u}))
	}
	errs = errors.Join(errs, l.Write([]core.Update{{Group: 1, Remove: true}}))
	used := func() (total int64) {
		names, _ := disk.List("wal")
		for _, name := range names {
			size, _ := disk.Size("wal/" + name)
			total += size
		}
		return total
	}
	before, peak := used(), int64(0)
	errs = errors.Join(errs, l.Erase(func(int) error {
		peak = max(peak, used())
		return nil
	}))
	if errs != nil || peak > before+4*segmentBytes {
		t.Errorf("the files grew from %d to %d bytes; %v", before, peak, errs)
	}
}

// TestPowerCutWhileAWriteRotatesBesideErase changes the segment while Erase removes a spare. The
// checkpoint of the new segment never reaches the disk.
func TestPowerCutWhileAWriteRotatesBesideErase(t *testing.T) {
	disk := vfs.NewMemory(1)
	var l *Log
	isRotating := false
	fsys := &beforeRemove{FS: vfs.NewFaulty(disk, func(op vfs.Op) error {
		if isRotating && op.Kind == vfs.OpWrite && l.end.kind == frameSeal {
			return errors.New("too late")
		}
		return nil
	})}
	l = halfRemoved(t, fsys, 1<<20)
	spare, err := makeSegment(l.fs, "wal", l.header(99, minSegmentBytes), nil, atOnce)
	if err = errors.Join(err, l.ensureNext(minSegmentBytes)); err != nil {
		t.Fatal(err)
	}
	l.pool.putSpare(spare)
	fsys.once = func() {
		l.writing.Lock()
		defer l.writing.Unlock()
		isRotating = true
		l.failed, isRotating = l.rotate(0), false
	}
	if err := l.Erase(unpaced); !errors.Is(err, core.ErrPoisoned) {
		t.Fatalf("got %v, want ErrPoisoned", err)
	}
	l = openForErase(t, disk.Crash(), 1<<20)
	if entries, err := l.Entries(nil, 1, 41, 61, 1<<20); len(entries) != 20 {
		t.Errorf("got %d entries and %v", len(entries), err)
	}
}

func TestEraseFailsUntilASpareIsRemoved(t *testing.T) {
	disk, stuck := vfs.NewMemory(1), ""
	l := halfRemoved(t, vfs.NewFaulty(disk, func(op vfs.Op) error {
		if op.Kind == vfs.OpRemove && op.Path == stuck {
			return errors.New("busy")
		}
		return nil
	}), 1<<20)
	spare, err := makeSegment(l.fs, "wal", l.header(99, minSegmentBytes), nil, atOnce)
	if err != nil {
		t.Fatal(err)
	}
	l.pool.putSpare(spare)
	stuck = spare.path
	for attempt := range 2 {
		if l.Erase(unpaced) == nil {
			t.Errorf("attempt %d has succeeded beside a spare that cannot be removed", attempt+1)
		}
	}
	stuck = ""
	err = l.Erase(unpaced)
	if _, missing := disk.Size(spare.path); err != nil || missing == nil {
		t.Errorf("got %v, and %v for the spare; want that it is gone", err, missing)
	}
}

// beforeRemove is a file system that calls a function before the next removal.
type beforeRemove struct {
	vfs.FS
	once func()
}

func (f *beforeRemove) Remove(path string) error {
	if do := f.once; do != nil {
		f.once = nil
		do()
	}
	return f.FS.Remove(path)
}
