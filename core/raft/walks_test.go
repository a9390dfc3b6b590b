package raft_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// walker is the state of three replicas after a sequence of steps.
type walker struct {
	*raftscript.Cluster
	lost  int // number of lost disks
	swaps int // number of exchanges with a lost disk
	stops int
}

// step is a possible event. It returns false if it cannot happen now.
type step struct {
	name string
	do   func(*walker) (bool, error)
}

const (
	mostLost  = 1
	mostSwaps = 2
	mostStops = 2

	electionTicks = 2
)

// steps returns all events: a node starts, stops, loses its disk or gets it back, campaigns, has an
// election timeout, proposes a command, or sends its messages to another; or a long time passes.
func steps() []step {
	list := []step{{"a long time passes", (*walker).wait}}
	for id := core.NodeID(1); id <= 3; id++ {
		list = append(list,
			step{fmt.Sprint(id, " starts or stops"), func(x *walker) (bool, error) {
				return x.toggle(x.Node(id))
			}},
			step{fmt.Sprint(id, " loses its disk"), func(x *walker) (bool, error) {
				return x.lose(x.Node(id))
			}},
			step{fmt.Sprint(id, " gets its lost disk back"), func(x *walker) (bool, error) {
				return x.swap(x.Node(id))
			}},
			step{fmt.Sprint(id, " is given a command"), func(x *walker) (bool, error) {
				if n := x.Node(id); leads(n) {
					return true, x.Propose(n, core.EntryCommand, []byte("c"))
				}
				return false, nil
			}},
			step{fmt.Sprint(id, " hears nobody for long"), func(x *walker) (bool, error) {
				n := x.Node(id)
				if n.Raft == nil {
					return false, nil
				}
				for range electionTicks {
					if err := x.Step(n, (*raft.Raft).Tick); err != nil {
						return false, err
					}
				}
				return true, nil
			}},
			step{fmt.Sprint(id, " stands"), func(x *walker) (bool, error) {
				n := x.Node(id)
				if n.Raft == nil || leads(n) {
					return false, nil
				}
				return true, x.Step(n, (*raft.Raft).Campaign)
			}})
		for to := core.NodeID(1); to <= 3; to++ {
			if to != id {
				list = append(list, step{fmt.Sprint(id, " is heard by ", to),
					func(x *walker) (bool, error) { return x.hear(id, to) }})
			}
		}
	}
	return list
}

func leads(n *raftscript.Node) bool { return n.Raft != nil && n.Raft.Role() == raft.Leader }

// begin elects a leader with nodes 1 and 2, before node 3 was ever started.
func begin() (*walker, error) {
	var m core.Membership
	for id := core.NodeID(1); id <= 3; id++ {
		m.Members = append(m.Members, core.Member{ID: id, Role: core.Voter})
	}
	c, err := raftscript.NewCluster(raft.Config{Disk: 1, ElectionTicks: electionTicks}, m, nil)
	if err != nil {
		return nil, err
	}
	x := &walker{Cluster: c}
	if err = x.Crash(x.Node(3), 0); err == nil {
		err = x.Step(x.Node(1), (*raft.Raft).Campaign)
	}
	if err == nil {
		err = x.DeliverAll()
	}
	return x, err
}

func (x *walker) toggle(n *raftscript.Node) (bool, error) {
	if n.Raft == nil {
		return true, x.Restart(n)
	}
	if x.stops == mostStops {
		return false, nil
	}
	x.stops++
	return true, x.Crash(n, n.Writes())
}

// lose replaces the disk of a node by an empty one, unless another disk is empty. Two nodes with
// empty disks could start a new group, which cannot be prevented.
func (x *walker) lose(n *raftscript.Node) (bool, error) {
	if x.lost == mostLost || slices.ContainsFunc(x.Nodes(), (*raftscript.Node).Empty) {
		return false, nil
	}
	x.lost++
	err := x.Crash(n, n.Writes())
	x.Wipe(n)
	return true, err
}

// swap exchanges the disk of a node with the one that it lost.
func (x *walker) swap(n *raftscript.Node) (bool, error) {
	if x.swaps == mostSwaps || n.LostLog() == "" {
		return false, nil
	}
	x.swaps++
	err := x.Crash(n, n.Writes())
	return x.Swap(n), err
}

// hear delivers all messages from one node to another.
func (x *walker) hear(from, to core.NodeID) (bool, error) {
	count := x.Link(from, to)
	for range count {
		if err := x.Deliver(from, to, 0); err != nil {
			return false, err
		}
	}
	return count > 0, nil
}

// wait lets two election timeouts pass while all messages are delivered.
func (x *walker) wait() (bool, error) {
	for range 6 {
		for _, n := range x.Nodes() {
			if err := x.Step(n, (*raft.Raft).Tick); err != nil {
				return false, err
			}
		}
		if err := x.DeliverAll(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// bounded reports whether a state is within the limits of a walk.
func (x *walker) bounded() bool {
	return !slices.ContainsFunc(x.Nodes(), func(n *raftscript.Node) bool {
		return n.Raft != nil && (n.Raft.Term() > 4 || n.Raft.Status().Last > 9)
	})
}

// goesOn starts all replicas, and checks that they can commit an entry. If necessary it calls
// Admit, as an operator would.
func (x *walker) goesOn() error {
	for _, n := range x.Nodes() {
		if err := x.Restart(n); err != nil {
			return err
		}
	}
	for _, told := range []bool{false, true} {
		for _, n := range x.Nodes() {
			for _, other := range x.Nodes() {
				if told && other.Disk() == core.DiskID(16*other.ID+1) {
					if err := x.Admit(n, other); err != nil {
						return err
					}
				}
			}
		}
		for range 30 {
			if _, err := x.wait(); err != nil {
				return err
			}
			isSettled := func(n *raftscript.Node) bool { return n.Raft.Settled() }
			if slices.ContainsFunc(x.Nodes(), isSettled) {
				return nil
			}
		}
	}
	return errors.New("three replicas, of which at most one has lost its disk, cannot elect")
}

// TestWalksOfThreeReplicas takes random steps after two of three replicas have started a group. The
// checker of raftscript checks each step. At the end of a walk the group must be able to continue
// once all replicas are up.
func TestWalksOfThreeReplicas(t *testing.T) {
	all := steps()
	for walk := range 2 * *randomSeeds {
		random := rand.New(rand.NewPCG(walk, 3))
		x, err := begin()
		var taken []string
		for n := 10 + random.IntN(40); n > 0 && err == nil && x.bounded(); n-- {
			var ok bool
			one := all[random.IntN(len(all))]
			if ok, err = one.do(x); ok || err != nil {
				taken = append(taken, one.name)
			}
		}
		if err == nil {
			err = x.goesOn()
		}
		if err != nil {
			t.Fatalf("walk %d: %v after\n%s", walk, err, strings.Join(taken, "\n"))
		}
	}
}
