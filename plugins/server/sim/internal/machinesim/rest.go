package machinesim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// Times after healing.
const (
	patience  = 4 * second  // after which the operator gives up a machine that may be lost
	restLimit = 90 * second // within which the cluster has to come to rest
)

// heal ends all faults.
func (w *world) heal() {
	w.Logf("all is healed")
	w.healed, w.Network, w.crashes, w.hesitation = true, virtual.Network{}, 0, 0
	for _, h := range w.hosts {
		if h.isGone {
			h.stop()
		}
		h.start()
	}
}

// rest checks ruleRest in a healed world, and then that all machines serve and have their writes.
func (w *world) rest() {
	var err error
	rescueAt := w.Now() + patience
	isAtRest := w.Until(restLimit, func() bool {
		if err = w.unrest(); err != nil && w.Now() >= rescueAt {
			rescueAt = w.Now() + patience
			w.rescue()
		}
		return err == nil
	})
	if !isAtRest {
		w.Fail(ruleRest, "%v", err)
		return
	}
	for _, g := range w.truth.Groups {
		if !w.checkServes(g) {
			w.rest()
			return
		}
	}
}

// rescue does what the product leaves to the operator. It drops creations from before a recovery,
// adds a node for a repair that has lost its own, and recovers or drops the machines that faults
// have left without a majority.
func (w *world) rescue() {
	operator := w.leader(core.DefaultGroup)
	if operator == nil {
		return
	}
	for _, g := range w.truth.Groups {
		switch l := w.ledger(g.ID); {
		case g.Seed != nil && g.Seed.History != operator.history.ID && len(l.acknowledged) == 0:
			operator.drop(g)
		case g.IsMoving() && w.truth.HasLost(g.From) && w.truth.HasLost(g.Replicas) &&
			len(w.candidates(g)) < len(g.Replicas) && w.leader(g.ID) != nil:
			w.addNode()
		case !isLive(g) || w.leader(g.ID) != nil:
		case l.mayBeLost():
			w.count(rescued)
			if survivor := w.bestReplica(g.ID); survivor != nil && isReady(g) && !l.isCondemned {
				l.isCondemned = true
				survivor.replace(g)
			} else {
				operator.drop(g)
			}
		}
	}
}

// bestReplica returns the process that has applied most of a group, or nil if none has anything.
func (w *world) bestReplica(g core.GroupID) (best *process) {
	var most core.Index
	for _, h := range w.living() {
		if h.process == nil {
			continue
		}
		if s, _ := h.process.status(g); s.AppliedIndex > most {
			best, most = h.process, s.AppliedIndex
		}
	}
	return best
}

// unrest returns an error that describes an unfinished operation, or nil.
func (w *world) unrest() error {
	d := w.truth
	if c, ok := w.nextStep(); ok {
		return fmt.Errorf("the cluster needs the change %+v", c)
	}
	if len(d.Nodes) != len(w.living()) || len(d.Plan) > 0 {
		return fmt.Errorf("the directory has the nodes %v and the plan %v", d.Nodes, d.Plan)
	}
	for _, g := range d.Groups {
		if err := w.groupUnrest(g); err != nil {
			return fmt.Errorf("%s: %w", directory.Encode(g), err)
		}
	}
	for _, h := range w.living() {
		if err := h.unrest(); err != nil {
			return fmt.Errorf("node %d: %w", h.id, err)
		}
	}
	return nil
}

func (w *world) groupUnrest(g *directory.Group) error {
	leader := w.leader(g.ID)
	if leader == nil {
		return fmt.Errorf("no leader; committed %v", w.ledger(g.ID).members)
	}
	s, _ := leader.status(g.ID)
	var members []core.NodeID
	for _, m := range s.Members {
		isThere := m.ID == leader.id || m.Alive && m.Match+1 >= s.CommitIndex
		if m.Role != "voter" || m.Place != "" || !isThere && !w.host(m.ID).isGone {
			return fmt.Errorf("leader %d has the member %+v", leader.id, m)
		}
		members = append(members, m.ID)
	}
	floor := access.Floor{History: leader.history.ID, Index: w.truth.Floor}
	switch {
	case !isReady(g) || g.IsMoving() || len(g.Removed) > 0:
		return fmt.Errorf("it is not settled; leader %d has %v", leader.id, w.ledger(g.ID).members)
	case !slices.Equal(members, g.Replicas) || s.Changing || s.Epoch != g.Epoch:
		return fmt.Errorf("leader %d has the members %v at epoch %d", leader.id, members, s.Epoch)
	case w.truth.HasLost(g.Replicas) && len(w.candidates(g)) >= len(g.Replicas):
		return errors.New("it is not repaired")
	case len(g.Replicas) < g.Wanted && !w.truth.HasLost(g.Replicas) && w.hasNodesFor(g):
		return errors.New("it lacks replicas that it wants")
	case !leader.policy(g.ID).Floor.Covers(floor):
		return fmt.Errorf("it has the floor %+v, want %+v", leader.policy(g.ID).Floor, floor)
	}
	return nil
}

// hasNodesFor reports whether a group can have the replicas that it wants. One that waits for the
// cluster to grow does not count on a drained node.
func (w *world) hasNodesFor(g *directory.Group) bool {
	nodes := w.candidates(g)
	if g.WantedLater {
		nodes = slices.DeleteFunc(nodes, isDraining)
	}
	return len(nodes) >= g.Wanted
}

// candidates returns the nodes that have a replica of a group, or could get one.
func (w *world) candidates(g *directory.Group) []directory.Node {
	return slices.DeleteFunc(slices.Clone(w.truth.Nodes), func(n directory.Node) bool {
		return n.Draining && !slices.Contains(g.Replicas, n.ID)
	})
}

// unrest compares the disk of a host with the directory. After a recovery it may have replicas that
// the directory does not know.
func (h *host) unrest() error {
	d, p := h.w.truth, h.process
	if p == nil || p.directory().Index != d.Index {
		return errors.New("it lacks the newest directory")
	}
	if n, _ := d.Node(h.id); n.Down || n.Disk != h.diskID {
		return fmt.Errorf("the directory has %+v", n)
	}
	records, err := h.readRecords()
	h.w.Must(err)
	for id := range h.replicas {
		g := d.Group(id)
		isWanted := g != nil && slices.Contains(g.Replicas, h.id)
		hasRecord := slices.ContainsFunc(records, func(r reconcile.Record) bool { return r.Group == id })
		bodies, err := p.snapshots.List(id)
		h.w.Must(err)
		if !hasRecord && (isWanted || len(bodies) > 0 || agent{p}.IsStored(id)) {
			return errors.New("it lacks a record, or has data without one")
		}
	}
	for _, r := range records {
		g := d.Group(r.Group)
		if h.w.recoveries == 0 && (g == nil || !slices.Contains(g.Replicas, h.id)) {
			return fmt.Errorf("it has a replica of group %d", r.Group)
		}
	}
	return nil
}

// checkServes checks that a machine takes a write, and that each replica has all writes once. It
// returns false if a delayed change of the directory has moved or dropped the machine meanwhile.
func (w *world) checkServes(g *directory.Group) bool {
	l := w.ledger(g.ID)
	for _, id := range g.Replicas {
		if h := w.host(id); !h.isGone {
			known := len(l.acknowledged)
			items := w.insist(h, g, false)
			if w.hasChanged(g) {
				return false
			}
			l.checkItems(items, known)
			l.checkWhole(items)
			w.insist(h, g, true)
		}
	}
	return !w.hasChanged(g)
}

func (w *world) hasChanged(g *directory.Group) bool {
	now := w.truth.Group(g.ID)
	return now == nil || now.State == directory.Dropped || now.Epoch != g.Epoch
}

// insist sends writes or reads until one is carried out, and returns its result. It stops if
// the group is moved or dropped.
func (w *world) insist(h *host, g *directory.Group, isWrite bool) []byte {
	var reply core.Reply
	isAsking, isDone := false, false
	if !w.Until(restLimit, func() bool {
		if !isAsking && !isDone {
			isAsking = true
			r, _ := w.newRequest(g.ID, access.Stamp{User: access.NodeUser}, isWrite)
			h.process.Submit(r, func(got core.Reply) {
				reply, isAsking, isDone = got, false, succeeded(got)
			})
		}
		return isDone || w.hasChanged(g)
	}) {
		w.Fail(ruleRest, "group %d does not serve at node %d: %+v", g.ID, h.id, reply)
	}
	return reply.Result.Value
}

// checkWhole checks that a list has its beginning, and no item twice.
func (l *ledger) checkWhole(items []byte) {
	begins := l.begins
	if begins == nil { // a node has begun the creation again
		begins = []byte(install)
	}
	if !slices.Equal(items[:min(len(items), len(begins))], begins) {
		l.w.Fail(ruleWrites, "group %d has %x, want the beginning %x", l.id, items, begins)
	}
	seen := map[string]bool{}
	for item := range slices.Chunk(items, itemBytes) {
		if seen[string(item)] {
			l.w.Fail(ruleWrites, "group %d has the item %x twice", l.id, item)
		}
		seen[string(item)] = true
	}
}
