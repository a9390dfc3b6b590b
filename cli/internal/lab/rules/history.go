package rules

import (
	"slices"
	"sort"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// SettleTime is how long a truth has to last, beside Config.Slack, until the cluster must behave
// according to it. It covers elections, the pauses between attempts to connect, and the timeouts
// after which a node knows that another is silent.
const SettleTime = 6 * time.Second

// History is all that a workload has seen. Checkers read nothing else.
type History struct {
	Start    time.Time
	Slack    time.Duration // see Config
	Periods  []Period      // ascending
	Restores []Restore     // ascending

	Calls       []Call // ascending by End
	Pushes      []time.Time
	Backups     []Backup
	BackupEvery time.Duration
	Streams     []*Stream
	Probes      []Probe
	Reports     []Report
	Overviews   []Overview

	Last   Call     // the write after all others
	Ledger []Record // all writes, read after Last
	Errors []TimedError

	Named *NamedHistory // nil: the workload has used the default machine
}

// Span is the time from the beginning of an operation to its end.
type Span struct{ Begin, End time.Time }

// Period is a truth that holds from a time until the next period.
type Period struct {
	Since time.Time
	Truth
}

// Restore is the end of a history of the cluster, or of a named machine.
type Restore struct {
	At   time.Time
	File string // empty: a machine was recovered
	Head Record // the last write in the backup; after a recovery, one that must have been kept
}

// TimedError is a step of the workload that has to succeed, and has failed.
type TimedError struct {
	At  time.Time
	Err error
}

// during returns the periods that overlap a span.
func (h *History) during(s Span) []Period {
	after := func(t time.Time) int {
		return sort.Search(len(h.Periods), func(i int) bool { return h.Periods[i].Since.After(t) })
	}
	return h.Periods[max(after(s.Begin.Add(-1))-1, 0):after(s.End)]
}

// ever reports whether some truth during a span had a property.
func (h *History) ever(s Span, has func(Truth) bool) bool {
	return slices.ContainsFunc(h.during(s), func(p Period) bool { return has(p.Truth) })
}

// steady returns the truth during a span, if it is not vague and had settled before.
func (h *History) steady(s Span) (Truth, bool) { return h.steadyFor(SettleTime, s) }

// steadyFor is steady with another time to settle.
func (h *History) steadyFor(d time.Duration, s Span) (Truth, bool) {
	periods := h.during(s)
	p := periods[0]
	return p.Truth, len(periods) == 1 && !p.IsVague && s.Begin.Sub(p.Since) >= d+h.Slack
}

// epoch returns the number of restores before a span. ok is false if there is one within it.
func (h *History) epoch(s Span) (n int, ok bool) {
	for _, r := range h.Restores {
		switch {
		case r.At.Before(s.Begin):
			n++
		case !r.At.After(s.End):
			return n, false
		}
	}
	return n, true
}

// acks are the acknowledged writes of one epoch, ascending by End.
type acks []ack

type ack struct {
	*Call
	newest Record // the newest of this write and the earlier ones
}

// acks returns the acknowledged writes by epoch. Those during a restore belong to none.
func (h *History) acks() []acks {
	epochs := make([]acks, len(h.Restores)+1)
	for i := range h.Calls {
		c := &h.Calls[i]
		n, ok := h.epoch(c.Span)
		if !ok || c.ID == "" || c.Outcome != Done {
			continue
		}
		a := ack{c, c.Record}
		if before := epochs[n].before(c.End.Add(1)); before.Number > a.newest.Number {
			a.newest = before
		}
		epochs[n] = append(epochs[n], a)
	}
	return epochs
}

// before returns the newest write that was acknowledged before a time, or the zero Record.
func (a acks) before(t time.Time) Record {
	i := sort.Search(len(a), func(i int) bool { return !a[i].End.Before(t) })
	if i == 0 {
		return Record{}
	}
	return a[i-1].newest
}

// within returns a write with an index from lo to hi-1.
func (a acks) within(lo, hi core.Index) (Record, bool) {
	for _, w := range a {
		if lo <= w.Record.Index && w.Record.Index < hi {
			return w.Record, true
		}
	}
	return Record{}, false
}
