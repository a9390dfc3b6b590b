package nodedir

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// BackupsName is the file with Backups. Versions before 0.9 ignore it.
const BackupsName = "backups.json"

const (
	backupsFormat = 1
	// maxBackupsFile is the maximum size of BackupsName, in bytes.
	maxBackupsFile = 32 << 20
)

// backupsFile is the content of BackupsName, without its checksum.
type backupsFile struct {
	Format int `json:"format"`
	Backups
}

// Backups is what a node knows of its scheduled backups.
type Backups struct {
	URL   string          `json:"url"`   // archive.Schedule.Location
	Notes json.RawMessage `json:"notes"` // a list of archive.Note
}

// ReadBackups reads BackupsName, and corrects a flipped bit. Errors: fs.ErrNotExist,
// core.ErrCorrupt.
func ReadBackups(fsys vfs.FS, dir string) (Backups, error) {
	var found backupsFile
	path := filepath.Join(dir, BackupsName)
	err := readLimited(Corrected(fsys), path, maxBackupsFile, &found)
	if err == nil && found.Format != backupsFormat {
		return Backups{}, fmt.Errorf("%s: format %d, want %d: written by another version", path,
			found.Format, backupsFormat)
	}
	return found.Backups, err
}

// WriteBackups replaces BackupsName, atomically and durably.
func WriteBackups(fsys vfs.FS, dir string, b Backups) error {
	content, err := json.Marshal(backupsFile{backupsFormat, b})
	if err != nil {
		return fmt.Errorf("encode %s: %w", BackupsName, err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, BackupsName), fileOf(content))
}

// LastTime returns the time of the last entry of a group, whose state in the store is given.
func LastTime(store core.Store, g core.GroupID, state core.State) (int64, error) {
	if state.Last.Index == state.Start.Index {
		return state.Snapshot.Time, nil
	}
	page, err := store.Entries(nil, g, state.Last.Index, state.Last.Index+1, 1)
	if err != nil {
		return 0, err
	}
	return page[0].Time, nil
}
