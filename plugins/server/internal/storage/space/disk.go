package space

import (
	"cmp"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// The files that keep space free. Their content does not matter.
const (
	ballastName = "reserve"
	starterName = "reserve.start" // is only removed for the files that each start writes

	starterBytes = 32 << 10
)

// Disk is the disk of a data directory, with its ballast. Its methods may be called from several
// goroutines.
type Disk struct {
	fs      vfs.FS
	dir     string
	reserve int64 // zero: the default
	log     *slog.Logger

	retained Retained // nil: none

	forStore atomic.Int64 // see SetStoreReserve
	held     atomic.Int64 // the size of the ballast

	lacksInodes atomic.Bool // at the last call of Space

	mu         sync.Mutex // held while the files change
	hasStarter bool
}

// OpenDisk returns the disk of a data directory, which is locked. If the disk is too full for a
// start, it removes the ballast. A zero reserve is the default.
func OpenDisk(fsys vfs.FS, dir string, reserve int64, log *slog.Logger) *Disk {
	d := &Disk{fs: fsys, dir: dir, reserve: reserve, log: log}
	held, _ := fsys.Size(d.path(ballastName)) // zero after an error, and restock replaces the file
	d.held.Store(held)
	if free, size := d.Space(); size > 0 && free < held {
		d.Release()
	}
	if free, size := d.Space(); size > 0 && free < starterBytes {
		_ = fsys.Remove(d.path(starterName)) // or the start fails, and says why
	}
	starter, _ := fsys.Size(d.path(starterName))
	d.hasStarter = starter == starterBytes
	return d
}

func (d *Disk) path(name string) string { return filepath.Join(d.dir, name) }

// Space returns the free bytes of the file system, and its size, as Measure does. Zeros mean
// unknown.
func (d *Disk) Space() (free, size int64) {
	s := Measure(d.fs, d.dir)
	d.lacksInodes.Store(s.OutOfInodes)
	const most = capacity.MaxDiskBytes
	return int64(min(s.FreeBytes, most)), int64(min(s.SizeBytes, most))
}

// SetStoreReserve sets the free space without which the store does not write.
func (d *Disk) SetStoreReserve(bytes int64) { d.forStore.Store(bytes) }

// Reserve returns the reserve of a disk of this size.
func (d *Disk) Reserve(size int64) int64 {
	return cmp.Or(d.reserve, capacity.DefaultReserve(size))
}

// Spare returns the free bytes beyond the reserve, and whether they are known.
func (d *Disk) Spare() (bytes int64, isKnown bool) {
	r := d.measure()
	return max(r.Free-r.Reserve, 0), r.Size > 0
}

// measure returns the state of the disk. The retained log and the ballast count as free.
func (d *Disk) measure() capacity.Disk {
	free, size := d.Space()
	free = max(free+d.retainedBytes()+d.held.Load()-d.forStore.Load(), 0)
	return capacity.Disk{
		Free: free, Size: size, Reserve: d.Reserve(size), WritesTwice: d.forStore.Load() > 0,
		LacksInodes: d.lacksInodes.Load(),
	}
}

// Release removes the retained log and the ballast, and reports whether there was either. It is
// called after a write has found the disk full, and not earlier, because a program that fills the
// disk would take the space.
func (d *Disk) Release() bool {
	hadRetained := d.dropRetained()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held.Load() == 0 {
		return hadRetained
	}
	err := d.fs.Remove(d.path(ballastName))
	d.log.Warn("the disk is full: the node uses the space that it had set aside",
		"bytes", d.held.Swap(0), "err", err)
	return true
}

// tend creates the ballast once there is room. For a store that cannot wait for space, it removes
// the ballast in advance.
func (d *Disk) tend(r capacity.Disk) error {
	if r.Size == 0 { // the free space is unknown
		return nil
	}
	forStore := d.forStore.Load()
	if forStore > 0 && r.Free-d.held.Load() < r.Unit() {
		d.Release()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	want := 4*r.Unit() + forStore
	isComplete := d.held.Load() == want && d.hasStarter
	lacksRoom := r.Free < r.Reserve+want
	if isComplete || lacksRoom {
		return nil
	}
	d.held.Store(0)
	err := d.allocate(starterName, starterBytes)
	d.hasStarter = err == nil
	if err == nil {
		err = d.allocate(ballastName, want)
	}
	if err == nil {
		d.held.Store(want)
	}
	return err
}

// allocate replaces a file by one of this size. It needs no sync: a start makes it again.
func (d *Disk) allocate(name string, bytes int64) error {
	f, err := d.fs.Create(d.path(name))
	if err != nil {
		return err
	}
	if err = errors.Join(f.Preallocate(0, bytes), f.Close()); err != nil {
		return errors.Join(err, d.fs.Remove(d.path(name)))
	}
	return nil
}
