package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/build"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Log is the log of a machine on a running or stopped node.
type Log interface {
	Group() (core.GroupID, error)
	// State returns the state of the store, and the retained snapshots before its own, ascending.
	State() (core.State, []core.LogRange, error)
	// Entries appends entries to dst, from lo to hi-1 at most, and at least one.
	Entries(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error)
	// Body returns the body of a snapshot that State has named.
	Body(m core.SnapshotMeta) (io.ReadCloser, error)
}

// Ranges returns all ranges of a log with this state, ascending. Those that lead into the store
// end at last. They have no times.
func Ranges(state core.State, retained []core.LogRange, last core.Index) (all []core.LogRange) {
	if state.Start.Index == 0 && state.Snapshot.Index > 0 &&
		(len(retained) == 0 || retained[0].Snapshot.Index > 0) { // the store has every entry
		all = append(all, core.LogRange{Last: last})
	}
	for _, r := range retained {
		if r.Last == state.Snapshot.Index {
			r.Last = last
		}
		all = append(all, r)
	}
	return append(all, core.LogRange{Snapshot: state.Snapshot, Last: last})
}

// spansOf returns the spans of a log. The leader has had no uncommitted entry at the time idleAt,
// unless that is zero.
func spansOf(log Log, meta backup.Meta, idleAt int64) (spans []moment.Span, err error) {
	state, retained, err := log.State()
	if err != nil {
		return nil, fmt.Errorf("read state: %w", err)
	}
	if meta.Group, err = log.Group(); err != nil {
		return nil, fmt.Errorf("read the group: %w", err)
	}
	last, until := max(state.Hard.Commit, state.Snapshot.Index), state.Snapshot.Time
	if last = min(last, state.Last.Index); last > state.Snapshot.Index {
		entries, err := log.Entries(nil, last, last+1)
		if err != nil {
			return nil, fmt.Errorf("read entry %d: %w", last, err)
		}
		until = entries[0].Time
	}
	meta.Version = build.Version()
	for _, r := range Ranges(state, retained, last) {
		s := moment.Span{Meta: meta, Last: r.Last, Until: r.LastTime, Entries: log.Entries}
		s.Meta.Snapshot = r.Snapshot
		if r.Last == last {
			s.Until = max(until, idleAt)
		}
		if r.Snapshot.Size > 0 {
			s.Body = func() (io.ReadCloser, error) { return log.Body(r.Snapshot) }
		}
		spans = append(spans, s)
	}
	return spans, nil
}

// openRunning returns the spans of all replicas that answer, or of Options.Target. They have taken
// their snapshots at different times, and one that was down or is short of space has less than the
// others.
func openRunning(
	ctx context.Context, o connect.Options, machine string,
) (spans []moment.Span, release func(), err error) {
	o = o.OfCluster()
	if machine != "" {
		o = o.OfMachine(machine)
	}
	session, err := o.Open()
	if err != nil {
		return nil, nil, err
	}
	logs, failure := session.Logs(ctx)
	if o.Target != "" {
		logs = logs[:min(len(logs), 1)]
	}
	for _, log := range logs {
		s := log.Status
		meta := backup.Meta{Cluster: s.Cluster, Node: s.Node, Name: machine}
		meta.History = *cmp.Or(s.History, new(core.History))
		var idleAt int64
		g, _ := s.Group(core.DefaultGroup)
		if g.Unready == "" && g.CommitIndex == g.LastIndex {
			idleAt = g.LogTime
		}
		own, err := spansOf(log, meta, idleAt)
		for i := range own {
			own[i].Report = moment.Report{Index: g.AppliedIndex, Time: g.AppliedTime, Size: g.Size}
		}
		if err != nil && len(logs) > 1 && !core.IsDenied(err) {
			quote.Fprintf(o.Err, "warning: node %d is left out: %v\n", s.Node, err)
		}
		spans, failure = append(spans, own...), cmp.Or(failure, err)
	}
	if len(spans) == 0 {
		session.Close()
		return nil, nil, failure
	}
	return spans, session.Close, nil
}

// openStopped returns the spans of a data directory.
func openStopped(
	dir, machine string, isLatest bool, o moment.Options,
) (spans []moment.Span, release func(), err error) {
	data, err := datadir.Open(dir)
	if err != nil {
		return nil, nil, err
	}
	meta := backup.Meta{Cluster: core.ClusterIDOf(data.Cluster), Node: data.Node, Name: machine}
	plugin := cmp.Or(o.Machine, defaults.Machine)
	if machine == "" && cmp.Or(data.Machine, plugin) != plugin {
		err = exit.Usagef("the data of %s belong to machine %s, not %s", dir, data.Machine, plugin)
	} else if meta.Group, err = datadir.GroupOf(dir, machine); err == nil {
		meta.History, err = datadir.HistoryOf(dir, meta.Group)
	}
	if err == nil {
		log := data.Log(meta.Group, o.Warnings)
		if spans, err = spansOf(log, meta, 0); err == nil && isLatest && o.Warnings != nil {
			err = warnOfTail(o.Warnings, dir, log, spans[len(spans)-1].Last)
		}
	}
	if err != nil {
		return nil, nil, errors.Join(err, data.Close())
	}
	return spans, func() { _ = data.Close() }, nil // it was only read
}

// warnOfTail reports the entries of a stopped node after the last that it knows to be committed. A
// node acknowledges a write before it has stored the commit index.
func warnOfTail(w io.Writer, dir string, log Log, committed core.Index) error {
	state, _, err := log.State()
	if err == nil && state.Last.Index > committed {
		quote.Fprintf(w, "warning: the entries %d to %d are left out, because %s does not record them "+
			"as committed. They may have been acknowledged; tidelock log replay --to-end applies them\n",
			committed+1, state.Last.Index, dir)
	}
	return err
}
