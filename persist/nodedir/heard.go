package nodedir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/jsonsum"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// HeardName is the file that takes Runs.Heard while a full disk has no room for a new RunsName. It
// has maxFile bytes, and is overwritten in place. Earlier versions ignore it.
const HeardName = "heard.json"

// heardFile is the content of HeardName. It counts only while IdentityName and RunsName are those
// beside which it was written, so whatever changes one of them voids it.
type heardFile struct {
	Beside uint32                  `json:"beside"` // the CRC-32 (IEEE) of those two files
	Heard  map[core.NodeID]PeerRun `json:"heard,omitempty"`
}

// encode returns the file, which ends with spaces.
func (f heardFile) encode() ([]byte, error) {
	object, err := json.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", HeardName, err)
	}
	length := len(fileOf(object))
	if length > maxFile {
		return nil, fmt.Errorf("%s needs %d bytes, limit %d", HeardName, length, maxFile)
	}
	return fileOf(append(object, bytes.Repeat([]byte{' '}, maxFile-length)...)), nil
}

// besideOf returns heardFile.Beside for a data directory.
func besideOf(fsys vfs.FS, dir string) (uint32, error) {
	identity, err := vfs.ReadFile(fsys, filepath.Join(dir, IdentityName), maxFile)
	runs, runsErr := vfs.ReadFile(fsys, filepath.Join(dir, RunsName), maxFile)
	return crc32.ChecksumIEEE(append(identity, runs...)), errors.Join(err, runsErr)
}

// AllocateHeard creates HeardName, unless it has its space. Errors: those of vfs.WriteFile.
func AllocateHeard(fsys vfs.FS, dir string) error {
	path := filepath.Join(dir, HeardName)
	if size, err := fsys.Size(path); err == nil && size == maxFile {
		return nil
	}
	content, err := heardFile{}.encode()
	if err != nil {
		return err
	}
	return vfs.WriteFile(fsys, path, content)
}

// WriteHeard overwrites HeardName durably, after AllocateHeard. An error costs only that file.
func WriteHeard(fsys vfs.FS, dir string, heard map[core.NodeID]PeerRun) error {
	beside, err := besideOf(fsys, dir)
	if err != nil {
		return err
	}
	content, err := heardFile{beside, heard}.encode()
	if err != nil {
		return err
	}
	file, err := fsys.OpenReadWrite(filepath.Join(dir, HeardName))
	if err != nil {
		return err
	}
	if _, err = file.WriteAt(content, 0); err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// ReadHeard returns what WriteHeard has written since the last change of RunsName, or nil. It
// corrects one flipped bit. Errors: fs.ErrNotExist, core.ErrCorrupt.
func ReadHeard(fsys vfs.FS, dir string) (map[core.NodeID]PeerRun, error) {
	path := filepath.Join(dir, HeardName)
	content, err := vfs.ReadFile(fsys, path, maxFile)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if _, isFlipped := jsonsum.Correct(content); !isFlipped && !jsonsum.Has(content) {
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: jsonsum.ErrMismatch}
	}
	var found heardFile
	if err := readJSON(Corrected(fsys), path, &found); err != nil {
		return nil, err
	}
	if beside, err := besideOf(fsys, dir); err != nil || beside != found.Beside {
		return nil, err
	}
	return found.Heard, nil
}
