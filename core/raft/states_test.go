package raft_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

var mostStates = flag.Int("states", 500, "how many states of three replicas to look at")

// explored is the state of three replicas after a sequence of steps. Replicas cannot be copied, so
// each state is reached by repeating its steps.
type explored struct {
	*raftscript.Cluster
	lost  int // number of lost disks
	swaps int // number of exchanges with a lost disk
	stops int
}

// step is a possible event. It returns false if it cannot happen now.
type step struct {
	name string
	do   func(*explored) (bool, error)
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
	list := []step{{"a long time passes", (*explored).wait}}
	for id := core.NodeID(1); id <= 3; id++ {
		list = append(list,
			step{fmt.Sprint(id, " starts or stops"), func(x *explored) (bool, error) {
				return x.toggle(x.Node(id))
			}},
			step{fmt.Sprint(id, " loses its disk"), func(x *explored) (bool, error) {
				return x.lose(x.Node(id))
			}},
			step{fmt.Sprint(id, " gets its lost disk back"), func(x *explored) (bool, error) {
				return x.swap(x.Node(id))
			}},
			step{fmt.Sprint(id, " is given a command"), func(x *explored) (bool, error) {
				if n := x.Node(id); leads(n) {
					return true, x.Propose(n, core.EntryCommand, []byte("c"))
				}
				return false, nil
			}},
			step{fmt.Sprint(id, " hears nobody for long"), func(x *explored) (bool, error) {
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
			step{fmt.Sprint(id, " stands"), func(x *explored) (bool, error) {
				n := x.Node(id)
				if n.Raft == nil || leads(n) {
					return false, nil
				}
				return true, x.Step(n, (*raft.Raft).Campaign)
			}})
		for to := core.NodeID(1); to <= 3; to++ {
			if to != id {
				list = append(list, step{fmt.Sprint(id, " is heard by ", to),
					func(x *explored) (bool, error) { return x.hear(id, to) }})
			}
		}
	}
	return list
}

func leads(n *raftscript.Node) bool { return n.Raft != nil && n.Raft.Role() == raft.Leader }

// begin elects a leader with nodes 1 and 2, before node 3 was ever started.
func begin() (*explored, error) {
	var m core.Membership
	for id := core.NodeID(1); id <= 3; id++ {
		m.Members = append(m.Members, core.Member{ID: id, Role: core.Voter})
	}
	c, err := raftscript.NewCluster(raft.Config{Disk: 1, ElectionTicks: electionTicks}, m, nil)
	if err != nil {
		return nil, err
	}
	x := &explored{Cluster: c}
	if err = x.Crash(x.Node(3), 0); err == nil {
		err = x.Step(x.Node(1), (*raft.Raft).Campaign)
	}
	if err == nil {
		err = x.DeliverAll()
	}
	return x, err
}

func (x *explored) toggle(n *raftscript.Node) (bool, error) {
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
func (x *explored) lose(n *raftscript.Node) (bool, error) {
	if x.lost == mostLost || slices.ContainsFunc(x.Nodes(), (*raftscript.Node).Empty) {
		return false, nil
	}
	x.lost++
	err := x.Crash(n, n.Writes())
	x.Wipe(n)
	return true, err
}

// swap exchanges the disk of a node with the one that it lost.
func (x *explored) swap(n *raftscript.Node) (bool, error) {
	if x.swaps == mostSwaps || n.LostLog() == "" {
		return false, nil
	}
	x.swaps++
	err := x.Crash(n, n.Writes())
	return x.Swap(n), err
}

// hear delivers all messages from one node to another.
func (x *explored) hear(from, to core.NodeID) (bool, error) {
	count := x.Link(from, to)
	for range count {
		if err := x.Deliver(from, to, 0); err != nil {
			return false, err
		}
	}
	return count > 0, nil
}

// wait lets two election timeouts pass while all messages are delivered.
func (x *explored) wait() (bool, error) {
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

// key returns a string that is equal for states with the same future.
func (x *explored) key() string {
	var b strings.Builder
	fmt.Fprint(&b, x.lost, x.swaps, x.stops)
	for _, n := range x.Nodes() {
		fmt.Fprint(&b, "\n", n.Disk(), n.Log(), n.LostLog())
		if n.Raft != nil {
			fmt.Fprint(&b, n.Raft.Essence())
		}
		for _, to := range x.Nodes() {
			for i := range x.Link(n.ID, to.ID) {
				m := x.Flight(n.ID, to.ID, i)
				m.Round = 0
				fmt.Fprint(&b, m.String())
			}
		}
	}
	return b.String()
}

// bounded reports whether a state is within the limits of the search.
func (x *explored) bounded() bool {
	return !slices.ContainsFunc(x.Nodes(), func(n *raftscript.Node) bool {
		return n.Raft != nil && (n.Raft.Term() > 4 || n.Raft.Status().Last > 9)
	})
}

// goesOn starts all replicas, and checks that they can commit an entry. If necessary it calls
// Admit, as an operator would.
func (x *explored) goesOn() error {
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
		for range 10 {
			if _, err := x.wait(); err != nil {
				return err
			}
			if slices.ContainsFunc(x.Nodes(), func(n *raftscript.Node) bool { return n.Raft.Settled() }) {
				return nil
			}
		}
	}
	return errors.New("three replicas, of which at most one has lost its disk, cannot elect")
}

// follow performs the steps of a path, and reports whether the last one was possible.
func follow(all []step, path []byte) (x *explored, ok bool, err error) {
	if x, err = begin(); err != nil {
		return x, false, err
	}
	ok = true
	for _, i := range path {
		if ok, err = all[i].do(x); err != nil || !ok {
			return x, ok, err
		}
	}
	return x, ok, nil
}

// TestStatesOfThreeReplicas searches the states that three replicas can reach within some steps,
// after two of them have started a group. In each state the checker of raftscript looks for two
// leaders in one term, for leaders without a committed entry, and for different committed entries.
// From each state the group must be able to continue once all replicas are up.
func TestStatesOfThreeReplicas(t *testing.T) {
	all := steps()
	seen, paths := map[string]bool{}, [][]byte{nil}
	report := func(path []byte, err error) {
		for _, i := range path {
			t.Log(all[i].name)
		}
		t.Fatal(err)
	}
	for len(paths) > 0 && len(seen) < *mostStates {
		path := paths[0]
		paths = paths[1:]
		for i := range all {
			next := append(slices.Clone(path), byte(i))
			x, ok, err := follow(all, next)
			if err != nil {
				report(next, err)
			}
			if !ok || !x.bounded() || seen[x.key()] {
				continue
			}
			seen[x.key()] = true
			paths = append(paths, next)
			if err := x.goesOn(); err != nil {
				report(next, err)
			}
		}
	}
	t.Logf("%d states, up to %d steps", len(seen), len(paths[len(paths)-1]))
}

// TestWalksOfThreeReplicas takes longer random paths, and checks the state at the end of each.
func TestWalksOfThreeReplicas(t *testing.T) {
	all := steps()
	for walk := range 2 * *randomSeeds {
		random := rand.New(rand.NewPCG(walk, 3))
		x, _, err := follow(all, nil)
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
