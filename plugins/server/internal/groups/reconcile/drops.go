package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// endDrops gives up the Removals of gone nodes in dropped groups that can serve nobody, so that
// these groups leave the directory. A node that returns deletes its replica by deleteDropped.
func (r *Reconciler) endDrops() {
	d := r.directory
	if !slices.ContainsFunc(d.Nodes, func(n directory.Node) bool { return r.isGone(n.ID) }) {
		return
	}
	proposals := 0
	for _, g := range d.Groups {
		if g.State != directory.Dropped || g.MayAdmit() {
			continue
		}
		at := slices.IndexFunc(g.Removed, func(m directory.Removal) bool { return r.isGone(m.Node) })
		if at < 0 {
			continue
		}
		gone := g.Removed[at]
		r.change(task{kind: coordinating, group: g.ID}, directory.Change{
			Op: directory.OpDeleted, Group: g.ID, Node: gone.Node, Epoch: gone.Epoch,
		})
		if proposals++; proposals == maxStarts {
			return
		}
	}
}

// unmark makes the leader of core.DefaultGroup remove the marks of the machines that the cluster no
// longer waits for; see directory.Directory.Marked.
func (r *Reconciler) unmark() {
	d, proposals := r.directory, 0
	for _, name := range d.Marked() {
		wasDropped := r.config.WasDropped != nil && r.config.WasDropped(name)
		if d.Awaited(name) != nil && !wasDropped {
			continue
		}
		if s, _ := r.host.Status(core.DefaultGroup); s.Role != "leader" || proposals == maxStarts {
			return
		}
		c, _ := d.Unmark(name)
		r.change(task{kind: coordinating, group: c.Group}, c)
		proposals++
	}
}
