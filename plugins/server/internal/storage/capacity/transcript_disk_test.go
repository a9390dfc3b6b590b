package capacity_test

import (
	"errors"
	"io/fs"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// disk is a file system whose files have only a size.
type disk struct {
	vfs.FS
	node   *node
	files  map[string]int64
	writes string

	size, foreign, inodes int64
	free                  int64 // with the ballast; negative: what foreign and the replicas leave
}

func (d *disk) Space(string) (free, size uint64) {
	return uint64(max(d.freeBytes()-d.files["data/reserve"], 0)), uint64(d.size)
}

func (d *disk) freeBytes() int64 {
	if d.free >= 0 {
		return d.free
	}
	free := d.size - d.foreign
	for _, r := range d.node.replicas {
		free -= r.snapshot + r.log
	}
	return max(free, 0)
}

func (d *disk) Inodes(string) (free, all uint64) { return uint64(d.inodes), 1000 }

func (d *disk) Create(path string) (vfs.File, error) {
	if d.writes == "fail" {
		return nil, errors.New("no file can be made")
	}
	d.files[path] = 0
	return file{disk: d, path: path}, nil
}

func (d *disk) Remove(path string) error {
	delete(d.files, path)
	return nil
}

func (d *disk) Size(path string) (int64, error) {
	if size, ok := d.files[path]; ok {
		return size, nil
	}
	return 0, fs.ErrNotExist
}

type file struct {
	vfs.File
	disk *disk
	path string
}

func (f file) Preallocate(off, n int64) error {
	f.disk.files[f.path] = off + n
	return nil
}

func (file) Close() error { return nil }

// snapshots keeps nothing of what is written.
type snapshots struct{ core.Snapshots }

func (snapshots) Create(core.GroupID, core.Position) (core.SnapshotWriter, error) {
	return new(body), nil
}

type body struct{ size int64 }

func (b *body) Write(p []byte) (int, error) {
	b.size += int64(len(p))
	return len(p), nil
}

func (b *body) Commit() (size int64, checksum uint64, err error) { return b.size, 0, nil }
func (b *body) Abort()                                           {}

// save writes a snapshot in pieces of 1 MiB.
func (c *cluster) save(s *step) {
	g := c.group(s.word())
	n, size := c.place(s, g), s.number(s.word())
	before, written := n.disk.free, int64(0)
	w, err := n.snapshots.Create(g, core.Position{Term: 1, Index: 1})
	if err != nil {
		c.print("the snapshot cannot begin")
		return
	}
	for written < size {
		piece := min(size-written, mib)
		if _, err := w.Write(zeros[:piece]); err != nil {
			w.Abort()
			n.disk.free = before
			c.print("the snapshot fails after %s", inUnits(written))
			return
		}
		written, n.disk.free = written+piece, n.disk.freeBytes()-piece
	}
	if _, _, err := w.Commit(); err != nil {
		s.fail("commit: %w", err)
	}
}
