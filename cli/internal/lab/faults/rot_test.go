package faults

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// TestLeaderRepairsItsDamagedReplicaWhileItRuns lets a follower need an entry that the leader has
// only on its disk.
func TestLeaderRepairsItsDamagedReplicaWhileItRuns(t *testing.T) {
	const note = "a note that only this entry has"
	plan := whole.Plan{Seed: 1, Parts: []whole.Part{{
		Name: "few entries", Causes: []string{"files_repaired"},
		Prepare:   func(w *whole.World) { w.Options.Nodes, w.Options.ApplyDelay = 3, 0 },
		Configure: func(_ *whole.World, c *server.Config) { c.SnapshotEntries = 8 },
	}}}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		leader := w.CreateMachine("m", rules.Script(1), 3).Leader
		follower := leader%3 + 1
		before, _ := disksAtRest(w)
		End(w, "stop the follower", rules.Stopped, follower)
		for i := range 30 {
			_, err := w.CallOn(leader, "m", "write", fmt.Sprint(i), note)
			w.Check(err)
		}
		w.Pass(3 * time.Second)
		End(w, "stop the leader", rules.Stopped, leader)
		Restart(w, leader)
		w.Await("lead again", func() error {
			if w.LeaderOf("m") != leader {
				return errors.New("another node leads")
			}
			return nil
		})
		(&rot{World: w, store: "wal"}).damageEntry(leader, note)
		Restart(w, follower)
		w.Await("repair", func() error {
			if w.Host(leader).Status().Files.Repaired == 0 {
				return errors.New("it has repaired nothing")
			}
			return nil
		})
		if after, _ := disksAtRest(w); after[replica{"m", leader}] != before[replica{"m", leader}] {
			t.Error("the replica was fetched again")
		}
		if s := fmt.Sprint(w.Host(leader).Status().Files); !strings.Contains(s, ".wal") {
			t.Errorf("the status does not name the damaged file: %s", s)
		}
		head, err := w.QueryOn(leader, "m", "head")
		if err != nil || !strings.HasPrefix(fmt.Sprint(head), "30|") {
			t.Errorf("got %v, %v, want write 30", head, err)
		}
	})
	for _, v := range result.Verdicts {
		if err := v.Err(); err != nil {
			t.Errorf("rule %s: %v\n%s", v.Rule, err, result.Story)
		}
	}
}
