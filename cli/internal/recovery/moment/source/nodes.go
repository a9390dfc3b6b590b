package source

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// store is the log of a machine on a running or stopped node.
type store interface {
	Group() (core.GroupID, error)
	// State returns the state of the store, and the retained snapshots before its own, ascending.
	State() (core.State, []core.LogRange, error)
	// Entries appends entries to dst, from lo to hi-1 at most, and at least one.
	Entries(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error)
	// Body returns the body of a snapshot that State has named.
	Body(m core.SnapshotMeta) (io.ReadCloser, error)
}

// rangesOf returns all ranges of a log with this state, ascending. Those that lead into the store
// end at last. They have no times.
func rangesOf(state core.State, retained []core.LogRange, last core.Index) (all []core.LogRange) {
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
func spansOf(log store, meta backup.Meta, idleAt int64) ([]moment.Span, error) {
	state, retained, err := readState(log, &meta)
	if err != nil {
		return nil, err
	}
	last, until := max(state.Hard.Commit, state.Snapshot.Index), state.Snapshot.Time
	if last = min(last, state.Last.Index); last > state.Snapshot.Index {
		entries, err := log.Entries(nil, last, last+1)
		if err != nil {
			return nil, fmt.Errorf("read entry %d: %w", last, err)
		}
		until = entries[0].Time
	}
	spans := spansIn(log, meta, rangesOf(state, retained, last))
	for i := range spans {
		if spans[i].Last == last {
			spans[i].Until = max(until, idleAt)
		}
	}
	return spans, nil
}

// readState returns the result of store.State, and sets the group in meta.
func readState(log store, meta *backup.Meta) (core.State, []core.LogRange, error) {
	state, retained, err := log.State()
	if err != nil {
		return state, nil, fmt.Errorf("read state: %w", err)
	}
	if meta.Group, err = log.Group(); err != nil {
		return state, nil, fmt.Errorf("read the group: %w", err)
	}
	return state, retained, nil
}

// spansIn returns a span for each range of a log.
func spansIn(log store, meta backup.Meta, ranges []core.LogRange) (spans []moment.Span) {
	meta.Version = build.Version()
	for _, r := range ranges {
		s := moment.Span{Meta: meta, Last: r.Last, Until: r.LastTime, Entries: log.Entries}
		s.Meta.Snapshot = r.Snapshot
		if r.Snapshot.Size > 0 {
			s.Body = func() (io.ReadCloser, error) { return log.Body(r.Snapshot) }
		}
		spans = append(spans, s)
	}
	return spans
}

// storedLog returns the log of Request.AsStored. Its spans have no times.
func storedLog(from store, meta backup.Meta) (*Log, error) {
	state, retained, err := readState(from, &meta)
	if err != nil {
		return nil, err
	}
	return &Log{
		Spans:     spansIn(from, meta, rangesOf(state, retained, state.Last.Index)),
		Committed: max(state.Hard.Commit, state.Snapshot.Index), store: from, state: state,
	}, nil
}

// connectFor opens a session with a machine of a cluster.
func connectFor(o connect.Options, machine string) (*connect.Session, error) {
	o = o.OfCluster()
	if machine != "" {
		o = o.OfMachine(machine)
	}
	return o.Open()
}

// openNode returns the log of Options.Target, or else of the leader, as it is stored.
func openNode(ctx context.Context, o connect.Options, machine string) (log *Log, err error) {
	session, err := connectFor(o, machine)
	if err != nil {
		return nil, err
	}
	adviser := &Log{backups: func() *core.BackupStatus {
		status, _ := session.Status(ctx) // a user may lack the right
		return status.Backup
	}}
	from, err := session.Log(ctx)
	if err == nil {
		log, err = storedLog(trimming{from, adviser}, backup.Meta{Name: machine})
	}
	if err != nil {
		session.Close()
		return nil, err
	}
	status, _ := from.Refresh() // a user may lack the right; the snapshots then tell the plugin
	for i := range log.Spans {
		log.Spans[i].Meta.Plugin = pluginIn(status, machine)
	}
	log.close, log.backups = session.Close, adviser.backups
	return log, nil
}

// pluginIn returns the plugin of the default machine, if that is meant and the node reports it.
func pluginIn(s core.NodeStatus, machine string) string {
	if machine != "" || s.Flags == nil {
		return ""
	}
	return cmp.Or(s.Flags["machine"], defaults.Machine)
}

// openRunning returns the spans of all replicas that answer, or of Options.Target. They have taken
// their snapshots at different times, and one that was down or is short of space has less than the
// others.
func openRunning(ctx context.Context, o connect.Options, machine string) (*Log, error) {
	session, err := connectFor(o, machine)
	if err != nil {
		return nil, err
	}
	logs, failure := session.Logs(ctx)
	if o.Target != "" {
		logs = logs[:min(len(logs), 1)]
	}
	var spans []moment.Span
	all := &Log{
		backups: func() *core.BackupStatus { return logs[0].Status.Backup }, close: session.Close,
	}
	present := replicas{ctx, logs, o.Timeout, all}.present
	for n, log := range logs {
		s := log.Status
		meta := backup.Meta{Cluster: s.Cluster, Node: s.Node, Name: machine, History: historyIn(s)}
		meta.Plugin = pluginIn(s, machine)
		var idleAt int64
		g, _ := s.Group(core.DefaultGroup)
		if g.Quarantined != nil && len(spans) > 0 { // its snapshot may be wrong
			continue
		}
		if g.Unready == "" && g.CommitIndex == g.LastIndex {
			idleAt = g.LogTime
		}
		own, err := spansOf(trimming{log, all}, meta, idleAt)
		for i := range own {
			own[i].Report = moment.Report{Index: g.AppliedIndex, Time: g.AppliedTime, Size: g.Size}
			own[i].Present, own[i].IsCut = present, g.CommitIndex < g.LastIndex
		}
		if d := digestIn(s); n == 0 && len(own) > 0 && d.Sum != 0 { // a follower may have diverged
			own[0].Digests = []moment.Digest{d}
		}
		if err != nil && len(logs) > 1 && !core.IsDenied(err) {
			quote.Fprintf(o.Err, "warning: node %d is left out: %v\n", s.Node, err)
		}
		spans, failure = append(spans, own...), cmp.Or(failure, err)
	}
	if len(spans) == 0 {
		session.Close()
		return nil, failure
	}
	all.Spans, all.Committed = spans, moment.Last(spans)
	return all, nil
}
