package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Check checks that r, the identity and the store belong to one data directory, and that the store
// holds all entries that r records. A node runs it before it begins an incarnation. Errors:
// core.ErrCorrupt, and those of the store.
func (r Runs) Check(store core.Store, dir string, owner Identity) error {
	path := filepath.Join(dir, RunsName)
	switch {
	case r.Last == math.MaxUint32:
		return fmt.Errorf("%s: probably damaged: its count of the node's starts is at the limit, "+
			"%d; see docs/operate/recover.md#damaged-files", path, r.Last)
	case r.Disk != 0 && r.Disk != owner.Disk:
		return &core.CorruptError{Path: path, Offset: -1, Err: fmt.Errorf("it belongs to disk "+
			"%v, but %s belongs to disk %v: the files come from different data directories", r.Disk,
			IdentityName, owner.Disk)}
	}
	if err := r.CheckWritten(store, dir, owner); err != nil || r.Reach == nil {
		return err
	}
	state, err := store.State(core.DefaultGroup)
	if errors.Is(err, core.ErrNoGroup) {
		return r.Missing(dir, owner, "the log is empty", true)
	}
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	found, err := r.Compare(store, state)
	if found != "" {
		return r.Missing(dir, owner, found, false)
	}
	return err
}

// ReplicasOf reads the list of a data directory whose store has these groups, ascending. The file
// may be missing only if there is none but core.DefaultGroup. Errors: core.ErrCorrupt.
func ReplicasOf(fsys vfs.FS, dir string, stored []core.GroupID) ([]Replica, error) {
	found, err := ReadReplicas(fsys, dir)
	switch {
	case !errors.Is(err, fs.ErrNotExist):
		return found.Replicas, err
	case len(stored) > 0 && stored[len(stored)-1] != core.DefaultGroup:
		return nil, &core.CorruptError{Path: filepath.Join(dir, ReplicasName), Offset: -1,
			Err: errors.New("the file is missing, but the store has logs of other machines")}
	}
	return nil, nil
}
