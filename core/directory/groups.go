package directory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// maxReason bounds Failure.Reason, in bytes.
const maxReason = 2048

func (d *Directory) create(c *Change, e *core.Entry) *core.Failure {
	n := c.New
	if n == nil || n.ID <= core.DefaultGroup || n.ID > MaxGroupID || n.Seed == nil ||
		n.History.ID == 0 {
		return refusal(CodeInvalid, "a new group needs an id, a history and a seed")
	}
	var first core.GroupID
	origin := cmp.Or(d.Group(c.Group), d.Group(n.Replaces), n) // the machine keeps its template
	if c.Group != 0 {
		earlier, f := d.edited(c.Group, Creating)
		if f != nil {
			return f
		}
		first = earlier.Creation()
		d.dropGroup(earlier, c, e)
	}
	g := Group{
		ID: n.ID, Name: n.Name, State: Creating, History: n.History, Epoch: 1, Changed: e.Time,
		Replicas: n.Replicas, Leader: n.Leader, Holders: union(n.Replicas, n.Seed.Node),
		Seed: n.Seed, Replaces: n.Replaces, First: first, LostKeys: n.LostKeys, Ancestors: n.Ancestors,
		Wanted: n.Wanted, WantedLater: n.WantedLater, Grows: n.Grows,
		Like: origin.Like, Key: origin.Key,
	}
	if f := d.checkNew(&g); f != nil {
		return f
	}
	if f := d.checkPlacement(&Group{}, g.Replicas, g.Leader); f != nil {
		return f
	}
	if f := d.checkDrains(c, &Group{}, g.Replicas); f != nil {
		return f
	}
	if _, ok := d.Node(g.Seed.Node); !ok {
		return noNode(g.Seed.Node)
	}
	d.set(g)
	return nil
}

// checkNew refuses a group whose name is not free, or that exceeds a limit.
func (d *Directory) checkNew(n *Group) *core.Failure {
	if err := CheckName(n.Name); err != nil {
		return refusal(CodeInvalid, "%v", err)
	}
	for _, g := range d.Groups {
		switch {
		case g.ID == n.ID:
			return refusal(CodeExists, "group %d exists already", g.ID)
		case g.Name != n.Name || g.ID == n.Replaces && g.State == Ready:
		case g.State != Dropped:
			return refusal(CodeExists, "machine %s exists already", g.Name)
		case g.MayAdmit() && n.Replaces == 0:
			return refusal(CodePending, "machine %s is being dropped: most of its replicas are not "+
				"deleted yet", g.Name)
		}
	}
	if id := d.fullNode(n); id != 0 {
		return refusal(CodeInvalid, "node %d has %d replicas already", id, MaxNodeReplicas)
	}
	switch old := d.Group(n.Replaces); {
	case n.Replaces != 0 && (old == nil || old.Name != n.Name || old.State != Ready):
		return refusal(CodeOutdated, "machine %s was dropped or replaced meanwhile", n.Name)
	case len(d.Groups) >= MaxGroups:
		return refusal(CodeInvalid, "a cluster has at most %d machines", MaxGroups)
	case d.IsCreatingMost():
		return refusal(CodePending, "at most %d machines are created at a time", maxCreating)
	}
	return nil
}

// IsCreatingMost reports whether so many machines are being created that another has to wait.
func (d *Directory) IsCreatingMost() bool {
	creating := 0
	for _, g := range d.Groups {
		if g.State == Creating {
			creating++
		}
	}
	return creating >= maxCreating
}

// fullNode returns a node without room for a replica of a new group, or zero. A placement avoids
// such nodes, but another may have been made at the same time.
func (d *Directory) fullNode(n *Group) core.NodeID {
	for _, id := range n.Replicas {
		count := 0
		for _, g := range d.Groups {
			if g.State != Dropped && slices.Contains(g.Replicas, id) {
				count++
			}
		}
		if count >= MaxNodeReplicas {
			return id
		}
	}
	return 0
}

func (d *Directory) fail(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Creating)
	if f != nil {
		return f
	}
	d.dropGroup(g, c, e)
	reason := strings.ToValidUTF8(c.Reason[:min(len(c.Reason), maxReason)], "")
	kept := d.Failures[max(0, len(d.Failures)+1-maxFailures):]
	d.Failures = append(slices.Clone(kept), Failure{g.Name, e.Index, reason})
	return nil
}

// drop drops a group, and one that was to replace it.
func (d *Directory) drop(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Creating, Ready)
	if f != nil {
		return f
	}
	d.dropGroup(g, c, e)
	if next := d.Find(g.Name, Creating); next != nil {
		d.dropGroup(*next, c, e)
	}
	return nil
}

func (d *Directory) dropGroup(g Group, c *Change, e *core.Entry) {
	if c.Exact {
		g.Removed = without(g.Removed, func(r Removal) bool { n, _ := d.Node(r.Node); return n.Down })
		switch {
		case g.IsMoving() && !g.isFromSettled():
			g.VotersUnknown = true
		case len(g.From) < len(g.Replicas):
			g.GrewFrom = g.From
		}
	}
	d.release(&g, nil)
	g.State, g.Changed, g.Seed, g.From, g.Cancelled = Dropped, e.Time, nil, nil, false
	g.Stalled = false
	d.Plan = without(d.Plan, func(m Move) bool { return m.Group == g.ID })
	d.set(g)
}

// isFromSettled reports whether From of a moving group is its last settled placement. A repair
// during a move replaces From, and OpAdopt clears it.
func (g *Group) isFromSettled() bool {
	epochs := uint64(1)
	if g.Cancelled {
		epochs++
	}
	return g.From != nil && g.Epoch == g.Settled+epochs
}

// release gives a Removal to each holder that does not stay.
func (d *Directory) release(g *Group, stay []core.NodeID) {
	g.Removed = slices.Clone(g.Removed)
	for _, id := range g.Holders {
		if _, known := d.Node(id); known && !slices.Contains(stay, id) {
			g.Removed = append(g.Removed, Removal{id, g.Epoch})
		}
	}
	g.Holders = stay
}

// report settles a placement. The first report makes the group Ready.
func (d *Directory) report(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Creating, Ready)
	switch {
	case f != nil:
		return f
	case c.Epoch != g.Epoch || g.Settled == g.Epoch:
		return refusal(CodeOutdated, "a report of epoch %d, at epoch %d", c.Epoch, g.Epoch)
	case !slices.Equal(c.Replicas, g.Replicas) && !(g.Cancelled && slices.Equal(c.Replicas, g.From)):
		return refusal(CodeOutdated, "a report of the replicas %v, want %v", c.Replicas, g.Replicas)
	case g.State == Creating && c.Floor < d.Floor:
		return refusal(CodeOutdated, "a report of floor %d, want %d", c.Floor, d.Floor)
	}
	if old := d.Group(g.Replaces); old != nil && old.State == Ready {
		d.dropGroup(*old, c, e)
	}
	d.release(&g, c.Replicas)
	g.State, g.Settled, g.Replicas = Ready, g.Epoch, c.Replicas
	g.Seed, g.Replaces, g.From, g.Cancelled, g.Stalled = nil, 0, nil, false, false
	g.Small = false
	if len(g.Replicas) >= g.Wanted {
		g.Wanted, g.WantedLater, g.Grows = 0, false, false
	}
	if !slices.Contains(g.Replicas, g.Leader) {
		g.Leader = g.Replicas[0]
	}
	d.set(g)
	return nil
}

// adopt makes the members of a group its placement, after a recovery has set the directory back.
func (d *Directory) adopt(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Creating, Ready)
	switch {
	case f != nil:
		return f
	case c.Epoch <= g.Epoch:
		return refusal(CodeOutdated, "epoch %d is not ahead of %d", c.Epoch, g.Epoch)
	case len(c.Replicas) == 0 || !slices.Equal(c.Replicas, union(c.Replicas)):
		return refusal(CodeInvalid, "the replicas %v do not ascend", c.Replicas)
	}
	for _, r := range g.Removed { // its node may have a later replica
		g.Holders = union(g.Holders, r.Node)
	}
	g.Removed = nil
	g.Epoch, g.Changed, g.From, g.Cancelled = c.Epoch+1, e.Time, nil, false
	g.Stalled = false
	g.Replicas, g.Holders = c.Replicas, union(g.Holders, c.Replicas...)
	if !slices.Contains(g.Replicas, g.Leader) {
		g.Leader = g.Replicas[0]
	}
	d.set(g)
	return nil
}

// continueGroup is adopt with a new history. A move that had added a replica goes on, and a group
// that has lost replicas wants as many as before.
func continueGroup(d *Directory, c *Change, e *core.Entry) *core.Failure {
	old := d.Group(c.Group)
	if c.History.ID == 0 {
		return refusal(CodeInvalid, "a group needs a history")
	}
	if f := d.adopt(c, e); f != nil {
		return f
	}
	g := *d.Group(c.Group)
	g.History = c.History
	if d.hasAncestors() { // the tool that writes this change does not know the feature level
		g.Ancestors = d.AncestorsAfter(c.History.After, nil)
	}
	if slices.Equal(union(c.Replicas, old.Replicas...), c.Replicas) {
		g.Replicas, g.Leader = old.Replicas, old.Leader
	} else if len(c.Replicas) < old.WantedReplicas() {
		g.Wanted, g.WantedLater = old.WantedReplicas(), true
	}
	d.Plan = without(d.Plan, func(m Move) bool { return m.Group == g.ID })
	d.set(g)
	return nil
}

// releaseLeftover gives a Removal to a node with a replica that the directory does not know, as
// after an older copy of its data directory was put back.
func (d *Directory) releaseLeftover(c *Change, _ *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	_, isRemoved := g.Removal(c.Node)
	switch {
	case f != nil:
		return f
	case d.lacks(c.Node):
		return noNode(c.Node)
	case c.Epoch != g.Epoch || g.IsMoving() || isRemoved || slices.Contains(g.Holders, c.Node):
		return refusal(CodeOutdated, "a release of node %d at epoch %d, at epoch %d", c.Node, c.Epoch,
			g.Epoch)
	}
	g.Removed = append(slices.Clone(g.Removed), Removal{c.Node, g.Epoch})
	d.set(g)
	return nil
}

func (d *Directory) deleted(c *Change, _ *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Creating, Ready, Dropped)
	if f != nil {
		return f
	}
	if r, ok := g.Removal(c.Node); !ok || r.Epoch != c.Epoch {
		return refusal(CodeOutdated, "node %d has no removal of epoch %d", c.Node, c.Epoch)
	}
	d.set(g.withoutRemoval(c.Node))
	return nil
}

func (g *Group) withoutRemoval(id core.NodeID) Group {
	next := *g
	next.Removed = without(g.Removed, func(r Removal) bool { return r.Node == id })
	return next
}
