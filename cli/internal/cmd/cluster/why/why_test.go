package why

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/change"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/e2e"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// follower returns a follower.
func follower(leader core.NodeID) core.NodeID { return leader%3 + 1 }

func TestHealthyClusterHasNoFindings(t *testing.T) {
	s := startCluster(t, nil)
	s.leader()
	s.write(3)
	e2e.Eventually(t, "health", func() bool {
		r, code := s.why()
		return code == exit.OK && r.Healthy && r.Headline == "3 voters, tolerates 1 failure"
	})
}

func TestNoQuorum(t *testing.T) {
	s := startCluster(t, nil)
	s.leader()
	s.stopNode(2)
	s.stopNode(3)
	s.found("no_quorum", "tidelock recover DIR --plan", 2, 3)
	s.found("down", "start node 3 as before", 3)
}

// TestLateVoterIsAdmitted starts node 3 for the first time after the first leader was lost.
func TestLateVoterIsAdmitted(t *testing.T) {
	s := newCluster(t, nil)
	s.nodes[0].start(t)
	s.nodes[1].start(t)
	lost := s.leader()
	s.write(1)
	s.drop(lost, func(*core.Message) bool { return true }) // it cannot transfer leadership
	s.stopNode(lost)
	s.nodes[2].start(t)
	s.found("not_counted", "tidelock cluster admit 3", 3)
	if out, code := s.run(change.NewAdmit, "admit", "3"); code != exit.OK {
		t.Fatalf("got code %d: %s", code, out)
	}
	s.write(1)
	if r, _ := s.why(); r.Headline != "3 voters, 2 answer, tolerates 0 failures" {
		t.Errorf("got %+v", r)
	}
}

func TestOneWayPartition(t *testing.T) {
	s := startCluster(t, nil)
	leader := s.leader()
	other := follower(leader)
	s.drop(other, func(m *core.Message) bool { return m.To == leader })
	f := s.found("one_way", "transport faulty needs", min(leader, other), max(leader, other))
	if want := "what node " + string(rune('0'+other)) + " sends"; !strings.HasPrefix(f.Text, want) {
		t.Errorf("got %q, want %q", f.Text, want)
	}
}

func TestPartitionedLeader(t *testing.T) {
	s := startCluster(t, nil)
	old := s.leader()
	for id := core.NodeID(1); id <= 3; id++ {
		s.drop(id, func(m *core.Message) bool { return m.From == old || m.To == old })
	}
	e2e.Eventually(t, "a partition of the old leader from the new", func() bool {
		r, code := s.why()
		for _, f := range r.Findings {
			if f.Cause == "partition" && code == exit.Unhealthy {
				return f.Nodes[0] == old || f.Nodes[1] == old
			}
		}
		return false
	})
}

func TestFullDisk(t *testing.T) {
	s := startCluster(t, nil)
	target := follower(s.leader())
	s.nodes[target-1].faults.full.Store(true)
	s.write(1)
	s.found("disk_full", "df -h", target)
	s.nodes[target-1].faults.full.Store(false)
}

func TestHungDisk(t *testing.T) {
	s := startCluster(t, nil)
	target := follower(s.leader())
	s.nodes[target-1].faults.delay.Store(int64(5 * time.Second))
	s.write(1)
	s.found("disk_hung", "iostat", target)
}

func TestSlowDisk(t *testing.T) {
	s := startCluster(t, nil)
	leader := s.leader()
	s.nodes[leader-1].faults.delay.Store(int64(400 * time.Millisecond))
	s.write(16)
	s.found("disk_slow", "tidelock cluster transfer --plan", leader)
}

func TestLaggingFollower(t *testing.T) {
	s := startCluster(t, nil)
	leader := s.leader()
	behind := follower(leader)
	s.drop(leader, func(m *core.Message) bool { return m.To == behind && len(m.Entries) > 0 })
	s.write(1200)
	s.found("lagging", "tidelock cluster resync", behind)
}

func TestQuarantinedReplica(t *testing.T) {
	s := startCluster(t, nil)
	wrong := follower(s.leader())
	s.nodes[wrong-1].faults.skew.Store(7)
	s.write(1)
	s.found("quarantined", "tidelock cluster resync", wrong)
}

func TestVersionSkew(t *testing.T) {
	s := startCluster(t, func(c *server.Config) {
		if c.ID == 2 {
			c.Version = "2"
		}
	})
	s.leader()
	f := s.found("version_skew", "one node at a time", 1, 2, 3)
	if len(f.Evidence) != 2 || f.Evidence[1] != "2: node 2" {
		t.Errorf("got %q", f.Evidence)
	}
}

func TestWrongCluster(t *testing.T) {
	s := startCluster(t, func(c *server.Config) {
		if c.ID == 3 {
			c.Cluster = "another"
		}
	})
	s.leader()
	s.found("wrong_cluster", "--cluster NAME", 3)
}

func TestClockJump(t *testing.T) {
	s := startCluster(t, func(c *server.Config) {
		if c.ID == 2 {
			c.Clock = wrongClock(time.Hour)
		}
	})
	s.leader()
	f := s.found("clock_skew", "timedatectl", 2)
	if !strings.Contains(f.Text, "h0m") && !strings.Contains(f.Text, "59m") {
		t.Errorf("got %q", f.Text)
	}
}

func TestLearnerIsNotPromoted(t *testing.T) {
	s := startCluster(t, nil)
	s.leader()
	change, err := json.Marshal(core.Change{Steps: []core.ChangeStep{
		{Op: core.ChangeAdd, Node: 4, Addr: "127.0.0.1:1"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, "the node to be added", func() bool {
		request := client.Request{Kind: core.RequestChange, Data: change}
		_, err := s.dial().Do(t.Context(), request)
		return err == nil
	})
	e2e.Eventually(t, "why it does not come", func() bool {
		f := s.found("not_promoted", "--id 4 --join 1=127.0.0.1:", 4)
		return strings.Contains(strings.Join(f.Evidence, "\n"), "refused")
	})
}

func TestScriptMismatch(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"odd", "even"} {
		text := "local n = state.value(\"n\", 0)\nreturn { name = \"" + name + "\", version = 1, " +
			"commands = { add = function() n:set(n:get() + 1) end }, " +
			"queries = { get = function() return n:get() end } }\n"
		if err := os.WriteFile(filepath.Join(dir, name+".lua"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := startCluster(t, func(c *server.Config) {
		path := filepath.Join(dir, map[bool]string{true: "even", false: "odd"}[c.ID == 3]+".lua")
		c.Machine = server.Plugin{Name: "lua", Options: map[string]string{"script": path}}
		c.Priority = map[core.NodeID]int{3: 9}[c.ID] // the odd one does not install its script
	})
	s.found("script_mismatch", "tidelock script push FILE", 3)
}

func TestDamagedNode(t *testing.T) {
	s := startCluster(t, func(c *server.Config) { c.Store.Name = "wal" })
	s.leader()
	c := s.dial()
	for i := range 100 {
		command := fmt.Appendf(nil, "command number %d", i)
		if _, err := c.Do(t.Context(), client.Request{Data: command}); err != nil {
			t.Fatal(err)
		}
	}
	e2e.Eventually(t, "the writes on node 3", func() bool {
		status, err := s.dial().Status(t.Context(), s.nodes[2].config.APIListen)
		return err == nil && status.Groups[0].AppliedIndex >= 100
	})
	a := s.stopNode(3)
	segments, err := filepath.Glob(filepath.Join(a.config.Dir, "wal", "*.wal"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	content, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	content[bytes.Index(content, []byte("command number 50"))] ^= 1
	if err := os.WriteFile(segments[0], content, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), e2e.Patience)
	defer cancel()
	if err := server.Run(ctx, a.config); !errors.Is(err, core.ErrCorrupt) {
		t.Fatalf("got %v, want damage", err)
	}
	r, code := s.why("--data", a.config.Dir)
	if code != exit.Unhealthy || len(r.Findings) == 0 || r.Findings[0].Cause != "damaged" ||
		!strings.Contains(r.Findings[0].Evidence[0], filepath.Base(segments[0])) ||
		!strings.Contains(strings.Join(r.Findings[0].Next, "\n"), "tidelock cluster remove 3") {
		t.Errorf("got %d %+v", code, r.Findings)
	}
	if r, _ := s.why("--data", s.nodes[0].config.Dir); len(r.Findings) > 0 &&
		r.Findings[0].Cause == "damaged" {
		t.Errorf("a healthy directory: got %+v", r.Findings[0])
	}
}
