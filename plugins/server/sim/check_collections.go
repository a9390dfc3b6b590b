package sim

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// collectionsChecker executes the log of machines/collections.lua in its model. The result of each
// command must be that of the model, the answer to each query that of the model at the index in the
// answer, and each host that has applied the log must run the script of the model, in its version
// of the language.
type collectionsChecker struct {
	Bystander
	applied *appliedChecker
}

func newCollectionsChecker(a *appliedChecker) Observer { return &collectionsChecker{applied: a} }

// Checkpoint implements Observer.
func (c *collectionsChecker) Checkpoint() {
	w := c.applied.s.w
	if !w.hasCollections {
		return
	}
	m := &collectionsModel{players: map[string]player{}, carts: map[string]*cart{},
		count: w.countFeature}
	c.applied.replay(func(a *appliedEntry) {
		call := decodeCall(a.entry.Data, a.user, &a.entry)
		c.compare(m, call, &a.result, a.entry.Index)
	}, func(op *Operation) {
		c.compare(m, decodeCall(op.Data, op.User, nil), &op.Reply.Result, op.Reply.Index)
	})
	last := core.Index(len(c.applied.entries)) - 1
	for _, h := range w.Hosts {
		if !h.Up() || c.applied.s.status(h).AppliedIndex < last {
			continue
		}
		id, _ := h.Machine.Running()
		if want := m.running(); string(id.Hash[:]) != want.hash || id.Language != want.language {
			w.Fail("collections", "host %d runs %x in language %d, want %x in language %d", h.ID, id.Hash,
				id.Language, want.hash, want.language)
		}
	}
}

func (c *collectionsChecker) compare(
	m *collectionsModel, call modelCall, r *core.Result, index core.Index,
) {
	want, ok := m.answer(call)
	got, isReserved := answerOf(r), strings.HasPrefix(call.name, "@")
	if isReserved && r.Failure == nil {
		got = succeeded
	}
	if ok && got != want {
		c.applied.s.w.Fail("collections", "%s %.20v of %q at index %d: got %q (%v), want %q", call.name,
			call.args, call.user, index, got, r.Failure, want)
	}
}
