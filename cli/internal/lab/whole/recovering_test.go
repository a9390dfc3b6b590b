package whole

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/recover"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// recover runs cluster recover for a machine at a node, and returns what it prints.
func (h hosting) recover(id core.NodeID, machine, flags string) (string, error) {
	var out strings.Builder
	env := connect.Env{
		Streams: program.Streams{Out: &out, Err: &out},
		Connect: func(c client.Config) (connect.Client, error) {
			c.Dial, c.Seed = h.Dial, 1
			return connect.Dial(c)
		},
	}
	line := fmt.Sprintf("recover --endpoints %s --on-machine %s %s", h.Host(id).API, machine, flags)
	if program.Run(h.t.Context(), env.Streams, recover.New(env), strings.Fields(line)) != exit.OK {
		return "", errors.New(out.String())
	}
	return out.String(), nil
}

// plan waits until a machine can be recovered, and returns the flags that confirm the plan.
func (h hosting) plan(id core.NodeID, machine string) (flags string) {
	h.t.Helper()
	h.Await("plan", func() error {
		text, err := h.recover(id, machine, "--plan")
		flags = regexp.MustCompile(`(--destroyed \S+ )?--confirm \S+`).FindString(text)
		return err
	})
	return flags
}

// recoverCluster recovers all machines from nodes that are stopped.
func (h hosting) recoverCluster(survivors ...core.NodeID) {
	var r datadir.RecoverRequest
	for _, id := range survivors {
		r.Paths = append(r.Paths, h.Host(id).Dir())
	}
	r.Confirm = must(datadir.Recover(r)).Confirm
	must(datadir.Recover(r))
}

func TestMachineIsRecoveredAfterTwoOfFiveNodesAreDestroyed(t *testing.T) {
	often := func(c *server.Config) { c.SnapshotEntries = 16 }
	withHosting(t, Options{Nodes: 5, Adjust: often}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		other := h.outside(a)[0]
		for i := range 40 {
			h.add(other, "a", i+1)
		}
		_, err := h.recover(other, "a", "--plan")
		h.wantFailure(err, "has a leader")
		survivor := must(h.Host(a.Leader).Machine(t.Context(), "a"))
		h.Await("a snapshot", func() error {
			if survivor.Status().Groups[0].SnapshotIndex == 0 {
				return errors.New("there is none")
			}
			return nil
		})
		for _, id := range a.Replicas {
			if id != a.Leader {
				h.Host(id).Kill()
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := survivor.Call(ctx, "add", 1); err == nil { // it is only in the survivor's log
			t.Fatal("a write without a majority was acknowledged")
		}
		flags := h.plan(other, "a")
		_, err = h.recover(other, "a", flags+"0")
		h.wantFailure(err, "does not match the current plan")
		_, err = h.recover(other, "a", flags[strings.Index(flags, "--confirm"):])
		h.wantFailure(err, "--destroyed must name")
		_, err = h.recover(other, "a", "--replicas 5 --plan")
		h.wantFailure(err, "cannot be placed")
		if text, err := h.recover(other, "a", flags); !strings.Contains(text, "OK recovered") {
			t.Fatalf("got %s, %v", text, err)
		}
		next := h.Directory().Find("a", directory.Ready)
		if next.History.After != a.History.ID || !slices.Equal(next.Replicas, h.Running()) {
			t.Errorf("got %+v after %+v", next, a)
		}
		h.Pass(time.Second) // all nodes learn of it
		h.add(other, "a", 42)
		h.wantSum("a", 42)
	})
}

func TestRecoveryOfTheClusterKeepsOtherMachines(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		h.add(1, "a", 1)
		for _, id := range h.Running() {
			h.Host(id).Kill()
		}
		survivors := a.Replicas[:2] // a majority of the machine, and not of the cluster
		h.recoverCluster(survivors...)
		start := survivors[0]
		for _, id := range survivors {
			h.Host(id).Start()
		}
		h.add(start, "a", 2)
		h.wantSum("a", 2)
		if h.Directory().Find("a", directory.Ready).History.After != a.History.ID {
			t.Errorf("got %s, want a history after %+v", directory.Encode(h.Directory()), a.History)
		}
	})
}

func TestPlanListsTheMachinesThatNoSurvivorHas(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 3)
		survivor := h.outside(h.CreateMachine("solo", adder, 1))[0]
		h.Settle()
		for _, id := range h.Running() {
			h.Host(id).Kill()
		}
		plan := must(datadir.Recover(datadir.RecoverRequest{Paths: []string{h.Host(survivor).Dir()}}))
		if !slices.Equal(plan.Missing, []string{"solo"}) {
			t.Errorf("got %v", plan.Missing)
		}
	})
}

// cutLog removes the entries of the default group after an index, at a node that is stopped.
func (h hosting) cutLog(id core.NodeID, last core.Index) {
	env := plugins.Env{
		Node: id, Cluster: core.ClusterIDOf(h.name), Dir: filepath.Join(h.Host(id).Dir(), "wal"),
	}
	store := must(plugins.OpenStore("wal", env, map[string]string{"segment": SegmentBytes}))
	u := core.Update{Group: core.DefaultGroup, Hard: must(store.State(core.DefaultGroup)).Hard}
	u.Hard.Commit, u.Entries = last, must(store.Entries(nil, u.Group, last, last+1, 1))
	h.Check(errors.Join(store.Write([]core.Update{u}), store.Close()))
}

func TestClusterThatIsRecoveredToAnOlderStateDeletesNothing(t *testing.T) {
	withHosting(t, Options{Nodes: 1}, func(t *testing.T, h hosting) {
		h.CreateMachine("early", adder, 1)
		older := h.Host(1).Group().CommitIndex
		late := h.CreateMachine("late", adder, 1)
		h.add(1, "early", 1)
		h.add(1, "late", 1)
		h.Host(1).Stop()
		h.cutLog(1, older)
		h.recoverCluster(1)
		h.Host(1).Start()

		h.add(1, "early", 2)
		h.Settle()
		h.Pass(10 * time.Second)
		var census directory.Census
		h.Check(h.Ask(1, directory.Request{Verb: directory.Survey}, &census))
		isLate := func(r directory.Replica) bool { return r.Group == late.ID && r.LastIndex > 1 }
		if census.Directory.Group(late.ID) != nil ||
			!slices.ContainsFunc(census.Nodes[0].Replicas, isLate) {
			t.Errorf("got %s, want a replica that the directory does not know", directory.Encode(census))
		}
	})
}

func TestLostEndOfALogIsNoticedWhileTheDefaultMachineIsIdle(t *testing.T) {
	var config server.Config // of the node that was started last
	remember := func(c *server.Config) { config = *c }
	withHosting(t, Options{Nodes: 3, Adjust: remember}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 3)
		h.add(1, "a", 1)
		h.Pass(2 * time.Second)
		third, older := h.Host(3), filepath.Join(h.Dir, "older")
		h.Check(os.CopyFS(older, os.DirFS(filepath.Join(third.Dir(), "wal"))))
		h.add(1, "a", 2)
		h.Pass(2 * time.Second)
		third.Kill()
		log := filepath.Join(third.Dir(), "wal")
		h.Check(errors.Join(os.RemoveAll(log), os.Rename(older, log)))
		config.Dir = third.Dir()
		_, err := server.Start(t.Context(), config)
		h.wantFailure(err, "the log of group")
		if !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("got %v, want damage", err)
		}
		if done := must(datadir.Rejoin(third.Dir(), nil)); !slices.Equal(done.Kept, []string{"a"}) {
			t.Errorf("got %+v", done)
		}
		third.Start()
		h.Pass(5 * time.Second)
		h.Host(1).Kill() // now the vote of node 3 is needed
		h.Pass(5 * time.Second)
		h.add(3, "a", 3)
	})
}

func TestDroppedMachineIsNoLostLogAndAMissingSnapshotIsReplaced(t *testing.T) {
	often := func(c *server.Config) { c.SnapshotEntries = 16 }
	withHosting(t, Options{Nodes: 1, Adjust: often}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 1)
		for i := range 40 {
			h.add(1, "a", i+1)
		}
		h.Pass(5 * time.Second)
		snapshots := h.filesOf(1, fmt.Sprintf("snapshots/*%x*", uint64(a.ID)))
		h.Check(os.Remove(snapshots[len(snapshots)-1]))
		h.Pass(2 * time.Second)
		h.add(1, "a", 41)
		h.CreateMachine("b", adder, 1)
		h.Pass(5 * time.Second)
		h.Check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: "b"}, nil))
		h.Settle()
		h.Host(1).Kill()
		h.Host(1).Start()
		h.wantSum("a", 41)
	})
}

func TestRequestThatWaitsDuringARecoveryGetsRestored(t *testing.T) {
	withFleet(t, 5, nil, func(t *testing.T, f *fleet) {
		h := hosting{f.Cluster}
		a := h.CreateMachine("a", adder, 3)
		other := h.outside(a)[0]
		h.Host(a.Replicas[1]).Kill()
		h.Host(a.Replicas[2]).Kill()
		flags := h.plan(other, "a")
		var waiting sync.WaitGroup
		for _, id := range []core.NodeID{other, a.Replicas[0]} {
			waiting.Go(func() {
				f.wantAnswer("POST", f.api(id)+"/v1/machines/a/commands/add?n=1",
					`503 {"error":"restored"`, "Raft-Timeout", "30s")
			})
		}
		h.Pass(100 * time.Millisecond)
		must(h.recover(other, "a", flags))
		waiting.Wait()
	})
}

func TestForcedRemovalsOneByOneLeaveNoRunningMajorityOutside(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		a, o := h.CreateMachine("a", adder, 3), operator(h)
		others, cut := append(h.outside(a), a.Replicas[2]), a.Replicas[:2]
		for _, id := range cut {
			o.sever(id, others...)
		}
		h.Pass(10 * time.Second)
		o.says("12345", fmt.Sprint("cluster remove --force ", cut[0]), "OK")
		h.Pass(3 * time.Second)
		o.says("12345", fmt.Sprint("cluster remove --force ", cut[1]), "not_lost")
	})
}

func TestRecoveryRefusesALostNodeThatTheClientReaches(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		a, o := h.CreateMachine("a", adder, 3), operator(h)
		others, cut := append(h.outside(a), a.Replicas[2]), a.Replicas[:2]
		for _, id := range cut {
			o.sever(id, others...)
		}
		h.Pass(10 * time.Second)
		h.add(cut[0], "a", 1)
		_, err := h.recover(others[2], "a", "--plan")
		h.wantFailure(err, "leader_known")
		o.says(fmt.Sprint(others[2]), fmt.Sprint("cluster remove --force ", cut[0], cut[1]), "not_lost")

		h.Host(cut[0]).Kill()
		h.Pass(5 * time.Second)
		_, err = h.recover(others[2], "a", "--plan")
		h.wantFailure(err, "not_lost")

		h.Host(cut[1]).Kill()
		flags := h.plan(others[2], "a")
		h.Host(cut[1]).Start()
		h.Pass(5 * time.Second)
		_, err = h.recover(others[2], "a", flags)
		h.wantFailure(err, "not_lost")
		h.Host(cut[1]).Kill()
		_, err = h.recover(others[2], "a", flags) // the refusal has changed nothing
		h.Check(err)
	})
}
