package wal

import (
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

var errReadOnly = errors.New("the log is open for reading only")

// OpenReadOnly opens a log for reading. It checks every record, as Open does, but takes no lock and
// changes no file; Write fails. The log must not be open for writing. Errors: those of Open.
func OpenReadOnly(fsys vfs.FS, dir string) (*Log, error) {
	list, err := numbers(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	r := recovery{tolerates: true}
	if err := r.run(fsys.Open, dir, list); err != nil {
		closeFiles(append(r.segments, r.next))
		return nil, fmt.Errorf("open log: %w", err)
	}
	r.compact(r.compactions)
	return r.readOnly(fsys, dir), nil
}

// compact applies compactions up to snapshots to the index alone.
func (r *recovery) compact(compactions []core.Update) {
	for _, u := range compactions {
		g := r.groups[u.Group]
		g.Start = g.Snapshot.Position
	}
}

func (r *recovery) readOnly(fsys vfs.FS, dir string) *Log {
	l := &Log{
		fs: fsys, dir: dir, lock: io.NopCloser(nil), failed: errReadOnly,
		index: r.index, end: r.end, pool: pool{next: r.next},
	}
	l.checker = checker{l}
	return l
}
