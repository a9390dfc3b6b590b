package machinesim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// maxHosts is the number of hosts, gone or not, at which the operator adds none without need.
const maxHosts = 9

// names are those of the machines. They are few, so that they are used again.
var names = []string{"a", "b", "c", "d", "e"}

// action is an operation or a fault. It runs at a node that is up, and may find nothing to do.
type action struct {
	weight int
	run    func(p *process)
}

// operations are what the operator does, by the copy of the directory at any node.
var operations = []action{
	{3, func(p *process) { p.create(p.freeName(), p.w.drawSize(), nil, 0) }},
	{3, func(p *process) { p.signUp(p.freeName(), p.w.drawSize()) }},
	{2, func(p *process) { p.create(p.freeName(), p.w.drawSize(), []byte("restored"), 0) }},
	{1, func(p *process) { p.replace(pick(p.w, p.directory().Groups, isReady)) }},
	{2, func(p *process) { p.drop(pick(p.w, p.directory().Groups, isLive)) }},
	{4, (*process).rebalance},
	{6, func(p *process) { p.moveTo(pick(p.w, p.directory().Groups, isReady)) }},
	{4, func(p *process) { p.drain(pick(p.w, p.directory().Nodes, isAnyNode).ID) }},
	{12, func(p *process) { p.moveAndBack(pick(p.w, p.directory().Groups, isReady)) }},
	{2, func(p *process) { p.cancel(pick(p.w, p.directory().Nodes, isDraining).ID) }},
	{1, func(p *process) {
		if len(p.w.hosts) < maxHosts {
			p.w.addNode()
		}
	}},
	{1, (*process).retire},
	{4, func(p *process) { p.w.revoke() }},
	{3, func(p *process) { p.w.enableAccess() }},
	{1, func(p *process) { p.w.disableAccess() }},
}

func isLive(g *directory.Group) bool   { return g.State != directory.Dropped }
func isAnyNode(directory.Node) bool    { return true }
func isDraining(n directory.Node) bool { return n.Draining }

// drawSize draws a number of replicas.
func (w *world) drawSize() int { return []int{1, 3, 3, 3, 3, 5}[w.Rand.IntN(6)] }

func (p *process) freeName() string {
	d := p.directory()
	return pick(p.w, names, func(name string) bool {
		return d.Find(name, directory.Ready) == nil && d.Find(name, directory.Creating) == nil
	})
}

// create creates a machine with a script, or from items that this node has.
func (p *process) create(name string, replicas int, items []byte, replaces core.GroupID) {
	w := p.w
	g, err := reconcile.NewGroup(p.directory(), w.facts(p.directory()),
		reconcile.Wanted{Name: name, Replicas: replicas}, p.history.ID, w.Rand.Uint64)
	if err != nil || name == "" || p.history.ID == 0 {
		return
	}
	g.Replaces = replaces
	if replaces == 0 && replicas < 5 && g.ID%4 == 0 { // as in a cluster that was too small for it
		g.Wanted, g.WantedLater = replicas+2, true
	}
	if items == nil {
		g.Seed.Install, items = []byte(install), []byte(install)
	} else {
		g.Seed.Node, g.Seed.Disk, p.states[g.ID] = p.id, p.diskID, items
	}
	w.ledger(g.ID).begins = items
	p.change(directory.Change{Op: directory.OpCreate, New: g})
}

// signUp creates a machine like a template, which may begin without its last replica.
func (p *process) signUp(name string, replicas int) {
	w := p.w
	g, err := reconcile.NewGroup(p.directory(), w.facts(p.directory()),
		reconcile.Wanted{Name: name, Replicas: replicas, MayLackOne: true}, p.history.ID, w.Rand.Uint64)
	if err == nil && name != "" && p.history.ID != 0 {
		g.Like, g.Seed.Install = "template", []byte(install)
		p.change(directory.Change{Op: directory.OpCreate, New: g})
	}
}

// replace recovers a machine from the replica of this node, if it has one.
func (p *process) replace(g *directory.Group) {
	if g == nil {
		return
	}
	query := core.Request{
		Group: g.ID, Kind: core.RequestQuery, Level: core.Stale, Data: []byte("all"),
		User: access.NodeUser,
	}
	p.Submit(query, func(reply core.Reply) {
		if succeeded(reply) && len(reply.Result.Value) > 0 {
			p.w.ledger(g.ID).isCondemned = true
			p.create(g.Name, g.WantedReplicas(), slices.Clone(reply.Result.Value), g.ID)
		}
	})
}

func (p *process) drop(g *directory.Group) {
	if g == nil {
		return
	}
	p.w.ledger(g.ID).isCondemned = true
	p.change(directory.Change{Op: directory.OpDrop, Group: g.ID, Exact: true})
}

func (p *process) rebalance() {
	d := p.directory()
	moves := placement.Rebalance(d, p.w.facts(d))
	p.w.checkBalanced(d, moves)
	p.plan(0, moves)
}

// moveTo moves a machine to as many random nodes as it has. The operator often cancels that.
func (p *process) moveTo(g *directory.Group) {
	d, w := p.directory(), p.w
	if g == nil || len(g.Replicas) > len(d.Nodes) {
		return
	}
	var ids []core.NodeID
	for _, i := range w.Rand.Perm(len(d.Nodes))[:len(g.Replicas)] {
		ids = append(ids, d.Nodes[i].ID)
	}
	f := w.facts(d)
	on, leader, err := placement.MoveTo(d, f, g, ids)
	if err != nil {
		return
	}
	p.change(directory.Change{
		Op: directory.OpMove, Group: g.ID, Epoch: g.Epoch, Replicas: on, Leader: leader,
		Small: f.IsSmall(g.ID), Strict: true,
	})
	if w.Chance(w.regret) {
		p.After(w.Span(0, second), func() { p.cancel(0) })
	}
}

func (p *process) drain(id core.NodeID) {
	moves, err := placement.Drain(p.directory(), p.w.facts(p.directory()), id)
	if err == nil && len(moves) > 0 {
		p.plan(id, moves)
	}
}

// moveAndBack moves a replica away and back at once, as two plans can do one after the other.
func (p *process) moveAndBack(g *directory.Group) {
	if g == nil {
		return
	}
	from := pick(p.w, g.Replicas, func(core.NodeID) bool { return true })
	to := pick(p.w, p.directory().Nodes, func(n directory.Node) bool {
		return !slices.Contains(g.Replicas, n.ID)
	}).ID
	if to != 0 {
		p.plan(0, []directory.Move{
			{Group: g.ID, From: from, To: to, Leader: to}, {Group: g.ID, From: to, To: from, Leader: from},
		})
	}
}

// plan begins moves. The operator often cancels them while they are in progress.
func (p *process) plan(drained core.NodeID, moves []directory.Move) {
	p.change(directory.Change{Op: directory.OpPlan, Node: drained, Moves: moves, Strict: true})
	if p.w.Chance(p.w.regret) {
		p.After(p.w.Span(0, second), func() { p.cancel(drained) })
	}
}

func (p *process) cancel(drained core.NodeID) {
	p.change(directory.Change{Op: directory.OpCancel, Node: drained})
}

// change proposes a change of the directory.
func (p *process) change(c directory.Change) {
	p.w.Logf("operator at node %d: %s", p.id, directory.Encode(c))
	p.Submit(directoryEntry(c), func(core.Reply) {})
}

func directoryEntry(c directory.Change) core.Request {
	return stamped(access.OfDirectory, directory.Encode(c))
}

// stamped returns the request for an entry in core.DefaultGroup.
func stamped(of access.Content, content []byte) core.Request {
	data := append(access.Stamp{Content: of, User: access.NodeUser}.Append(nil), content...)
	return core.Request{Group: core.DefaultGroup, Kind: core.RequestStamped, Data: data}
}

// leader returns the process that leads a group in the highest term, or nil.
func (w *world) leader(g core.GroupID) (leader *process) {
	var term core.Term
	for _, h := range w.hosts {
		if h.process == nil {
			continue
		}
		if s, _ := h.process.status(g); s.Role == "leader" && s.Term > term {
			leader, term = h.process, s.Term
		}
	}
	return leader
}

// addNode starts a node, and adds it to the cluster.
func (w *world) addNode() {
	w.count(added)
	h := w.addHost()
	h.first = w.joining(h.id)
	h.start()
}

// joining returns the membership of a node that is started with --join.
func (w *world) joining(self core.NodeID) (m core.Membership) {
	for _, h := range w.hosts {
		role := core.Voter
		if h.id == self {
			role = core.Learner
		}
		m.Members = append(m.Members, core.Member{ID: h.id, Role: role, Addr: virtual.Address(h.id)})
	}
	return m
}

// retire removes this node from the cluster. If it has replicas, that is a removal by force, after
// which it may run on for a while.
func (p *process) retire() {
	if w := p.w; w.canSpare(p.host) && len(w.living()) > 3 {
		w.count(removed)
		p.abandon()
		p.After(w.Span(0, 6*second), p.stop)
	}
}

// living returns the hosts that are not gone.
func (w *world) living() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.isGone })
}

// nextStep returns a change that brings the members of core.DefaultGroup closer to the living
// hosts, if there is one.
func (w *world) nextStep() (core.Change, bool) {
	members := w.ledger(core.DefaultGroup).members
	hasVoters := len(members.With(core.Voter|core.Joining)) >= w.voters
	for _, h := range w.hosts {
		step := core.ChangeStep{Node: h.id}
		switch m, isMember := members.Find(h.id); {
		case h.isUnnoticed && m.Role&core.Voter != 0: // as package roster does
			step.Op, step.By = core.ChangeReplace, w.spare(members)
		case h.isUnnoticed:
			continue
		case isMember && h.isGone:
			step.Op = core.ChangeRemove
		case !isMember && !h.isGone:
			step.Op, step.Addr, step.Learner = core.ChangeAdd, virtual.Address(h.id), true
		case isMember && m.Role == core.Learner && !hasVoters:
			step.Op = core.ChangePromote
		default:
			continue
		}
		if step.Op != core.ChangeReplace || step.By != 0 {
			return core.Change{Steps: []core.ChangeStep{step}, Force: h.isGone}, true
		}
	}
	return core.Change{}, false
}

// spare returns a learner whose host is not gone, or zero.
func (w *world) spare(members core.Membership) core.NodeID {
	for _, id := range members.With(core.Learner) {
		if !w.host(id).isGone {
			return id
		}
	}
	return 0
}

// keepMembers asks for the next change of the members of core.DefaultGroup.
func (w *world) keepMembers() {
	c, ok := w.nextStep()
	if p := w.leader(core.DefaultGroup); ok && p != nil {
		p.Submit(core.Request{
			Group: core.DefaultGroup, Kind: core.RequestChange, Local: true, Data: directory.Encode(c),
		}, func(core.Reply) {})
	}
}
