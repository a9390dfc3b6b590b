package faults

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

func crashes() whole.Part {
	return whole.Part{Name: "crashes", Kind: whole.Fault, Odds: 70, Strikes: []whole.Strike{
		ending("kill one", 3, rules.Killed, one),
		ending("kill a majority", 1, rules.Killed, majority),
		ending("kill all", 1, rules.Killed, everyone),
		ending("stop one", 2, rules.Stopped, one),
	}}
}

func hangs() whole.Part {
	return whole.Part{Name: "hangs", Kind: whole.Fault, Odds: 50, Strikes: []whole.Strike{
		ending("unplug one", 2, rules.Silent, one),
		ending("hang one", 1, rules.Hung, one),
	}}
}

func ending(name string, weight int, state rules.State, count func(int) int) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, Begin: func(w *whole.World) bool {
		ids := w.Shuffled()
		return End(w, name, state, ids[:count(len(ids))]...)
	}}
}

// End puts those of some members that run into a state, and reports whether there were any.
func End(w *whole.World, event string, state rules.State, ids ...core.NodeID) bool {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id core.NodeID) bool {
		return w.Node(id).State != rules.Running || w.Host(id).Node == nil
	})
	if len(ids) == 0 {
		return false
	}
	for ; state == rules.Stopped && len(ids) > 1; ids = ids[1:] {
		End(w, event, state, ids[0]) // which takes time, while the others still run
	}
	for _, id := range ids {
		w.Node(id).State = state
	}
	w.Tell(event)
	for _, id := range ids {
		switch h := w.Host(id); state {
		case rules.Killed:
			h.Kill()
		case rules.Stopped:
			h.Stop()
		case rules.Silent:
			w.Unplug(h.IP)
		case rules.Hung:
			h.Hang()
		}
	}
	return true
}

// Restart starts a member that was killed or stopped, and leaves the other faults as they are.
func Restart(w *whole.World, id core.NodeID) {
	w.Node(id).State = rules.Running
	w.Tell("start " + w.Node(id).String())
	w.Host(id).Start()
}

func gateway() whole.Part {
	return whole.Part{Name: "gateway", Kind: whole.Fault, Odds: 40, Strikes: []whole.Strike{
		{Name: "end the gateway", Weight: 1, Begin: endGateway},
	}}
}

func endGateway(w *whole.World) bool {
	if !w.HasGateway() {
		return false
	}
	w.Truth.Gateway.State = whole.Pick(w, rules.Killed, rules.Stopped)
	w.Tell("end the gateway")
	if w.Truth.Gateway.State == rules.Killed {
		w.KillGateway()
	} else {
		w.StopGateway()
	}
	return true
}

func restarts() whole.Part {
	return whole.Part{Name: "restarts", Kind: whole.Command, Odds: 40, Strikes: []whole.Strike{
		{Name: "restart all in order", Weight: 2, AtRest: true, Begin: restartAll},
		{Name: "transfer leadership", Weight: 1, Begin: transfer},
	}}
}

func restartAll(w *whole.World) bool {
	for _, id := range w.Shuffled() {
		w.Pass(w.Between(2*time.Second, 3*time.Second))
		End(w, "restart all in order", rules.Stopped, id)
		w.Pass(w.Between(0, time.Second))
		Restart(w, id)
	}
	return true
}

func transfer(w *whole.World) bool {
	ids := w.Shuffled()
	w.Unsettle("transfer leadership")
	_, _ = w.Try("cluster transfer", ids[len(ids)-1]) // it may fail
	return true
}
