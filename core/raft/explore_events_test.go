package raft_test

import (
	"math/bits"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file defines the events of the explorer, and what each does to a node.

// eventKind is a kind of event. The comments name the argument, if there is one.
type eventKind uint8

const (
	evDeliver eventKind = iota // the messageID
	evSync
	evAdmit // the node whose first disk an operator vouches for; only while the group heals

	// The remaining kinds are causes.
	evTimeout
	evHeartbeat
	evCommand
	evRead // the token
	evSnapshot
	evTransfer  // the node
	evSetVoters // the voters: bit 0 is node 1
	evRemove    // the node
	evPromote   // the learner
	evBar
	evRestart
	evLoseDisk
	evSwapDisks

	eventKinds
)

// eventRules describes each kind of event. A refused request changes nothing, so the handlers
// ignore its error.
var eventRules = [eventKinds]struct {
	name       string
	leaderOnly bool
	handle     func(n *liveNode, argument int)
}{
	evDeliver:   {"deliver", false, (*liveNode).deliver},
	evSync:      {"sync", false, func(n *liveNode, _ int) { n.sync() }},
	evAdmit:     {"admit", false, (*liveNode).admit},
	evTimeout:   {"timeout", false, (*liveNode).timeOut},
	evHeartbeat: {"heartbeat", true, func(n *liveNode, _ int) { n.raft.Tick() }},
	evCommand:   {"command", true, (*liveNode).command},
	evRead:      {"read", false, (*liveNode).read},
	evSnapshot:  {"snapshot", false, (*liveNode).snapshot},
	evTransfer:  {"transfer to", true, (*liveNode).transfer},
	evSetVoters: {"set the voters to the bit mask", true, (*liveNode).setVoters},
	evRemove:    {"remove", true, (*liveNode).remove},
	evPromote:   {"promote", true, (*liveNode).promote},
	evBar:       {"bar", false, (*liveNode).bar},
	evRestart:   {"restart", false, func(n *liveNode, _ int) { n.restart() }},
	evLoseDisk:  {"lose the disk", false, (*liveNode).loseDisk},
	evSwapDisks: {"swap the disk with the lost one", false, (*liveNode).swapDisks},
}

// nodeEvent is something that happens at one node: a kind and its argument.
type nodeEvent int32

func (k eventKind) event() nodeEvent { return nodeEvent(k) }

func (k eventKind) with(argument int) nodeEvent {
	return nodeEvent(argument*int(eventKinds) + int(k))
}

func (e nodeEvent) kind() eventKind { return eventKind(e % nodeEvent(eventKinds)) }
func (e nodeEvent) argument() int   { return int(e / nodeEvent(eventKinds)) }

// mostNonVoters is the number of nodes that evSetVoters may leave without a vote.
const mostNonVoters = 2

// events returns the events of this kind in a group of count nodes. A read has no token yet.
func (k eventKind) events(count int) (all []nodeEvent) {
	switch k {
	case evTransfer, evRemove, evPromote:
		for id := 1; id <= count; id++ {
			all = append(all, k.with(id))
		}
	case evSetVoters:
		for mask := 1; mask < 1<<count; mask++ {
			if count-bits.OnesCount(uint(mask)) <= mostNonVoters {
				all = append(all, k.with(mask))
			}
		}
	default:
		all = append(all, k.event())
	}
	return all
}

func (n *liveNode) deliver(message int) { n.raft.Step(n.catalog.messages[message]) }

func (n *liveNode) admit(id int) { _ = n.raft.Admit(core.NodeID(id), firstDiskID(core.NodeID(id))) }

func (n *liveNode) timeOut(int) {
	n.raft.ExpireTimers()
	n.raft.Tick()
}

// command proposes the ID of the disk, so that the commands of different leaders differ.
func (n *liveNode) command(int) {
	_ = n.raft.Propose([]core.Entry{{Kind: core.EntryCommand, Data: []byte{byte(n.durable.id)}}})
}

func (n *liveNode) read(token int) {
	if n.raft.Read(uint64(token)) == nil {
		n.hasRead = true
	}
	n.raft.HurryReads()
}

// snapshot records a snapshot of all applied entries, and compacts the log up to it.
func (n *liveNode) snapshot(int) {
	at := n.catalog.logs.last(n.machine)
	if at.Index > n.raft.Snapshot().Index {
		_ = n.raft.Snapshotted(core.SnapshotMeta{
			Position: at, Membership: n.raft.MembershipAt(at.Index), Size: int64(n.machine),
		}, at.Index)
	}
}

func (n *liveNode) transfer(id int) { _ = n.raft.Transfer(core.NodeID(id)) }

func (n *liveNode) setVoters(mask int) {
	isPlaced := n.raft.Status().Membership.Placed
	n.changeMembers(func(p raft.Peer) (core.Member, bool) {
		m := p.Member
		switch isNamed := mask&(1<<(m.ID-1)) != 0; {
		case !isNamed:
			m.Role = core.Learner
		case m.Role != core.Voter && isPlaced:
			m.Role, m.Disk = core.Voter, p.Disk
		default:
			m.Role = core.Voter
		}
		return m, true
	})
}

func (n *liveNode) remove(id int) {
	n.changeMembers(func(p raft.Peer) (core.Member, bool) { return p.Member, int(p.ID) != id })
}

func (n *liveNode) promote(id int) {
	n.changeMembers(func(p raft.Peer) (core.Member, bool) {
		m := p.Member
		if int(m.ID) == id && m.Role == core.Learner {
			m.Role |= core.Joining
		}
		return m, true
	})
}

// changeMembers proposes the first membership on the way to the members that edit returns.
func (n *liveNode) changeMembers(edit func(raft.Peer) (m core.Member, stays bool)) {
	status := n.raft.Status()
	var members []core.Member
	for _, p := range status.Peers {
		if m, stays := edit(p); stays {
			members = append(members, m)
		}
	}
	next := status.Membership.Enter(members)
	if data, err := next.AppendBinary(nil); err == nil && !next.Equal(status.Membership) {
		_ = n.raft.Propose([]core.Entry{{Kind: core.EntryMembership, Data: data}})
	}
}

// bar keeps the node from leading and from applying entries until it restarts.
func (n *liveNode) bar(int) {
	n.isBarred = true
	n.raft.Bar(true, true)
}

func (n *liveNode) loseDisk(int) {
	lost := n.durable
	n.durable, n.lostDisk = n.catalog.emptyDisk(lost.id+1), &lost
	n.restart()
}

func (n *liveNode) swapDisks(int) {
	if current := n.durable; n.lostDisk != nil {
		n.durable, n.lostDisk = *n.lostDisk, &current
		n.restart()
	}
}
