package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// ErrNotJoined is returned by OpenToPresent for a log of the same machine that does not lead up to
// the present.
var ErrNotJoined = errors.New("source: the log does not lead up to the present")

// OpenToPresent returns the log of a machine of a running cluster, with the earlier entries of the
// source if that is a URL or a data directory. It refuses a source whose log does not lead into
// that of the cluster. The result may have gaps.
func (r Request) OpenToPresent(
	ctx context.Context, cluster connect.Options, o moment.Options,
) (*Log, error) {
	m := Machine{Name: cluster.OnMachine}
	present, err := Request{Source: OfCluster(cluster)}.Open(ctx, m, o)
	if err != nil || r.path == "" {
		return present, err
	}
	earlier, err := r.openEarlier(ctx, m, present.Spans[0].Meta.History, o)
	if err != nil {
		present.Close()
		return nil, err
	}
	joined := &Log{Committed: present.Committed, close: func() { earlier.Close(); present.Close() }}
	if err = r.checkSame(earlier.Spans[0].Meta, present.Spans[0].Meta); err == nil {
		err = r.checkSeam(ctx, earlier, present)
	}
	if err != nil {
		joined.Close()
		return nil, err
	}
	joined.Spans = present.Spans
	for _, s := range earlier.Spans { // an archive goes on while it is opened
		s.Last, s.Present = min(s.Last, present.Committed), present.Spans[0].Present
		s.Digests = slices.DeleteFunc(s.Digests, func(d moment.Digest) bool { return d.Index > s.Last })
		if s.Meta.Snapshot.Index <= s.Last {
			joined.Spans = append(joined.Spans, s)
		}
	}
	return joined, nil
}

// openEarlier returns the log of a history in the source. If other commands would find the entry
// Request.Before in an ancestor, or the history has no backup, it returns the log that they would
// read, and checkSame says whose it is.
func (r Request) openEarlier(
	ctx context.Context, m Machine, h core.History, o moment.Options,
) (*Log, error) {
	if h.After != 0 && r.IsURL() {
		if log, err := r.Open(ctx, m, moment.Options{}); err == nil { // the next Open reports errors
			if h.DescendsFrom(log.Spans[0].Meta.History.ID) && r.Before <= log.Committed {
				return log, nil
			}
			log.Close()
		}
	}
	log, err := r.Open(ctx, Machine{Name: m.Name, History: h.ID}, o)
	if errors.Is(err, backupurl.ErrNoBackup) {
		return r.Open(ctx, m, o)
	}
	return log, err
}

// checkSame returns an error unless the source and the cluster have one history of one machine, in
// which the entry Request.Before is.
func (r Request) checkSame(got, want backup.Meta) error {
	machine, h := cmp.Or(want.Name, core.DefaultMachine), want.History
	isOther := got.History.ID != h.ID
	isAncestor := isOther && h.DescendsFrom(got.History.ID)
	precedesRestore := h.After != 0 && r.Before <= h.From
	switch {
	case got.Name != want.Name:
		return exit.Usagef("%s has the log of machine %s, not of %s; name the machine with "+
			"--on-machine", r.path, cmp.Or(got.Name, core.DefaultMachine), machine)
	case isAncestor || precedesRestore:
		return exit.Mark(fmt.Errorf("machine %s was restored or recovered after entry %d, and the "+
			"earlier log in %s does not lead up to the present", machine, h.From, r.path), ErrNotJoined)
	case isOther || got.Cluster != want.Cluster ||
		max(got.Group, core.DefaultGroup) != max(want.Group, core.DefaultGroup):
		return exit.Usagef("%s has the log of another cluster, or of another machine named %s: its "+
			"history is %v, and that of the running machine %v", r.path, machine, got.History.ID, h.ID)
	}
	return nil
}

// checkSeam compares the last entry that two logs of one history both know. A copy of a cluster has
// the same history, and other entries. If they share none, the log has a gap.
func (r Request) checkSeam(ctx context.Context, earlier, present *Log) error {
	index := min(earlier.Committed, present.Committed)
	got, err := earlier.stampOf(ctx, index)
	if err != nil {
		return err
	}
	want, err := present.stampOf(ctx, index)
	if err != nil || got.term == 0 || want.term == 0 {
		return err
	}
	hasOtherTime := got.time != 0 && want.time != 0 && got.time != want.time
	if got.term != want.term || hasOtherTime {
		return exit.Mark(fmt.Errorf("%s and the cluster differ at entry %d: the cluster was reset to "+
			"older data, or the log is from a copy of the cluster", r.path, index), ErrNotJoined)
	}
	return nil
}

// stamp tells an entry from others with its index. A field is zero if it is unknown.
type stamp struct {
	term core.Term
	time int64
}

func (l *Log) stampOf(ctx context.Context, index core.Index) (known stamp, _ error) {
	for _, s := range l.Spans {
		if base := s.Meta.Snapshot; base.Index == index {
			known.term = base.Term
		} else if base.Index < index && index <= s.Last {
			e, err := l.Entry(ctx, index)
			return stamp{e.Term, e.Time}, err
		}
	}
	return known, nil
}
