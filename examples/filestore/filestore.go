// Package filestore is a store that reaches grade A, because it does all I/O through a vfs.FS, and
// that can erase. It is written to be read, not to be fast: it keeps all keys in memory, and writes
// a numbered file for each commit.
//
// A file has 4 bytes with the big-endian CRC-32 of the rest, and then a commit in gob.
package filestore

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
)

func init() {
	plugins.RegisterStore("files", func(e plugins.Env, _ struct{}) (core.Store, error) {
		return Open(e.FS, e.Dir)
	})
}

// Open opens the store in a directory, which may not exist yet.
func Open(disk vfs.FS, dir string) (core.Store, error) {
	if err := disk.MkdirAll(dir); err != nil {
		return nil, err
	}
	lock, err := disk.Lock(filepath.Join(dir, "lock"))
	if err != nil {
		return nil, err
	}
	t := &tree{disk: disk, dir: dir, lock: lock}
	if err := t.load(); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	log, err := keyed.Open(t, dir, 0)
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return store{log, t}, nil
}

// store adds Erase to a keyed.Store.
type store struct {
	*keyed.Store
	tree *tree
}

var _ core.ErasingStore = store{}

// Erase writes the live keys to a new file, and removes all older files.
func (s store) Erase(pace func(bytes int) error) error {
	if err := s.Touch(); err != nil { // deletes what an unfinished Write has left
		return err
	}
	base, size, err := s.tree.rewrite()
	if errors.Is(err, vfs.ErrSync) {
		return fmt.Errorf("%w: %w", core.ErrSync, err) // the node stops
	} else if err != nil {
		return err // the node tries again
	}
	if err := pace(size); err != nil {
		return err
	}
	return s.tree.removeBefore(base)
}

// tree is a keyed.Tree.
type tree struct {
	disk vfs.FS
	dir  string
	lock io.Closer

	writing sync.Mutex // guards last, and is held while pairs change
	last    int        // the number of the newest file

	mu    sync.RWMutex // guards pairs; it is not held during I/O, so views do not wait for a sync
	pairs table
}

func (t *tree) View(do func(keyed.View) error) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return do(t.pairs)
}

func (t *tree) Commit(do func(keyed.Batch) error) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	c := commit{IsBase: t.last == 0}
	if err := do(&c); err != nil {
		return err
	}
	if _, err := t.write(c); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pairs = t.pairs.apply(c)
	return nil
}

func (t *tree) Close() error { return t.lock.Close() }

// rewrite writes a base with all keys, and returns the number and the size of its file.
func (t *tree) rewrite() (base, size int, err error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	size, err = t.write(commit{IsBase: true, Changes: t.pairs})
	return t.last, size, err
}

// removeBefore removes the files before a base, durably.
func (t *tree) removeBefore(base int) error {
	numbers, err := t.list()
	for _, n := range numbers {
		if n < base {
			err = errors.Join(err, t.disk.Remove(t.path(n)))
		}
	}
	if err := t.disk.SyncDir(t.dir); err != nil {
		return fmt.Errorf("%w: %w", core.ErrSync, err)
	}
	return err
}

// write writes the next file, and returns its size. After a crash the file is whole or absent.
func (t *tree) write(c commit) (int, error) {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(c); err != nil {
		return 0, err
	}
	file := append(checksum(body.Bytes()), body.Bytes()...)
	if err := vfs.WriteFile(t.disk, t.path(t.last+1), file); err != nil {
		return 0, err
	}
	t.last++
	return len(file), nil
}

// load applies the newest base and the files after it.
func (t *tree) load() error {
	// A process that was killed may have left a name that a power cut would still take away.
	if err := t.disk.SyncDir(t.dir); err != nil {
		return err
	}
	numbers, err := t.list()
	if err != nil || len(numbers) == 0 {
		return err
	}
	t.last = slices.Max(numbers)
	var commits []commit
	for n, isBase := t.last, false; !isBase; n-- {
		c, err := t.read(t.path(n))
		if err != nil {
			return err
		}
		commits, isBase = append(commits, c), c.IsBase
	}
	for _, c := range slices.Backward(commits) {
		t.pairs = t.pairs.apply(c)
	}
	return nil
}

// read reads a file that must exist. A crash tears no file, so any fault in it is damage.
func (t *tree) read(path string) (c commit, err error) {
	file, err := vfs.ReadFile(t.disk, path, math.MaxInt)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	if len(file) < crc32.Size || !bytes.HasPrefix(file, checksum(file[crc32.Size:])) {
		return c, &core.CorruptError{Path: path, Offset: -1, Err: errors.New("missing or damaged")}
	}
	err = gob.NewDecoder(bytes.NewReader(file[crc32.Size:])).Decode(&c)
	return c, err
}

// list returns the numbers of the files.
func (t *tree) list() (numbers []int, err error) {
	names, err := t.disk.List(t.dir)
	for _, name := range names {
		if n, err := strconv.Atoi(name); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers, err
}

func (t *tree) path(n int) string { return filepath.Join(t.dir, strconv.Itoa(n)) }

func checksum(data []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data))
}
