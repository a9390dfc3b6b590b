package sim

import (
	"sort"

	"github.com/tidelock-raft/tidelock/core"
)

// readsChecker checks that the answer to every query is the value of the register at the index in
// the answer, according to a model that executes the log; that this index is at least the requested
// one; and that a replica does not go back while its node runs. It also compares the results of
// commands with the model.
type readsChecker struct {
	Bystander
	applied *appliedChecker
	seen    map[core.NodeID][]answeredIndex
	queries []*Operation
	values  map[string][]version // versions of the registers by key
	next    int                  // first index that the model has not executed
}

// version is the value of a register from an index on.
type version struct {
	from  core.Index
	value string
}

func newReadsChecker(a *appliedChecker) Observer {
	return &readsChecker{
		applied: a, seen: map[core.NodeID][]answeredIndex{}, values: map[string][]version{},
	}
}

// Started implements Observer.
func (c *readsChecker) Started(h *Host) { delete(c.seen, h.ID) }

// Restored implements Observer.
func (c *readsChecker) Restored(h *Host) { delete(c.seen, h.ID) }

// Ended implements Observer.
func (c *readsChecker) Ended(op *Operation) {
	if !op.Query || op.Fate != Acked {
		return
	}
	seen := c.seen[op.Host]
	if least := lastAnswered(seen, op.Call); op.Reply.Index < least {
		c.applied.s.w.Fail("reads", "%s %v at host %d shows index %d, after %d was shown",
			op.Name, op.Args, op.Host, op.Reply.Index, least)
	}
	if op.Reply.Index < op.AtLeast {
		c.applied.s.w.Fail("reads", "%s %v at host %d shows index %d, at least %d was asked for",
			op.Name, op.Args, op.Host, op.Reply.Index, op.AtLeast)
	}
	c.seen[op.Host] = addAnswered(seen, op.Return, op.Reply.Index)
	c.queries = append(c.queries, op)
}

// Checkpoint implements Observer.
func (c *readsChecker) Checkpoint() {
	if !c.applied.s.w.registers() {
		return
	}
	for ; c.next < len(c.applied.entries); c.next++ {
		c.step(&c.applied.entries[c.next])
	}
	for _, op := range c.queries {
		asked, ok := parse(op.Data)
		if !ok || op.Reply.Result.Failure != nil {
			continue
		}
		if want := c.at(asked.key, op.Reply.Index); op.answer() != want {
			c.applied.s.w.Fail("reads", "%s %v at host %d, %v: got %x, want %x as of index %d",
				op.Name, op.Args, op.Host, op.Level, op.answer(), want, op.Reply.Index)
		}
	}
	c.queries = nil
}

// step executes a command in the model.
func (c *readsChecker) step(a *appliedEntry) {
	asked, ok := parse(a.entry.Data)
	if a.entry.Index == 0 || !ok || a.result.Failure != nil && a.result.Failure.Code != "conflict" {
		return
	}
	now, want := asked.apply(c.at(asked.key, a.entry.Index))
	if got := answerOf(&a.result); got != want {
		c.applied.s.w.Fail("reads", "%s %v at index %d: got %x, want %x",
			asked.name, asked.args, a.entry.Index, got, want)
	}
	c.values[asked.key] = append(c.values[asked.key], version{a.entry.Index, now})
}

// at returns the value of a register at an index.
func (c *readsChecker) at(key string, i core.Index) string {
	list := c.values[key]
	n := sort.Search(len(list), func(k int) bool { return list[k].from > i })
	if n == 0 {
		return nothing
	}
	return list[n-1].value
}
