package pebble

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	db "github.com/cockroachdb/pebble"

	"github.com/tidelock-raft/tidelock/core"
	ours "github.com/tidelock-raft/tidelock/persist/vfs"
)

// Pebble creates a database in several steps. A power cut between them can leave one that it
// refuses to open. Therefore the file madeName marks a complete database. If it is missing, and all
// tables and logs are empty, the files are removed and the database is created again.
const (
	madeName    = "made"
	madeContent = "tidelock log in pebble\n"
)

// A manifest lists the tables. The name of a marker holds the current manifest, or the format.
const (
	manifestPrefix = "MANIFEST-"
	markerPrefix   = "marker."
)

// prefixes and suffixes match the names of pebble's other files; tables match those of tables.
var (
	prefixes = []string{"CURRENT", manifestPrefix, "OPTIONS-", markerPrefix, "LOCK"}
	suffixes = []string{logSuffix, ".dbtmp"}
	tables   = []string{".sst", ".ldb"}
)

// isOtherFile reports whether a name is that of a file of pebble other than a table.
func isOtherFile(name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return slices.ContainsFunc(prefixes, begins) || slices.Contains(suffixes, filepath.Ext(name))
}

// OwnsFile implements core.OwningStore.
func (store) OwnsFile(name string) bool {
	return name == lockName || strings.HasPrefix(name, madeName) || isOtherFile(name) ||
		slices.Contains(tables, filepath.Ext(name))
}

// prepare checks the files before pebble opens them, and reports whether there is a database.
func (t *tree) prepare() (exists bool, err error) {
	// Pebble removes all markers but the newest, which a killed process may not have synced.
	if err := t.files.syncDir(t.dir); err != nil {
		return false, err
	}
	names, err := t.files.List(t.dir)
	if err != nil {
		return false, err
	}
	t.made = slices.Contains(names, madeName)
	hasData, err := t.hasData(names)
	if err != nil {
		return false, err
	}
	if !t.made && !hasData {
		return false, t.clear(names)
	}
	found, err := db.Peek(t.dir, t.files)
	if err == nil && !found.Exists {
		err = errors.New("the database is gone, though some of its files remain")
	}
	return true, t.wrapError(err)
}

// hasData checks all logs, and reports whether a table or log has any data.
func (t *tree) hasData(names []string) (bool, error) {
	found := false
	for _, name := range names {
		path := filepath.Join(t.dir, name)
		switch suffix := filepath.Ext(name); {
		case slices.Contains(tables, suffix):
			found = true
		case suffix == logSuffix:
			hasData, err := scan(t.files.fs, path)
			if err != nil {
				return false, err
			}
			found = found || hasData
		}
	}
	return found, nil
}

func (t *tree) clear(names []string) error {
	for _, name := range names {
		if !isOtherFile(name) {
			continue
		}
		if err := t.files.Remove(filepath.Join(t.dir, name)); err != nil {
			return fmt.Errorf("remove leftovers of a crash: %w", err)
		}
	}
	return t.files.syncDir(t.dir)
}

// finish marks the database as complete.
func (t *tree) finish() error {
	if t.made {
		return nil
	}
	return ours.WriteFile(t.files.fs, filepath.Join(t.dir, madeName), []byte(madeContent))
}

// wrapError adds the recorded disk error to err. If there is none, the data is damaged.
func (t *tree) wrapError(err error) error {
	if err == nil {
		return nil
	}
	fault := t.files.fault.err()
	switch {
	case errors.Is(err, core.ErrCorrupt):
		return err
	case fault == nil, db.IsCorruptionError(err), errors.Is(err, fs.ErrNotExist):
		return &core.CorruptError{Path: t.dir, Offset: -1, Err: err}
	case !errors.Is(err, fault):
		return fmt.Errorf("%w: %w", fault, err)
	}
	return err
}
