package reconcile

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// coordinate does what only the leader of core.DefaultGroup does.
func (r *Reconciler) coordinate() {
	s, _ := r.host.Status(core.DefaultGroup)
	if s.Role != "leader" || s.Term != r.term { // a node may have answered another leader
		clear(r.silent)
		r.term, r.healing = s.Term, healing{}
	}
	if s.Role != "leader" {
		clear(r.advanced)
		r.proposed, r.starts = nil, nil
		return
	}
	d := r.directory
	for _, n := range d.Nodes {
		r.watch(n, &s)
	}
	r.endDrops()
	r.forgetProposals()
	repairs := 0
	for _, g := range r.unsettled {
		switch {
		case g.State == directory.Creating:
			r.watchCreation(g)
		case repairs >= maxStarts && !g.IsMoving(): // a move can go back, even if no repair has a node
		case g.State == directory.Ready && d.HasLost(g.Replicas) && r.repair(g):
			repairs++
		}
	}
	r.watchMoves()
	r.heal()
	r.startMoves()
	r.addLastReplicas()
}

// watch records that a node was removed, is down or is back.
func (r *Reconciler) watch(n directory.Node, s *core.GroupStatus) {
	t := task{kind: coordinating, node: n.ID}
	m, isMember := member(s, n.ID)
	since, wasSilent := r.silent[n.ID]
	switch {
	case !isMember:
		delete(r.silent, n.ID)
		r.change(t, directory.Change{Op: directory.OpForget, Node: n.ID})
	case m.Alive || n.ID == r.config.Node:
		delete(r.silent, n.ID)
		if n.Down {
			r.change(t, directory.Change{Op: directory.OpDown, Node: n.ID})
		}
	case !wasSilent:
		r.silent[n.ID] = r.now
	case !n.Down && r.now-since >= downTime:
		r.change(t, directory.Change{Op: directory.OpDown, Node: n.ID, Down: true})
	}
}

// watchCreation abandons a creation that has lost a node. One from before a recovery of the cluster
// is left to the operator: it may have succeeded, and have data.
func (r *Reconciler) watchCreation(g *directory.Group) {
	if g.Seed.History != r.host.History() {
		return
	}
	for _, id := range g.Holders {
		if n, ok := r.directory.Node(id); !ok || n.Down {
			r.giveUp(task{kind: coordinating, group: g.ID}, g, fmt.Sprintf("node %d does not answer", id))
			return
		}
	}
}

// giveUp begins a creation again under a new id, or fails it if that is not possible.
func (r *Reconciler) giveUp(t task, g *directory.Group, reason string) {
	if !r.isDue(t) {
		return
	}
	if g.Seed.Install == nil {
		r.fail(t, g, reason)
		return
	}
	if !r.hasFacts() {
		return
	}
	need := placement.Need{Services: g.Seed.Services}
	_, need.Libraries = reserved.CutLibraries(g.Seed.Install)
	w := Wanted{Name: g.Name, Replicas: len(g.Replicas), Need: need, MayLackOne: g.Like != ""}
	if placement.LacksOne(g) {
		w.Replicas = g.Wanted
	}
	next, err := NewGroup(r.directory, r.facts, w, g.Seed.History, r.host.Random)
	if err != nil {
		r.fail(t, g, reason+", and "+err.Error())
		return
	}
	next.Seed.Install, next.Seed.MaxSize = g.Seed.Install, g.Seed.MaxSize
	next.Seed.Services = g.Seed.Services
	if !placement.LacksOne(next) {
		next.Wanted, next.WantedLater = g.Wanted, g.WantedLater
	}
	r.change(t, directory.Change{Op: directory.OpCreate, Group: g.ID, New: next})
}

func (r *Reconciler) fail(t task, g *directory.Group, reason string) {
	r.change(t, directory.Change{Op: directory.OpFail, Group: g.ID, Reason: reason})
}

// Wanted describes a new machine.
type Wanted struct {
	Name     string
	Replicas int
	Need     placement.Need

	// MayLackOne selects placement.NewOrFewer. The leader of core.DefaultGroup adds the last replica.
	MayLackOne bool
}

// NewGroup returns directory.Change.New for a machine in a history of the cluster, with its leader
// as the seed. The caller sets Seed.Install, or names the node and the disk that have a state.
func NewGroup(
	d *directory.Directory, f placement.Facts, w Wanted, cluster core.HistoryID, random func() uint64,
) (*directory.Group, error) {
	w.Need.Machine = w.Name
	place := placement.New
	if w.MayLackOne {
		place = placement.NewOrFewer
	}
	on, leader, err := place(d, f, w.Replicas, w.Need)
	if err != nil {
		return nil, err
	}
	seed, _ := d.Node(leader)
	g := &directory.Group{
		ID:   max(core.GroupID(random())&directory.MaxGroupID, core.DefaultGroup+1),
		Name: w.Name, History: core.History{ID: core.HistoryID(max(random(), 1))},
		Replicas: on, Leader: leader,
		Seed: &directory.Seed{Node: seed.ID, Disk: seed.Disk, History: cluster},
	}
	if len(on) < w.Replicas {
		g.Wanted = w.Replicas
	}
	return g, nil
}
