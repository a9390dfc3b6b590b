package node

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// DropDamaged reports that the entry of a group at index i is damaged. The node compacts the log
// beyond it, after a new snapshot if that is needed.
func (n *Node) DropDamaged(g core.GroupID, i core.Index) {
	damaged := engine.Damaged{Group: g, Index: i, IsEntry: true}
	add := func() { n.handler.completed.Damaged = append(n.handler.completed.Damaged, damaged) }
	if n.mailbox.post(add) {
		n.notify()
	}
}

// noteRead passes the error of a read to Config.OnUnreadable, if it is damage.
func noteRead(c *Config, g core.GroupID, snapshot core.Index, err error) {
	if err != nil && c.OnUnreadable != nil && errors.Is(err, core.ErrCorrupt) {
		c.OnUnreadable(g, snapshot, err)
	}
}
