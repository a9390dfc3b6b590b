package whole

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	_ "github.com/tidelock-raft/tidelock/persist/bbolt"
	_ "github.com/tidelock-raft/tidelock/persist/pebble"
)

func TestDamagedDisks(t *testing.T) {
	runSeeds(t, "rot", 6, RunRotSeed)
}

// TestLeaderReplacesItsDamagedReplicaWhileItRuns lets a follower need an entry that the leader has
// only on its disk.
func TestLeaderReplacesItsDamagedReplicaWhileItRuns(t *testing.T) {
	const note = "a note that only this entry has"
	w := &rotWorld{world: &world{r: rand.New(rand.NewPCG(1, 1)), snapshots: 8}, store: "wal"}
	w.log.reset()
	o := Options{Nodes: 3, Seed: 1, Latency: time.Millisecond, Adjust: w.adjust}
	w.run(t, o, func(*Result) {
		for _, id := range w.ids() {
			w.awaitVoter(id)
		}
		g := w.CreateMachine("m", rules.Script(1), 3)
		w.groups = append(w.groups, g)
		before, err := w.awaitHealth()
		w.check(err)
		leader, follower := w.Host(g.Leader), w.Host(g.Leader%3+1)
		follower.Stop()
		for i := range 30 {
			_, err := w.CallOn(leader.ID, "m", "write", fmt.Sprint(i), note)
			w.check(err)
		}
		w.Pass(3 * time.Second)
		leader.Stop()
		leader.Start()
		w.await("lead again", func() error {
			census, err := w.census()
			if err == nil && census.Nodes[leader.ID-1].Replicas[0].Role != "leader" {
				err = errors.New("another node leads")
			}
			return err
		})
		w.spoilEntry(leader.ID, note)
		follower.Start()
		damaged := rules.Replica{Machine: "m", Node: leader.ID}
		w.await("repair", func() error {
			if after, err := w.health(); err != nil || after[damaged] == before[damaged] {
				return errors.Join(errors.New("it has no new disk"), err)
			}
			return nil
		})
		census, err := w.census()
		w.check(err)
		if !strings.Contains(census.Nodes[leader.ID-1].Replicas[0].Replaced, ".wal") {
			w.t.Errorf("the status does not name the damaged file: %+v", census.Nodes[leader.ID-1])
		}
		head, err := w.QueryOn(leader.ID, "m", "head")
		if err != nil || !strings.HasPrefix(fmt.Sprint(head), "30|") {
			w.t.Errorf("got %v, %v, want write 30", head, err)
		}
	})
}
