package datadir

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/retained"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// pageBytes bounds the bytes of entries that Log.Entries reads at a time.
const pageBytes = 1 << 20

// Log is the log of one group in a data directory, with what the node has retained before it.
type Log struct {
	data     *Data
	group    core.GroupID
	retained *retained.Log
}

// Log returns the log of a group. It prints a warning about damage to the retained log, unless
// warnings is nil.
func (d *Data) Log(g core.GroupID, warnings io.Writer) Log {
	kept, damage := retained.Read(retained.Config{
		FS: vfs.OS(), Dir: nodedir.Retained(d.dir), Disk: d.disk,
		Store: d.Store, Snapshots: d.Snapshots,
	})
	if damage != nil && warnings != nil {
		quote.Fprintf(warnings, "warning: a part of the retained log is left out: %v\n", damage)
	}
	return Log{d, g, kept}
}

// Group returns the group of the log.
func (l Log) Group() (core.GroupID, error) { return l.group, nil }

// State returns the state of the store, and the retained snapshots before its own, ascending.
func (l Log) State() (core.State, []core.LogRange, error) {
	state, err := l.data.Store.State(l.group)
	return state, l.retained.Ranges(l.group, state), err
}

// Entries appends entries to dst, from lo to hi-1 at most, and at least one.
func (l Log) Entries(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
	return l.retained.Entries(dst, l.group, lo, hi, pageBytes)
}

// Body returns the body of a snapshot.
func (l Log) Body(m core.SnapshotMeta) (io.ReadCloser, error) {
	r, err := l.data.Snapshots.Open(l.group, m.Position)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(r, 0, r.Size()), r}, nil
}

// HistoryOf returns the history of a group in a data directory.
func HistoryOf(dir string, g core.GroupID) (core.History, error) {
	if g == core.DefaultGroup {
		_, history, err := OriginOf(dir)
		return history, err
	}
	listed, err := nodedir.ReadReplicas(nodedir.Corrected(vfs.OS()), dir)
	i := slices.IndexFunc(listed.Replicas, func(r nodedir.Replica) bool { return r.Group == g })
	if i < 0 {
		return core.History{}, cmp.Or(err,
			fmt.Errorf("%s has no replica of the machine with id %d", dir, g))
	}
	return listed.Replicas[i].History, nil
}
