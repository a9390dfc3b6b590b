package whole

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// AwaitMachines makes Restore keep the list of the unrestored machines, for machine restore --all.
func (c *Cluster) AwaitMachines() { c.missesMachines = true }

// forgoMachines makes a restored node that does not run yet give up all unrestored machines.
func (h *Host) forgoMachines() {
	snapshots, err := snapfile.Open(vfs.OS(), nodedir.Snapshots(h.Dir()))
	h.cluster.Check(err)
	all, err := snapshots.List(core.DefaultGroup)
	h.cluster.Check(err)
	var lines []string
	for _, at := range all {
		body, err := snapshots.Open(core.DefaultGroup, at)
		h.cluster.Check(err)
		state := session.Wrap(unread{})
		h.cluster.Check(state.Restore(io.NewSectionReader(body, 0, body.Size())))
		h.cluster.Check(body.Close())
		for _, name := range state.Directory().Marked() {
			lines = append(lines, nodedir.DroppedPrefix+name)
		}
	}
	h.cluster.Check(nodedir.WriteUnrestored(vfs.OS(), h.Dir(), lines))
}

// unread is a machine that can only be restored, and ignores its state.
type unread struct{ core.StateMachine }

// Restore implements core.StateMachine.
func (unread) Restore(io.Reader) error { return nil }
