package whole

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// spoiler damages the content of a file. It returns nil to remove the file.
type spoiler struct {
	name  string
	spoil func(content []byte, intN func(int) int) []byte
}

var spoilers = []spoiler{
	{"flip a bit of", func(b []byte, intN func(int) int) []byte {
		b[intN(max(1, len(bytes.TrimRight(b, "\x00"))))] ^= 1 << intN(8)
		return b
	}},
	{"truncate", func(b []byte, intN func(int) int) []byte { return b[:intN(len(b))] }},
	{"lose", func([]byte, func(int) int) []byte { return nil }},
}

// files returns the files of a node that match a pattern and are not empty.
func (w *rotWorld) files(id core.NodeID, pattern string) []string {
	paths, err := fs.Glob(os.DirFS(w.Host(id).dir()), pattern)
	w.check(err)
	return slices.DeleteFunc(paths, func(name string) bool {
		info, err := os.Stat(w.path(id, name))
		return err != nil || info.IsDir() || info.Size() == 0
	})
}

func (w *rotWorld) path(id core.NodeID, name string) string {
	return filepath.Join(w.Host(id).dir(), name)
}

// snapshotsOf returns the snapshots of a group on a node.
func (w *rotWorld) snapshotsOf(id core.NodeID, g core.GroupID) []string {
	return w.files(id, fmt.Sprintf("%s/snapshot-%016x-*.snap", nodedir.Snapshots("."), uint64(g)))
}

// spoil damages files of a node, and returns the function that puts them back.
func (w *rotWorld) spoil(id core.NodeID, s spoiler, names ...string) (undo func()) {
	intact := map[string][]byte{}
	for _, name := range names {
		content, err := os.ReadFile(w.path(id, name))
		w.check(err)
		intact[name] = content
		if spoiled := s.spoil(slices.Clone(content), w.r.IntN); spoiled != nil {
			w.check(os.WriteFile(w.path(id, name), spoiled, 0o600))
		} else {
			w.check(os.Remove(w.path(id, name)))
		}
	}
	return func() {
		for name, content := range intact {
			w.check(os.WriteFile(w.path(id, name), content, 0o600))
		}
	}
}

// spoilEntry flips a bit of a text wherever the store of a node has it, and returns the function
// that flips it back.
func (w *rotWorld) spoilEntry(id core.NodeID, text string) (undo func()) {
	spoiled := []byte(text)
	spoiled[w.r.IntN(len(text))] ^= 1 << w.r.IntN(8)
	w.overwrite(id, []byte(text), spoiled)
	return func() { w.overwrite(id, spoiled, []byte(text)) }
}

// overwrite replaces bytes in the files of a store, in place: the node may run.
func (w *rotWorld) overwrite(id core.NodeID, old, next []byte) {
	for _, name := range w.files(id, w.store+"/*") {
		content, err := os.ReadFile(w.path(id, name))
		w.check(err)
		file, err := os.OpenFile(w.path(id, name), os.O_WRONLY, 0)
		w.check(err)
		for at := bytes.LastIndex(content, old); at >= 0 && err == nil; {
			_, err = file.WriteAt(next, int64(at))
			at = bytes.LastIndex(content[:at], old)
		}
		w.check(errors.Join(err, file.Close()))
	}
}

// copyDisk copies the directory of a node, and returns the function that puts the copy in its
// place.
func (w *world) copyDisk(id core.NodeID) (putBack func()) {
	h := w.Host(id)
	copied := h.dir() + ".copy"
	w.Pass(0)
	w.check(os.CopyFS(copied, os.DirFS(h.dir())))
	return func() {
		h.LoseDisk()
		w.check(os.Rename(copied, h.dir()))
	}
}
