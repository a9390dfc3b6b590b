package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const commandBytes = 1000

// hostRun is a log of one group on the host's file system.
type hostRun struct {
	t testing.TB
	*Log
	last core.Index
}

func newHostRun(t testing.TB) *hostRun {
	r := &hostRun{t: t}
	r.reopen(t.TempDir())
	t.Cleanup(func() { r.Close() })
	write(t, r.Log, install(1))
	return r
}

func (r *hostRun) reopen(dir string) {
	var err error
	r.Log, err = Open(vfs.OS(), dir, Config{SegmentBytes: 8 << 20, Inline: true,
		Logger: slog.New(slog.DiscardHandler)})
	must(r.t, err)
}

func (r *hostRun) restart() {
	must(r.t, r.Close())
	r.reopen(r.dir)
}

// add writes a batch of n commands.
func (r *hostRun) add(n core.Index) {
	write(r.t, r.Log, core.Update{Group: 1, Entries: entries(1, r.last+1, r.last+1+n, commandBytes)})
	r.last += n
}

// fillUntil writes batches of n commands until a segment with this number is active.
func (r *hostRun) fillUntil(number uint64, n core.Index) {
	for r.active().number < number {
		r.add(n)
	}
}

// reuse writes large batches until the file of the active segment is used a second time.
func (r *hostRun) reuse() {
	for old := r.active(); r.active() == old || r.active().file != old.file; {
		r.add(1000)
		write(r.t, r.Log, core.Update{Group: 1, Snapshot: meta(1, r.last), Compact: r.last})
	}
}

// histories leave a log in an active segment that Linux would cache in large pages.
var histories = []struct {
	name string
	run  func(*hostRun)
}{
	{"fresh", func(r *hostRun) { r.fillUntil(3, 50) }},
	{"reused after large batches", func(r *hostRun) { r.fillUntil(3, 1000); r.reuse() }},
	{"reused after recovery", func(r *hostRun) { r.fillUntil(3, 50); r.restart(); r.reuse() }},
	{"restarted", func(r *hostRun) { r.fillUntil(3, 50); r.add(2000); r.restart() }},
	{"scrubbed", func(r *hostRun) {
		r.fillUntil(3, 50)
		_, err := r.Check(func(int) error { return nil })
		must(r.t, err)
	}},
	{"read by a follower", func(r *hostRun) {
		r.fillUntil(3, 50)
		r.add(2000)
		r.restart()
		r.add(1)
		for lo := core.Index(1); lo < r.last; lo += 100 {
			_, err := r.Entries(nil, 1, lo, min(lo+100, r.last+1), math.MaxInt32)
			must(r.t, err)
		}
		_, err := os.ReadFile(r.active().path) // as another program would; it ends the read-ahead
		must(r.t, err)
	}},
}

// diskBytes returns the bytes of disk reads and writes that Linux counts for f.
func diskBytes(t testing.TB, f func()) (read, written int64) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	sofar := func() (read, written int64) {
		text, err := os.ReadFile("/proc/thread-self/io")
		if errors.Is(err, fs.ErrNotExist) { // this kernel counts nothing
			return 0, 0
		}
		must(t, err)
		_, err = fmt.Sscanf(string(text),
			"rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d\nread_bytes: %d\nwrite_bytes: %d",
			&read, &read, &read, &read, &read, &written)
		must(t, err)
		return read, written
	}
	readBefore, writtenBefore := sofar()
	f()
	read, written = sofar()
	return read - readBefore, written - writtenBefore
}

func TestSmallWriteIsCountedAsFewPages(t *testing.T) {
	const writes = 100
	page := int64(os.Getpagesize())
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			r := newHostRun(t)
			h.run(r)
			for end := r.end.at + page; r.end.at < end; { // leaves the last page of a large batch
				r.add(1)
			}
			_, written := diskBytes(t, func() {
				for range writes {
					r.add(1)
					must(t, r.prove())
				}
			})
			// The limit leaves room for the pages of the file system's metadata.
			if got, limit := written/writes, 8*page; got > limit {
				t.Errorf("a write and its proof count as %d bytes, want at most %d", got, limit)
			}
		})
	}
}

// TestPaddingSparesTheSummary fills the segment with a summary of more than a page.
func TestPaddingSparesTheSummary(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		r := newHostRun(t)
		for g := core.GroupID(2); r.checkpointBytes() < 5000; g++ {
			write(t, r.Log, install(g))
		}
		must(t, r.prove())
		if restarts {
			r.restart()
		}
		s := r.active()
		at := s.proofAt() - summaryFixed - int64(len(s.readSummary().body))
		for r.add(1); r.end.at <= at; r.add(1) {
			if s.readSummary().sequence == 0 {
				t.Fatalf("restarts %v: the summary at %d is lost; the log ends at %d", restarts, at, r.end.at)
			}
		}
	}
}

// pagedFS is a file system whose writable files pass for those of the host, so frames are padded.
type pagedFS struct{ vfs.FS }

type pagedFile struct{ vfs.File }

func (pagedFile) Fd() uintptr { return ^uintptr(0) } // no file has it

func (p pagedFS) Create(path string) (vfs.File, error) { return paged(p.FS.Create(path)) }

func (p pagedFS) OpenReadWrite(path string) (vfs.File, error) {
	return paged(p.FS.OpenReadWrite(path))
}

func paged(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return pagedFile{f}, nil
}

func TestPaddedFramesEndurePowerCuts(t *testing.T) {
	c := small()
	c.SegmentBytes = 32 << 10
	s := persisttest.Subject{Open: func(fsys vfs.FS, dir string) (core.Store, error) {
		c.Salt++
		return Open(pagedFS{fsys}, dir, c)
	}}
	for seed := range uint64(8) {
		must(t, persisttest.Endure(s, seed, 25))
	}
}

func BenchmarkCountedWrite(b *testing.B) {
	for _, h := range histories {
		b.Run(h.name, func(b *testing.B) {
			r := newHostRun(b)
			h.run(r)
			b.ReportAllocs()
			read, written := diskBytes(b, func() {
				for b.Loop() {
					r.add(1)
				}
			})
			b.ReportMetric(float64(read)/float64(b.N*commandBytes), "read/payload")
			b.ReportMetric(float64(written)/float64(b.N*commandBytes), "written/payload")
		})
	}
}

// The zeros after a padded frame do not show that its file is reused. Old content in its middle
// must not look like damage for that reason.
func TestTornPaddedFrameInAReusedFileIsNoDamage(t *testing.T) {
	r := newHostRun(t)
	r.fillUntil(3, 1000)
	r.reuse()
	page := int64(os.Getpagesize())
	for range 6 {
		r.add(3)
		path, lost := r.active().path, roundUp(r.end.at, page)+page
		old, err := os.ReadFile(path)
		must(t, err)
		r.add(core.Index(5 * page / commandBytes))
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(r.dir)))
		file, err := os.OpenFile(filepath.Join(dir, filepath.Base(path)), os.O_WRONLY, 0)
		must(t, err)
		_, err = file.WriteAt(old[lost:lost+page], lost)
		must(t, errors.Join(err, file.Close()))
		l, err := Open(vfs.OS(), dir, Config{
			SegmentBytes: 8 << 20, Inline: true, Logger: slog.New(slog.DiscardHandler),
		})
		must(t, err)
		must(t, errors.Join(l.Dropped(), l.Close()))
	}
}
