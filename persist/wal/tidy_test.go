package wal

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// smallDisk is a file system that reports a size of 4 MiB, so segments have at most 64 KiB.
type smallDisk struct{ vfs.FS }

func (smallDisk) Space(string) (free, size uint64) { return 2 << 20, 4 << 20 }

// emptied writes batches of this length for group 2, each with a small entry of group 1, and then
// removes those of group 2.
func emptied(t *testing.T, l *Log, batches core.Index, length int) {
	write(t, l, install(1), install(2))
	for i := core.Index(1); i <= batches; i++ {
		write(t, l, core.Update{Group: 1, Entries: entries(1, i, i+1, 20)},
			core.Update{Group: 2, Entries: entries(1, i, i+1, length)})
	}
	write(t, l, core.Update{Group: 2, Snapshot: meta(1, batches), Compact: batches})
}

func logBytes(t *testing.T, fsys vfs.FS) (bytes int64) {
	names, err := fsys.List(testDir)
	must(t, err)
	for _, name := range names {
		size, err := fsys.Size(testDir + "/" + name)
		must(t, err)
		bytes += size
	}
	return bytes
}

func TestIdleLogGivesBackItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, c := vfs.NewMemory(1), Config{Logger: small().Logger}
		l := open(t, m, c)
		emptied(t, l, 24, 1<<20)
		want := text(t, l)
		<-time.After(3 * time.Second)
		if got := logBytes(t, m); got > shortBytes {
			t.Errorf("got %d bytes of files for 24 small entries", got)
		}
		must(t, l.Close())
		l = open(t, m, c)
		if got := text(t, l); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		must(t, l.Close())
	})
}

func TestTidyShrinksAnInlineLog(t *testing.T) {
	m := vfs.NewMemory(1)
	l := open(t, smallDisk{m}, Config{Inline: true, Logger: small().Logger})
	emptied(t, l, 24, 32<<10)
	before := logBytes(t, m)
	for passed := time.Duration(0); passed < 3*time.Second; {
		passed += l.Tidy()
	}
	if got := logBytes(t, m); got > before/4 {
		t.Errorf("got %d bytes of files, want at most a quarter of %d", got, before)
	}
	must(t, l.Close())
}

// TestTidyingSurvivesAPowerCutAtEveryOperation begins on a large disk, so that the active segment
// is replaced too.
func TestTidyingSurvivesAPowerCutAtEveryOperation(t *testing.T) {
	c := small()
	c.SegmentBytes = 512 << 10
	for cut, isDone := 0, false; !isDone; cut++ {
		m := vfs.NewMemory(uint64(cut))
		l := open(t, m, c)
		emptied(t, l, 10, 20<<10)
		want, left := text(t, l), 1<<30
		must(t, l.Close())
		l = open(t, smallDisk{vfs.NewFaulty(m, func(vfs.Op) error {
			left--
			if left < 0 {
				return errors.New("the power is off")
			}
			return nil
		})}, c)
		left = cut
		for l.tidier.tidy() > 0 && left >= 0 {
			l.maintain()
		}
		l.maintain()
		isDone = left >= 0
		if got := logBytes(t, m); isDone && got > 64<<10 {
			t.Errorf("got %d bytes of files", got)
		}
		l = open(t, m.Crash(), c)
		if got := text(t, l); got != want {
			t.Fatalf("cut at %d: got %s, want %s", cut, got, want)
		}
		must(t, l.Close())
	}
}

func TestEntryThatIsReplacedMeanwhileIsNotMoved(t *testing.T) {
	c := small()
	c.SegmentBytes = 64 << 10
	l := open(t, smallDisk{vfs.NewMemory(1)}, c)
	emptied(t, l, 10, 20<<10)
	must(t, l.tidier.planTidying())
	found := l.tidier.find()
	if len(found.list) == 0 {
		t.Fatal("there is nothing to move")
	}
	write(t, l, core.Update{Group: 1, Entries: entries(2, 1, 3, 30)})
	want, sequence := text(t, l), l.end.sequence
	must(t, l.tidier.write(found))
	if got := text(t, l); got != want || l.end.sequence != sequence {
		t.Errorf("got %s, want %s", got, want)
	}
	must(t, l.Close())
}

func TestNothingIsMovedWhileAGroupKeepsItsSegments(t *testing.T) {
	all, name, slots := threeGroups(t, small())
	c := small()
	c.SegmentBytes = 64 << 10
	l := open(t, smallDisk{disk(t, withFlip(all, name, 8*int(slots[2].offset+entryFixed)))}, c)
	defer l.Close()
	for i := core.Index(3); i < 13; i++ {
		write(t, l, core.Update{Group: 3, Entries: entries(1, i, i+1, 20<<10), Snapshot: meta(1, i),
			Compact: i})
	}
	isTidied := func() bool {
		sequence := l.end.sequence
		for l.tidier.tidy() > 0 {
			l.maintain()
		}
		return l.end.sequence != sequence
	}
	if isTidied() {
		t.Error("entries were moved, although no segment can be removed")
	}
	write(t, l, core.Update{Group: 2, Remove: true})
	if !isTidied() {
		t.Error("no entries were moved after the removal of the damaged group")
	}
}

func TestSegmentWithoutACheckpointGetsNoSuccessor(t *testing.T) {
	m, isFull := vfs.NewMemory(1), false
	l := open(t, vfs.NewFaulty(m, func(op vfs.Op) error {
		if isFull && op.Kind == vfs.OpWrite && op.Offset == firstFrame {
			return syscall.ENOSPC
		}
		return nil
	}), small())
	defer l.Close()
	write(t, l, install(1))
	isFull = true
	wantErr(t, "the checkpoint", l.rotate(0), core.ErrFull)
	isFull = false
	must(t, l.tidier.shorten(l.active(), minSegmentBytes))
	must(t, open(t, m.Crash(), small()).Close())
}
