package faults

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// Damage is a way to damage a file that is not empty.
type Damage struct {
	Name  string                                          // a verb
	apply func(content []byte, intN func(int) int) []byte // nil: the file is removed
}

// Damages are all ways. Only the first needs a checksum to be detected.
var Damages = []Damage{
	{"flip a bit of", func(b []byte, intN func(int) int) []byte {
		b[intN(max(1, len(bytes.TrimRight(b, "\x00"))))] ^= 1 << intN(8)
		return b
	}},
	{"truncate", func(b []byte, intN func(int) int) []byte { return b[:intN(len(b))] }},
	{"lose", func([]byte, func(int) int) []byte { return nil }},
}

// DamageFiles damages files of a node, and returns the function that puts them back. The names are
// relative to the data directory.
func DamageFiles(w *whole.World, id core.NodeID, d Damage, names ...string) (putBack func()) {
	intact := map[string][]byte{}
	for _, name := range names {
		content, err := os.ReadFile(pathOf(w, id, name))
		w.Check(err)
		intact[name] = content
		if damaged := d.apply(slices.Clone(content), w.Rand.IntN); damaged != nil {
			w.Check(os.WriteFile(pathOf(w, id, name), damaged, 0o600))
		} else {
			w.Check(os.Remove(pathOf(w, id, name)))
		}
	}
	return func() {
		for name, content := range intact {
			w.Check(os.WriteFile(pathOf(w, id, name), content, 0o600))
		}
	}
}

// SnapshotsOf returns the names of the snapshots of a group on a node, without the older ones
// that only its retained log has.
func SnapshotsOf(w *whole.World, id core.NodeID, g core.GroupID) []string {
	all := filesOf(w, id, fmt.Sprintf("%s/snapshot-%016x-*.snap", nodedir.Snapshots("."), uint64(g)))
	n := 0
	for n < len(all)-1 && whole.IsRetained(w.Host(id).Dir(), all[n]) {
		n++
	}
	return all[n:]
}

// CopyDisk copies the data directory of a node. The result puts the copy in the place of the
// directory; it is called at most once, while the node does not run.
func CopyDisk(w *whole.World, id core.NodeID) (putBack func()) {
	h := w.Host(id)
	parent, err := os.MkdirTemp(w.Dir, "copy")
	w.Check(err)
	copied := filepath.Join(parent, "data")
	w.Pass(0)
	w.Check(os.CopyFS(copied, os.DirFS(h.Dir())))
	return func() {
		h.LoseDisk()
		w.Check(os.Rename(copied, h.Dir()))
	}
}

// filesOf returns the names of the files of a node that match a pattern and are not empty.
func filesOf(w *whole.World, id core.NodeID, pattern string) []string {
	w.Pass(0)
	names, err := fs.Glob(os.DirFS(w.Host(id).Dir()), pattern)
	w.Check(err)
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := os.Stat(pathOf(w, id, name))
		return err != nil || info.IsDir() || info.Size() == 0
	})
}

func pathOf(w *whole.World, id core.NodeID, name string) string {
	return filepath.Join(w.Host(id).Dir(), name)
}
