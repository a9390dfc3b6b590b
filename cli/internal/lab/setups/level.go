package setups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// oldLevel begins with data below core.ServedLevel, which the nodes raise under faults. The default
// machine is kv.
func oldLevel() whole.Part {
	r := new(raise)
	return whole.Part{
		Name: "old-level", Odds: 20, Needs: []whole.Trait{whole.WAL},
		Causes: []string{"not_upgraded"}, Claims: []string{whole.DefaultMachine}, Start: r.start,
	}
}

const (
	raiseCounter = "raised"
	firstCount   = 1000 // in the old data
	raiseFaults  = 12   // at most; they end when a node has committed the level
)

// raise is a client that increments a counter during the raise.
type raise struct {
	judge        *rules.Judge
	dead         []core.NodeID // down until the others serve
	acked, tried int64
}

func (r *raise) start(w *whole.World) whole.Load {
	r.judge = w.Judge("upgrades", "Old data takes no command before the raise of its feature level. "+
		"A majority raises it by itself, and loses no write. Every machine follows.")
	_, err := w.CallOn(w.LeaderOf(core.DefaultMachine), core.DefaultMachine, "incr", raiseCounter,
		firstCount)
	w.Check(err)
	level := core.ServedLevel - 1
	level -= core.FeatureLevel(w.Rand.IntN(int(core.ServedLevel - core.LevelDirectory)))
	restoreAt(w, level)

	ids := w.Shuffled()
	if w.Site == nil { // with discovery, only one node has the data
		r.dead = ids[:w.Rand.IntN((len(ids)+1)/2)]
	}
	w.Note("start on data of level %d, without the nodes %v", level, r.dead)
	live := ids[len(r.dead):]
	for _, id := range live {
		w.Host(id).Start()
		w.Pass(w.Between(0, 300*time.Millisecond))
	}
	for n := 0; n < raiseFaults && !isRaised(w, live); n++ {
		r.disturb(w, live)
	}
	for _, id := range live {
		w.Await(fmt.Sprintf("write at node %d", id), func() error { return r.increment(w, id) })
	}

	w.Heal()
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
		value, err := w.QueryOn(id, core.DefaultMachine, "get", raiseCounter)
		w.Check(err)
		count, _ := value.(int64)
		r.judge.Holds("counters", count >= firstCount+r.acked && count <= firstCount+r.tried,
			"node %d has %v after %d of %d increments were acknowledged", id, value, r.acked, r.tried)
	}
	return whole.Load{Finish: func() []rules.Verdict {
		r.finish(w)
		return nil
	}}
}

// disturb tries a write, and then kills or isolates a node for a while. It prefers the leader, and
// strikes early if a node has appended the raise.
func (r *raise) disturb(w *whole.World, live []core.NodeID) {
	_ = r.increment(w, whole.Pick(w, live...)) // it counts the outcome
	isAppended := func(id core.NodeID) bool { return w.Host(id).Group().Upgrading }
	for end := time.Now().Add(w.Between(0, 4*time.Second)); time.Now().Before(end) &&
		!slices.ContainsFunc(live, isAppended) && !isRaised(w, live); {
		w.Pass(w.Options.Latency + time.Millisecond)
	}
	id := whole.Pick(w, live...)
	if leader := w.LeaderOf(core.DefaultMachine); leader != 0 && w.Chance(60) {
		id = leader
	}
	h, kills := w.Host(id), w.Chance(50)
	r.judge.Succeeds("faults", nil)
	w.Note("  node %d, killed: %t, with the raise uncommitted: %t", id, kills, isAppended(id))
	if kills {
		h.Kill()
	} else {
		for _, other := range live {
			w.Cut(h.IP, w.Host(other).IP)
			w.Cut(w.Host(other).IP, h.IP)
		}
	}
	w.Pass(w.Between(0, 3*time.Second))
	w.Network.Heal()
	if kills {
		h.Start()
	}
}

// increment sends one command to a node.
func (r *raise) increment(w *whole.World, id core.NodeID) error {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	r.tried++
	if _, err := w.Host(id).Call(ctx, "incr", raiseCounter); err != nil {
		return err
	}
	r.acked++
	r.judge.Holds("commands", isRaised(w, w.Running()), "node %d takes a command at level %d", id,
		w.Host(id).Group().FeatureLevel)
	return nil
}

// isRaised reports whether one of some running nodes has committed core.ServedLevel.
func isRaised(w *whole.World, ids []core.NodeID) bool {
	return slices.ContainsFunc(ids, func(id core.NodeID) bool {
		g := w.Host(id).Group()
		return g.FeatureLevel >= core.ServedLevel && !g.Upgrading
	})
}

// finish checks that all replicas have followed.
func (r *raise) finish(w *whole.World) {
	w.Rest()
	w.Pass(2 * time.Second)
	s := w.Look()
	for _, name := range slices.Sorted(maps.Keys(s.Machines)) {
		for _, g := range s.Machines[name] {
			r.judge.Holds("replicas in the end", g.FeatureLevel >= core.ServedLevel,
				"%s stays at level %d", name, g.FeatureLevel)
		}
	}
}

// Lower restores a cluster without faults from its backup, at core.ServedLevel.
func Lower(w *whole.World) {
	restoreAt(w, core.ServedLevel)
	w.Heal()
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
	}
}

// restoreAt ends a cluster without faults, and gives its nodes the data of its backup, which is
// marked with a lower feature level.
func restoreAt(w *whole.World, level core.FeatureLevel) {
	var saved, lowered bytes.Buffer
	w.Check(w.Host(w.LeaderOf(core.DefaultMachine)).Backup(context.Background(), &saved))
	in, err := backup.NewReader(&saved, "backup")
	w.Check(err)
	meta := in.Meta()
	meta.Snapshot.Membership = meta.Snapshot.Membership.WithoutTransients()
	meta.Snapshot.Membership.Level = level
	out, err := backup.NewWriter(&lowered, meta)
	w.Check(err)
	_, err = io.Copy(out, in)
	file := filepath.Join(w.Dir, "lowered.snap")
	w.Check(errors.Join(err, out.Close()))
	w.Check(os.WriteFile(file, lowered.Bytes(), 0o600))
	w.KillGateway()
	for _, id := range w.IDs() {
		w.Host(id).Kill()
	}
	w.Restore(w.IDs(), file)
}
