package whole

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// changeMembers changes the members of the cluster through the first node that runs.
func (h hosting) changeMembers(force bool, step core.ChangeStep) error {
	data := directory.Encode(core.Change{Steps: []core.ChangeStep{step}, Force: force})
	_, err := h.Host(h.Running()[0]).Do(h.limit(), core.Request{Kind: core.RequestChange, Data: data})
	return err
}

// join adds a node to the cluster.
func (h hosting) join(id core.NodeID) {
	h.t.Helper()
	host := h.Host(id)
	host.Peers, host.Join = h.Running(), true
	host.Start()
	h.Check(h.changeMembers(false,
		core.ChangeStep{Op: core.ChangeAdd, Node: id, Addr: core.Addr(host.PeerAddr())}))
}

// steer sends a request about moves, and waits for them.
func (h hosting) steer(verb directory.Verb, id core.NodeID) {
	h.t.Helper()
	h.Check(h.Ask(h.Running()[0], directory.Request{Verb: verb, Node: id}, nil))
	h.Settle()
}

// keepAdding adds to a machine through every node that runs. stop returns the number of
// commands, all of which have to succeed, and the longest time that one took.
func (h hosting) keepAdding(machine string) (stop func() (int, time.Duration)) {
	var writers sync.WaitGroup
	var isStopped atomic.Bool
	var mu sync.Mutex
	var took []time.Duration
	for _, id := range h.Running() {
		n, ctx := h.machine(id, machine), h.limit()
		writers.Go(func() { // ended by stop
			for ; !isStopped.Load(); <-time.After(20 * time.Millisecond) {
				began := time.Now()
				if _, err := callOnce(ctx, n, "add", 1); err != nil {
					h.t.Errorf("add on %s through node %d: %v", machine, id, err)
					return
				}
				mu.Lock()
				took = append(took, time.Since(began))
				mu.Unlock()
			}
		})
	}
	return func() (int, time.Duration) {
		isStopped.Store(true)
		writers.Wait()
		return len(took), slices.Max(append(took, 0))
	}
}

func TestReplicaMovesAwayAndBack(t *testing.T) {
	for _, c := range []struct {
		nodes, replicas int
		away, back      string
	}{{4, 3, "2:a 3:a 4:a", "1:a 2:a 3:a"}, {2, 1, "2:a", "1:a"}} {
		small := func(c *server.Config) { c.SnapshotEntries = 64 }
		withHosting(t, Options{Nodes: c.nodes, Adjust: small}, func(t *testing.T, h hosting) {
			h.CreateMachine("a", adder, c.replicas)
			stop := h.keepAdding("a")
			h.Pass(time.Second)
			h.steer(directory.Drain, 1)
			away := h.holdings()
			h.steer(directory.Cancel, 1)
			h.steer(directory.Drain, core.NodeID(c.nodes))
			sum, longest := stop()
			if back := h.holdings(); away != c.away || back != c.back || longest >= time.Second {
				t.Errorf("got %q, then %q, and a pause of %v", away, back, longest)
			}
			h.wantSum("a", sum)
		})
	}
}

func TestNodeWithALostDiskGetsItsReplicasBack(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 0)
		h.add(1, "a", 1)
		for sum, id := range []core.NodeID{1, 2, 3} {
			h.Host(id).Kill()
			h.Host(id).LoseDisk()
			h.Pass(2 * time.Second)
			h.Host(id).Start()
			h.add(id, "a", sum+2)
			h.Pass(10 * time.Second)
			if g := h.machine(id, "a").Status().Groups[0]; g.Role == "relay" {
				t.Fatalf("node %d does not use its replica: %+v", id, g)
			}
		}
		h.wantSum("a", 4)
	})
}

func TestDrainToADeadNodeIsCancelled(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 0)
		h.Await("a leader on another node", func() error {
			_, err := h.Host(1).Do(h.limit(),
				core.Request{Kind: core.RequestTransfer, Data: []byte(`{"to":2}`)})
			return err
		})
		h.Host(4).Kill()
		h.Check(h.Ask(2, directory.Request{Verb: directory.Drain, Node: 1}, nil))
		h.Pass(10 * time.Second)
		if g := h.Directory().Groups[0]; !g.IsMoving() {
			t.Fatalf("got %s, want a move", directory.Encode(g))
		}
		h.add(1, "a", 1)
		h.Check(h.Ask(2, directory.Request{Verb: directory.Cancel, Node: 1}, nil))
		h.Pass(2 * time.Second)
		h.Host(4).Start()
		h.Settle()
		h.wantHoldings("1:a 2:a 3:a")
		h.wantSum("a", 1)
	})
}

func TestDeadNodeWithReplicasIsRemovedWithoutForce(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 0)
		h.add(1, "a", 1)
		h.Pass(2 * time.Second)
		remove := core.ChangeStep{Op: core.ChangeRemove, Node: 1}
		h.wantRefusal(h.changeMembers(false, remove), "unsafe", "node 1 has replicas of a")
		h.Host(1).Kill()
		h.Pass(2 * time.Second)
		other := core.ChangeStep{Op: core.ChangeRemove, Node: 2}
		h.wantRefusal(h.changeMembers(true, other), "unsafe", "machine a would stop")
		h.Check(h.changeMembers(false, remove))
		h.Pass(time.Second)
		h.Settle()
		h.wantHoldings("2:a 3:a 4:a")
		h.wantSum("a", 1)
	})
}

func TestRemovedNodeServesNoMachine(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		id := h.CreateMachine("a", adder, 1).Replicas[0]
		h.add(id, "a", 1)
		remove := core.ChangeStep{Op: core.ChangeRemove, Node: id}
		h.wantRefusal(h.changeMembers(true, remove), "invalid", "machine a would lose its majority")
		h.Host(id).Kill()
		h.Await("remove", func() error { return h.changeMembers(true, remove) })
		h.Host(id).Start()
		h.Await("hear of the removal", func() error {
			if s := h.Host(id).Status(); s.Groups[0].Role != "removed" {
				return fmt.Errorf("the role is %s", s.Groups[0].Role)
			}
			return nil
		})
		h.Pass(time.Second)
		if got, err := h.CallOn(id, "a", "add", 1); err == nil {
			t.Errorf("a command at the removed node: got %v, want an error", got)
		}
	})
}

func TestSixthNodeIsALearnerAndGetsReplicas(t *testing.T) {
	zoned := func(c *server.Config) { c.Zone = fmt.Sprint("z", c.ID%3) }
	withHosting(t, Options{Nodes: 4, Adjust: zoned}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 0)
		h.CreateMachine("b", adder, 0)
		h.add(1, "a", 1)
		for _, id := range []core.NodeID{5, 6} {
			h.join(id)
			h.Pass(2 * time.Second)
		}
		var roles []string
		for _, m := range h.Host(1).Group().Members {
			roles = append(roles, m.Role)
		}
		if got := fmt.Sprint(roles[4:], h.Host(5).Status().Zone); got != "[voter learner]z2" {
			t.Errorf("got %s", got)
		}
		h.add(6, "a", 2)
		h.steer(directory.Rebalance, 0)
		if got := h.holdings(); len(got) != len("1:a 2:a 3:a 4:b 5:b 6:b") {
			t.Errorf("got %s, want one replica on each node", got)
		}
		h.wantSum("a", 2)
		h.wantSum("b", 0)
	})
}

func TestNodeAnswersALeaderThatHasMovedWhileItWasDown(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		h.Pass(3 * time.Second)
		moved, absent := h.Host(1), h.Host(5)
		absent.Stop()
		moved.Stop()
		moved.Moves++
		h.Await("change the address", func() error {
			if string(h.Host(2).Group().Members[0].Addr) == moved.PeerAddr() {
				return nil
			}
			step := core.ChangeStep{Op: core.ChangeAddress, Node: 1, Addr: core.Addr(moved.PeerAddr())}
			return h.changeMembers(true, step)
		})
		moved.Peers, absent.Peers = nil, nil
		moved.Start()
		h.Await("lead", func() error {
			if moved.Group().Role == "leader" {
				return nil
			}
			_, err := moved.Do(h.limit(),
				core.Request{Kind: core.RequestTransfer, Data: []byte(`{"to":1}`)})
			return fmt.Errorf("another node leads: %v", err)
		})
		absent.Start()
		h.Await("catch up", func() error {
			if g := moved.Group(); g.Members[4].Match != g.LastIndex {
				return fmt.Errorf("the leader has the member %+v", g.Members[4])
			}
			return nil
		})
	})
}
