package raftscript

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Group is the group that every Cluster replicates.
const Group core.GroupID = 1

// Cluster is a set of nodes and the messages between them. Each method returns after the nodes have
// processed all the output of their replicas. An error means that a safety property was violated.
type Cluster struct {
	nodes   []*Node
	links   []*link // ascending by from, to
	bodies  map[core.Position]machine
	held    []packet
	checker checker
	print   func(format string, args ...any)
}

// link is the connection from one node to another.
type link struct {
	from, to core.NodeID
	cut      bool
	queue    []packet
}

// packet is a message in transit. hash is the hash of its entries when it was sent, to detect
// changes.
type packet struct {
	message core.Message
	hash    uint64
}

// NewCluster starts a node for each member. The limits in config apply to all nodes. Each event is
// reported to print as one line, unless it is nil.
func NewCluster(
	config raft.Config, members core.Membership, print func(format string, args ...any),
) (*Cluster, error) {
	c := &Cluster{bodies: map[core.Position]machine{}, print: print}
	if print == nil {
		c.print = func(string, ...any) {}
	}
	c.checker.init()
	for _, m := range members.Members {
		if err := c.Add(config, m.ID, members); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Add starts another node, whose log is empty and whose membership is members. If config names a
// disk, each node gets its own disk ID: 16 times its ID plus 1, and the next number each time it is
// wiped.
func (c *Cluster) Add(config raft.Config, id core.NodeID, members core.Membership) error {
	config.ID, config.Group = id, Group
	if config.Disk != 0 {
		config.Disk = core.DiskID(16*id + 1)
	}
	n := &Node{ID: id, c: c, config: config, first: members, disk: NewDisk(members)}
	n.auto.write, n.auto.apply = true, true
	for _, other := range c.nodes {
		c.links = append(c.links, &link{from: id, to: other.ID}, &link{from: other.ID, to: id})
	}
	slices.SortFunc(c.links, func(a, b *link) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
	c.nodes = append(c.nodes, n)
	return n.start()
}

// Nodes returns the nodes in ascending order of ID.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Node returns the node with this ID, or nil.
func (c *Cluster) Node(id core.NodeID) *Node {
	for _, n := range c.nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Link returns the number of messages in transit from one node to another.
func (c *Cluster) Link(from, to core.NodeID) int { return len(c.link(from, to).queue) }

// link returns the connection between two nodes, or an unconnected one if a node does not exist.
func (c *Cluster) link(from, to core.NodeID) *link {
	for _, l := range c.links {
		if l.from == from && l.to == to {
			return l
		}
	}
	return &link{from: from, to: to}
}

// send sends a message. It is lost if the receiver does not exist or the link is cut.
func (c *Cluster) send(n *Node, m core.Message) error {
	c.print("%d: send %s", n.ID, describe(m))
	if err := c.checker.send(n, m); err != nil {
		return err
	}
	if l := c.link(m.From, m.To); !l.cut {
		l.queue = append(l.queue, packet{m, hashEntries(m.Entries)})
	}
	return nil
}

// Step calls do with the replica of a node that is up, and processes the output.
func (c *Cluster) Step(n *Node, do func(*raft.Raft)) error {
	if n.Raft == nil {
		return nil
	}
	do(n.Raft)
	return n.settle()
}

// Deliver delivers message i of a link. It is lost if the receiver is down.
func (c *Cluster) Deliver(from, to core.NodeID, i int) error {
	l := c.link(from, to)
	f := l.queue[i]
	l.queue = slices.Delete(l.queue, i, i+1)
	if hashEntries(f.message.Entries) != f.hash {
		return fmt.Errorf("entries of %v were overwritten", f.message)
	}
	n := c.Node(to)
	return c.Step(n, func(r *raft.Raft) { r.Step(f.message) })
}

// Drop removes message i of a link.
func (c *Cluster) Drop(from, to core.NodeID, i int) {
	l := c.link(from, to)
	l.queue = slices.Delete(l.queue, i, i+1)
}

// Double appends a copy of message i to the link.
func (c *Cluster) Double(from, to core.NodeID, i int) {
	l := c.link(from, to)
	l.queue = append(l.queue, l.queue[i])
}

// TakeOver sends a MsgTimeoutNow from one node to another, in the term of the sender.
func (c *Cluster) TakeOver(from, to core.NodeID) {
	if n, l := c.Node(from), c.link(from, to); n.Raft != nil && !l.cut {
		l.queue = append(l.queue, packet{core.Message{
			Kind: core.MsgTimeoutNow, Group: Group, From: from, To: to, Term: n.Raft.Term(),
		}, hashEntries(nil)})
	}
}

// Rebuild calls raft.Raft.Rebuild on node to. If node from leads, it sends its newest snapshot.
func (c *Cluster) Rebuild(from, to core.NodeID) error {
	leader, n, l := c.Node(from), c.Node(to), c.link(from, to)
	if leader.Raft == nil || leader.Raft.Role() != raft.Leader || l.cut {
		return nil
	}
	if s := leader.Raft.Snapshot(); s.Index > 0 {
		l.queue = append(l.queue, packet{core.Message{
			Kind: core.MsgSnapshot, Group: Group, From: from, To: to, Term: leader.Raft.Term(),
			Snapshot: s,
		}, hashEntries(nil)})
	}
	return c.Step(n, func(r *raft.Raft) { r.Rebuild(true) })
}

// Cut cuts or restores a link in one direction. Messages in transit on a cut link are lost.
func (c *Cluster) Cut(from, to core.NodeID, cut bool) {
	l := c.link(from, to)
	l.cut = cut
	if cut {
		l.queue = nil
	}
}

// maxDeliveries limits DeliverAll, in case the nodes never stop sending.
const maxDeliveries = 20000

// DeliverAll delivers messages, link by link, until none is in transit.
func (c *Cluster) DeliverAll() error {
	for range maxDeliveries {
		busy := slices.IndexFunc(c.links, func(l *link) bool { return len(l.queue) > 0 })
		if busy < 0 {
			return nil
		}
		if err := c.Deliver(c.links[busy].from, c.links[busy].to, 0); err != nil {
			return err
		}
	}
	return fmt.Errorf("nodes are still sending after %d messages", maxDeliveries)
}

// Propose proposes entries on a node.
func (c *Cluster) Propose(n *Node, kind core.EntryKind, data ...[]byte) error {
	var entries []core.Entry
	for _, d := range data {
		entries = append(entries, core.Entry{Kind: kind, Data: d})
	}
	var err error
	if broken := c.Step(n, func(r *raft.Raft) { err = r.Propose(entries) }); broken != nil {
		return broken
	}
	if err != nil {
		c.print("%d: %v", n.ID, err)
	}
	return nil
}

// HandOver starts a leadership transfer to a node or, with zero, to the one that the leader
// chooses.
func (c *Cluster) HandOver(n *Node, to core.NodeID) error {
	var err error
	if broken := c.Step(n, func(r *raft.Raft) { err = r.Transfer(to) }); broken != nil {
		return broken
	}
	if err != nil {
		c.print("%d: %v", n.ID, err)
	}
	return nil
}

// Read requests a read index on a node.
func (c *Cluster) Read(n *Node, token uint64) error {
	var err error
	c.checker.readStarted(token)
	if broken := c.Step(n, func(r *raft.Raft) { err = r.Read(token) }); broken != nil {
		return broken
	}
	if err != nil {
		c.print("%d: read %d: %v", n.ID, token, err)
	}
	return nil
}

// Wrote makes the oldest pending write of a node durable. It returns false if there is none.
func (c *Cluster) Wrote(n *Node) (bool, error) {
	if n.Raft == nil || len(n.writes) == 0 {
		return false, nil
	}
	if err := n.wrote(); err != nil {
		return false, err
	}
	return true, n.settle()
}

// Apply applies the oldest pending work of a node's machine. It returns false if there is none.
func (c *Cluster) Apply(n *Node) (bool, error) {
	if n.Raft == nil || len(n.applyQueue) == 0 {
		return false, nil
	}
	if err := n.apply(); err != nil {
		return false, err
	}
	return true, n.settle()
}

// Snapshot takes a snapshot on a node and compacts the log, except for the last keep entries before
// it.
func (c *Cluster) Snapshot(n *Node, keep core.Index) error {
	if n.Raft == nil {
		return nil
	}
	if err := n.snapshot(n.machine.applied - min(keep, n.machine.applied)); err != nil {
		c.print("%d: %v", n.ID, err)
		return n.Raft.Err()
	}
	return n.settle()
}

// Auto sets whether writes of a node become durable, and entries are applied, immediately.
func (n *Node) Auto(write, apply bool) { n.auto.write, n.auto.apply = write, apply }

// Writes returns the number of pending writes.
func (n *Node) Writes() int { return len(n.writes) }

// Crash stops a node. The first lucky pending writes still become durable.
func (c *Cluster) Crash(n *Node, lucky int) error {
	if n.Raft == nil {
		return nil
	}
	return n.crash(lucky)
}

// Wipe replaces the disk of a node that is down by an empty one.
func (c *Cluster) Wipe(n *Node) {
	if n.config.Disk != 0 {
		n.lostDisks = append(n.lostDisks, lostDisk{n.config.Disk, n.disk})
		n.config.Disk = core.DiskID(16*n.ID+1) + core.DiskID(len(n.lostDisks))
	}
	n.disk = NewDisk(n.first)
}

// Swap exchanges the disk of a node that is down with the one that it lost last. It returns false
// if it has lost none.
func (c *Cluster) Swap(n *Node) bool {
	if len(n.lostDisks) == 0 {
		return false
	}
	last := &n.lostDisks[len(n.lostDisks)-1]
	*last, n.config.Disk, n.disk = lostDisk{n.config.Disk, n.disk}, last.id, last.disk
	return true
}

// NameDisk gives the disk of a node an ID from its next start on, as an upgrade from an earlier
// version does.
func (c *Cluster) NameDisk(n *Node) { n.config.Disk = core.DiskID(16*n.ID + 1) }

// Admit calls raft.Raft.Admit on node n for the current disk of another node.
func (c *Cluster) Admit(n, other *Node) error {
	c.checker.admitted[other.config.Disk] = true
	var err error
	if broken := c.Step(n, func(r *raft.Raft) {
		err = r.Admit(other.ID, other.config.Disk)
	}); broken != nil {
		return broken
	}
	if err != nil {
		c.print("%d: %v", n.ID, err)
	}
	return nil
}

// Upgrade makes a leader propose a placed membership with the disks that answer it.
func (c *Cluster) Upgrade(n *Node) error {
	if n.Raft == nil {
		return nil
	}
	s := n.Raft.Status()
	next := s.Membership.Place(func(m core.Member) core.DiskID {
		i := slices.IndexFunc(s.Peers, func(p raft.Peer) bool { return p.ID == m.ID })
		return s.Peers[i].Disk
	})
	data, err := next.AppendBinary(nil)
	if err != nil {
		return err
	}
	return c.Propose(n, core.EntryMembership, data)
}

// Restart starts a node from its disk.
func (c *Cluster) Restart(n *Node) error {
	if n.Raft != nil {
		return nil
	}
	c.checker.restarted(n)
	return n.start()
}

// Show prints the status of a node.
func (c *Cluster) Show(n *Node) { n.printStatus() }

// Flight returns message i of a link.
func (c *Cluster) Flight(from, to core.NodeID, i int) core.Message {
	return c.link(from, to).queue[i].message
}
