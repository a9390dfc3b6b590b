package node

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// isDamage reports whether an error of a group costs only its replica: see Config.OnDamage.
func (h *Handler) isDamage(g core.GroupID, err error) bool {
	return g != core.DefaultGroup && h.config.OnDamage != nil &&
		(errors.Is(err, core.ErrCorrupt) || errors.Is(err, core.ErrNoSnapshot))
}

// failGroup stops the node after an error of a group, or has closeBroken close only that group.
func (h *Handler) failGroup(g core.GroupID, err error) {
	if h.isDamage(g, err) {
		h.broken = append(h.broken, engine.Broken{Group: g, Err: err})
	} else {
		h.fail(fmt.Errorf("group %d: %w", g, err))
	}
}

// closeBroken closes the groups that were found damaged, at the end of Handle. Writes that they
// have begun are completed, so the store keeps all that they have promised.
func (h *Handler) closeBroken() {
	for _, b := range h.out.Broken {
		h.failGroup(b.Group, b.Err)
	}
	for _, b := range h.broken {
		if !h.engine.IsOpen(b.Group) { // it is being deleted, or has failed twice
			continue
		}
		if closed, ok := h.beginChange(b.Group, func(error) {}); ok {
			h.config.OnDamage(b.Group, b.Err)
			h.closeGroup(b.Group, func() { closed(nil) })
		}
	}
	h.broken = nil
}

// failTasks answers the callers of tasks that will not run, and frees the room of their queries.
func (m *machine) failTasks(tasks []engine.Work) {
	for i := range tasks {
		m.countQueries(-int64(len(tasks[i].Queries)), -dataBytes(tasks[i].Queries))
	}
	failWork(tasks)
}
