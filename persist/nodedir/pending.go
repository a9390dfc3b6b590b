package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// PendingName is the file that has the plan of tidelock recover while that is carried out.
const PendingName = "recovering.json"

// AwaitsName is an empty file in a directory that is described for a recovery on several hosts,
// until that is carried out there.
const AwaitsName = "awaits-recovery"

// maxPendingFile is the maximum size of PendingName, in bytes.
const maxPendingFile = 256 << 20

// ErrPending is returned by CheckNotPending and CheckMayStart.
var ErrPending = errors.New("tidelock recover has not finished")

// Pending is the content of PendingName.
type Pending struct {
	Confirm string          `json:"confirm"` // the code of the plan
	Plan    json.RawMessage `json:"plan"`
}

// ReadPending reads the unfinished plan of a data directory. The result is zero if there is none.
// Errors: core.ErrCorrupt.
func ReadPending(fsys vfs.FS, dir string) (p Pending, err error) {
	err = readLimited(Corrected(fsys), filepath.Join(dir, PendingName), maxPendingFile, &p)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return p, err
}

// Write stores p durably in a data directory.
func (p Pending) Write(fsys vfs.FS, dir string) error {
	content, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("encode plan: %w", err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, PendingName), fileOf(content))
}

// CheckNotPending checks that a data directory may be used. Errors: ErrPending, core.ErrCorrupt.
func CheckNotPending(fsys vfs.FS, dir string) error {
	p, err := ReadPending(fsys, dir)
	if err != nil || p.Confirm == "" {
		return err
	}
	return fmt.Errorf("%s: %w: repeat it, with --confirm %s", dir, ErrPending, p.Confirm)
}

// CheckMayStart is CheckNotPending, and also refuses a directory with AwaitsName. Another host may
// have carried out the plan, and nodes that were skipped would run the old cluster beside the new.
func CheckMayStart(fsys vfs.FS, dir string) error {
	if err := CheckNotPending(fsys, dir); err != nil {
		return err
	}
	path := filepath.Join(dir, AwaitsName)
	_, err := vfs.ReadFile(fsys, path, maxPendingFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: %w: the directory is described for it, so confirm the plan on this host "+
		"too. Only if no host has confirmed it, give the recovery up: rm %s", dir, ErrPending,
		quote.Path(path))
}
