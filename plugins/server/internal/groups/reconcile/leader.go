package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Codes of failures.
const (
	codeInstalled = "installed" // of Seed.Install in a group that has a script
	codeUnsafe    = "unsafe"    // of a removal after which fewer nodes could fail
)

// lead takes the next step for a group, if this node leads it and no change is in progress.
func (r *Reconciler) lead(g *directory.Group) {
	t := task{kind: leading, group: g.ID}
	if g.State == directory.Dropped || !r.isServed() || !r.isDue(t) {
		return
	}
	s, _ := r.statusOf(g.ID)
	switch {
	case s.Role != "leader" || s.Epoch == 0 || s.Changing:
	case !r.hasFloor(g) && s.FeatureLevel >= core.ServedLevel: // a lower level refuses the floor
		r.submit(t, stamped(g.ID, access.OfFloor, access.Encode(r.floor())), nil)
	case s.Epoch > g.Epoch: // refused if only this copy is behind
		r.change(t, directory.Change{
			Op: directory.OpAdopt, Group: g.ID, Epoch: s.Epoch, Replicas: voters(&s),
		})
	case s.FeatureLevel < r.level:
		r.raise(t, g)
	case g.Seed != nil && g.Seed.Install != nil && !r.installed[g.ID]:
		r.install(t, g)
	case g.Seed != nil && g.Seed.MaxSize != 0 && !r.limited[g.ID]:
		r.limit(t, g)
	case g.Settled == g.Epoch:
		r.prefer(t, g, &s)
	default:
		r.move(t, g, &s)
	}
}

// floor returns the floor that every group has to commit.
func (r *Reconciler) floor() access.Floor {
	d := r.directory
	return access.Floor{History: r.host.History(), Index: d.Floor, Enabled: d.Access}
}

func (r *Reconciler) hasFloor(g *directory.Group) bool {
	return r.host.Floor(g.ID).Covers(r.floor())
}

// raiseFloors gives a group that has missed a revocation the floor as soon as it has a leader.
func (r *Reconciler) raiseFloors() {
	r.unfloored = slices.DeleteFunc(r.unfloored, r.hasFloor)
	for _, g := range r.unfloored {
		r.lead(g)
	}
}

func (r *Reconciler) install(t task, g *directory.Group) {
	r.submit(t, stamped(g.ID, access.OfCommand, g.Seed.Install), func(reply core.Reply) {
		switch f := reply.Result.Failure; {
		case reply.Err != nil:
		case f == nil || f.Code == codeInstalled || g.Seed.History != r.host.History():
			r.installed[g.ID] = true
		default:
			r.fail(task{kind: tending, group: g.ID}, g, f.Message)
		}
	})
}

// move takes the next step to a placement: it adds the missing members, waits until they vote,
// transfers leadership, removes the other members, and reports.
func (r *Reconciler) move(t task, g *directory.Group, s *core.GroupStatus) {
	voting, target := voters(s), g.Replicas
	if g.Cancelled && r.turnsBack(g, s) {
		target = g.From
	}
	var members []core.NodeID
	for _, m := range s.Members {
		members = append(members, m.ID)
	}
	missing, extra := except(target, members), except(members, target)
	switch {
	case len(missing) > 0 || s.Epoch < g.Epoch:
		r.add(t, g, s, target, missing)
	case len(except(target, voting)) > 0:
		r.promote(t, g, s, target)
	case slices.Contains(target, g.Leader) && r.prefer(t, g, s):
	case slices.Contains(extra, r.config.Node):
		if to := successor(s, target); to != 0 {
			r.submit(t, transfer(g, to), nil)
		}
	case len(extra) > 0:
		// A recovery can leave an even number of replicas, which survives fewer failures than one more.
		// So do the fewer replicas that an operator has asked for, and those after a move of several.
		force := (len(target)%2 == 0 || len(extra) > 1) && r.isStrongEnough(g, s, target)
		r.changeMembers(t, g, steps(core.ChangeRemove, extra), force)
	default:
		r.change(t, directory.Change{
			Op: directory.OpReport, Group: g.ID, Epoch: s.Epoch, Replicas: voting,
			Floor: r.host.Floor(g.ID).Index, Exact: true,
		})
	}
}

// turnsBack reports whether a cancelled move returns to where it began. Once all new replicas vote,
// it does so only if none of the old ones was removed, and going on would weaken the group.
// After a recovery, an old replica may lack a vote. If its node is down or removed, the move goes
// on, unless a new replica is blocked likewise.
func (r *Reconciler) turnsBack(g *directory.Group, s *core.GroupStatus) bool {
	voting := voters(s)
	isBlocked := func(target []core.NodeID) bool {
		return slices.ContainsFunc(except(target, voting), func(id core.NodeID) bool {
			n, isMember := r.directory.Node(id)
			return !isMember || n.Down
		})
	}
	if isBlocked(g.From) && !isBlocked(g.Replicas) {
		return false
	}
	weakens := len(g.From) > len(g.Replicas) || len(r.weak(s, except(g.Replicas, g.From))) > 0
	return len(except(g.Replicas, voting)) > 0 ||
		g.From != nil && len(except(g.From, voting)) == 0 && weakens
}

// isStrongEnough reports whether a group may be reduced to some voters: all of them work, or the
// group would be no better off if the move had not begun.
func (r *Reconciler) isStrongEnough(
	g *directory.Group, s *core.GroupStatus, target []core.NodeID,
) bool {
	weak := r.weak(s, target)
	return len(weak) == 0 ||
		len(except(weak, g.From)) == 0 && len(target) >= len(g.From) && 2*len(weak) < len(target)
}

// weak returns those of some nodes that could not take over from this one, which leads.
func (r *Reconciler) weak(s *core.GroupStatus, ids []core.NodeID) []core.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id core.NodeID) bool {
		return id == r.config.Node || canLead(s, id)
	})
}

// changeMembers changes the members. Unless forced, the group refuses a removal after which fewer
// nodes may fail.
func (r *Reconciler) changeMembers(t task, g *directory.Group, s []core.ChangeStep, force bool) {
	c := core.Change{Steps: s, Epoch: g.Epoch, Force: force, User: access.NodeUser}
	r.submit(t, core.Request{
		Group: g.ID, Kind: core.RequestChange, Local: true, Data: directory.Encode(c),
	}, nil)
}

func steps(op core.ChangeOp, ids []core.NodeID) (list []core.ChangeStep) {
	for _, id := range ids {
		list = append(list, core.ChangeStep{Op: op, Node: id})
	}
	return list
}

// prefer transfers leadership to the wanted leader, and reports whether it tries. A transfer that
// fails holds up commands, so it is not repeated soon.
func (r *Reconciler) prefer(t task, g *directory.Group, s *core.GroupStatus) bool {
	paused := task{kind: preferring, group: g.ID}
	n, ok := r.directory.Node(g.Leader)
	if !ok || n.Down || !r.isDue(paused) || !canLead(s, n.ID) || yields(s, n.ID) {
		return false
	}
	r.submit(t, transfer(g, g.Leader), func(reply core.Reply) {
		if !succeeded(reply) {
			r.tasks[paused] = r.now + transferTime
		}
	})
	return true
}

func transfer(g *directory.Group, to core.NodeID) core.Request {
	data := directory.Encode(core.Transfer{To: to, User: access.NodeUser})
	return core.Request{Group: g.ID, Kind: core.RequestTransfer, Local: true, Data: data}
}

// maxLag is how many committed entries a node may lack when leadership is transferred to it.
const maxLag = 8192

// canLead reports whether a member other than the leader could take over at once. One that lacks
// the feature level of the group answers, but receives no entries.
func canLead(s *core.GroupStatus, id core.NodeID) bool {
	m, _ := member(s, id)
	return m.Role == "voter" && m.Alive && !m.Barred && !m.Differs && m.Place == "" && m.Match > 0 &&
		m.Match+maxLag >= s.CommitIndex && m.FeatureLevel >= s.FeatureLevel
}

// yields reports whether a member has handed over because its disk is slow.
func yields(s *core.GroupStatus, id core.NodeID) bool {
	m, _ := member(s, id)
	return m.Yields
}

// successor returns the first of some members that can lead, or zero. A member that yields is
// chosen only if no other can lead.
func successor(s *core.GroupStatus, ids []core.NodeID) (to core.NodeID) {
	for _, id := range ids {
		isFaster := yields(s, to) && !yields(s, id)
		if canLead(s, id) && (to == 0 || isFaster) {
			to = id
		}
	}
	return to
}

func voters(s *core.GroupStatus) (ids []core.NodeID) {
	for _, m := range s.Members {
		if m.Role == "voter" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// except returns the nodes of a that are not in b.
func except(a, b []core.NodeID) []core.NodeID {
	isInB := func(id core.NodeID) bool { return slices.Contains(b, id) }
	return slices.DeleteFunc(slices.Clone(a), isInB)
}
