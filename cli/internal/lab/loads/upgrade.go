package loads

import (
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// upgrader runs cluster upgrade, and follows the feature levels of the machines of all loads.
type upgrader struct {
	judge   *rules.Judge
	first   core.FeatureLevel // of the cluster
	isAsked bool              // the command has run
	isDone  bool              // it has succeeded
}

func upgrade() []whole.Part {
	u := new(upgrader)
	return []whole.Part{{
		Name: "upgrade", Kind: whole.Command, Odds: 14, Requires: []string{"old-level"},
		Needs: []whole.Trait{whole.Kept}, Start: u.start, Cure: func(w *whole.World) { u.look(w) },
		Strikes: []whole.Strike{{Name: "cluster upgrade", Weight: 30, Begin: u.run}},
	}}
}

func (u *upgrader) start(w *whole.World) whole.Load {
	u.judge = w.Judge("feature levels", "No machine is ahead of the cluster's feature level, and "+
		"each follows it by itself. An upgrade succeeds only once all have.")
	u.first = w.Look().Level(core.DefaultMachine)
	u.look(w)
	return whole.Load{Finish: func() []rules.Verdict {
		u.finish(w)
		return nil
	}}
}

// run declines once the cluster has the level, except sometimes: the machines have to follow by
// themselves.
func (u *upgrader) run(w *whole.World) bool {
	before, newest := u.look(w), core.NewestFeatureLevel()
	if u.isDone || before.Level(core.DefaultMachine) == newest && w.Rand.IntN(4) > 0 {
		return false
	}
	u.isAsked = true
	w.Tell("cluster upgrade")
	isDisturbed, err := interruptible(w, "cluster", "upgrade", "--wait", "1s")
	after := u.look(w)
	if u.isDone = err == nil; !u.isDone || isDisturbed || after.Unseen > 0 {
		return true
	}
	for _, name := range slices.Sorted(maps.Keys(after.Machines)) {
		if before.Machines[name] != nil {
			u.judge.Holds("upgraded machines", after.Level(name) == newest,
				"the upgrade has succeeded, and %s is at level %d", name, after.Level(name))
		}
	}
	return true
}

// look checks that no replica is ahead of the cluster.
func (u *upgrader) look(w *whole.World) rules.Sight {
	s, most := w.Look(), u.first
	if u.isAsked {
		// Levels only rise, so the second look bounds the first. A node that it misses may be ahead.
		later := w.Look()
		for _, g := range later.Machines[core.DefaultMachine] {
			most = max(most, g.FeatureLevel)
		}
		if later.Down+later.Unseen > 0 {
			return s
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Machines)) {
		for _, g := range s.Machines[name] {
			u.judge.Holds("replicas", g.FeatureLevel <= most,
				"%s is at level %d, and the cluster at level %d", name, g.FeatureLevel, most)
		}
	}
	return s
}

// finish upgrades the cluster if no strike has, and checks that all replicas have followed.
func (u *upgrader) finish(w *whole.World) {
	newest := core.NewestFeatureLevel()
	if u.look(w).Level(core.DefaultMachine) < newest {
		w.Must("cluster upgrade --wait 4s")
	}
	w.Rest()
	w.Pass(2 * time.Second)
	s := w.Look()
	for _, name := range slices.Sorted(maps.Keys(s.Machines)) {
		for _, g := range s.Machines[name] {
			u.judge.Holds("replicas in the end", g.FeatureLevel == newest, "%s stays at level %d", name,
				g.FeatureLevel)
		}
	}
}
