package whole

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// replaying is a cluster whose default machine runs Noting.
type replaying struct {
	operator
	programs *Programs
}

func withNoting(t *testing.T, o Options, test func(replaying)) {
	p, adjust := new(Programs), o.Adjust
	o.Script, o.Adjust = Noting, func(c *server.Config) {
		p.Configure(c)
		if adjust != nil {
			adjust(c)
		}
	}
	withHosting(t, o, func(_ *testing.T, h hosting) {
		h.Pass(3 * time.Second)
		test(replaying{operator(h), p})
	})
}

// restart ends all nodes, and starts them with a program. between, if not nil, gets each directory.
func (r replaying) restart(end func(*Host), program Program, between func(*Host)) {
	ids := r.Running()
	for _, id := range ids {
		end(r.Host(id))
	}
	for _, id := range ids {
		if between != nil {
			between(r.Host(id))
		}
		r.programs.Set(id, program)
		r.Host(id).Start()
	}
	r.Pass(3 * time.Second)
}

func (r replaying) wantWords(machine, want string) {
	r.t.Helper()
	for _, id := range r.Running() {
		if got, err := r.QueryOn(id, machine, "words"); got != want || err != nil {
			r.t.Fatalf("%s through node %d: got %q, %v, want %q", machine, id, got, err, want)
		}
	}
}

func (r replaying) wantRefusals(machine string, ids ...core.NodeID) {
	r.t.Helper()
	for _, id := range ids {
		_, read := r.QueryOn(id, machine, "words")
		_, write := r.CallOn(id, machine, "note")
		for _, err := range []error{read, write} {
			if !errors.Is(err, core.ErrQuarantined) || !strings.Contains(err.Error(), "state at index") {
				r.t.Fatalf("%s through node %d: got %v, want the difference", machine, id, err)
			}
		}
	}
}

func TestChangedLibraryStopsTheMachineUntilTheProgramIsBackOrAccepted(t *testing.T) {
	for _, machine := range []string{core.DefaultMachine, "m"} {
		withNoting(t, Options{Nodes: 3}, func(r replaying) {
			r.CreateMachine("m", Noting, 1)
			must(r.CallOn(1, machine, "note"))
			r.Pass(time.Second)
			for range 2 { // the digest outlasts a run with the changed program
				r.restart((*Host).Kill, ChangedLibrary, nil)
				r.wantRefusals(machine, 1, 2, 3)
			}
			r.says("123", "cluster why", "tidelock accept-replay DIR --on-machine "+machine)
			r.says("123", "call note --timeout 1s --on-machine "+machine, "another state at index")
			r.restart((*Host).Stop, WithLibrary, nil)
			r.wantWords(machine, " right")
			r.says("123", "cluster why", "nothing is wrong")
			r.restart((*Host).Stop, ChangedLibrary, func(h *Host) {
				must(datadir.AcceptReplay(h.Dir(), ""))
			})
			r.wantWords(machine, " wrong")
		})
	}
}

// TestLastWriteIsCompared: the group is never idle for a second, and has fewer than 256 entries.
func TestLastWriteIsCompared(t *testing.T) {
	kill := func(h *Host) { h.cluster.Pass(300 * time.Millisecond); h.Kill() }
	for _, end := range []func(*Host){kill, (*Host).Stop} {
		withNoting(t, Options{Nodes: 1}, func(r replaying) {
			must(r.CallOn(1, core.DefaultMachine, "nothing"))
			must(r.CallOn(1, core.DefaultMachine, "note"))
			r.restart(end, ChangedLibrary, nil)
			r.wantRefusals(core.DefaultMachine, 1)
		})
	}
	withNoting(t, Options{Nodes: 3}, func(r replaying) {
		must(r.CallOn(1, core.DefaultMachine, "nothing"))
		must(r.CallOn(1, core.DefaultMachine, "note"))
		for range 50 {
			must(r.CallOn(1, core.DefaultMachine, "nothing"))
			r.Pass(40 * time.Millisecond)
		}
		r.restart((*Host).Kill, ChangedLibrary, nil)
		r.wantRefusals(core.DefaultMachine, 1, 2, 3)
	})
}

func TestDifferingReplayTakesNoSnapshotAndAnswersNoStaleRead(t *testing.T) {
	entries := 0
	o := Options{Nodes: 1, ApplyDelay: 20 * time.Millisecond, Adjust: func(c *server.Config) {
		c.SnapshotEntries = entries
	}}
	withNoting(t, o, func(r replaying) {
		for range 300 {
			must(r.CallOn(1, core.DefaultMachine, "note"))
		}
		h := r.Host(1)
		h.Stop()
		entries = 1
		r.programs.Set(1, ChangedLibrary)
		h.Start()
		for range 100 {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Millisecond)
			reply, err := h.Do(ctx, core.Request{Kind: core.RequestQuery, Level: core.Stale})
			cancel()
			if reply.Index != 0 {
				t.Fatalf("a read was answered at index %d: %v", reply.Index, err)
			}
			r.Pass(time.Millisecond)
		}
		r.Pass(5 * time.Second)
		if files, _ := os.ReadDir(nodedir.Snapshots(h.Dir())); len(files) > 0 {
			t.Errorf("got the snapshots %v", files)
		}
		r.restart((*Host).Stop, WithLibrary, nil)
		r.wantWords(core.DefaultMachine, strings.Repeat(" right", 300))
	})
}

func TestNodeWithoutDigestsIsNotElectedByThoseThatDiffer(t *testing.T) {
	withNoting(t, Options{Nodes: 3}, func(r replaying) {
		must(r.CallOn(1, core.DefaultMachine, "note"))
		r.Pass(time.Second)
		r.restart((*Host).Kill, ChangedLibrary, func(h *Host) {
			if h.ID == 3 {
				r.Check(os.WriteFile(filepath.Join(h.Dir(), nodedir.DigestsName), []byte("{"), 0o600))
			}
		})
		r.Pass(5 * time.Second)
		if g := r.Host(3).Group(); g.Leader != 0 || g.Replay != nil {
			t.Errorf("got %+v", g)
		}
		r.wantRefusals(core.DefaultMachine, 1, 2)
	})
}

func TestResyncAndRejoinDiscardTheDigest(t *testing.T) {
	withNoting(t, Options{Nodes: 3}, func(r replaying) {
		must(r.CallOn(1, core.DefaultMachine, "note"))
		r.Pass(time.Second)
		h := r.Host(3)
		r.programs.replace(h, ChangedLibrary)
		r.says("123", "cluster why", "the replay on node 3 gives another state")
		h.Stop()
		must(datadir.Rejoin(h.Dir(), nil))
		h.Start()
		if g := h.Group(); g.Replay != nil {
			t.Errorf("after a rejoin: got %+v", g.Replay)
		}
		r.programs.replace(h, WithLibrary)
		r.programs.replace(h, ChangedLibrary)
		if g := h.Group(); g.Replay == nil {
			t.Fatalf("got %+v, want a difference", g)
		}
		r.says("123", "cluster resync 3", "OK")
		r.programs.replace(h, ChangedLibrary)
		r.wantWords(core.DefaultMachine, " right")
	})
}
