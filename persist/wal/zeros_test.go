package wal

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Segments for small frames are filled with zeros before use. Those for large frames are only
// preallocated, and writes to them are as durable.
func TestLargeFramesGetSegmentsWithoutZeros(t *testing.T) {
	c := Config{
		SegmentBytes: 4 << 20, Inline: true, Salt: 1, Logger: slog.New(slog.DiscardHandler),
	}
	for _, test := range []struct{ size, lo, hi int64 }{ // of a frame; disk's bytes per 100 of them
		{1 << 10, 200, 350}, {largeFrame / 2, 200, 350}, {2 * largeFrame, 100, 150}, {1 << 20, 100, 150},
	} {
		m, written := vfs.NewMemory(1), int64(0)
		l := open(t, vfs.NewFaulty(m, func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite {
				written += op.Length
			}
			return nil
		}), c)
		write(t, l, install(1))
		last, total := core.Index(0), int64(24<<20)
		for done := int64(0); done < total; done += test.size {
			last++
			write(t, l, core.Update{Group: 1, Entries: entries(1, last, last+1, int(test.size))})
		}
		if got := written * 100 / total; got < test.lo || got > test.hi {
			t.Errorf("frames of %d: %d bytes were written for 100, want %d to %d",
				test.size, got, test.lo, test.hi)
		}
		kept := open(t, m.CrashWith(vfs.Cut{}), c)
		if got, err := kept.Entries(nil, 1, last, last+1, 1); err != nil || len(got) != 1 {
			t.Errorf("frames of %d: the last entry is gone after a power cut: %v", test.size, err)
		}
	}
}

// pieceTime is the time in which slowZeros writes a piece.
const pieceTime = 10 * time.Millisecond

// slowZeros is a file system that records when the zeros of the second segment are written.
type slowZeros struct {
	vfs.FS
	began time.Time
	at    []time.Duration
}

type slowZerosFile struct {
	vfs.File
	fs *slowZeros
}

func (s *slowZeros) Create(path string) (vfs.File, error) {
	f, err := s.FS.Create(path)
	if err != nil || !strings.Contains(path, segmentName(2)) {
		return f, err
	}
	return slowZerosFile{f, s}, nil
}

func (f slowZerosFile) WriteAt(p []byte, off int64) (int, error) {
	if len(p) == zeroPiece {
		f.fs.at = append(f.fs.at, time.Since(f.fs.began))
		<-time.After(pieceTime)
	}
	return f.File.WriteAt(p, off)
}

func TestZerosLeaveTheDiskToWrites(t *testing.T) {
	const p = pieceTime
	for name, test := range map[string]struct {
		frames int
		pause  time.Duration
		want   []time.Duration
	}{
		"idle":   {0, 0, []time.Duration{0, p, 2 * p, 3 * p}},
		"steady": {50, 3 * time.Millisecond, []time.Duration{0, 4 * p, 8 * p, 12 * p}},
		"nearly": {110, 300 * time.Microsecond, []time.Duration{0}}, // fills the segment in a rest
		"fully":  {200, 200 * time.Microsecond, []time.Duration{0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := zerosBeside(t, test.frames, test.pause); !slices.Equal(got, test.want) {
					t.Errorf("got zeros at %v, want %v", got, test.want)
				}
			})
		})
	}
}

// zerosBeside fills half of a segment of 1 MiB, and then writes frames of 4 KiB with a pause before
// each. It returns when the four pieces of the next segment were written.
func zerosBeside(t *testing.T, frames int, pause time.Duration) []time.Duration {
	m := vfs.NewMemory(1)
	fsys := &slowZeros{FS: m, began: time.Now()}
	c := Config{SegmentBytes: firstFraction * zeroPiece, Logger: slog.New(slog.DiscardHandler)}
	l, last := open(t, fsys, c), core.Index(0)
	write(t, l, install(1))
	add := func() {
		last++
		before := time.Now()
		write(t, l, core.Update{Group: 1, Entries: entries(1, last, last+1, 4<<10)})
		if d := time.Since(before); d > 0 {
			t.Errorf("a Write has waited for %v", d)
		}
	}
	for l.end.at <= l.active().size/2 {
		synctest.Wait()
		add()
	}
	for range frames {
		<-time.After(pause)
		add()
	}
	<-time.After(16 * pieceTime)
	kept := open(t, m.CrashWith(vfs.Cut{}), c)
	if found, err := kept.Entries(nil, 1, last, last+1, 1); err != nil || len(found) != 1 {
		t.Errorf("the last entry is gone after a power cut: %v", err)
	}
	_ = l.Close() // its disk has lost power
	must(t, kept.Close())
	return fsys.at
}
