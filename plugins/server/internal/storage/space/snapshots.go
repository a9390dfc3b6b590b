package space

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// settleTime is how long a committed snapshot is expected to replace an older one and a log.
const settleTime = core.Instant(5 * time.Second)

// Snapshots are core.Snapshots that leave room for the log: a body that does not fit fails before
// the disk is full.
type Snapshots struct {
	core.Snapshots
	disk  *Disk
	clock core.Clock

	writing atomic.Int64 // bytes of the bodies that are neither committed nor aborted
	left    atomic.Int64 // the free bytes that a writer last expected to leave, in this round

	mu     sync.Mutex
	newest map[core.GroupID]attempt
}

// attempt is the newest body of a group that was committed or did not fit, until the next begins or
// the older ones are removed.
type attempt struct {
	bytes     int64
	committed core.Instant // unless it did not fit
	didNotFit bool
}

// Guard returns snapshots that are on this disk as Snapshots.
func (d *Disk) Guard(s core.Snapshots, clock core.Clock) *Snapshots {
	guarded := &Snapshots{Snapshots: s, disk: d, clock: clock, newest: map[core.GroupID]attempt{}}
	guarded.left.Store(capacity.MaxDiskBytes)
	return guarded
}

// Create implements core.Snapshots.
func (s *Snapshots) Create(g core.GroupID, at core.Position) (core.SnapshotWriter, error) {
	w := &writer{snapshots: s, group: g}
	err := w.makeRoom(0)
	if err == nil {
		w.SnapshotWriter, err = s.Snapshots.Create(g, at)
	}
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Retain implements core.Snapshots.
func (s *Snapshots) Retain(g core.GroupID, keep ...core.Position) error {
	if s.leastSize(g) == 0 || len(keep) == 0 {
		s.note(g, attempt{})
	}
	return s.Snapshots.Retain(g, keep...)
}

func (s *Snapshots) note(g core.GroupID, a attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest[g] = a
	if a == (attempt{}) {
		delete(s.newest, g)
	}
}

// passing returns the bytes of the bodies that will soon have freed as much as they take.
func (s *Snapshots) passing() (bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.newest {
		if !a.didNotFit && s.clock.Now()-a.committed < settleTime {
			bytes += a.bytes
		}
	}
	return bytes + s.writing.Load()
}

// leastSize returns the size that the last body of a group had when it did not fit, or zero.
func (s *Snapshots) leastSize(g core.GroupID) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.newest[g]; a.didNotFit {
		return a.bytes
	}
	return 0
}

// writer writes a body, and measures the disk once for each half of a unit, or more often if it is
// nearly full.
type writer struct {
	core.SnapshotWriter
	snapshots        *Snapshots
	group            core.GroupID
	written, allowed int64
}

// minAllowance is the least that a writer writes between two measurements, in bytes.
const minAllowance = 4 << 10

// makeRoom checks that n more bytes fit.
func (w *writer) makeRoom(n int64) error {
	d := w.snapshots.disk
	r := d.measure()
	w.allowed = w.written + max(n, min(r.Unit()/2, r.Free/8), minAllowance)
	if floor := r.WriterFloor(w.written + n); r.Size > 0 && r.Free-n < floor {
		w.snapshots.note(w.group, attempt{bytes: max(w.written+n, 1), didNotFit: true})
		return fmt.Errorf("no space left on the disk after %d bytes: %d are free, and %d are kept for "+
			"the log", w.written, r.Free, floor)
	}
	if r.Size > 0 && r.Free-d.held.Load()-n < r.Unit() {
		d.Release()
	}
	if r.Size > 0 {
		w.snapshots.left.Store(r.Free - (w.allowed - w.written))
	}
	if n == 0 {
		w.snapshots.note(w.group, attempt{})
	}
	return nil
}

// Write implements io.Writer.
func (w *writer) Write(p []byte) (int, error) {
	if n := int64(len(p)); w.written+n > w.allowed {
		if err := w.makeRoom(n); err != nil {
			return 0, err
		}
	}
	w.written += int64(len(p))
	w.snapshots.writing.Add(int64(len(p)))
	return w.SnapshotWriter.Write(p)
}

// Commit implements core.SnapshotWriter.
func (w *writer) Commit() (size int64, checksum uint64, err error) {
	var a attempt
	if size, checksum, err = w.SnapshotWriter.Commit(); err == nil {
		a = attempt{bytes: size, committed: w.snapshots.clock.Now()}
	}
	w.end()
	w.snapshots.note(w.group, a)
	return size, checksum, err
}

// Abort implements core.SnapshotWriter.
func (w *writer) Abort() {
	w.SnapshotWriter.Abort()
	w.end()
}

func (w *writer) end() {
	w.snapshots.writing.Add(-w.written)
	w.written = 0
}
