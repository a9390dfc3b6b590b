package source

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Listing is what a cluster has recorded of a named machine. It tells with which state a history
// began that has an archived log, but no backup yet.
type Listing struct {
	Group   *directory.Group
	Cluster backup.Meta // of a state of the default machine
}

// historyOf describes a history of the machine, whose archived log begins after an entry.
func (l *Listing) historyOf(id core.HistoryID, start core.Index) core.History {
	h, lineage := core.History{ID: id}, l.Group.Lineage()
	for i := slices.Index(lineage, id) + 1; i < len(lineage) && h.After == 0; i++ {
		if slices.Index(lineage, lineage[i]) == i { // a repeated one would make a cycle
			h.After, h.From = lineage[i], max(start, 1)-1
		}
	}
	if id == l.Group.History.ID && l.Group.State == directory.Ready {
		h.From = l.Group.History.From
	}
	return h
}

// conversions returns what a node may have done to the state of an ancestor, the most likely first.
// Nothing records whether that was a restore or a recovery, or whether access control was on then.
func (l *Listing) conversions(ancestor core.HistoryID) []func(*session.Machine) {
	restore := func(isSameCluster, changesAccess bool) func(*session.Machine) {
		return func(m *session.Machine) {
			policy := m.Access().Policy
			to := session.Destination{History: l.Cluster.History}
			to.IsGuarded = policy.Enabled != changesAccess
			if isSameCluster {
				to.History.ID = cmp.Or(policy.Floor.History, ancestor)
			}
			m.DetachInto(to, ancestor)
		}
	}
	recovery := func(*session.Machine) {}
	return []func(*session.Machine){
		restore(false, false), recovery, restore(true, false), restore(false, true),
	}
}

// unsavedSpan returns the span of a history that has no backup: its archived log, after the state
// that it began with. The span has an archived digest of the machine, and lasts until ctx ends.
func (r Request) unsavedSpan(
	ctx context.Context, m Machine, log *archive.Span, o moment.Options,
) (moment.Span, error) {
	g, start := m.Listing.Group, log.Backup.Index
	h := m.Listing.historyOf(m.History, start)
	if start > h.From+1 {
		return moment.Span{}, fmt.Errorf("the log lacks the entries %d to %d", h.From+1, start)
	}
	s, _ := logSpan(ctx, log, new(pieces), log.Last)
	conversions := []func(*session.Machine){nil}
	if h.After != 0 {
		if err := r.inherit(ctx, &s, m, h, start, o); err != nil {
			return s, fmt.Errorf("history %v after entry %d: %w", h.After, h.From, err)
		}
		conversions = m.Listing.conversions(h.After)
	}
	s.Meta.Cluster, s.Meta.Group, s.Meta.Name = m.Listing.Cluster.Cluster, g.ID, m.Name
	s.Meta.History, s.Meta.Replicas = h, uint8(len(g.Replicas))
	if s.Meta.Snapshot.Index < start {
		addFirstEntry(&s, log.Backup.LogTime)
	}
	var first error
	for _, s.Convert = range conversions {
		err := moment.Confirm(ctx, s, o)
		if err == nil || ctx.Err() != nil || s.Outage() != nil {
			return s, err
		}
		first = cmp.Or(first, err)
	}
	return s, first
}

// inherit gives a span the state of the ancestor as its base. After a recovery in place, the log
// also has entries of the ancestor, so that an earlier state will do.
func (r Request) inherit(
	ctx context.Context, s *moment.Span, m Machine, h core.History, start core.Index,
	o moment.Options,
) error {
	m.Group, m.History = 0, h.After
	r.Moment = moment.Moment{Before: h.From + 1}
	ancestor, err := r.Open(ctx, m, o)
	if err != nil {
		return err
	}
	defer ancestor.Close()
	if last := ancestor.Committed; start <= last && last < h.From {
		r.Before = last + 1
	}
	scratch, err := files.NewScratch()
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, scratch.Close)
	o.MayBeUnverified = true // moment.Confirm checks what follows from it
	saved, err := moment.Save(ctx, scratch, ancestor.Spans, r.Moment, o)
	if err != nil {
		return err
	}
	size := files.Size(scratch.File)
	s.Meta = saved.Meta
	s.Meta.Snapshot.Size = size
	s.Body = func() (io.ReadCloser, error) {
		body, err := backup.NewReader(io.NewSectionReader(scratch, 0, size), "the first state")
		return io.NopCloser(body), err
	}
	return nil
}

// addFirstEntry adds the first entry of a new group, which the archive names but does not hold. It
// changes no state: it is the empty entry of the first leader, or places the first replica.
func addFirstEntry(s *moment.Span, time int64) {
	base, archived := &s.Meta.Snapshot, s.Entries
	alone := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
	alone = alone.Place(func(core.Member) core.DiskID { return 1 })
	base.Membership, base.Time = alone.AtLevel(core.LevelDirectory), min(base.Time, time)
	first := core.Entry{
		Position: core.Position{Term: base.Term + 1, Index: base.Index + 1},
		Kind:     core.EntryNoop, Time: time,
	}
	s.Entries = func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		if lo == first.Index {
			return append(dst, first), nil
		}
		return archived(dst, lo, hi)
	}
}

// openUnsaved is openSaved for a history without a backup. lack is the error of Request.Locate.
func (r Request) openUnsaved(
	ctx context.Context, a backupurl.Located, m Machine, o moment.Options, lack error,
) ([]moment.Span, archive.Coverage, error) {
	c, err := archive.ReadLog(ctx, a.Bucket, m.History)
	if err != nil || !c.HasLog {
		return nil, c, cmp.Or(err, lack)
	}
	s, err := r.unsavedSpan(ctx, m, c.Spans[0], o)
	if err != nil {
		return nil, c, fmt.Errorf("%s has the log of history %v, but no backup of it, and the state "+
			"that it began with cannot be rebuilt: %w; back up the machine if it still runs, or else "+
			"restore an earlier backup of it, if there is one", a.Bucket, m.History, err)
	}
	return []moment.Span{s}, c, nil
}
