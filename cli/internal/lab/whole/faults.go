package whole

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

// fault is something that goes wrong for a while. It changes the truth first, and the cluster then.
type fault struct {
	name   string
	weight int
	// begin injects the fault into the first of ids. It may skip members that another fault affects.
	begin func(w *world, name string, ids []core.NodeID)
}

// faults can overlap, and heal ends them all.
var faults = []fault{
	{"kill one", 3, ending(rules.Killed, one)},
	{"kill a majority", 1, ending(rules.Killed, majority)},
	{"kill all", 1, ending(rules.Killed, everyone)},
	{"stop one", 2, ending(rules.Stopped, one)},
	{"unplug one", 2, ending(rules.Silent, one)},
	{"hang one", 1, ending(rules.Hung, one)},
	{"isolate one", 4, cutting(one, everyone, true, true)},
	{"split", 1, cutting(minority, everyone, true, true)},
	{"cut a link", 1, cutting(one, two, true, true)},
	{"cut a link one way", 2, cutting(one, two, true, false)},
	{"one cannot send", 2, cutting(one, everyone, true, false)},
	{"one cannot receive", 1, cutting(one, everyone, false, true)},
	{"cut the followers from each other", 1, (*world).cutFollowers},
	{"slow one", 3, (*world).slow},
	{"step a clock", 4, (*world).stepClock},
	{"end the gateway", 1, (*world).endGateway},
	{"break the backups", 1, (*world).breakBackups},
}

// How many of n members a fault strikes.
func one(int) int        { return 1 }
func two(int) int        { return 2 }
func minority(n int) int { return n / 2 }
func majority(n int) int { return n/2 + 1 }
func everyone(n int) int { return n }

// episode is a procedure, or a set of faults that is healed; and a calm after it. Faults last
// either so long that all rules apply, or so briefly that the next meet the recovery.
func (w *world) episode() {
	switch w.r.IntN(5) {
	case 0, 1:
		w.strike(draw(w.r.IntN, faults))
		for range w.r.IntN(3) / 2 {
			w.Pass(w.between(0, time.Second))
			w.strike(draw(w.r.IntN, faults))
		}
		w.Pass(rules.SettleTime + w.between(3*time.Second, 12*time.Second))
		w.heal()
	case 2:
		for range 2 + w.r.IntN(3) {
			for range 1 + w.r.IntN(3) {
				w.strike(draw(w.r.IntN, faults))
				w.Pass(w.between(0, 2*time.Second) >> w.r.IntN(4))
			}
			w.heal()
			w.Pass(w.between(0, time.Second) >> w.r.IntN(6))
		}
	default:
		w.strike(draw(w.r.IntN, procedures))
	}
	w.Pass(pick(w.r, 0, time.Second, time.Second, rules.SettleTime) + w.between(0, time.Second))
}

// draw returns a fault by the weights.
func draw(intN func(int) int, from []fault) fault {
	var lots []fault
	for _, f := range from {
		lots = append(lots, slices.Repeat([]fault{f}, f.weight)...)
	}
	return lots[intN(len(lots))]
}

func (w *world) strike(f fault) {
	w.faults[f.name]++
	f.begin(w, f.name, w.shuffled())
}

// heal ends all faults.
func (w *world) heal() { w.healBut(false) }

// healBut ends all faults, but may leave the truth vague.
func (w *world) healBut(isVague bool) {
	before := w.truth
	before.Nodes = slices.Clone(before.Nodes)
	w.truth.Cuts, w.truth.IsVague, w.truth.BackupsFail = nil, isVague, false
	w.truth.Gateway.State = rules.Running
	for i := range w.truth.Nodes {
		w.truth.Nodes[i].State, w.truth.Nodes[i].Clock = rules.Running, 0
	}
	w.tell("heal")
	w.Heal()
	if dir := filepath.Join(w.backups, w.name); before.BackupsFail {
		w.check(os.Remove(dir))
		w.check(os.Rename(dir+".away", dir))
	}
	for _, n := range before.Nodes {
		h := w.Host(n.ID)
		h.Resume()
		if h.Node == nil {
			h.Start() // with the clock that it had
		}
		h.SetClock(0)
	}
	if w.gateway == nil {
		w.StartGateway(w.ids()...)
	}
}

// ending returns a fault that puts nodes into a state.
func ending(state rules.State, count func(int) int) func(*world, string, []core.NodeID) {
	return func(w *world, name string, ids []core.NodeID) {
		ids = slices.DeleteFunc(ids[:count(len(ids))], func(id core.NodeID) bool {
			return w.node(id).State != rules.Running
		})
		for _, id := range ids {
			w.node(id).State = state
		}
		w.tell(name)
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
	}
}

// cutting returns a fault that cuts the first members off from the next ones, up to last: what they
// send, what they receive, or both.
func cutting(first, last func(int) int, out, in bool) func(*world, string, []core.NodeID) {
	return func(w *world, name string, ids []core.NodeID) {
		n := first(len(ids))
		for _, a := range ids[:n] {
			for _, b := range ids[n:last(len(ids))] {
				if out {
					w.truth.Cuts = append(w.truth.Cuts, rules.Cut{From: a, To: b})
				}
				if in {
					w.truth.Cuts = append(w.truth.Cuts, rules.Cut{From: b, To: a})
				}
			}
		}
		w.tell(name)
		for _, c := range w.truth.Cuts {
			w.Cut(w.Host(c.From).IP, w.Host(c.To).IP)
		}
	}
}

// cutFollowers cuts all links but those of a leader.
func (w *world) cutFollowers(name string, ids []core.NodeID) {
	ids = slices.DeleteFunc(ids, func(id core.NodeID) bool {
		return w.node(id).State == rules.Running && w.Host(id).Group().Role == "leader"
	})
	for ; len(ids) > 1; ids = ids[1:] {
		cutting(one, everyone, true, true)(w, name, ids)
	}
}

func (w *world) slow(name string, ids []core.NodeID) {
	delay := pick(w.r, 30*time.Millisecond, 200*time.Millisecond, time.Second)
	w.truth.IsVague = true
	w.tell(name + " by " + delay.String() + ", " + w.node(ids[0]).String())
	for _, id := range ids[1:] {
		w.Delay(w.Host(id).IP, w.Host(ids[0]).IP, delay)
	}
	if w.r.IntN(2) == 0 {
		w.Delay(w.Host(ids[0]).IP, gatewayIP(), delay)
	}
}

const month = 30 * 24 * time.Hour

// stepClock sets one clock wrong, unless another is.
func (w *world) stepClock(name string, ids []core.NodeID) {
	step := pick(w.r, month, month, -month, time.Minute, -time.Minute, 8*time.Second)
	if slices.ContainsFunc(w.truth.Nodes, func(n rules.Node) bool { return n.Clock != 0 }) {
		return
	}
	w.node(ids[0]).Clock = step
	w.tell(name)
	w.Host(ids[0]).SetClock(step)
}

func (w *world) endGateway(name string, _ []core.NodeID) {
	state := pick(w.r, rules.Killed, rules.Stopped)
	if w.gateway == nil {
		return
	}
	w.truth.Gateway.State = state
	w.tell(name)
	if state == rules.Killed {
		w.KillGateway()
	} else {
		w.StopGateway()
	}
}

// breakBackups replaces the directory of scheduled backups by a file.
func (w *world) breakBackups(name string, _ []core.NodeID) {
	if w.backups == "" || w.truth.BackupsFail {
		return
	}
	w.truth.BackupsFail = true
	w.tell(name)
	w.Pass(0)
	dir := filepath.Join(w.backups, w.name)
	w.check(os.Rename(dir, dir+".away"))
	w.check(os.WriteFile(dir, nil, 0o600))
}
