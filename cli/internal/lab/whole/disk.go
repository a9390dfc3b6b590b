package whole

import (
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
)

// blockBytes is the unit in which a disk gives out space.
const blockBytes = 4 << 10

// Disk is a disk with a size. It outlives the processes of its node.
type Disk struct {
	Size  int64
	Delay time.Duration // most writes of the log and syncs of snapshots take up to this long
	Base  int64         // bytes that other programs always use

	outside  atomic.Int64 // bytes that they use beyond that
	isSeized atomic.Bool  // they take all that becomes free

	afterSnapshot atomic.Pointer[func()] // see AfterSnapshot

	lacksInodes atomic.Bool // see TakeInodes

	lowAt atomic.Int64 // when it was last almost full, in Unix nanoseconds; see Volume.noteLow
}

// Release ends Volume.Fill, Seize, TakeInodes and AfterSnapshot.
func (d *Disk) Release() {
	d.afterSnapshot.Store(nil)
	if d.IsFilled() {
		d.lowAt.Store(time.Now().UnixNano())
	}
	d.outside.Store(0)
	d.isSeized.Store(false)
	d.lacksInodes.Store(false)
}

// Seize lets another program take all free space, and all that becomes free later.
func (d *Disk) Seize() { d.isSeized.Store(true) }

// AfterSnapshot calls fill once, as soon as the node has the body of a new snapshot. That is before
// its log and its records refer to the snapshot.
func (d *Disk) AfterSnapshot(fill func()) { d.afterSnapshot.Store(&fill) }

// IsFilled reports whether another program has taken space or inodes since Release.
func (d *Disk) IsFilled() bool {
	return d.isSeized.Load() || d.outside.Load() > 0 || d.lacksInodes.Load()
}

// Volume is a disk as one process sees it: a server.Config.StoreFS that stands for the whole disk.
// The files are real, and Volume counts their blocks. A removed file counts as free at once.
type Volume struct {
	vfs.FS
	disk *Disk

	mu     sync.Mutex
	random *rand.Rand
	files  map[string]*extent // by path
	used   int64
	least  int64 // the lowest value of used since Fill
}

// extent is the space of a file.
type extent struct {
	bytes     int64
	isRemoved bool
}

// Mount returns the volume for a process whose data directory is dir.
func (d *Disk) Mount(dir string, seed uint64) *Volume {
	v := &Volume{
		FS: vfs.OS(), disk: d, random: rand.New(rand.NewPCG(seed, 0)), files: map[string]*extent{},
	}
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // it may not exist
		if err == nil && !e.IsDir() {
			size, _ := v.FS.Size(path)
			v.files[path] = &extent{bytes: inBlocks(size)}
			v.used += inBlocks(size)
		}
		return err
	})
	return v
}

func inBlocks(bytes int64) int64 { return (bytes + blockBytes - 1) / blockBytes * blockBytes }

// Space is vfs.Space for this disk.
func (v *Volume) Space(string) (free, size uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return uint64(v.free()), uint64(v.disk.Size)
}

func (v *Volume) free() int64 {
	if v.disk.isSeized.Load() {
		return 0
	}
	return max(v.disk.Size-v.disk.Base-v.disk.outside.Load()-v.used, 0)
}

// Used returns the bytes of the node's own files.
func (v *Volume) Used() int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.used
}

// UsedIn returns the bytes of the node's files below a directory.
func (v *Volume) UsedIn(dir string) (bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for path, e := range v.files {
		if strings.HasPrefix(path, dir+string(filepath.Separator)) {
			bytes += e.bytes
		}
	}
	return bytes
}

// Fill lets another program take the free space, but for some bytes.
func (v *Volume) Fill(left int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.disk.outside.Add(max(v.free()-left, 0))
	v.least = v.used
}

// MostFree returns the most bytes that have been free since Fill.
func (v *Volume) MostFree() int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.free() + v.used - v.least
}

// Enlarge doubles the size of the disk.
func (v *Volume) Enlarge() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.noteLow()
	v.disk.Size *= 2
}

// Create implements vfs.FS.
func (v *Volume) Create(path string) (vfs.File, error) {
	if err := v.checkInodes(path); err != nil {
		return nil, err
	}
	f, err := v.FS.Create(path)
	if err != nil {
		return nil, err
	}
	v.replace(path, new(extent))
	return v.wrap(path, f), nil
}

// OpenReadWrite implements vfs.FS.
func (v *Volume) OpenReadWrite(path string) (vfs.File, error) {
	f, err := v.FS.OpenReadWrite(path)
	if err != nil {
		return nil, err
	}
	return v.wrap(path, f), nil
}

// Remove implements vfs.FS.
func (v *Volume) Remove(path string) error {
	err := v.FS.Remove(path)
	if err == nil {
		v.replace(path, nil)
	}
	return err
}

// Rename implements vfs.FS.
func (v *Volume) Rename(from, to string) error {
	if err := v.FS.Rename(from, to); err != nil {
		return err
	}
	v.mu.Lock()
	moved := v.files[from]
	delete(v.files, from)
	v.mu.Unlock()
	v.replace(to, moved)
	if filepath.Ext(to) != ".snap" {
		return nil
	}
	if fill := v.disk.afterSnapshot.Swap(nil); fill != nil {
		(*fill)()
	}
	return nil
}

// replace frees the space of a path, and gives the path to another file, or to none.
func (v *Volume) replace(path string, next *extent) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if old := v.files[path]; old != nil {
		v.noteLow()
		v.used, old.isRemoved = v.used-old.bytes, true
		v.least = min(v.least, v.used)
	}
	delete(v.files, path)
	if next != nil {
		v.files[path] = next
	}
}

func (v *Volume) wrap(path string, f vfs.File) vfs.File {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.files[path] == nil {
		v.files[path] = new(extent)
	}
	return &sizedFile{f, v, v.files[path], path}
}

// wait lets the time of a write pass. One write in 64 takes ten times as long. The caller must
// not hold a mutex that others may wait for, or virtual time would stand still.
func (v *Volume) wait() {
	v.mu.Lock()
	d := time.Duration(v.random.Int64N(int64(v.disk.Delay) + 1))
	if v.random.IntN(64) == 0 {
		d *= 10
	}
	v.mu.Unlock()
	time.Sleep(d)
}

// sizedFile is a file of a volume that is open for writing.
type sizedFile struct {
	vfs.File
	volume *Volume
	extent *extent
	path   string
}

// WriteAt implements vfs.File.
func (f *sizedFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.grow(off + int64(len(p))); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

// Preallocate implements vfs.File.
func (f *sizedFile) Preallocate(off, n int64) error {
	if err := f.grow(off + n); err != nil {
		return err
	}
	return f.File.Preallocate(off, n)
}

// Sync implements vfs.File. The time of the log's syncs passes in slowStore.
func (f *sizedFile) Sync() error {
	if strings.HasSuffix(filepath.Dir(f.path), "snapshots") {
		f.volume.wait()
	}
	return f.File.Sync()
}

func (f *sizedFile) grow(size int64) error {
	v := f.volume
	v.mu.Lock()
	defer v.mu.Unlock()
	switch more := inBlocks(size) - f.extent.bytes; {
	case more <= 0 || f.extent.isRemoved:
	case more > v.free():
		return &fs.PathError{Op: "write", Path: f.path, Err: syscall.ENOSPC}
	default:
		v.used, f.extent.bytes = v.used+more, f.extent.bytes+more
		v.least = min(v.least, v.used)
	}
	return nil
}

// SlowStore is the name of the store wal on a Volume, whose writes take the Delay of the disk.
const SlowStore = "slow"

func init() { plugins.RegisterStore(SlowStore, openSlowStore) }

// slowStore is a store whose writes take the time of its volume.
type slowStore struct {
	core.RoomStore
	volume *Volume
}

func openSlowStore(e plugins.Env, _ struct{}) (core.Store, error) {
	store, err := plugins.OpenStore("wal", e, map[string]string{"segment": SegmentBytes})
	if err != nil {
		return nil, err
	}
	volume, ok := e.FS.(*Volume)
	if !ok {
		return store, nil // a command has opened the directory of a stopped node
	}
	return slowStore{store.(core.RoomStore), volume}, nil
}

// Write implements core.Store.
func (s slowStore) Write(batch []core.Update) error {
	s.volume.wait()
	return s.RoomStore.Write(batch)
}

// Check implements core.CheckedStore.
func (s slowStore) Check(pace func(int) error) ([]core.Damage, error) {
	return s.RoomStore.(core.CheckedStore).Check(pace)
}

// Repair implements core.CheckedStore.
func (s slowStore) Repair(pace func(int) error) error {
	return s.RoomStore.(core.CheckedStore).Repair(pace)
}

// ReservedBytes returns the free space that the store needs for itself.
func (s slowStore) ReservedBytes() int64 {
	if r, ok := s.RoomStore.(interface{ ReservedBytes() int64 }); ok {
		return r.ReservedBytes()
	}
	return 0
}
