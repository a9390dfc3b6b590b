package whole

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// settingsTime is the time after which RunSettingsSeed begins no further order.
const settingsTime = 12 * time.Second

// settingsWorld is a world in which an operator changes the settings of machines.
type settingsWorld struct {
	*world
	load *rules.Settings
}

// RunSettingsSeed is RunSeed for cluster upgrade and machine set. The cluster of an odd seed begins
// at the lowest feature level that has machines.
func RunSettingsSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 12))
	w := &settingsWorld{world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 20)}}
	o := Options{
		Nodes: pick(r, 3, 3, 5), Seed: seed, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	level := [...]core.FeatureLevel{core.NewestFeatureLevel(), core.LevelDirectory}[seed%2]
	fmt.Fprintf(&w.story, "seed %d with settings: %d nodes, latency %v, feature level %d\n", seed,
		o.Nodes, o.Latency, level)
	return w.run(t, w.withLimits(o), func(result *Result) {
		w.beginAt(level)
		w.load = rules.StartSettings(rules.Config{Dial: w.Dial, Seed: seed, Dir: w.Dir}, w.truth, level)
		defer w.load.Stop()
		w.workload = w.load.Workload
		w.check(w.load.Create("a", 3, 0))
		if level < core.NewestFeatureLevel() {
			w.check(w.load.Create("b", 1, 0))
			w.upgrade()
		} else {
			w.check(w.load.Create("b", 1, w.limit()))
		}
		for end := time.Now().Add(settingsTime); time.Now().Before(end); {
			w.order(w.drawOrder())
		}
		w.Settle()
		w.load.Stop()
		w.await("copy a", func() error { return w.load.Copy("a", "copy") })
		w.Settle()
		w.Pass(2 * time.Second)
		w.load.Observe(w.look())
		result.Verdicts = w.load.Finish("a", "copy").Check()
	})
}

// beginAt waits for the cluster. For a lower level than the newest, it replaces the cluster by one
// that is restored from a backup of that level.
func (w *world) beginAt(level core.FeatureLevel) {
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
	if level == core.NewestFeatureLevel() {
		return
	}
	var saved, lowered bytes.Buffer
	w.check(w.Host(w.leader()).Backup(context.Background(), &saved))
	in, err := backup.NewReader(&saved, "backup")
	w.check(err)
	meta := in.Meta()
	meta.Snapshot.Membership.Level = level
	out, err := backup.NewWriter(&lowered, meta)
	w.check(err)
	_, err = io.Copy(out, in)
	file := filepath.Join(w.Dir, "lowered.snap")
	w.check(errors.Join(err, out.Close()))
	w.check(os.WriteFile(file, lowered.Bytes(), 0o600))
	w.KillGateway()
	for _, id := range w.ids() {
		w.Host(id).Kill()
	}
	w.Restore(w.ids(), file)
	for _, id := range w.ids() {
		w.Host(id).Start()
	}
	w.StartGateway(w.ids()...)
	w.beginAt(core.NewestFeatureLevel())
}

// upgrade repeats cluster upgrade under faults only until the default machine has the level. The
// others have to follow by themselves.
func (w *settingsWorld) upgrade() {
	w.check(w.load.Copy("a", "early"))
	early := w.load.Run(rules.Order{Machine: "a", MaxSize: new(w.limit())}, patience)
	if early.Err == nil {
		w.check(errors.New("a size limit was set before the upgrade"))
	}
	w.load.Observe(w.look())
	for end := time.Now().Add(4 * patience); !slices.ContainsFunc(
		w.look().Machines[core.DefaultMachine], func(g core.GroupStatus) bool {
			return g.FeatureLevel == core.NewestFeatureLevel() && !g.Upgrading
		}); {
		w.order(rules.Order{})
		if time.Now().After(end) {
			w.check(errors.New("the cluster cannot be upgraded"))
		}
	}
	if w.r.IntN(2) == 0 {
		w.order(rules.Order{})
	}
}

// limit draws a size limit. A machine without one has about 2,900 bytes.
func (w *settingsWorld) limit() int64 { return 1024 + w.r.Int64N(1500) }

func (w *settingsWorld) drawOrder() rules.Order {
	o := rules.Order{Machine: pick(w.r, "a", "b")}
	what := w.r.IntN(5)
	if what <= 2 {
		o.MaxSize = new(pick(w.r, w.limit(), w.limit(), 1024, 0))
	}
	if what >= 2 {
		o.Replicas = pick(w.r, 1, 3, w.options.Nodes)
	}
	return o
}

// order carries out an order. A fault may begin before it or while it runs, and the operator may
// interrupt it.
func (w *settingsWorld) order(o rules.Order) {
	if w.r.IntN(3) == 0 {
		w.strike(draw(w.r.IntN, exactFaults()))
		w.Pass(w.between(0, 2*time.Second))
	}
	limit := pick(w.r, 4*time.Second, 4*time.Second, w.between(0, time.Second)>>w.r.IntN(6))
	done := make(chan rules.Order, 1)
	go func() { done <- w.load.Run(o, limit) }() // ends after limit
	isStruck := w.r.IntN(3) == 0
	if isStruck {
		w.Pass(w.between(0, 300*time.Millisecond) >> w.r.IntN(6))
		w.strike(draw(w.r.IntN, exactFaults()))
	}
	o = <-done
	if !isStruck && !slices.ContainsFunc(w.truth.Nodes, func(n rules.Node) bool {
		return n.State == rules.Hung
	}) {
		o.After = new(w.look())
	}
	w.load.Record(o)
	fmt.Fprintf(&w.story, "%8.3fs  order for %q, %d replicas, limit %s: %.200v\n",
		time.Since(w.start).Seconds(), o.Machine, o.Replicas, directory.Encode(o.MaxSize), o.Err)
	w.Pass(w.between(0, time.Second))
	w.healExact()
	w.Pass(w.between(0, 1500*time.Millisecond))
}

// look returns the open replicas of the nodes that run. None may hang.
func (w *settingsWorld) look() rules.Sight {
	s := rules.Sight{At: time.Now(), Machines: map[string][]core.GroupStatus{}}
	s.IsWhole = len(w.Running()) == len(w.ids())
	for _, id := range w.Running() {
		var census directory.Census
		w.check(w.Ask(id, directory.Request{Verb: directory.Survey, Stale: true}, &census))
		s.Machines[core.DefaultMachine] = append(s.Machines[core.DefaultMachine], w.Host(id).Group())
		for _, r := range census.Nodes[0].Replicas {
			if r.Error == "" {
				s.Machines[r.Name] = append(s.Machines[r.Name], r.GroupStatus)
			}
		}
	}
	return s
}
