package nodedir

import (
	"path/filepath"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// The names that a restore beside a waiting node uses in the data path.
const (
	// RestoreLockName is the file that the command locks.
	RestoreLockName = "restore.lock"
	// RestoreStagingName is the directory that the command fills. It is of no use without the lock.
	RestoreStagingName = "restore.new"
)

// RestoreRecord returns the file that says which restore has founded a cluster with this data
// directory. The backups of the machines that are still to be restored lie beside it. Nodes do not
// read these files.
func RestoreRecord(dir string) string { return filepath.Join(dir, "restore", "source.json") }

// HasRestore reports whether a data directory has a RestoreRecord, and its node is not removed.
func HasRestore(fsys vfs.FS, dir string) bool {
	if _, err := fsys.Size(RestoreRecord(dir)); err != nil {
		return false
	}
	owner, err := ReadIdentity(Corrected(fsys), dir)
	return err == nil && !owner.Removed
}
