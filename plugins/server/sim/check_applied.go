package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// appliedChecker checks that all hosts apply the same entries with the same results (Raft §5.4.3,
// State Machine Safety), and leave out no command. Other checkers compare its entries with the
// answers to clients.
type appliedChecker struct {
	Bystander
	s       *oracle
	entries []appliedEntry             // by index
	last    map[core.NodeID]core.Index // the last command that the host applied
}

// appliedEntry is a command with its result.
type appliedEntry struct {
	entry  core.Entry // zero: not seen, or not a command
	result core.Result
	user   string
	claims string
	level  core.FeatureLevel // zero: that of the entry before
}

// applyTo applies the entry to a machine.
func (a *appliedEntry) applyTo(m *scripting.Machine) (core.Result, error) {
	if a.level != 0 {
		m.SetLevel(a.level)
	}
	results, err := m.ApplyWithClaims(nil, []core.Entry{a.entry}, []string{a.user}, []string{a.claims})
	if err != nil {
		return core.Result{}, fmt.Errorf("apply entry %d: %w", a.entry.Index, err)
	}
	return results[0], nil
}

func newAppliedChecker(s *oracle) *appliedChecker {
	return &appliedChecker{s: s, last: map[core.NodeID]core.Index{}}
}

// Started implements Observer.
func (c *appliedChecker) Started(h *Host) { c.last[h.ID] = c.s.disk(h.ID).snapshot.Index }

// Restored implements Observer.
func (c *appliedChecker) Restored(h *Host) { delete(c.last, h.ID) }

// Applied implements Observer.
func (c *appliedChecker) Applied(h *Host, entries []core.Entry, results []core.Result) {
	for i := range entries {
		c.checkOrder(h, &entries[i])
		user, claims := "", ""
		if h.users != nil {
			user = h.users[i]
		}
		if h.claims != nil {
			claims = h.claims[i]
		}
		c.checkEntry(h, &entries[i], &results[i], user, claims)
		c.last[h.ID] = entries[i].Index
	}
}

// checkOrder checks that a host applies every command once, in order.
func (c *appliedChecker) checkOrder(h *Host, e *core.Entry) {
	last, ok := c.last[h.ID]
	if ok && e.Index <= last {
		c.s.w.Fail("state machine safety", "host %d applies %v after index %d", h.ID, e.Position, last)
	}
	d := c.s.disk(h.ID)
	for i := last + 1; ok && i < e.Index; i++ {
		if left := d.entry(i); left != nil && left.Kind == core.EntryCommand {
			c.s.w.Fail("state machine safety", "host %d applies %v and skips %v",
				h.ID, e.Position, left.Position)
		}
	}
}

func (c *appliedChecker) checkEntry(h *Host, e *core.Entry, r *core.Result, user, claims string) {
	for core.Index(len(c.entries)) <= e.Index {
		c.entries = append(c.entries, appliedEntry{})
	}
	was := &c.entries[e.Index]
	switch {
	case was.entry.Index == 0:
		*was = appliedEntry{*e, *r, user, claims, h.appliedLevel}
	case was.entry.Position != e.Position, was.entry.Time != e.Time, was.user != user,
		was.claims != claims, !bytes.Equal(was.entry.Data, e.Data):
		c.s.w.Fail("state machine safety", "host %d applies %v %x, elsewhere %v %x was applied",
			h.ID, e.Position, e.Data, was.entry.Position, was.entry.Data)
	case !sameResult(&was.result, r):
		c.s.w.Fail("state machine safety", "%v returns %x %v at host %d, elsewhere %x %v",
			e.Position, r.Value, r.Failure, h.ID, was.result.Value, was.result.Failure)
	}
}

// at returns the entry at an index, or nil if none was applied there.
func (c *appliedChecker) at(i core.Index) *appliedEntry {
	if i >= core.Index(len(c.entries)) || c.entries[i].entry.Index == 0 {
		return nil
	}
	return &c.entries[i]
}

// replay calls apply with each applied entry, and ask with each answered query as soon as the
// entries up to the index in its answer have been passed.
func (c *appliedChecker) replay(apply func(*appliedEntry), ask func(*Operation)) {
	queries := slices.DeleteFunc(slices.Clone(c.s.w.History), func(op *Operation) bool {
		return !op.Query || op.Fate != Acked
	})
	slices.SortStableFunc(queries, func(a, b *Operation) int {
		return cmp.Compare(a.Reply.Index, b.Reply.Index)
	})
	for i := range c.entries {
		if a := &c.entries[i]; a.entry.Index != 0 {
			apply(a)
		}
		for len(queries) > 0 && (queries[0].Reply.Index <= core.Index(i) || i == len(c.entries)-1) {
			ask(queries[0])
			queries = queries[1:]
		}
	}
}

func sameResult(a, b *core.Result) bool {
	if a.Failure != nil && b.Failure != nil {
		return *a.Failure == *b.Failure
	}
	return a.Failure == nil && b.Failure == nil && bytes.Equal(a.Value, b.Value)
}
