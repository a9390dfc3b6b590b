package raft_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// trial is a cluster whose checker ends the test.
type trial struct {
	*raftscript.Cluster
	t     *testing.T
	lines []string
}

// newTrial returns voters with disks, led by node 1, and learners after them.
func newTrial(t *testing.T, voters, learners int, c raft.Config) *trial {
	x := newEmptyTrial(t, voters, learners, c)
	x.do(1, (*raft.Raft).Campaign)
	x.ok(x.DeliverAll())
	x.pass(30)
	return x
}

// newEmptyTrial is newTrial before the first election.
func newEmptyTrial(t *testing.T, voters, learners int, c raft.Config) *trial {
	var m core.Membership
	for id := range voters + learners {
		m.Members = append(m.Members, core.Member{ID: core.NodeID(id + 1), Role: core.Voter})
		if id >= voters {
			m.Members[id].Role = core.Learner
		}
	}
	x := &trial{t: t}
	c.Disk = 1
	cluster, err := raftscript.NewCluster(c, m, func(f string, a ...any) {
		x.lines = append(x.lines, fmt.Sprintf(f, a...))
	})
	x.ok(err)
	x.Cluster = cluster
	return x
}

func (x *trial) ok(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *trial) r(id core.NodeID) *raft.Raft { return x.Node(id).Raft }

func (x *trial) do(id core.NodeID, f func(*raft.Raft)) { x.ok(x.Step(x.Node(id), f)) }

func (x *trial) put(id core.NodeID) { x.ok(x.Propose(x.Node(id), core.EntryCommand, []byte("c"))) }

// pass lets ticks pass at the given nodes, or at all.
func (x *trial) pass(ticks int, ids ...core.NodeID) {
	for range ticks {
		for _, n := range x.Nodes() {
			if len(ids) == 0 || slices.Contains(ids, n.ID) {
				x.do(n.ID, (*raft.Raft).Tick)
			}
		}
		x.ok(x.DeliverAll())
	}
}

func (x *trial) isolate(id core.NodeID, cut bool) {
	for _, n := range x.Nodes() {
		x.Cut(id, n.ID, cut)
		x.Cut(n.ID, id, cut)
	}
}

// take removes the messages of a link, and returns them.
func (x *trial) take(from, to core.NodeID) (all []core.Message) {
	for x.Link(from, to) > 0 {
		all = append(all, x.Flight(from, to, 0))
		x.Drop(from, to, 0)
	}
	return all
}

// give delivers messages that take has returned.
func (x *trial) give(all []core.Message) {
	for _, m := range all {
		x.do(m.To, func(r *raft.Raft) { r.Step(m) })
	}
}

// hear delivers the messages of one link.
func (x *trial) hear(from, to core.NodeID) { x.give(x.take(from, to)) }

// leader returns the leader of the highest term.
func (x *trial) leader() (id core.NodeID) {
	for _, n := range x.Nodes() {
		if !leads(n) {
			continue
		}
		if id == 0 || n.Raft.Term() > x.r(id).Term() {
			id = n.ID
		}
	}
	return id
}

func (x *trial) change(id core.NodeID, edit func([]core.Member) []core.Member) {
	m := x.r(id).Status().Membership
	data, err := m.Enter(edit(slices.Clone(m.Members))).AppendBinary(nil)
	x.ok(err)
	x.ok(x.Propose(x.Node(id), core.EntryMembership, data))
}

func (x *trial) restart(id core.NodeID) {
	x.ok(x.Crash(x.Node(id), 0))
	x.ok(x.Restart(x.Node(id)))
}

// goesOn checks that the nodes apply a new command.
func (x *trial) goesOn(ids ...core.NodeID) {
	x.t.Helper()
	x.pass(300)
	if x.leader() == 0 {
		x.t.Fatal("no leader after 300 ticks")
	}
	x.put(x.leader())
	x.pass(3)
	for _, id := range ids {
		if got, want := x.r(id).Status().Applied, x.r(x.leader()).LastIndex(); got != want {
			x.t.Fatalf("node %d has applied %d of %d", id, got, want)
		}
	}
}
