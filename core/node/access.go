package node

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Access returns a function that returns the users, or the floor, of a group as of the newest
// applied entry. It returns nil if the group is not open. Both may be called from any goroutine.
func (n *Node) Access(g core.GroupID) func() *access.State { return n.handler.Access(g) }

// Directory returns a function that returns the directory as of the newest applied entry of
// core.DefaultGroup, which must be open. Both may be called from any goroutine.
func (n *Node) Directory() func() *directory.Directory { return n.handler.Directory() }

// Commands is Directory for the enabled commands; see session.Machine.Commands.
func (n *Node) Commands() func() *core.CommandList {
	m, _ := n.handler.states.Load(core.DefaultGroup)
	return m.(*session.Machine).Commands
}

// CheckedFrom is session.Machine.CheckedFrom for core.DefaultGroup, which must be open.
func (n *Node) CheckedFrom() core.Index {
	m, _ := n.handler.states.Load(core.DefaultGroup)
	return m.(*session.Machine).CheckedFrom()
}

// Lingering is session.Machine.Lingering for the machine of a group.
func (n *Node) Lingering(g core.GroupID) session.Call {
	if m, ok := n.handler.states.Load(g); ok {
		return m.(*session.Machine).Lingering()
	}
	return session.Call{}
}

// Access is Node.Access.
func (h *Handler) Access(g core.GroupID) func() *access.State {
	if m, ok := h.states.Load(g); ok {
		return m.(*session.Machine).Access
	}
	return nil
}

// Directory is Node.Directory.
func (h *Handler) Directory() func() *directory.Directory {
	m, _ := h.states.Load(core.DefaultGroup)
	return m.(*session.Machine).Directory
}
