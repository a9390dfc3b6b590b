package whole

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// savingTime is the time after which no further fault begins in RunSavingSeed.
const savingTime = 12 * time.Second

// savingWorld is a world with several machines, which loses all disks in the end.
type savingWorld struct {
	*world
	fleet *rules.Fleet
}

// RunSavingSeed is RunSeed for backups of the whole cluster. An operator saves it under faults,
// while machines are created and dropped. Then all disks are lost, and the cluster is restored from
// one of those files or from the scheduled backups.
func RunSavingSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 6))
	w := &savingWorld{world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 20)}}
	o := Options{
		Nodes: pick(r, 3, 3, 5), Seed: seed, Script: rules.Script(1), Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	hasAccess := r.IntN(2) == 0
	if seed%2 == 0 {
		w.backups = tempDir(t)
	}
	fmt.Fprintf(&w.story, "seed %d with backups of the cluster: %d nodes, latency %v, access control "+
		"%t, scheduled backups %t\n", seed, o.Nodes, o.Latency, hasAccess, w.backups != "")
	return w.run(t, w.withLimits(o), func(result *Result) {
		for _, id := range w.ids() {
			w.awaitVoter(id)
		}
		var err error
		w.fleet, err = rules.StartFleet(rules.Config{
			Dial: w.Dial, Seed: seed, Dir: w.Dir, Access: hasAccess,
		}, w.truth)
		w.check(err)
		defer w.fleet.Stop()
		w.workload = w.fleet.Workload
		w.populate()
		restore := w.loseAll(w.saveUnderFaults())
		result.Verdicts = []rules.Verdict{w.fleet.Finish(restore).Check()}
	})
}

// populate creates machines, one of them under a name that was used before.
func (w *savingWorld) populate() {
	for _, name := range []string{"m1", "m2", "m3"} {
		w.check(w.fleet.Create(name, pick(w.r, 1, 3, w.options.Nodes)))
	}
	w.Pass(w.between(0, backupEvery))
	w.check(w.fleet.Drop("m1"))
	w.check(w.fleet.Create("m1", pick(w.r, 1, 3)))
}

// saveUnderFaults returns the backup to restore.
func (w *savingWorld) saveUnderFaults() rules.ClusterBackup {
	w.fleet.StartOperators()
	for end := time.Now().Add(savingTime); time.Now().Before(end); {
		for range 1 + w.r.IntN(2) {
			w.strike(draw(w.r.IntN, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
				return f.name == "step a clock" || f.name == "end the gateway"
			})))
			w.Pass(w.between(0, 4*time.Second) >> w.r.IntN(3))
		}
		w.heal()
		w.Pass(w.between(0, 3*time.Second))
	}
	saves, err := w.fleet.StopOperators()
	w.check(err)
	if w.backups == "" {
		return pick(w.r, saves...)
	}
	w.Pass(rules.SettleTime)
	b := rules.ClusterBackup{File: "file://" + filepath.Join(w.backups, w.name), Fresh: time.Now()}
	w.Pass(2*backupEvery + w.between(0, backupEvery))
	// The newest backup of the default machine may know of neither change.
	w.check(w.fleet.Create("m4", 3))
	w.check(w.fleet.Drop("m2"))
	w.Pass(time.Millisecond)
	b.Begin = time.Now()
	w.Pass(backupEvery / 2)
	b.End = time.Now()
	return b
}

// loseAll destroys all nodes, and restores them and the machines as tidelock restore says.
func (w *savingWorld) loseAll(from rules.ClusterBackup) rules.ClusterRestore {
	r := rules.ClusterRestore{From: from}
	var err error
	r.UsersBefore, err = w.fleet.Users()
	w.check(err)
	w.faults["lose all disks"]++
	ending(rules.Killed, everyone)(w.world, "lose all disks", w.ids())
	w.fleet.Stop()
	said := w.Restore(w.ids(), from.File)
	w.healBut(true)
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
	next := regexp.MustCompile(`raft-client (machine restore --all .*)`).FindStringSubmatch(said)
	restore := func(limit time.Duration) error {
		if next == nil {
			return nil // the checker reports the machines that are missing
		}
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		_, err := w.fleet.Operate(ctx, strings.Fields(strings.ReplaceAll(next[1], "'", ""))...)
		return err
	}
	w.faults["interrupt the restore"]++
	_ = restore(w.between(0, time.Second) >> w.r.IntN(5))
	w.check(restore(patience))
	r.At = time.Now()
	r.UsersAfter, err = w.fleet.Users()
	w.check(err)
	r.Found, err = w.fleet.Machines()
	w.check(err)
	w.check(w.fleet.WriteToAll(r.Found))
	w.check(restore(patience))
	r.Again, err = w.fleet.Machines()
	w.check(err)
	return r
}
