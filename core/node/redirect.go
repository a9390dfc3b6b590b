package node

import "github.com/tidelock-raft/tidelock/core"

// RedirectReads passes groups to the engine as engine.Events.Stalled. It does not block, and keeps
// the slice.
func (n *Node) RedirectReads(groups []core.GroupID) {
	add := func() { n.handler.completed.Stalled = append(n.handler.completed.Stalled, groups...) }
	if n.mailbox.post(add) {
		n.notify()
	}
}
