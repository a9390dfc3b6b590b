package wal

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestLargeFrameThatMovesInPartsIsReadOnce keeps one live batch of many entries in a log that is
// dead otherwise. Each Write moves some entries, and none reads the batch again.
func TestLargeFrameThatMovesInPartsIsReadOnce(t *testing.T) {
	var reads, size int64
	l := open(t, counted(&reads, &size), small())
	const pinned, length = 40, 64 << 10
	write(t, l, install(1), install(2))
	write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 1+pinned, length)})
	victim := l.active()
	for i := core.Index(1); l.index.segments[0] == victim || i < 80; i++ {
		if i > 4*pinned {
			t.Fatalf("%d bytes are pinned yet", victim.live)
		}
		write(t, l, core.Update{Group: 2, Entries: entries(1, i, i+1, length), Snapshot: meta(1, i),
			Compact: i})
	}
	if most := int64(2 * pinned * length); size > most {
		t.Errorf("read %d bytes to move %d", size, pinned*length)
	}
	got, err := l.Entries(nil, 1, 1, 1+pinned, 1<<30)
	must(t, err)
	for i, want := range entries(1, 1, 1+pinned, length) {
		if string(got[i].Data) != string(want.Data) {
			t.Fatalf("entry %d is another after its move", i+1)
		}
	}
	must(t, l.Close())
}

// TestEntryOfAnyLengthIsMoved keeps one live entry of nearly a segment's length. If a Write has no
// room for it, the next one must have.
func TestEntryOfAnyLengthIsMoved(t *testing.T) {
	for length := 3000; length < 3000+2*frameAlign; length += 3 {
		c := small()
		c.SegmentBytes = 4096
		l := open(t, vfs.NewMemory(1), c)
		write(t, l, install(1), install(2))
		write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 2, length)})
		pinned := l.index.segments[len(l.index.segments)-1]
		for i := core.Index(1); l.index.segments[0].number <= pinned.number; i++ {
			if i > 200 {
				t.Fatalf("an entry of %d bytes is not moved: %d segments", length, len(l.index.segments))
			}
			write(t, l, core.Update{Group: 2, Entries: entries(1, i, i+1, 100), Snapshot: meta(1, i),
				Compact: i})
		}
		must(t, l.Close())
	}
}

// TestCleaningAnIntactLogReportsNothing writes to a busy group and to some that are nearly idle, so
// that live entries lie anywhere in the oldest segment, also in its last batch.
func TestCleaningAnIntactLogReportsNothing(t *testing.T) {
	for seed := range uint64(20) {
		var logged strings.Builder
		c, draw := small(), rand.New(rand.NewPCG(seed, 0))
		c.SegmentBytes = 8192
		c.Logger = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn}))
		l := open(t, vfs.NewMemory(1), c)
		write(t, l, install(1), install(2), install(3))
		next := [...]core.Index{2: 1, 3: 1}
		for i := core.Index(1); i < 400; i++ {
			batch := []core.Update{{Group: 1, Entries: entries(1, i, i+1, draw.IntN(2000)),
				Snapshot: meta(1, i), Compact: i}}
			if g := core.GroupID(2 + draw.IntN(10)); g <= 3 {
				batch = append(batch, core.Update{Group: g, Entries: entries(1, next[g], next[g]+1, 8)})
				next[g]++
			}
			write(t, l, batch...)
		}
		if n := len(l.index.segments); logged.Len() > 0 || n > 4*cleanSlack {
			t.Fatalf("seed %d: %d segments are kept; logged: %s", seed, n, &logged)
		}
		must(t, l.Close())
	}
}

func TestCleaningKeepsNoBatchFromAFullDisk(t *testing.T) {
	isFull := false
	fsys := vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if isFull && op.Kind == vfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	})
	l := open(t, fsys, Config{Inline: true, Logger: small().Logger})
	write(t, l, install(1))
	isFull, l.cleaner.need = true, 2*l.config.SegmentBytes // an entry that fits into no segment
	write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 2, 20)})
	must(t, l.Close())
}

func TestRoomIsMadeOnceForARecordThatNeedNotMove(t *testing.T) {
	l := open(t, vfs.NewMemory(1), small())
	write(t, l, install(1))
	before := l.active().number
	l.cleaner.need = 2 * l.config.SegmentBytes
	for i := core.Index(1); i <= 3; i++ {
		write(t, l, core.Update{Group: 1, Entries: entries(1, i, i+1, 20)})
	}
	if got := l.active().number - before; got != 1 {
		t.Errorf("got %d new segments, want 1", got)
	}
	must(t, l.Close())
}

func TestCleaningLeavesHalfOfTheFreeSpace(t *testing.T) {
	l := open(t, smallDisk{vfs.NewMemory(1)}, small())
	write(t, l, install(1))
	free, _ := smallDisk{}.Space("")
	l.cleaner.need = int64(free / 2)
	write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 2, 20)})
	if got := l.active().size; got > l.config.SegmentBytes {
		t.Errorf("got a segment of %d bytes, with %d free", got, free)
	}
	must(t, l.Close())
}
