package node

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// RaftStatus returns the status of the Raft replica of a group; the zero value if the group is not
// open, or the node has stopped.
func (n *Node) RaftStatus(g core.GroupID) raft.Status {
	s, _ := inHandler(n, func() raft.Status { return n.handler.RaftStatus(g) })
	return s
}

// RaftStatus is Node.RaftStatus.
func (h *Handler) RaftStatus(g core.GroupID) raft.Status {
	if !h.engine.IsOpen(g) {
		return raft.Status{}
	}
	return h.engine.RaftStatus(g)
}
