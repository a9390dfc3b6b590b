package whole

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	_ "github.com/tidelock-raft/tidelock/persist/bbolt"
	_ "github.com/tidelock-raft/tidelock/persist/pebble"
)

var (
	rotFirst = flag.Uint64("rot.first", 1, "the first seed with damaged disks")
	rotSeeds = flag.Uint64("rot.seeds", 6, "the number of seeds with damaged disks")
)

func TestDamagedDisks(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]map[string]int{"writes": {}, "damage": {}}, map[string]int{}
	for seed := *rotFirst; seed < *rotFirst+*rotSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunRotSeed(t, seed, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if add(judged[v.Rule], v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make rot SEED=%d SEEDS=1", result.Story, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\n", *rotSeeds, *rotFirst,
		rules.Verdict{Judged: injected}.Summary())
	for _, rule := range slices.Sorted(maps.Keys(judged)) {
		fmt.Printf("rule %s: %s\n", rule, rules.Verdict{Judged: judged[rule]}.Summary())
	}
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
		if w.check(err); !strings.Contains(census.Nodes[leader.ID-1].Replicas[0].Replaced, ".wal") {
			w.t.Errorf("the status does not name the damaged file: %+v", census.Nodes[leader.ID-1])
		}
		head, err := w.QueryOn(leader.ID, "m", "head")
		if err != nil || !strings.HasPrefix(fmt.Sprint(head), "30|") {
			w.t.Errorf("got %v, %v, want write 30", head, err)
		}
	})
}
