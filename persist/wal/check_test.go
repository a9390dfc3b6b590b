package wal

import (
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func unpaced(int) error { return nil }

// logToCheck returns a log of two groups in several segments, and the config to open it again.
func logToCheck(t *testing.T, fsys vfs.FS) (*Log, Config) {
	c := small()
	l := open(t, fsys, c)
	write(t, l, install(1), install(2))
	for i := core.Index(1); i <= 16; i++ {
		write(t, l, core.Update{Group: 1, Entries: entries(1, i, i+1, 200)},
			core.Update{Group: 2, Hard: core.HardState{Term: 1}, Entries: entries(1, i, i+1, 100)})
	}
	return l, c
}

// mend does what a node does about damage, and reports whether there was any.
func mend(t *testing.T, l *Log) bool {
	t.Helper()
	found, err := l.Check(unpaced)
	must(t, err)
	for _, d := range found {
		wantErr(t, "damage", d.Err, core.ErrCorrupt)
		if st, _ := l.State(d.Group); d.Index > st.Start.Index {
			wantErr(t, "repair with a damaged entry", l.Repair(unpaced), core.ErrCorrupt)
			write(t, l, core.Update{Group: d.Group, Snapshot: meta(1, d.Index), Compact: d.Index})
		}
	}
	must(t, l.Repair(unpaced))
	if left, err := l.Check(unpaced); len(left) > 0 || err != nil {
		t.Fatalf("after the repair of %v: got %v, %v", found, left, err)
	}
	return len(found) > 0
}

func wantSameAfterOpen(t *testing.T, l *Log, fsys vfs.FS, c Config) {
	t.Helper()
	want := text(t, l)
	must(t, l.Close())
	l = open(t, fsys, c)
	defer l.Close()
	if got := text(t, l); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
}

func TestOpenLogOutlivesAFlipAnywhere(t *testing.T) {
	const segments, stride = 3, 29
	found := 0
	for at := int64(0); at < segments*minSegmentBytes; at += stride {
		fsys := vfs.NewMemory(1)
		l, c := logToCheck(t, fsys)
		f, err := fsys.OpenReadWrite(filepath.Join(testDir, segmentName(uint64(1+at/minSegmentBytes))))
		must(t, err)
		var b [1]byte
		must(t, readFull(f, b[:], at%minSegmentBytes))
		_, err = f.WriteAt([]byte{b[0] ^ 4}, at%minSegmentBytes)
		must(t, err)
		if mend(t, l) {
			found++
		}
		wantSameAfterOpen(t, l, fsys, c)
	}
	if found < segments*minSegmentBytes/stride/3 {
		t.Errorf("only %d flips were found", found)
	}
}

func TestRemovedSegmentsAreRepairedWithoutALoss(t *testing.T) {
	for number := range uint64(3) {
		fsys := vfs.NewMemory(1)
		l, c := logToCheck(t, fsys)
		want := text(t, l)
		must(t, fsys.Remove(filepath.Join(testDir, segmentName(number+1))))
		if !mend(t, l) || text(t, l) != want {
			t.Errorf("without segment %d: got %s, want %s", number+1, text(t, l), want)
		}
		wantSameAfterOpen(t, l, fsys, c)
	}
}

// TestCheckIgnoresWhatHappensDuringIt appends, compacts and reuses segments after each read.
func TestCheckIgnoresWhatHappensDuringIt(t *testing.T) {
	l, _ := logToCheck(t, vfs.NewMemory(1))
	defer l.Close()
	write(t, l, core.Update{Group: 2, Remove: true})
	next := core.Index(17)
	for round := range core.Index(30) {
		found, err := l.Check(func(int) error {
			for range round {
				write(t, l, core.Update{Group: 1, Entries: entries(1, next, next+1, 500),
					Snapshot: meta(1, next-9), Compact: next - 9})
				next++
			}
			return nil
		})
		if len(found) > 0 || err != nil {
			t.Fatalf("got %v, %v", found, err)
		}
	}
}
