package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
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

// digestsFile is the content of DigestsName:
//
//	{"format":1,"checksum":N,"digests":[…]}
//
// The checksum is the CRC-32 (IEEE) of the list as it stands in the file, with its brackets.
type digestsFile struct {
	Format   int             `json:"format"`
	Checksum uint32          `json:"checksum"`
	Digests  json.RawMessage `json:"digests"`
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

// ReadDigests reads the digests of a data directory. Errors: fs.ErrNotExist, core.ErrCorrupt.
func ReadDigests(fsys vfs.FS, dir string) (list []Digest, err error) {
	path := filepath.Join(dir, DigestsName)
	var found digestsFile
	switch err = readLimited(fsys, path, maxDigestsFile, &found); {
	case err != nil:
		return nil, err
	case found.Format != digestsFormat:
		return nil, fmt.Errorf("%s: format %d, want %d: written by another version", path,
			found.Format, digestsFormat)
	case crc32.ChecksumIEEE(found.Digests) != found.Checksum:
		err = errors.New("it does not match its checksum")
	default:
		err = json.Unmarshal(found.Digests, &list)
	}
	if err != nil {
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: err}
	}
	return list, nil
}

// WriteDigests replaces the digests of a data directory, atomically and durably.
func WriteDigests(fsys vfs.FS, dir string, list []Digest) error {
	digests, err := json.Marshal(append([]Digest{}, list...))
	if err != nil {
		return fmt.Errorf("encode digests: %w", err)
	}
	content, err := json.Marshal(digestsFile{digestsFormat, crc32.ChecksumIEEE(digests), digests})
	if err != nil {
		return fmt.Errorf("encode digests: %w", err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, DigestsName), append(content, '\n'))
}
