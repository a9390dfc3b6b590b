package loads

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// fillLoad fills a machine up to the disks or to its size limit, beside a small machine.
type fillLoad struct {
	large, small *whole.Machine
	kind         rules.ShelfKind
	space        *rules.Space
	valueBytes   int
	fresh        core.GroupStatus // of the large machine when it was new
	peakSize     int64            // its highest known size in the present strike
	isBusy       bool             // a strike of this round uses the large machine
}

// fills returns that load for each kind of machine.
func fills() []whole.Part {
	return []whole.Part{
		fill("fill", 25, rules.ScriptShelf, rules.Entrances()),
		fill("fill-kv", 8, rules.KVShelf, rules.APIs()),
		fill("fill-redis", 12, rules.RedisShelf, rules.APIs()),
	}
}

func fill(name string, odds int, kind rules.ShelfKind, entrances []rules.Entrance) whole.Part {
	l := &fillLoad{kind: kind}
	p := whole.Part{
		Name: name, Kind: whole.Work, Odds: odds, Requires: []string{"small-disks"},
		Entrances: entrances, OnlyBecause: "a built-in machine has no routes, timers or services",
		Claims: []string{"the room on the disks"},
		Needs:  []whole.Trait{whole.Kept, whole.ExactClocks},
		Prepare: func(w *whole.World) {
			l.large = w.Place(name, kind.Script())
			l.small = w.PlaceNamed("small", rules.KVShelf.Script())
			if w.Options.SocketBytes != 0 { // or a large entry delays heartbeats beyond an election
				w.Options.SocketBytes = 64 << 10
			}
			l.valueBytes = whole.Pick(w, 8, 16, 40) << 10 // a route takes 64 KiB
			if l.large.MaxSize != 0 {
				l.large.MaxSize, l.valueBytes = whole.Pick[int64](w, 64, 256)<<10, l.valueBytes/8
			}
		},
		Start: l.start,
		Strikes: []whole.Strike{
			l.strike("a machine grows until it is refused", 50, true, l.grow),
			l.strike("a machine is overwritten", 10, false, l.churn),
			l.memoryStrike(),
		},
	}
	if kind != rules.RedisShelf { // its script alone makes a snapshot larger than these reserves
		p.Strikes = append(p.Strikes, l.strike("a machine meets full disks", 30, true, l.meetFullDisks))
	}
	return p
}

func (l *fillLoad) start(w *whole.World) whole.Load {
	small := w.Create(l.small)
	small.Entrance = rules.Native
	l.space = &rules.Space{
		Small: rules.NewShelf(small, w.Truth, l.small.Name, rules.KVShelf),
		Large: rules.NewShelf(w.Create(l.large), w.Truth, l.large.Name, l.kind),
		Room:  w.Judge("space", rules.SpaceSays), Empty: w.Judge("emptied", rules.EmptySays),
	}
	l.fresh = l.status(w)
	return whole.Load{Tell: l.space.Tell, Finish: func() []rules.Verdict {
		l.space.Verify()
		return nil
	}}
}

// strike returns a strike of which a round has at most one.
func (l *fillLoad) strike(name string, weight int, atRest bool, f func(*whole.World)) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, AtRest: atRest, Begin: func(w *whole.World) bool {
		if l.isBusy || atRest && !w.HasGateway() { // its clients demand service there too
			return false
		}
		l.isBusy, l.peakSize = true, 0
		if atRest && w.Has("full-disks") {
			w.Pass(time.Second) // for the reports of disks that were freed
		}
		w.AfterHeal(func() { l.isBusy = false })
		w.Expect("no_room", "machine_full", "disk_full", "no_snapshots", "timers_held", "calls_held",
			"webhook_refused", "visitors_unlimited", "stalled")
		w.Expect("disk_low") // a deferred command makes the next snapshot larger than all files
		w.Tell(fmt.Sprintf("%s, by values of %d bytes", name, l.valueBytes))
		f(w)
		l.endIfViolated(w)
		return true
	}}
}

// endIfViolated ends the seed after a violation, since the disks may stay full.
func (l *fillLoad) endIfViolated(w *whole.World) {
	if l.space.IsViolated() {
		w.Abort()
	}
}

// status returns that of the leader of the large machine.
func (l *fillLoad) status(w *whole.World) core.GroupStatus {
	g, _ := w.Replica(awaitLeader(w, l.large.Name), l.large.Name)
	return g
}

// room returns the bytes that the large machine could get at least and at most, were it alone.
func (l *fillLoad) room(w *whole.World) (least, most int64) {
	if l.large.MaxSize != 0 {
		return l.large.MaxSize, l.large.MaxSize
	}
	least = 1 << 62
	for _, id := range w.IDs() {
		d := w.Host(id).Disk
		least, most = min(least, d.Size-d.Base-d.Size/4), max(most, d.Size)
	}
	return least, most
}

func (l *fillLoad) serve() {
	l.space.Serve(false)
	time.Sleep(100 * time.Millisecond)
}

// grow writes until the machine is refused. It stays full for the other strikes of the round.
func (l *fillLoad) grow(w *whole.World) {
	least, most := l.room(w)
	full := l.space.Fill(rules.Filling{
		ValueBytes: l.valueBytes, Writers: whole.Pick(w, 1, 2, 8), Least: least / 16, Most: 2 * most,
	}, l.serve)
	l.endIfViolated(w)
	l.space.Serve(false)
	l.space.GrowSmall()
	if full != 0 && w.Rand.IntN(2) == 0 {
		w.Pass(time.Second)
		l.space.ExplainRefusal(full, l.valueBytes)
	}
	if l.large.MaxSize != 0 {
		l.space.Consume(l.valueBytes)
	}
	l.space.DeleteByGrowingFunction(l.valueBytes)
	l.space.Delete(2)
	hasStalled := func(id core.NodeID) bool { return w.Host(id).Group().Stalled != "" }
	if l.large.Name == core.DefaultMachine && slices.ContainsFunc(w.IDs(), hasStalled) {
		// That node gets no changes of the members, the users and the directory, which are entries of
		// the same log. So strikes that wait for such a change could not end.
		w.Round.Admitted = []string{"crashes", "hangs", "cuts", "delays", "clocks", "gateway"}
	}
	w.AfterHeal(func() { l.leave(w, full) })
}

// churn overwrites values while the other strikes of the round go on. The files are checked before
// the machine is emptied, since a later snapshot could hide what is left over.
func (l *fillLoad) churn(w *whole.World) {
	least, _ := l.room(w)
	keys := max(int(least/6)/l.valueBytes, 1)
	wait := l.space.Churn(keys, l.valueBytes, w.Between(2*time.Second, 6*time.Second))
	w.Cleanup(wait)
	w.AfterHeal(func() {
		wait()
		w.CheckRestored()
		l.empty(w)
	})
	w.Pass(w.Between(0, 2*time.Second))
}
