package capacitysim

import (
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// blockBytes is the unit in which a disk gives out space.
const blockBytes = 4 * kib

// The directories of a node.
const (
	dataDir      = "."
	logDir       = "wal"
	snapshotsDir = "snapshots"
)

// disk is a file system with a size.
type disk struct {
	files     *vfs.Memory
	size      int64
	neighbour int64 // what another program uses

	used      int64 // by files that have a name, if isCounted
	isCounted bool
	removed   removed
}

// volume is a disk as one process sees it.
type volume struct {
	vfs.FS
	disk     *disk
	measured func()
}

// Space implements vfs.SpaceOf.
func (v volume) Space(string) (free, size uint64) {
	v.measured()
	return uint64(v.disk.free()), uint64(v.disk.size)
}

// mount returns the file system. It calls measured whenever it is asked for its free space.
func (d *disk) mount(measured func()) vfs.FS {
	return volume{vfs.NewFaulty(d.files, d.operate), d, measured}
}

// replace sets the files that the end of a process has left.
func (d *disk) replace(files *vfs.Memory) {
	d.files, d.isCounted = files, false
	d.removed.closeAll()
}

// reserve returns what a node keeps free on a disk that is this small.
func (d *disk) reserve() int64 { return d.size / 8 }

// free returns the space that the file system reports as free.
func (d *disk) free() int64 { return max(d.writable()-d.removed.freeing(), 0) }

// writable returns the space that writes can take. Before a file system fails a write, it frees the
// files that are removed and closed.
func (d *disk) writable() int64 {
	if !d.isCounted {
		d.used, d.isCounted = d.bytesIn(dataDir)+d.bytesIn(logDir)+d.bytesIn(snapshotsDir), true
	}
	return max(d.size-d.neighbour-d.used-d.removed.openBytes, 0)
}

// bytesIn returns the space that the files of a directory take.
func (d *disk) bytesIn(dir string) (bytes int64) {
	names, _ := d.files.List(dir) // it may not exist yet
	for _, name := range names {
		size, _ := d.files.Size(filepath.Join(dir, name))
		bytes += inBlocks(size)
	}
	return bytes
}

// operate is called before each operation, and refuses one that needs more space than is free.
func (d *disk) operate(op vfs.Op) error {
	switch op.Kind {
	case vfs.OpCreate, vfs.OpRemove, vfs.OpRename:
		d.isCounted = false
	case vfs.OpWrite, vfs.OpPreallocate:
		size, err := d.files.Size(op.Path)
		more := inBlocks(op.Offset+op.Length) - inBlocks(size)
		if err != nil || more <= 0 { // a removed file does not grow
			return nil
		}
		if more > d.writable() {
			return &fs.PathError{Op: "write", Path: op.Path, Err: syscall.ENOSPC}
		}
		d.used += more
	}
	return nil
}

func inBlocks(bytes int64) int64 { return (bytes + blockBytes - 1) / blockBytes * blockBytes }
