package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// maxContacts limits the nodes whose last message is recorded.
const maxContacts = 2 * core.MaxMembers

// contact is the time of the last message from a node.
type contact struct {
	node core.NodeID
	at   core.Instant
}

// announce asks the members of each group for a read index when the node starts. Peers that have
// backed off from connecting to it then connect at once, and the leader answers with an append.
// Raft ignores the replies, as it has not asked. Groups that never had a leader are left out.
func (h *Handler) announce() {
	var greetings engine.Outbox
	self := h.config.Engine.Node
	for _, g := range h.engine.Status() {
		for _, m := range g.Members {
			if g.Term > 0 && m.ID != self {
				greetings.Add(m.Addr, core.Message{
					Kind: core.MsgReadIndex, Group: g.Group, From: self, To: m.ID, Term: g.Term,
				})
			}
		}
	}
	h.send(&greetings)
	h.started = h.config.Clock.Now()
	if h.config.Engine.Readiness {
		h.greetAt = h.started + greetPause
	}
}

// greetPause is the time between two greetings, in nanoseconds.
const greetPause = 500_000_000

// greet sends a message to the other voters of the default group, except between the leader and its
// followers. Without it, a partition between followers would go unnoticed until they have to elect
// a leader. If the node has other groups or no leader, it greets all members: they cannot otherwise
// tell an election from a partition. The message has no term, so Raft ignores it in all versions.
func (h *Handler) greet() {
	if h.greetAt == 0 || h.now < h.greetAt {
		return
	}
	h.greetAt = h.now + greetPause
	self, before := h.config.Engine.Node, h.greeted
	if _, isKnown := h.engine.Addr(core.DefaultGroup, self); !isKnown {
		return
	}
	g := h.engine.StatusOf(core.DefaultGroup)
	at := slices.IndexFunc(g.Members, func(m core.MemberStatus) bool { return m.ID == self })
	h.greeted = nil
	if at < 0 || g.Term == 0 || g.Role == "removed" {
		return
	}
	var greetings engine.Outbox
	for _, m := range g.Members {
		isMutual := h.mayVote(&g.Members[at]) && h.mayVote(&m)
		if m.ID != self && isMutual {
			since := contact{m.ID, h.now}
			if i := slices.IndexFunc(before, func(c contact) bool { return c.node == m.ID }); i >= 0 {
				since = before[i]
			}
			h.greeted = append(h.greeted, since)
		}
		isNeeded := isMutual || g.Leader == 0 || len(h.machines) > 1
		if m.ID != self && isNeeded && g.Leader != self && g.Leader != m.ID {
			greetings.Add(m.Addr, core.Message{
				Kind: core.MsgReadIndexReply, Group: g.Group, From: self, To: m.ID, Reject: true,
			})
		}
	}
	h.send(&greetings)
}

// mayVote reports whether a member of the default group votes in it, or may in another group.
func (h *Handler) mayVote(m *core.MemberStatus) bool {
	mayVoteElsewhere := m.Role == "learner" && len(h.machines) > 1
	return m.Role == "voter" || m.Outgoing || mayVoteElsewhere
}

// recordContacts records the senders of messages. It drops InstallSnapshot messages of peers: the
// node makes that message itself once it has received the body, in receiving.deliver. It also takes
// out the answers to compareClocks.
func (h *Handler) recordContacts(messages []core.Message) {
	last := core.NodeID(0)
	for i := range messages {
		if from := messages[i].From; from != last {
			last = from
			h.recordContact(from)
		}
		if messages[i].Kind == core.MsgSnapshot || h.takeClockReport(&messages[i]) {
			messages[i] = core.Message{}
		}
	}
}

// oldVoterPause is the time between two lines of warnOfOldVoter, in nanoseconds.
const oldVoterPause = 60_000_000_000

// warnOfOldVoter logs the sender of a reply if it lacks core.PeerLevel. For one that also lacks
// core.ServedLevel, see core.UnreadyOldMember.
func (h *Handler) warnOfOldVoter(reply *core.Message) {
	level := reply.FeatureLevel()
	if level < core.ServedLevel || level >= core.PeerLevel || h.now < h.oldWarnAt {
		return
	}
	h.oldWarnAt = h.now + oldVoterPause
	h.config.Log.Error("a voter runs a release that is too old for this one", "voter", reply.From,
		"release", fmt.Sprintf("0.%d", level),
		"next", fmt.Sprintf("upgrade it to 0.%d first; see tidelock cluster why", core.PeerLevel))
}

// recordContact records that a message from a node has arrived. If there is no room, it replaces
// the node that has been silent the longest.
func (h *Handler) recordContact(from core.NodeID) {
	h.reach.heardFrom(from)
	oldest := 0
	for i := range h.contacts {
		if h.contacts[i].node == from {
			h.contacts[i].at = h.now
			return
		}
		if h.contacts[i].at < h.contacts[oldest].at {
			oldest = i
		}
	}
	if len(h.contacts) < maxContacts {
		h.contacts = append(h.contacts, contact{from, h.now})
	} else {
		h.contacts[oldest] = contact{from, h.now}
	}
}

// peers returns the status of the other members of the groups, and of other nodes whose messages
// have arrived.
func (h *Handler) peers(groups []core.GroupStatus, now core.Instant) []core.PeerStatus {
	var peers []core.PeerStatus
	find := func(id core.NodeID) *core.PeerStatus {
		at, found := slices.BinarySearchFunc(peers, id, func(p core.PeerStatus, id core.NodeID) int {
			return cmp.Compare(p.Node, id)
		})
		if !found {
			peers = slices.Insert(peers, at, core.PeerStatus{Node: id, HeardMS: -1})
		}
		return &peers[at]
	}
	for i := range groups {
		for _, m := range groups[i].Members {
			if m.ID != h.config.Engine.Node {
				find(m.ID)
			}
		}
	}
	for _, c := range h.contacts {
		find(c.node).HeardMS = int64(now-c.at) / 1e6
	}
	for _, c := range h.greeted {
		find(c.node).GreetedMS = int64(now-c.at) / 1e6
	}
	if d, ok := core.As[core.Diagnoser](h.transport); ok {
		clip := func(text string) string { return text[:min(len(text), core.MaxTroubleBytes)] }
		for _, t := range d.Troubles() {
			p := find(t.Node)
			p.Error, p.Cause, p.Unresolved = clip(t.Error), clip(t.Cause), clip(t.Unresolved)
		}
	}
	return peers
}

// status returns the status of the disk.
func (d *disk) status(now core.Instant) *core.DiskStatus {
	s := &core.DiskStatus{State: core.DiskOK, MeanMS: d.timing.mean(now) / 1e6}
	if d.busy {
		s.PendingMS = int64(now-d.since) / 1e6
	}
	switch {
	case d.busy && d.next > 0:
		s.State = core.DiskFull
	case d.sick:
		s.State = core.DiskHung
	}
	return s
}
