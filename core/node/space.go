package node

import "github.com/tidelock-raft/tidelock/core/engine"

// DiskUses returns what the replicas keep on the disk, or nothing if the node has stopped.
func (n *Node) DiskUses() []engine.DiskUse {
	uses, _ := inHandler(n, n.handler.DiskUses)
	return uses
}

// DiskUses is Node.DiskUses for the goroutine of the handler.
func (h *Handler) DiskUses() []engine.DiskUse {
	uses := h.engine.DiskUses()
	for i := range uses {
		keys, replies := h.keeper.BytesOf(h.machine(uses[i].Group).sm)
		uses[i].KeyBytes, uses[i].ReplyBytes = int64(keys), int64(replies)
	}
	return uses
}

// Relieve passes reliefs to their groups. It does not block, and keeps the slice.
func (n *Node) Relieve(reliefs []engine.Relief) {
	add := func() { n.handler.completed.Reliefs = append(n.handler.completed.Reliefs, reliefs...) }
	if n.mailbox.post(add) {
		n.notify()
	}
}

// LimitKept sets the bytes of idempotency keys, and of the replies of sessions, for which the disks
// have room; see Config.MaxKeptBytes. It does not block.
func (n *Node) LimitKept(keys, replies int64) {
	if n.mailbox.post(func() { n.handler.keeper.LimitToDisks(keys, replies) }) {
		n.notify()
	}
}
