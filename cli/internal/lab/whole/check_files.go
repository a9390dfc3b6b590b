package whole

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// lastingFiles are the patterns of the files that a node at rest may have, apart from snapshots,
// the retained log and uploads. Every other kind of file must have met its end by then.
var lastingFiles = []string{
	"lock", "identity.json", "incarnation.json", "replicas.json", "recovered.json", "digests.json",
	"heard.json", "reserve", "reserve.start", "wal/lock", "wal/*.wal", "wal/*.wal.tmp",
	"written.?", "bbolt/lock", "bbolt/log.bbolt", "pebble/*", "*.store", "backups.json",
}

func isLasting(file string) bool { return matchesAny(lastingFiles, file) }

// matchesAny reports whether a file of a data directory, or the directory that holds it, has one of
// some patterns.
func matchesAny(patterns []string, file string) bool {
	if rest, ok := strings.CutPrefix(file, SlowStore+"/"); ok {
		file = "wal/" + rest
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		isFile, _ := path.Match(pattern, file) // an invalid pattern matches nothing
		isDir, _ := path.Match(pattern, path.Dir(file))
		return isFile || isDir
	})
}

// IsRetained reports whether a snapshot in a data directory is the base of a piece of the retained
// log. The name of a piece has the group and the index of its base.
func IsRetained(dir, snapshot string) bool {
	fields := strings.Split(strings.TrimSuffix(path.Base(snapshot), ".snap"), "-")
	if len(fields) != 4 {
		return false
	}
	_, err := os.Stat(filepath.Join(nodedir.Retained(dir), fields[1]+"-"+fields[3]+".log"))
	return err == nil
}

// RemoveAll removes a file or a directory, as an operator does while the node runs.
func (h *Host) RemoveAll(name string) error {
	if h.Disk != nil && h.Volume != nil { // which counts the space
		_ = filepath.WalkDir(name, func(file string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				err = h.Volume.Remove(file)
			}
			return err // os.RemoveAll reports what matters
		})
	}
	return os.RemoveAll(name)
}
