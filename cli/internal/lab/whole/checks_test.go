package whole

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// flipText flips a bit of a text wherever the files of a node that match a pattern have it.
func (h hosting) flipText(id core.NodeID, pattern, text string) {
	h.t.Helper()
	h.Pass(0)
	flips := 0
	for _, path := range must(filepath.Glob(filepath.Join(h.Host(id).Dir(), pattern))) {
		content, file := must(os.ReadFile(path)), must(os.OpenFile(path, os.O_WRONLY, 0))
		for at := len(content); bytes.Contains(content[:at], []byte(text)); flips++ {
			at = bytes.LastIndex(content[:at], []byte(text))
			must(file.WriteAt([]byte{text[0] ^ 1}, int64(at)))
		}
		h.Check(file.Close())
	}
	if flips == 0 {
		h.t.Fatalf("%s does not have %q", pattern, text)
	}
}

// wantRepairs waits until a node has repaired so many cases of damage, and all that it has found.
func (h hosting) wantRepairs(id core.NodeID, want uint64) {
	h.t.Helper()
	h.Await("the repair", func() error {
		if s := h.Host(id).Status().Files; s.Repaired < want || s.Found != s.Repaired {
			return fmt.Errorf("got %+v, want %d repairs", s, want)
		}
		return nil
	})
}

// mark writes an entry with a text, which changes nothing.
func (h hosting) mark(id core.NodeID, machine, text string) {
	h.t.Helper()
	_, err := h.CallOn(id, machine, "no_such_command", text)
	if _, isAnswered := errors.AsType[*core.Failure](err); !isAnswered {
		h.t.Fatalf("got %v", err)
	}
}

// TestIdleNodeRepairsItsLastEntries, then the snapshots of that repair, and its small files.
func TestIdleNodeRepairsItsLastEntries(t *testing.T) {
	for _, c := range []struct {
		store   string
		nodes   int
		follows bool
	}{
		{"wal", 1, false}, {"wal", 3, true}, {"bbolt", 3, true}, {"bbolt", 3, false},
		{"pebble", 1, false},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			adjust := func(s *server.Config) {
				s.Tick = 50 * time.Millisecond
				if c.store != "wal" {
					s.Store = server.Plugin{Name: c.store}
				}
			}
			withHosting(t, Options{Nodes: c.nodes, Adjust: adjust}, func(t *testing.T, h hosting) {
				h.CreateMachine("a", adder, c.nodes)
				id := h.Host(1).Group().Leader
				if c.follows {
					id = id%3 + 1
				}
				h.add(id, "a", 1)
				h.mark(id, "a", "marker")
				h.mark(id, core.DefaultMachine, "marker")
				h.Pass(12 * time.Second)
				h.flipText(id, c.store+"/*", "marker")
				h.Pass(10 * time.Second)
				h.wantRepairs(id, 1)
				h.flipText(id, "*.json", "format")
				repairs := uint64(4)
				if c.store != "pebble" { // which has needed no snapshot
					h.flipText(id, "snapshots/*", "tidesnap")
					repairs += 2
				}
				h.Pass(10 * time.Second)
				h.wantRepairs(id, repairs-1) // the node may have written incarnation.json meanwhile
				h.Host(id).Kill()
				h.Host(id).Start()
				h.Pass(5 * time.Second)
				h.wantSum("a", 1)
			})
		})
	}
}

func TestLeaderRepairsAnEntryThatAFollowerNeeds(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		leader := h.CreateMachine("a", adder, 3).Leader
		lagging := h.Host(leader%3 + 1)
		lagging.Kill()
		h.Pass(2 * time.Second)
		h.mark(leader, "a", "marker")
		h.add(leader, "a", 1)
		for checks := h.Host(leader).Status().Files.Checks; ; h.Pass(time.Second) {
			if h.Host(leader).Status().Files.Checks > checks {
				break // the next check is 9 s away, and the entries have left the memory
			}
		}
		h.flipText(leader, "wal/*", "marker")
		h.Pass(time.Second) // the leader keeps reading the entry for its probes
		lagging.Start()
		h.Pass(5 * time.Second)
		if s := h.Host(leader).Status().Files; s.Repaired != 1 {
			t.Errorf("got %+v, want one repair", s)
		}
		if g := h.machine(lagging.ID, "a").Status().Groups[0]; g.SnapshotIndex == 0 {
			t.Errorf("got %+v, want the snapshot of the leader", g)
		}
		h.Host(leader).Kill()
		h.Host(leader).Start()
		h.Pass(3 * time.Second)
		h.wantSum("a", 1)
	})
}

func TestWhyHasARunningNodeCheckItsDirectory(t *testing.T) {
	withOperator(t, "", func(o operator) {
		h, why := hosting(o), "cluster why --data "+o.Host(3).Dir()
		h.mark(3, core.DefaultMachine, "marker")
		o.Pass(time.Second)
		o.says("123", why, "nothing is wrong")
		o.says("12", why+" --target 1", "is in use: its node does not answer")
		h.flipText(3, "wal/*", "marker")
		h.flipText(3, "identity.json", "{")
		o.says("123", why, "warning files_repaired: node 3")
		o.answers(o.Host(3).API+"/metrics", "", `tidelock_file_damage_total{event="repaired"} 2`)

		h.mark(3, core.DefaultMachine, "second")
		o.Pass(time.Second)
		o.each((*Host).Kill, 1, 2)
		h.flipText(3, "wal/*", "second")
		o.Pass(2 * time.Second)
		o.says("3", why, "error files_damaged: node 3")
		o.each((*Host).Start, 1, 2)
		h.wantRepairs(3, 3)
	})
}
