package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// markPrefix begins the names of the marks. The mark with the number i is an empty file, without
// which entry i of Runs.Written does not count if Runs.NeedsMarks is set.
//
// A node must take an entry back before it deletes the log. On a full disk it can neither replace
// RunsName nor, with copy-on-write, overwrite a file. But it can remove one. Earlier versions
// ignore the marks.
const markPrefix = "written."

func markPath(dir string, i int) string { return filepath.Join(dir, markPrefix+strconv.Itoa(i)) }

// Mark creates the marks that r.Written lacks. Call it only once r is durable: before that, a mark
// would revive an entry that Unmark has taken back. Errors: those of vfs.WriteFile.
func (r Runs) Mark(fsys vfs.FS, dir string) error {
	for i := range r.Written {
		if _, err := fsys.Size(markPath(dir, i)); err == nil {
			continue
		}
		if err := vfs.WriteFile(fsys, markPath(dir, i), nil); err != nil {
			return err
		}
	}
	return nil
}

// Unmark durably takes back the entry of a group in Runs.Written, if there is one. It needs no free
// space. If RunsName cannot be read, it takes back all, because a repair may bring the file back.
// After an error for which vfs.IsFull holds, the call may be repeated.
func Unmark(fsys vfs.FS, dir string, g core.GroupID) error {
	var r Runs
	isUnknown := readJSON(fsys, filepath.Join(dir, RunsName), &r) != nil
	for i := range MaxWritten {
		if isUnknown || i < len(r.Written) && r.Written[i].Group == g {
			if err := fsys.Remove(markPath(dir, i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("take back the entry of group %d: %w", g, err)
			}
		}
	}
	if err := fsys.SyncDir(dir); err != nil {
		return fmt.Errorf("sync data directory: %w", err)
	}
	return nil
}

// withoutUnmarked returns r with only the entries of Written that count. They then need no marks,
// so the result may be written to any directory.
func (r Runs) withoutUnmarked(fsys vfs.FS, dir string) (Runs, error) {
	if !r.NeedsMarks {
		return r, nil
	}
	var marked []Written
	for i, w := range r.Written {
		if _, err := fsys.Size(markPath(dir, i)); err == nil {
			marked = append(marked, w)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return r, fmt.Errorf("read data directory: %w", err)
		}
	}
	r.Written, r.NeedsMarks = marked, false
	return r, nil
}
