package nodedir

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/jsonsum"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// DigestsName is the file with the digests that the replay of the next start is compared with.
// Earlier versions ignore it.
const DigestsName = "digests.json"

const (
	digestsFormat = 1
	// maxDigestsFile is the maximum size of DigestsName, in bytes.
	maxDigestsFile = 4 << 20
)

// digestsFile is the content of DigestsName, without its checksum.
type digestsFile struct {
	Format  int      `json:"format"`
	Digests []Digest `json:"digests"`
}

// Digest is the digest of a replica's state after an entry. An earlier version may have changed the
// directory since, so it counts only for the same DigestOwner and the same entry.
type Digest struct {
	Group core.GroupID `json:"group"`
	DigestOwner
	Term  core.Term  `json:"term"`
	Index core.Index `json:"index"`
	Time  int64      `json:"time_ns,string"` // of the entry
	Kind  uint8      `json:"kind"`           // engine.DigestKind
	Sum   uint64     `json:"digest,string"`
}

// DigestOwner identifies a replica. A restore, a recovery, a rejoin and a repair change a field.
type DigestOwner struct {
	Cluster core.HistoryID `json:"cluster"` // the history of the cluster
	History core.HistoryID `json:"history"` // that of the machine
	Disk    core.DiskID    `json:"disk"`    // that the replica votes with
}

// ReadDigests reads the digests of a data directory. Unlike the other small files, this one always
// has a checksum, and is not corrected. Errors: fs.ErrNotExist, core.ErrCorrupt.
func ReadDigests(fsys vfs.FS, dir string) ([]Digest, error) {
	path := filepath.Join(dir, DigestsName)
	content, err := vfs.ReadFile(fsys, path, maxDigestsFile)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	var found digestsFile
	object, err := jsonsum.Strip(content)
	if !jsonsum.Has(content) {
		err = jsonsum.ErrMismatch
	} else if err == nil {
		err = json.Unmarshal(object, &found)
	}
	switch {
	case err != nil:
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: err}
	case found.Format != digestsFormat:
		return nil, fmt.Errorf("%s: format %d, want %d: written by another version", path,
			found.Format, digestsFormat)
	}
	return found.Digests, nil
}

// WriteDigests replaces the digests of a data directory, atomically and durably.
func WriteDigests(fsys vfs.FS, dir string, list []Digest) error {
	content, err := json.Marshal(digestsFile{digestsFormat, append([]Digest{}, list...)})
	if err != nil {
		return fmt.Errorf("encode digests: %w", err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, DigestsName), fileOf(content))
}
