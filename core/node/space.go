package node

import "github.com/tidelock-raft/tidelock/core/engine"

// DiskUses returns what the replicas keep on the disk, or nothing if the node has stopped.
func (n *Node) DiskUses() []engine.DiskUse {
	uses, _ := inHandler(n, n.handler.engine.DiskUses)
	return uses
}

// Relieve passes reliefs to their groups. It does not block, and keeps the slice.
func (n *Node) Relieve(reliefs []engine.Relief) {
	add := func() { n.handler.completed.Reliefs = append(n.handler.completed.Reliefs, reliefs...) }
	if n.mailbox.post(add) {
		n.notify()
	}
}
