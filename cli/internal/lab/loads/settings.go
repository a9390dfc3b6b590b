package loads

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

// settingsLoad changes the size limits and the numbers of replicas of two machines. They are not in
// World.Replicas, so no other part changes those numbers.
type settingsLoad struct {
	machines []*whole.Machine
	clients  *rules.Settings
}

func settings() []whole.Part {
	l := new(settingsLoad)
	return []whole.Part{{
		Name: "settings", Kind: whole.Work, Odds: 20, Needs: []whole.Trait{whole.Kept},
		OnlyBecause: "it follows the size of kv, and repeats each write under a key until it knows " +
			"the outcome",
		Causes:  []string{"machine_full"},
		Prepare: l.prepare, Start: l.start,
		Strikes: []whole.Strike{{Name: "machine set", Weight: 20, Begin: l.set}},
	}}
}

// replicaCounts returns the numbers of replicas that a machine can keep throughout a seed.
func replicaCounts(w *whole.World) []int {
	counts := []int{3}
	if w.Keeps(whole.ExactClocks) { // an only replica follows a wrong clock, and forgets its keys
		counts = append(counts, 1)
	}
	if w.Options.Nodes >= 5 && w.Keeps(whole.SameMembers) {
		counts = append(counts, 5)
	}
	return counts
}

// drawLimit draws a size limit. A machine without one has about 2,900 bytes.
func drawLimit(w *whole.World) int64 { return 1024 + w.Rand.Int64N(1500) }

func (l *settingsLoad) prepare(w *whole.World) {
	for _, name := range []string{"settings-a", "settings-b"} {
		m := w.PlaceNamed(name, string(scripting.Default().Text))
		if counts := replicaCounts(w); l.machines != nil || !slices.Contains(counts, m.Replicas) {
			m.Replicas = whole.Pick(w, counts...)
		}
		if l.machines != nil {
			m.MaxSize = drawLimit(w)
		}
		l.machines = append(l.machines, m)
	}
}

func (l *settingsLoad) start(w *whole.World) whole.Load {
	l.clients = rules.NewSettings(w.Clients(), w.Truth)
	w.Cleanup(l.clients.Stop)
	for _, m := range l.machines {
		w.Create(m)
		delete(w.Replicas, m.Name)
		l.clients.Follow(m.Name, m.Replicas, m.MaxSize)
	}
	original := l.machines[0].Name
	return whole.Load{Tell: l.clients.Tell, Finish: func() []rules.Verdict {
		l.clients.Stop()
		copyMachine(w, original, "settings-copy")
		w.Pass(2 * time.Second)
		return l.clients.Finish(w.Look(), original, "settings-copy").Check()
	}}
}

// copyMachine restores a backup of a machine under another name, while there is no fault.
func copyMachine(w *whole.World, original, name string) {
	file := filepath.Join(w.Dir, name+".snap")
	w.Must("cluster snapshot save --force", file, "--on-machine", original)
	w.Await("restore "+name, func() error {
		if w.Rest().Find(name, directory.Ready) != nil {
			return nil
		}
		_, err := w.Try("machine restore", name, file)
		return err
	})
	w.Rest()
}

// set runs machine set a few times.
func (l *settingsLoad) set(w *whole.World) bool {
	for range 1 + w.Rand.IntN(3) {
		o := rules.Order{Machine: whole.Pick(w, l.machines...).Name}
		what := w.Rand.IntN(5)
		if what <= 2 {
			o.MaxSize = new(whole.Pick(w, drawLimit(w), drawLimit(w), 1024, 0))
		}
		if what >= 2 {
			o.Replicas = whole.Pick(w, replicaCounts(w)...)
		}
		l.order(w, o)
		w.Pass(w.Between(0, time.Second))
	}
	return true
}

func (l *settingsLoad) order(w *whole.World, o rules.Order) {
	if o.Replicas != 0 {
		w.Unsettle("change the replicas of " + o.Machine)
	}
	before := w.Look()
	o.Begin = time.Now()
	isDisturbed, err := interruptible(w, o.Words()...)
	o.End, o.Err = time.Now(), err
	after := w.Look()
	isWhole := !isDisturbed && after.Down+after.Unseen == 0
	if isWhole && err == nil && isOnlyMove(o, before.Directory, after.Directory) {
		o.After = &after
	}
	l.clients.Record(o)
}

// isOnlyMove reports whether nothing but an order has placed its machine between two directories.
func isOnlyMove(o rules.Order, before, after *directory.Directory) bool {
	from, to := before.Find(o.Machine, directory.Ready), after.Find(o.Machine, directory.Ready)
	return from != nil && to != nil && !from.IsMoving() &&
		(to.Epoch == from.Epoch || to.Epoch == from.Epoch+1 && len(from.Replicas) != o.Replicas)
}
