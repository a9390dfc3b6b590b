package backupurl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// This file tells the user which other states a location has, and how to get them.

const (
	// recentTime is how long after a restore its user may still mean the history that it has replaced.
	recentTime = 24 * time.Hour
	// maxExamined bounds the machines that a warning names, and whose logs are read for it.
	maxExamined = 5
	// maxCompared bounds the machines whose entries decide which history is listed first.
	maxCompared = 100
)

// LatestOf returns the command that restores the newest state of the history of a backup.
func LatestOf(url string) string { return "tidelock restore " + quote.Shell(url) + " --at latest" }

// command returns what leads to the newest state of a tip of g: for a named machine, the arguments.
func (g *generation) command(tip archive.Backup) string {
	if g.machine != "" {
		return quote.Shell(g.urlOf(tip.Name)) + " --at latest"
	}
	return LatestOf(g.urlOf(tip.Name))
}

// errUnrelated is the error for generations that have no common ancestor.
func errUnrelated(ctx context.Context, bucket archive.Bucket, all []*generation) error {
	return errChoose(ctx, all, time.Time{}, fmt.Errorf("%s has backups of %d clusters or machines, "+
		"and it is unclear which is the current one", bucket, len(all)))
}

// byLikelihood sorts generations by the entries that they have got since a fork: those of old hosts
// and of trials are few. Without a fork, all entries count, unless another generation continues
// them. It also returns what sets the first apart.
func byLikelihood(
	ctx context.Context, all []*generation, fork time.Time,
) (_ []*generation, why string, err error) {
	entries := map[*generation]core.Index{}
	for _, g := range all {
		if fork.IsZero() && slices.ContainsFunc(all, func(o *generation) bool { return o.parent == g }) {
			continue
		}
		if entries[g], err = g.entriesSince(ctx, fork); err != nil {
			return nil, "", err
		}
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *generation) int {
		return cmp.Compare(entries[b], entries[a])
	})
	switch {
	case len(all) > 1 && entries[all[0]] == entries[all[1]]:
		return all, "began last, and no other has more entries", nil
	case fork.IsZero():
		return all, "has the longest log among the histories that no other continues", nil
	}
	return all, "has got the most entries since the fork", nil
}

// openChoice is the reason in an error of errChoose.
type openChoice struct{ error }

// Unwrap returns the reason.
func (o openChoice) Unwrap() error { return o.error }

// errChoose asks for a choice between generations. fork is zero if they are unrelated.
func errChoose(ctx context.Context, all []*generation, fork time.Time, reason error) error {
	all, why, err := byLikelihood(ctx, all, fork)
	if err != nil {
		return err
	}
	var list strings.Builder
	for _, g := range all {
		parts, err := g.parts(ctx)
		if err != nil {
			return err
		}
		var bytes, last int64
		for _, p := range parts {
			bytes, last = bytes+p.Backup.Bytes, max(last, p.LogTime)
			if p.Backup.Name != "" {
				last = max(last, p.Backup.Time.UnixNano())
			}
		}
		fmt.Fprintf(&list, "\n  history %v", g.ID)
		if g.After != 0 {
			fmt.Fprintf(&list, ", which continues %v", g.After)
		}
		fmt.Fprintf(&list, ": machines=%d bytes=%d first=%s last=%s", len(parts)+len(g.list.Unrestored),
			bytes, clock(g.oldest.Time.UnixNano()), clock(last))
		for _, tip := range g.tips {
			fmt.Fprintf(&list, "\n    %s", g.command(tip))
		}
	}
	return exit.Usagef("%w; add a file to the URL as below. To find the right history, compare the "+
		"times of the last backups, and read each state with tidelock query NAME --from URL. Then "+
		"give the cluster that you keep a new backup URL, and keep all files here: they have its "+
		"earlier states. Do not go by the order, as a test copy can outgrow the real cluster. The "+
		"first history %s:%s",
		openChoice{reason}, why, list.String())
}

// choices returns a line for each backup.
func choices(list []archive.Backup) string {
	var lines []string
	for _, b := range list {
		lines = append(lines, fmt.Sprintf("%s (entry %d of %s)", b.Name, b.Index, clock(b.LogTime)))
	}
	return strings.Join(lines, "\n  ")
}

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }

// warnOfRecent says what the recent restores and recoveries in a result of generation.line have
// left out. Whoever has restored the wrong moment, and begins again, would get that attempt.
func warnOfRecent(ctx context.Context, line []*generation) error {
	for i, g := range line {
		if g.parent == nil || time.Since(g.oldest.Time) >= recentTime {
			break
		}
		lost, err := g.leftOut(ctx)
		if err != nil {
			return err
		}
		if command := g.parent.command(g.parent.tips[0]); lost.machines != nil {
			notify(ctx, "warning: the backups continue a restore or recovery of %s, which left out %v. "+
				"For the state with those writes, and without what was written since: %s",
				clock(g.oldest.Time.UnixNano()), lost, command)
		} else if i == 0 {
			notify(ctx, "the backups continue a recent restore or recovery; for the state from before "+
				"it: %s", command)
		}
	}
	return nil
}

// omission describes the writes of a generation that its child does not have.
type omission struct {
	machines    []string
	first, last int64 // first is that of maxExamined machines
}

// String implements fmt.Stringer.
func (o omission) String() string {
	names := strings.Join(o.machines[:min(len(o.machines), maxExamined)], ", ")
	if more := len(o.machines) - maxExamined; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("the writes from about %s to %s (machines: %s)", clock(o.first), clock(o.last),
		names)
}

// leftOut compares the entries with which the machines of g began with the last ones of its parent.
func (g *generation) leftOut(ctx context.Context) (o omission, _ error) {
	parts, err := g.parent.parts(ctx)
	own, failure := g.machines(ctx)
	if err = cmp.Or(err, failure); err != nil {
		return o, err
	}
	byName := map[string]*directory.Group{}
	for _, m := range own.Machines() {
		byName[m.Name] = m
	}
	for i, p := range parts {
		var from core.Index // the last entry that g has
		switch m := byName[p.name]; {
		case i == 0:
			from = g.From
		case m == nil:
		case m.State == directory.Ready && m.History.After == p.History,
			m.State == directory.Unrestored && m.History.ID == p.History:
			from = m.History.From
		}
		// g lacks a machine that was created later; any other it has kept, dropped or replaced.
		isLate := i > 0 && byName[p.name] == nil && g.parent.list.Index > g.From
		if from == 0 && !isLate {
			continue
		}
		index, last := p.Index, p.LogTime
		if index == 0 {
			b, err := p.newest(ctx)
			if err != nil {
				return o, err
			}
			index, last = b.Index, b.LogTime
		}
		if index <= from {
			continue
		}
		o.machines, o.last = append(o.machines, p.name), max(o.last, last)
		if len(o.machines) <= maxExamined {
			first, err := p.timeAfter(ctx, from)
			if err := StoreFailure(err); err != nil {
				return o, err
			}
			o.first = min(cmp.Or(o.first, last), cmp.Or(first, last))
		}
	}
	return o, nil
}

// timeAfter returns the time of the entry after one, or else that of the nearest backup, or zero.
func (p part) timeAfter(ctx context.Context, i core.Index) (at int64, _ error) {
	c, err := archive.ReadCoverage(ctx, p.Bucket, p.Backup.Name)
	for _, s := range c.Spans {
		at = s.Backup.LogTime
		if s.Backup.Index > i {
			continue
		}
		if i >= s.Last {
			return s.LastTime, nil
		}
		entries, err := s.Entries(ctx, nil, i+1, i+2)
		if err != nil {
			return at, err
		}
		return entries[0].Time, nil
	}
	return at, err
}
