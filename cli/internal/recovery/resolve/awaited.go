package resolve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file keeps the machines of a restored cluster at one moment. A restore beside waiting nodes
// records the entry that it has chosen for each, in directory.Directory.Unrestored. A URL without a
// moment then means that entry. An offline restore records none, because its nodes must get the
// same state from different arguments. A URL without a moment then means the newest state, and is
// refused if the default machine has gone on there, or if the nodes have noted a time of --at.
//
// Beside a recorded moment, a relative --at is refused, because it has moved on since the restore,
// and so is an --at that gives --all other states. --all never takes a backup of another moment.
// Whoever names another time, or one machine, gets that state and a warning.

// isChosen reports whether the restore has recorded the state of an unrestored machine. g may be
// nil.
func isChosen(g *directory.Group) bool { return g != nil && g.History.From != 0 }

// chosen returns an unrestored machine whose state the restore has recorded, or nil.
func (o opener) chosen() *directory.Group {
	if i := slices.IndexFunc(o.Directory.Unrestored, isChosen); i >= 0 {
		return o.Directory.Unrestored[i]
	}
	return nil
}

// errRecorded refuses the --at of a request, because the state of g is recorded. machine is the
// name of g, or --all.
func errRecorded(r source.Request, machine string, g *directory.Group) error {
	fault, remedy := "this --at names another", "omit --at"
	if r.IsRelative {
		fault = "a relative --at names another each time"
	}
	command := machine + " " + quote.Shell(r.Path())
	if !r.IsURL() { // other logs are read only with a moment
		remedy = "run this, and then repeat the command for any further machine"
		command = g.Name + " " + r.Words(moment.Moment{Before: g.History.From + 1})
	}
	return exit.Usagef("tidelock restore has already chosen the moment, and %s. To restore one "+
		"machine to another moment, use machine restore NAME with a date and time. For the chosen "+
		"moment, %s:\n  tidelock machine restore %s", fault, remedy, command)
}

// checkNoted refuses a relative --at if the nodes have noted the time of an offline restore.
// machine is a name or --all.
func (o opener) checkNoted(r source.Request, machine string) error {
	if !r.IsRelative || o.Directory.RestoredTo == 0 {
		return nil
	}
	return exit.Usagef("this cluster was restored to %s, but a relative --at names another moment "+
		"each time. For the time of the restore:\n  tidelock machine restore %s %s",
		clock(o.Directory.RestoredTo), machine, r.Words(o.noted()))
}

// noted returns the moment of Directory.RestoredTo.
func (o opener) noted() moment.Moment {
	return moment.Moment{At: time.Unix(0, o.Directory.RestoredTo).UTC()}
}

// namesOtherTime reports whether the --at of a request differs from a noted time.
func (o opener) namesOtherTime(r source.Request) bool {
	hasAt := r.IsLatest || !r.At.IsZero()
	return o.Directory.RestoredTo != 0 && hasAt && !r.At.Equal(o.noted().At)
}

// openAwaited lists the machines that a cluster has restored, and those that it waits for. The list
// of the source may be of another moment.
func (o opener) openAwaited(ctx context.Context, r source.Request) (*Cluster, error) {
	l, err := o.listerFor(ctx, r)
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(o.Err, "the machines get the states that tidelock restore has chosen")
	c := &Cluster{Words: quote.Shell(r.Path())}
	c.Default.History, c.Default.Index = o.Into.After, o.Into.From
	for _, g := range o.Directory.Machines() {
		m := Machine{Machine: backupset.Machine{Name: g.Name, History: g.History.ID}, Group: g}
		m.SetReplicas(g)
		m.Index = g.History.From
		m.open = func(ctx context.Context) (*Backup, error) { return l.openAwaited(ctx, g) }
		if g.State == directory.Ready {
			m.History, m.Lack = g.History.After, errors.New("it was dropped meanwhile")
		}
		if m.History != 0 || g.State == directory.Unrestored {
			c.Machines = append(c.Machines, m)
		}
	}
	return c, nil
}

// listerFor returns a lister for a URL, which may be that of the folder of a machine.
func (o opener) listerFor(ctx context.Context, r source.Request) (lister, error) {
	l := lister{opener: o, request: r}
	found, err := backupurl.Locate(ctx, r.Path(), backupurl.Want{Into: o.Into})
	if err == nil {
		l.cluster, err = backupurl.ReadMeta(ctx, found.Bucket, found.Name)
	}
	if found.Bucket == nil {
		return l, err
	}
	l.bucket = found.Bucket
	return l, backupurl.StoreFailure(err) // the histories of the machines are known without it
}

// openAwaited returns the state that a URL without a moment means for an unrestored machine.
func (l lister) openAwaited(ctx context.Context, g *directory.Group) (*Backup, error) {
	r, of := l.request, source.Machine{Name: g.Name, History: g.History.ID}
	of.Listing = &source.Listing{Group: g, Cluster: l.cluster}
	if !isChosen(g) {
		if err := l.checkNewest(ctx, r, g.Name); err != nil {
			return nil, err
		}
		return l.openNamed(ctx, r, of)
	}
	if found, err := r.Locate(ctx, of); err == nil && r.IsZero() { // as --reset-time needs
		meta, err := backupurl.ReadMeta(ctx, found.Bucket, found.Name)
		if err == nil && meta.Snapshot.Index == g.History.From {
			return fetch(ctx, found.Bucket, found.Name)
		}
	}
	r.Moment = moment.Moment{Before: g.History.From + 1}
	b, err := replay(ctx, r, of, reporting(moment.Options{}, l.Streams))
	if errors.Is(err, moment.ErrNotCovered) {
		err = fmt.Errorf("tidelock restore has chosen the state after entry %d, so use the source that "+
			"it had, or choose another moment with machine restore %s and --at: %w", g.History.From,
			g.Name, err)
	}
	return b, err
}

// ofDefault returns a request for the default machine at the location of another request, and
// whether its history goes on there after the restored state, up to a moment.
func (o opener) ofDefault(
	ctx context.Context, r source.Request, machine string, upTo moment.Moment,
) (_ source.Request, goesOn bool, _ error) {
	s, _, err := backupurl.Parse(r.Path(), os.Getenv)
	if err != nil || o.Into.After == 0 {
		return r, false, nil
	}
	r = r.WithPath(backupurl.OfFile(backupurl.RootOf(s, machine), ""))
	r.Moment = upTo
	goesOn, err = r.GoesOn(ctx, source.Machine{History: o.Into.After}, o.Into.From)
	return r, goesOn, backupurl.StoreFailure(err) // a user may be allowed to read only one folder
}

// checkNewest refuses the newest state at a URL if the cluster was restored to an earlier one.
// machine is a name or --all.
func (o opener) checkNewest(ctx context.Context, r source.Request, machine string) error {
	root, goesOn, err := o.ofDefault(ctx, r, machine, moment.Moment{IsLatest: true})
	if err != nil {
		return err
	}
	command := "tidelock machine restore " + machine + " "
	if ns := o.Directory.RestoredTo; ns != 0 {
		return exit.Usagef("this cluster was restored to %s, but a URL without --at means the newest "+
			"state. Choose a moment:\n  for the time of the restore: %s\n  for the newest state: %s",
			clock(ns), command+root.Words(o.noted()), command+root.Words(moment.Moment{IsLatest: true}))
	}
	if !goesOn {
		fmt.Fprintf(o.Err, "the cluster has recorded no moment, so machine restore %s takes the newest "+
			"state\n", machine)
		return nil
	}
	choices := "for the newest state: " + command + root.Words(root.Moment)
	if at := root.TimeOf(ctx, source.Machine{History: o.Into.After}, o.Into.From); !at.IsZero() {
		choices = "for the time of that entry, without any later write: " + command +
			root.Words(moment.Moment{At: at}) + "\n  " + choices
	}
	return exit.Usagef("this cluster continues machine %s from entry %d, but the source has later "+
		"writes. Use the file or the --at that tidelock restore has printed, or choose a moment:\n  %s",
		core.DefaultMachine, o.Into.From, choices)
}

// checkMoment compares a source of all machines with the state that the cluster was restored to.
// isNewest says that the user has named only a location.
func (o opener) checkMoment(
	ctx context.Context, c *Cluster, r source.Request, isNewest bool,
) error {
	if c.Default.History != o.Into.After || o.Into.After == 0 {
		return nil
	}
	if g := o.chosen(); g != nil && r.NamesMoment() && c.Default.Index != o.Into.From {
		return errRecorded(r, "--all", g)
	}
	if isNewest && slices.ContainsFunc(c.Machines, func(m Machine) bool {
		return o.Directory.Live(m.Name) == nil
	}) {
		if err := o.checkNewest(ctx, r, "--all"); err != nil {
			return err
		}
	}
	for i := range c.Machines {
		m := &c.Machines[i]
		if isNewest && c.Default.Index > o.Into.From {
			m.goesOn = nil // a restored machine is meant to lack the later entries
		}
		// A recovery may also continue a later state than the source has, and waits for no machine.
		isEarlier := c.Default.Index < o.Into.From && o.Directory.Awaited(m.Name) != nil
		open, isOther := m.open, c.Default.Index > o.Into.From || isEarlier || o.namesOtherTime(r)
		m.open = func(ctx context.Context) (*Backup, error) {
			b, err := open(ctx)
			if err != nil {
				return nil, err
			}
			// The default machine has the same state at all moments at which it was idle.
			switch g := o.Directory.Awaited(m.Name); {
			case r.NamesMoment() && departs(g, b):
				err = errRecorded(r, "--all", g)
			case !r.NamesMoment() && !isNewest && g != nil && (departs(g, b) || isOther && !isChosen(g)):
				err = exit.Usagef("the backup is of another moment than this cluster was restored to; use "+
					"the source of that restore, or for this state run: tidelock machine restore %s %s",
					m.Name, c.Words)
			default:
				o.warnOfMoment(m.Name, b, isOther)
				return b, nil
			}
			_ = b.Close() // it was only read
			return nil, err
		}
	}
	return nil
}

// warnOfMoment warns if a machine gets another state than the restore has chosen. If that is not
// recorded, isOther decides: the source has another state of the default machine.
func (o opener) warnOfMoment(name string, b *Backup, isOther bool) {
	if g := o.Directory.Awaited(name); isChosen(g) {
		isOther = departs(g, b)
	}
	if isOther {
		quote.Fprintf(o.Err, "warning: machine %s gets its state of %s, which is of another moment "+
			"than this cluster was restored to\n", name, clock(b.Meta.Taken))
	}
}

// departs reports whether the restore has recorded another state than b for g, which may be nil.
func departs(g *directory.Group, b *Backup) bool {
	return isChosen(g) &&
		(b.Meta.History.ID != g.History.ID || b.Meta.Snapshot.Index != g.History.From)
}
