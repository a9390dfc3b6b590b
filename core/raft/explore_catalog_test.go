package raft_test

import (
	"crypto/sha256"
	"fmt"
	"reflect"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file numbers the messages and node states of the explorer, and memoizes the transitions of
// a node. A replica cannot be copied, so it is rebuilt from the events since its last start.

// nodeStateID and messageID are indexes of nodeCatalog.states and .messages. Zero means none.
type (
	nodeStateID int32
	messageID   int32
)

// nodeState has the way to a state of a node, and what the checks need to know of it.
type nodeState struct {
	boot   *bootState // the node has just started with this; nil: event has happened in parent
	parent nodeStateID
	event  nodeEvent

	disk              core.DiskID
	role              raft.Role
	term, durableTerm core.Term
	members           *core.Membership

	log, durableLog, lostLog logID // lostLog is on the lost disk
	committed, machine       logID

	isWriting, isSettled, isBarred bool
}

// transition is the result of an event in a state of a node.
type transition struct {
	next  nodeStateID
	sent  []messageID
	reads []raft.ReadState
	err   error
}

type transitionKey struct {
	from  nodeStateID
	event nodeEvent
}

// nodeCatalog holds all that a search has found out about single nodes.
type nodeCatalog struct {
	*search
	first       core.Membership
	logs        *logTree
	states      []nodeState
	stateIDs    map[[sha256.Size]byte]nodeStateID
	messages    []core.Message
	messageIDs  map[string]messageID
	memberships map[string]*core.Membership // shared by states, to save memory
	transitions map[transitionKey]*transition

	output raft.Output // reused
	buf    []byte      // reused
}

func newNodeCatalog(s *search) *nodeCatalog {
	return &nodeCatalog{
		search: s, first: s.firstMembership(), logs: newLogTree(),
		states: make([]nodeState, 1), stateIDs: map[[sha256.Size]byte]nodeStateID{},
		messages: make([]core.Message, 1), messageIDs: map[string]messageID{},
		memberships: map[string]*core.Membership{}, transitions: map[transitionKey]*transition{},
	}
}

func (c *nodeCatalog) emptyDisk(id core.DiskID) diskImage {
	return diskImage{logs: c.logs, id: id, snapshot: &core.SnapshotMeta{Membership: c.first}}
}

// emptyNode returns the state of a node after its first start.
func (c *nodeCatalog) emptyNode(id core.NodeID) nodeStateID {
	b := bootState{id: id, incarnation: 1, durable: c.emptyDisk(firstDiskID(id))}
	n := startNode(c, b)
	n.settle()
	return c.stateID(n, nodeState{boot: &b})
}

// after returns the result of an event in a state.
func (c *nodeCatalog) after(from nodeStateID, e nodeEvent) *transition {
	key := transitionKey{from, e}
	t := c.transitions[key]
	if t == nil {
		t = c.compute(from, e)
		c.transitions[key] = t
	}
	return t
}

// compute runs the real replica. It turns a panic into an error, which is reported with its trace.
func (c *nodeCatalog) compute(from nodeStateID, e nodeEvent) (t *transition) {
	defer func() {
		if p := recover(); p != nil {
			t = &transition{next: from, err: fmt.Errorf("panic: %v", p)}
		}
	}()
	n := c.rebuild(from)
	n.handle(e)
	if err := n.check(); err != nil {
		return &transition{next: from, err: err}
	}
	way := nodeState{boot: n.restartedWith, parent: from, event: e}
	t = &transition{next: c.stateID(n, way), reads: n.reads}
	for i := range n.sent {
		t.sent = append(t.sent, c.messageID(&n.sent[i]))
	}
	return t
}

func (c *nodeCatalog) rebuild(id nodeStateID) *liveNode {
	s := &c.states[id]
	if s.boot != nil {
		n := startNode(c, *s.boot)
		n.settle()
		return n
	}
	n := c.rebuild(s.parent)
	n.handle(s.event)
	return n
}

// stateID returns the ID of the state of n. If the state is new, s has the way to it.
func (c *nodeCatalog) stateID(n *liveNode, s nodeState) nodeStateID {
	c.buf = n.appendState(c.buf[:0])
	key := sha256.Sum256(c.buf)
	if id := c.stateIDs[key]; id != 0 {
		return id
	}
	status := n.raft.Status()
	s.disk, s.role, s.members = n.durable.id, n.raft.ActualRole(), c.share(status.Membership)
	s.term, s.durableTerm = status.Term, n.durable.hard.Term
	s.log, s.durableLog = n.view.log, n.durable.log
	if n.lostDisk != nil {
		s.lostLog = n.lostDisk.log
	}
	s.committed, s.machine = c.logs.upTo(s.log, status.Commit), n.machine
	s.isWriting, s.isSettled, s.isBarred = len(n.pending) > 0, status.Settled, n.isBarred
	id := nodeStateID(len(c.states))
	c.stateIDs[key], c.states = id, append(c.states, s)
	return id
}

func (c *nodeCatalog) messageID(m *core.Message) messageID {
	c.buf = raft.AppendValue(c.buf[:0], reflect.ValueOf(m))
	id := c.messageIDs[string(c.buf)]
	if id == 0 {
		id = messageID(len(c.messages))
		c.messageIDs[string(c.buf)], c.messages = id, append(c.messages, *m)
	}
	return id
}

func (c *nodeCatalog) share(m core.Membership) *core.Membership {
	c.buf = raft.AppendValue(c.buf[:0], reflect.ValueOf(m))
	if c.memberships[string(c.buf)] == nil {
		c.memberships[string(c.buf)] = new(m)
	}
	return c.memberships[string(c.buf)]
}

// delivery returns the index of the node that receives a message, and the event there.
func (c *nodeCatalog) delivery(m messageID) (int, nodeEvent) {
	return int(c.messages[m].To - 1), evDeliver.with(int(m))
}
