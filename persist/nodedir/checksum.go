package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/jsonsum"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// ErrFlippedBit is the cause of a CorruptError for a small file that Repair can correct.
var ErrFlippedBit = errors.New("one bit has flipped, which the node corrects at its next start")

// smallFiles are the files that have a checksum, unless a version up to 0.4 has written them last.
var smallFiles = []struct {
	name     string
	maxBytes int64
}{
	{IdentityName, maxFile}, {RunsName, maxFile}, {ReplicasName, maxReplicasFile},
	{AuditName, maxAudit},
}

// Corrected returns a file system on which the functions of this package read a small file with a
// flipped bit as Repair would leave it, without ErrFlippedBit. Pass the result to them unwrapped.
func Corrected(fsys vfs.FS) vfs.FS { return corrected{fsys} }

type corrected struct{ vfs.FS }

// readObject returns the JSON object in a small file, without its checksum. With ErrFlippedBit it
// returns the corrected object. Errors: fs.ErrNotExist, core.ErrCorrupt.
func readObject(fsys vfs.FS, path string, maxBytes int64) ([]byte, error) {
	content, err := vfs.ReadFile(fsys, path, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	var cause error
	if intact, ok := jsonsum.Correct(content); ok {
		content, cause = intact, &core.CorruptError{Path: path, Offset: -1, Err: ErrFlippedBit}
	}
	if _, ok := fsys.(corrected); ok {
		cause = nil
	}
	object, err := jsonsum.Strip(content)
	if err != nil {
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: err}
	}
	return object, cause
}

// fileOf returns the content of the small file that holds a JSON object.
func fileOf(object []byte) []byte { return jsonsum.Add(fmt.Appendf(nil, "%s\n", object)) }

// Repair corrects the small files of a locked data directory in which one bit has flipped, and
// returns their paths. It leaves other damage to the functions that read the files.
func Repair(fsys vfs.FS, dir string) (repaired []string, err error) {
	return rewrite(fsys, dir, jsonsum.Correct)
}

// AddChecksums adds a checksum to the small files of a locked data directory that have none. The
// caller has checked their contents.
func AddChecksums(fsys vfs.FS, dir string) error {
	_, err := rewrite(fsys, dir, func(content []byte) ([]byte, bool) {
		var members map[string]json.RawMessage
		if jsonsum.Has(content) || json.Unmarshal(content, &members) != nil || len(members) == 0 ||
			content[0] != '{' {
			return nil, false
		}
		return jsonsum.Add(content), true
	})
	return err
}

// rewrite replaces the small files for which change has a new content, and returns their paths.
func rewrite(
	fsys vfs.FS, dir string, change func(content []byte) (next []byte, ok bool),
) (changed []string, err error) {
	for _, f := range smallFiles {
		path := filepath.Join(dir, f.name)
		content, err := vfs.ReadFile(fsys, path, f.maxBytes)
		if err != nil {
			continue // the function that reads the file reports it
		}
		if next, ok := change(content); ok && int64(len(next)) <= f.maxBytes {
			if err := vfs.WriteFile(fsys, path, next); err != nil {
				return changed, err
			}
			changed = append(changed, path)
		}
	}
	return changed, nil
}
