// Package nodedir (not meant for users) reads and writes the small files that record which node
// owns a data directory, and what that node has promised:
//
//	lock              held by the process that uses the directory
//	identity.json     the node, its cluster, its store, its machine and its disk id
//	incarnation.json  the incarnations of the node and its peers, and the end of its log
//	heard.json        the incarnations of its peers, while the disk is full
//	written.N         empty; entry N of the recorded ends of other logs counts only with it
//	replicas.json     its replicas of machines other than the default, if it has ever had any
//	digests.json      the digests that the replay of its next start is compared with
//	backups.json      where its scheduled backups go, and the last ones that it has seen there
//	machine/          the Env.Dir of a state machine in Go
//	recovered.json    the audit of the last recovery without a quorum
//	awaits-recovery   empty; the directory is described for a recovery on several hosts
//	recovering.json   the plan of a recovery of all nodes, while it is carried out
//
// Each JSON file has a checksum in the format of persist/internal/jsonsum.
//
// The running node (plugins/server) and the commands for stopped nodes
// (cli/internal/recovery/datadir) share it, and with it the copying of a log to another store; see
// Source. It does not open stores itself.
package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// The names of the files in a data directory.
const (
	lockName     = "lock"
	IdentityName = "identity.json"
	RunsName     = "incarnation.json"
	ReplicasName = "replicas.json"
	AuditName    = "recovered.json"
)

// PathLockName is the file that a node with discovery locks in the parent of its data directory, so
// that no second process chooses among the directories there.
const PathLockName = "discovery.lock"

// maxFile is the maximum size of IdentityName and RunsName, in bytes.
const maxFile = 4096

// A killed process holds its locks until the kernel has freed its memory and its asynchronous I/O.
// Lock waits for that, so that a node can be started right after a kill.
const (
	lockRetries = 25
	lockPause   = 10 * time.Millisecond
)

// Snapshots returns the directory of the snapshots in a data directory. Stores that keep snapshots
// themselves do not use it.
func Snapshots(dir string) string { return filepath.Join(dir, "snapshots") }

// Retained returns the directory of the retained log in a data directory; see persist/retained.
func Retained(dir string) string { return filepath.Join(dir, "retained") }

// Lock locks a data directory until the result is closed. It syncs the directory, because the
// previous holder may have replaced a file without a successful sync. Errors: vfs.ErrLocked if
// another process uses the directory, core.ErrCorrupt.
func Lock(fsys vfs.FS, dir string) (io.Closer, error) {
	lock, err := LockFile(fsys, filepath.Join(dir, lockName))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is in use: stop the node first, or copy the directory (%w)", dir, err)
	}
	if err != nil {
		return nil, Damaged(fmt.Errorf("lock data directory: %w", err), dir)
	}
	if err := fsys.SyncDir(dir); err != nil {
		return nil, errors.Join(fmt.Errorf("sync data directory: %w", err), lock.Close())
	}
	return lock, nil
}

// LockFile is vfs.FS.Lock, but waits for a process that was just killed.
func LockFile(fsys vfs.FS, path string) (io.Closer, error) {
	lock, err := fsys.Lock(path)
	for n := 0; n < lockRetries && errors.Is(err, vfs.ErrLocked); n++ {
		time.Sleep(lockPause)
		lock, err = fsys.Lock(path)
	}
	return lock, err
}

// readJSON reads one of the small files. Errors: fs.ErrNotExist, core.ErrCorrupt.
func readJSON(fsys vfs.FS, path string, found any) error {
	return readLimited(fsys, path, maxFile, found)
}

func readLimited(fsys vfs.FS, path string, maxBytes int64, found any) error {
	object, err := readObject(fsys, path, maxBytes)
	if err != nil && !errors.Is(err, ErrFlippedBit) {
		return err
	}
	if err := json.Unmarshal(object, found); err != nil {
		return &core.CorruptError{Path: path, Offset: -1, Err: err}
	}
	return err
}

// Machine returns the directory for the files of a state machine in Go.
func Machine(dir string) string { return filepath.Join(dir, "machine") }

// HasFiles reports whether a directory has files. The directory need not exist. Files that the
// system creates by itself do not count; see vfs.IsIncidental.
func HasFiles(fsys vfs.FS, dir string) (bool, error) {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("read data directory: %w", err)
	}
	return len(slices.DeleteFunc(names, vfs.IsIncidental)) > 0, nil
}
