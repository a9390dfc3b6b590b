package faults

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// frameHeaderBytes is the length of the header that precedes the records of a frame in a wal.
const frameHeaderBytes = 32

// flipFrameHeader flips a bit in the header of a frame in the wal of a stopped node, which may have
// the only replica of a machine. The node must start, keep all its votes, and repair the file.
func (r *rot) flipFrameHeader(w *whole.World) bool {
	id := w.Shuffled()[0]
	h := w.Host(id)
	if r.store != "wal" || h.Disk != nil || w.IsSlow || r.mebibytes(id) > maxMiB {
		return false
	}
	r.begin(fmt.Sprint("flip a bit in a frame header of node ", id), core.DefaultMachine)
	End(w, "stop it", rules.Stopped, id)
	dir := pathOf(w, id, r.store)
	var firsts []wal.Item // the first record of each frame
	_, err := wal.Walk(vfs.OS(), dir, func(item wal.Item) error {
		if len(firsts) == 0 || firsts[len(firsts)-1].Frame != item.Frame {
			firsts = append(firsts, item)
		}
		return nil
	})
	if err != nil { // an earlier strike has left damage
		w.Note("  %v", err)
		r.start(id)
		return true
	}
	first := whole.Pick(w, firsts...)
	path, at := filepath.Join(dir, first.Segment), first.Offset-1-w.Rand.Int64N(frameHeaderBytes)
	w.Note("flip a bit of %s at %d", first.Segment, at)
	content, err := os.ReadFile(path)
	w.Check(err)
	content[at] ^= 1 << w.Rand.IntN(8)
	w.Check(os.WriteFile(path, content, 0o600))
	r.start(id)
	after := r.awaitRepair(h, new(core.FilesStatus))
	r.judge().Holds("repaired headers", after.Checks > 0 && len(after.Damaged) == 0,
		"node %d has not checked and repaired its log in time: %+v", id, after)
	return true
}
