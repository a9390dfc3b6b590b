package whole

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// lastingFiles are the patterns of the files that a node at rest may have, apart from snapshots
// and uploads. Every other kind of file must have met its end by then.
var lastingFiles = []string{
	"lock", "identity.json", "incarnation.json", "replicas.json", "recovered.json", "digests.json",
	"heard.json", "reserve", "reserve.start", "wal/lock", "wal/*.wal", "wal/*.wal.tmp",
	"bbolt/lock", "bbolt/log.bbolt", "pebble/*",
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
