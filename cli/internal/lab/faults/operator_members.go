package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// The numbers of members between which the operator stays.
const minMembers, maxMembers = 3, 5

// membership has the commands about members. Each begins at rest, so a round has at most one.
type membership struct{ *operator }

func (m membership) part() whole.Part {
	return whole.Part{
		Name: "members", Odds: 25, Prepare: addSpareNode,
		Breaks: []whole.Trait{whole.SameMembers},
		Needs:  []whole.Trait{whole.SameMachines, whole.DefaultLimits}, // see addSpareNode
		Strikes: []whole.Strike{
			atRest(command("cluster add", 2, m.add)),
			atRest(command("cluster demote", 1, m.demote)),
			atRest(command("cluster address", 1, m.changeAddress)),
			atRest(command("cluster remove", 2, m.remove)),
			atRest(command("cluster remove --force", 4, m.removeByForce)),
			atRest(command("cluster admit", 1, m.admit)),
		},
	}
}

// disturb strikes a fault, half of the time.
func (m membership) disturb() {
	if m.Rand.IntN(2) == 0 {
		m.Disturb()
		m.Pass(whole.Pick(m.World, 0, 0, time.Second, downTime))
	}
}

func (m membership) add() bool {
	if len(m.IDs()) >= maxMembers {
		return false
	}
	h := m.NewMember()
	m.changing = h.ID
	m.change("add node", h.ID)
	h.Start()
	m.disturb()
	m.run("cluster add", h.ID, h.PeerAddr(), whole.Pick(m.World, "", "", "--learner"))
	return true
}

func (m membership) demote() bool {
	if len(m.IDs()) <= minMembers {
		return false
	}
	m.changing = m.Shuffled()[0]
	m.change("demote node", m.changing)
	m.run("cluster demote --force", m.changing)
	return true
}

// complete takes the next step after a command about a member, which ends as a voter or is removed.
// It reports whether no step was left.
func (m membership) complete(id core.NodeID) bool {
	if m.Node(id) == nil {
		return true
	}
	switch s, err := m.Member(id); {
	case err != nil:
	case s.ID == 0 && m.isLeaving:
		m.Forget(id)
	case s.ID == 0:
		m.run("cluster add", id, m.Host(id).PeerAddr())
	case s.Role == "learner":
		m.run("cluster promote", id)
	default:
		return s.Role == "voter"
	}
	return false
}

// admit admits a node that counts already. After a lost disk, the claim would be false.
func (m membership) admit() bool {
	m.run("cluster admit", m.anyNode())
	return true
}

// changeAddress gives a node another port for its peers.
func (m membership) changeAddress() bool {
	h := m.Host(m.Shuffled()[0])
	m.change("change the address of node", h.ID)
	End(m.World, "stop it", rules.Stopped, h.ID)
	h.Moves++
	for _, id := range m.IDs() { // a log that lacks the change refuses other addresses in --peers
		m.Host(id).Peers, m.Host(id).Join = m.IDs(), true
	}
	m.Await("change the address", func() error {
		s, err := m.Member(h.ID)
		if err == nil && string(s.Addr) != h.PeerAddr() {
			r := m.run("cluster address --force", h.ID, h.PeerAddr())
			err = fmt.Errorf("the address is %s, and the command says %q", s.Addr, r.out)
		}
		return err
	})
	Restart(m.World, h.ID)
	return true
}

// mayRemove reports whether the other members can take the replicas of one.
func (m membership) mayRemove() bool { return len(m.IDs()) > minMembers && !m.Truth.LacksRoom() }

// remove asks to remove a node, which is mostly drained.
func (m membership) remove() bool {
	if !m.mayRemove() {
		return false
	}
	m.changing, m.isLeaving = m.Shuffled()[0], true
	m.change("remove node", m.changing)
	if m.Rand.IntN(4) > 0 {
		m.drain(m.changing)
	}
	m.disturb()
	m.run("cluster remove", m.changing)
	return true
}

// removeByForce removes a node that works or looks lost, by raft-client or as a Go program does.
// Only the operator's own machines may have their only replica there, and are dropped afterwards.
func (m membership) removeByForce() bool {
	id := m.holder(m.anyMachine())
	doomed := m.OnlyOn(id)
	isOfLoad := func(name string) bool { return m.own.machines[name] == nil }
	if !m.mayRemove() || slices.ContainsFunc(doomed, isOfLoad) {
		return false
	}
	m.changing, m.isLeaving = id, true
	m.change("remove node", id, "by force")
	for _, name := range doomed {
		m.own.endClients(name, true)
	}
	contact, isReached := id, true
	if len(doomed) > 0 || m.Rand.IntN(2) == 0 {
		contact, isReached = m.lose([]core.NodeID{id}, nil)
	}
	what := fmt.Sprint("the forced removal of node ", id, " at node ", contact)
	if m.Rand.IntN(3) == 0 {
		m.run("cluster remove --force", id)
	} else {
		m.Order("cluster", "remove", fmt.Sprint(id))
		c := core.Change{Force: true, Steps: []core.ChangeStep{{Op: core.ChangeRemove, Node: id}}}
		m.record(outcome{line: what, err: m.request(contact, core.RequestChange, c, nil)})
	}
	if len(doomed) == 0 {
		return true
	}
	m.Heal()
	m.Pass(lateTime)
	var s core.MemberStatus
	m.Await("read the members", func() (err error) {
		s, err = m.Member(id)
		return err
	})
	m.checkClaim(what, isReached, s.ID == 0)
	if s.ID == 0 {
		m.Forget(id)
		for _, name := range doomed {
			m.Await("drop "+name, func() error { return m.own.drop(name) })
		}
	}
	return true
}

// lose makes some nodes look lost to the leader and to the others of blind. They are killed, cut
// off from all, or cut off from those only. It returns the node to ask, and whether a member
// reaches the lost nodes.
func (o *operator) lose(lost, blind []core.NodeID) (contact core.NodeID, isReached bool) {
	isLost := func(id core.NodeID) bool { return slices.Contains(lost, id) }
	others := slices.DeleteFunc(o.IDs(), isLost)
	contact = others[0]
	if leader := o.LeaderOf(core.DefaultMachine); slices.Contains(others, leader) {
		contact = leader
	} else {
		o.run("cluster transfer", contact)
	}
	blind = append(slices.Clip(blind), contact)
	if o.Rand.IntN(3) == 0 {
		blind = others
	}
	if o.Rand.IntN(4) == 0 {
		End(o.World, "lose nodes", rules.Killed, lost...)
	} else {
		Cut(o.World, "cut nodes off", lost, blind)
		isReached = slices.ContainsFunc(others, func(id core.NodeID) bool {
			return !slices.Contains(blind, id)
		})
	}
	o.Pass(downTime + time.Second)
	return contact, isReached
}

// checkClaim checks a forced removal or a recovery, which gives up some nodes as lost.
func (o *operator) checkClaim(what string, isReached, isDone bool) {
	if isReached {
		o.losses().Holds("nodes that are not lost", !isDone, "%s was carried out", what)
	}
}

// restartRemoved restarts a node that has heard of its removal, while it reaches no peer, and
// writes to the machines that it has had. Then it kills the node.
func (m membership) restartRemoved(id core.NodeID) {
	h := m.Host(id)
	defer h.Kill()
	if m.Site != nil {
		return // "At its next start it joins again", which the part resizes checks
	}
	for end := time.Now().Add(downTime); h.Group().Role != "removed"; m.Pass(time.Second / 4) {
		if time.Now().After(end) {
			return // it was not reached in time
		}
	}
	for _, other := range m.IDs() {
		m.Cut(h.IP, m.Host(other).IP)
		m.Cut(m.Host(other).IP, h.IP)
	}
	defer m.Network.Heal()
	m.Note("restart the removed node %d", id)
	whole.Pick(m.World, h.Kill, h.Stop)()
	h.Start()
	m.Pass(1500 * time.Millisecond) // for an election
	var own directory.Directory
	m.Check(m.Ask(id, directory.Request{Verb: directory.List, Stale: true}, &own))
	var served []string
	for _, g := range own.Groups {
		if !strings.HasPrefix(g.Name, ownPrefix) {
			continue // its load would not know the write
		}
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		n, err := h.Machine(ctx, g.Name)
		if err == nil {
			_, err = n.Call(ctx, "write", "after the removal", 0)
		}
		cancel()
		if err == nil {
			served = append(served, g.Name)
		}
	}
	role := h.Group().Role
	m.losses().Holds("restarts", role == "removed" && served == nil,
		"node %d was removed; after a restart it is %s, and takes writes to %v", id, role, served)
}
