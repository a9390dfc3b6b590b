package resolve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// FirstBackupTime is how long after its creation, restore or recovery a machine may be without a
// backup.
const FirstBackupTime = time.Minute

// lister adds the named machines to a Cluster.
type lister struct {
	opener
	// request has their source and their moment. Without a moment, the source is a URL, and
	// skipsLog says whether its archived logs are left out.
	request  source.Request
	skipsLog bool
	bucket   archive.Bucket // nil: the source is no URL
	cluster  backup.Meta    // of the state of the default machine
}

// addAll sets c.Machines, by name.
func (l lister) addAll(ctx context.Context, c *Cluster, groups []*directory.Group) error {
	for _, g := range groups {
		m, err := l.machine(ctx, g)
		if err != nil {
			return err
		}
		c.Machines = append(c.Machines, m)
	}
	slices.SortFunc(c.Machines, byName)
	return nil
}

// machine finds the history and the moment of a machine.
func (l lister) machine(ctx context.Context, g *directory.Group) (Machine, error) {
	r, of := l.request, source.Machine{Name: g.Name, Group: g.ID, History: g.History.ID}
	of.Listing = &source.Listing{Group: g, Cluster: l.cluster}
	isUnsaved, err := l.isUnsaved(ctx, g)
	isJustCreated := l.isNew(g) && g.History.After == 0 && g.Epoch == 1
	var substitute string // the format of why it gets a state from before the present history
	var chosen core.Index // the last entry of that state, if nothing can have followed it
	switch {
	case err != nil:
		return Machine{}, err
	case g.State == directory.Unrestored && (l.bucket == nil || g.History.ID == 0):
		return lacking(g.Name, "the cluster had not restored it yet"), nil
	case g.State == directory.Unrestored && g.History.From != 0: // see datadir.RestoreRequest.Groups
		if r.Moment, err = l.upTo(ctx, of, g.History.From); err != nil {
			return Machine{}, err
		}
		chosen = g.History.From
		substitute = "the cluster had not restored machine %s yet, so that gets the state that the " +
			"restore had chosen, of history %v"
	case g.State == directory.Unrestored:
		if !r.IsZero() {
			r.Moment = moment.Moment{IsLatest: true}
		}
		substitute = "the cluster had not restored machine %s yet, so that gets its newest state of " +
			"history %v, even if the restore was to an earlier moment"
	case isUnsaved:
		of.Group, of.History = 0, g.History.After
		if r.Moment, err = l.upTo(ctx, of, g.History.From); err != nil {
			return Machine{}, err
		}
		ancestor := *g
		ancestor.History, g = core.History{ID: of.History}, &ancestor
		substitute = "machine %s has no backup since it was restored or recovered, so it gets its " +
			"state from before that, of history %v"
	}
	m := Machine{Machine: backupset.Machine{Name: g.Name, History: of.History}, Group: g}
	m.SetReplicas(g)
	m.IsLate = g.State == directory.Ready && (g.Changed == 0 || g.Changed > l.cluster.Taken)
	m.open = func(ctx context.Context) (*Backup, error) {
		b, err := l.openNamed(ctx, r, of)
		if errors.Is(err, backupurl.ErrNoBackup) && isJustCreated {
			err = fmt.Errorf("%w: the machine was created at %s, so it may not have been saved yet; a "+
				"restore of the cluster without it needs --partial", err, clock(g.Changed))
		}
		if err != nil || substitute == "" {
			return b, err
		}
		return l.substitute(b, fmt.Sprintf(substitute, of.Name, of.History), chosen)
	}
	if r.IsLatest || !r.At.IsZero() {
		m.goesOn = func(ctx context.Context, i core.Index) (bool, error) { return r.GoesOn(ctx, of, i) }
	}
	return m, nil
}

// substitute returns a state of an earlier history. That reaches the time of the request only if it
// ends with the chosen entry. After an error, b is closed.
func (l lister) substitute(b *Backup, why string, chosen core.Index) (*Backup, error) {
	if err := l.request.CheckIdle(why); err != nil && b.Meta.Snapshot.Index != chosen {
		_ = b.Close() // it was only read
		return nil, err
	}
	quote.Fprintf(l.Err, "warning: %s\n", why)
	return b, nil
}

// upTo returns the moment just after an entry of a machine, or the latest if the URL has no later
// entry. Machine.Open reports any error but that of the store.
func (l lister) upTo(
	ctx context.Context, of source.Machine, last core.Index,
) (moment.Moment, error) {
	r := l.request
	r.Moment = moment.Moment{IsLatest: true}
	goesOn, err := r.GoesOn(ctx, of, last)
	if goesOn {
		r.Moment = moment.Moment{Before: last + 1}
	}
	return r.Moment, backupurl.StoreFailure(err)
}

// isNew reports whether a machine may have begun so late that it has no backup yet.
func (l lister) isNew(g *directory.Group) bool {
	return g.State == directory.Ready && time.Duration(l.cluster.Taken-g.Changed) < FirstBackupTime
}

// isUnsaved reports whether a machine was restored or recovered so late that a URL has nothing of
// its history yet, but has backups or the log of the one that it continues.
func (l lister) isUnsaved(ctx context.Context, g *directory.Group) (bool, error) {
	if l.bucket == nil || g.History.After == 0 || !l.isNew(g) {
		return false, nil
	}
	folder := backupurl.Folder(l.bucket, g.Name)
	list, err := archive.List(ctx, folder)
	has := func(id core.HistoryID) bool {
		return slices.ContainsFunc(list, func(b archive.Backup) bool {
			return b.Verified && b.History == id.String()
		})
	}
	if err != nil || has(g.History.ID) {
		return false, backupurl.StoreFailure(err)
	}
	if own, err := archive.ReadLog(ctx, folder, g.History.ID); err != nil || own.HasLog {
		return false, backupurl.StoreFailure(err)
	}
	later, err := archive.LaterHistory(ctx, folder, g.Changed-int64(FirstBackupTime))
	hasAncestor := later == g.History.After || later == 0 && has(g.History.After)
	return hasAncestor && err == nil, backupurl.StoreFailure(err)
}

// openNamed returns the state of a machine. It may have an archived log although the default
// machine has none.
func (l lister) openNamed(
	ctx context.Context, r source.Request, m source.Machine,
) (*Backup, error) {
	if r.IsZero() && !l.skipsLog {
		var err error
		if r.IsLatest, err = backupurl.HasLog(ctx, backupurl.Folder(l.bucket, m.Name)); err != nil {
			return nil, err
		}
	}
	if !r.IsZero() {
		return replay(ctx, r, m, reporting(moment.Options{}, l.Streams))
	}
	found, err := r.Locate(ctx, m)
	if err != nil {
		return nil, err
	}
	return fetchLocated(ctx, r, found)
}
