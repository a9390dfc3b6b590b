package faults

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

func cuts() whole.Part {
	return whole.Part{Name: "cuts", Kind: whole.Fault, Odds: 70, Strikes: []whole.Strike{
		cutting("isolate one", 4, one, everyone, both),
		cutting("split", 1, minority, everyone, both),
		cutting("cut a link", 1, one, two, both),
		cutting("cut a link one way", 2, one, two, outward),
		cutting("one cannot send", 2, one, everyone, outward),
		cutting("one cannot receive", 1, one, everyone, inward),
		{Name: "cut the followers from each other", Weight: 1, Begin: cutFollowers},
	}}
}

// direction says which messages of a node are lost.
type direction uint8

const (
	outward direction = 1 << iota
	inward
	both = outward | inward
)

// cutting returns a strike that cuts the first members off from the next ones, up to last.
func cutting(name string, weight int, first, last func(int) int, d direction) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, Begin: func(w *whole.World) bool {
		ids := w.Shuffled()
		n := first(len(ids))
		cut(w, name, ids[:n], ids[n:last(len(ids))], d)
		return true
	}}
}

// Cut cuts some members off from others, in both directions.
func Cut(w *whole.World, event string, some, others []core.NodeID) {
	cut(w, event, some, others, both)
}

func cut(w *whole.World, event string, some, others []core.NodeID, d direction) {
	for _, a := range some {
		for _, b := range others {
			if d&outward != 0 && a != b {
				w.Truth.Cuts = append(w.Truth.Cuts, rules.Cut{From: a, To: b})
			}
			if d&inward != 0 && a != b {
				w.Truth.Cuts = append(w.Truth.Cuts, rules.Cut{From: b, To: a})
			}
		}
	}
	w.Tell(event)
	for _, c := range w.Truth.Cuts {
		w.Cut(w.Host(c.From).IP, w.Host(c.To).IP)
	}
}

// cutFollowers cuts all links but those of the leader.
func cutFollowers(w *whole.World) bool {
	leader := w.LeaderOf(core.DefaultMachine)
	ids := slices.DeleteFunc(w.IDs(), func(id core.NodeID) bool { return id == leader })
	cut(w, "cut the followers from each other", ids, ids, outward)
	return true
}

func delays() whole.Part {
	return whole.Part{Name: "delays", Kind: whole.Fault, Odds: 50, Strikes: []whole.Strike{
		{Name: "slow the links of one", Weight: 3, Begin: slowLinks},
		{Name: "slow the machines of one", Weight: 2, Begin: slowApply},
	}}
}

func slowLinks(w *whole.World) bool {
	ids, delay := w.Shuffled(), whole.Pick(w, 30*time.Millisecond, 200*time.Millisecond, time.Second)
	w.Truth.IsVague, w.IsSlow = true, true
	w.Tell("slow the links of " + w.Node(ids[0]).String() + " by " + delay.String())
	for _, id := range ids[1:] {
		w.Delay(w.Host(id).IP, w.Host(ids[0]).IP, delay)
	}
	if w.Rand.IntN(2) == 0 {
		w.Delay(w.Host(ids[0]).IP, whole.GatewayIP(), delay)
	}
	return true
}

// slowApply lets each batch of a node's machines take up to a second.
func slowApply(w *whole.World) bool {
	id := w.Shuffled()[0]
	w.Truth.IsVague, w.IsSlow = true, true
	w.Tell("slow the machines of " + w.Node(id).String())
	w.Host(id).SlowApply(time.Second)
	return true
}
