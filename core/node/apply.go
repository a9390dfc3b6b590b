package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// Small entries may have large results. So a session.LargeReplier gets at most maxApplied commands
// at a time, and their results are sent and dropped once they have maxResultBytes together.
const (
	maxApplied     = 32
	maxResultBytes = 16 << 20
)

// apply applies the commands among the entries of a task, and sends the results to their callers.
// If the node has no memory for all, it leaves the rest of the task in m.unapplied.
func (m *machine) apply(t *engine.Work) error {
	for entries, calls := t.Entries, t.Calls; ; {
		n, err := m.applyPart(entries, calls, t.MayWait)
		if err != nil {
			return err
		}
		answered := len(calls)
		for n < len(entries) && answered > 0 && calls[answered-1].Index >= entries[n].Index {
			answered--
		}
		m.reply(entries[:n], calls[:answered])
		clear(m.results)
		clear(m.commands)
		m.commands, m.results = m.commands[:0], m.results[:0]
		if n == 0 {
			rest := *t
			rest.Entries, rest.Calls, m.unapplied = entries, calls, &rest
			t.Entries, t.Note, t.Save = t.Entries[:len(t.Entries)-len(entries)], false, false
			return nil
		}
		m.at, m.time = entries[n-1].Position, entries[n-1].Time
		if n == len(entries) {
			return nil
		}
		for i := range answered {
			calls[i].Caller = nil // so that an error does not answer it again
		}
		entries, calls = entries[n:], calls[answered:]
	}
}

// applyPart applies the first entries, and returns their number, which is zero only for lack of
// memory. It stops after a membership, which may change the feature level and with it the rules for
// later entries.
func (m *machine) applyPart(entries []core.Entry, calls []engine.Call, mayWait bool) (int, error) {
	commands := entries
	for i := range entries {
		if !isCommand(&entries[i]) {
			isMembership := func(e core.Entry) bool { return e.Kind == core.EntryMembership }
			if at := slices.IndexFunc(entries, isMembership); at >= 0 {
				entries = entries[:at+1]
			}
			commands = m.onlyCommands(entries)
			break
		}
	}
	if err := m.applyCommands(commands, mayWait); err != nil {
		return 0, err
	}
	m.keepLarge(commands, calls)
	if n := len(m.results); n < len(commands) {
		isNext := func(e core.Entry) bool { return e.Index == commands[n].Index }
		return slices.IndexFunc(entries, isNext), nil
	}
	if last := &entries[len(entries)-1]; last.Kind == core.EntryMembership {
		return len(entries), m.sm.ApplyMembership(last)
	}
	return len(entries), nil
}

// checkLister returns core.ErrLacksCommand if the cluster checks commands that the machine does not
// list. Such a replica would stop at the next call. It stops now, so that it passes no gate.
func (m *machine) checkLister() error {
	if list := m.sm.Commands(); list != nil && m.contract.CommandLister == nil {
		return fmt.Errorf("%w: the cluster checks the commands of %s, but the machine of this binary "+
			"does not list its commands; run one that implements core.CommandLister",
			core.ErrLacksCommand, list.Machine)
	}
	return nil
}

// applyCommands applies commands until their results, which it leaves in m.results, are too large.
// With mayWait it also stops when the node has no memory for another.
func (m *machine) applyCommands(commands []core.Entry, mayWait bool) error {
	most := len(commands)
	if m.contract.LargeReplier != nil {
		most = maxApplied
	}
	for done, bytes := 0, 0; done < len(commands) && bytes < maxResultBytes; done = len(m.results) {
		step := most
		if mayWait {
			if step = min(most, m.allowance()); step == 0 {
				return nil
			}
		}
		some := commands[done:min(done+step, len(commands))]
		results, applied, err := m.sm.ApplySome(m.results, some)
		if n := len(results) - done; err == nil && n != applied {
			err = fmt.Errorf("machine returned %d results for %d commands", n, applied)
		}
		if err = cmp.Or(err, m.checkLister()); err != nil {
			first, last := some[0].Position, some[len(some)-1].Position
			return fmt.Errorf("apply entries %v to %v: %w", first, last, err)
		}
		for i := done; i < len(results); i++ {
			bytes += len(results[i].Value)
		}
		m.results = results
		m.usage.measureSize()
		m.countMemory()
	}
	return nil
}
