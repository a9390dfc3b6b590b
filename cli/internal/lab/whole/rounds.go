package whole

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// A seed ends after maxRounds rounds, or with the first that ends after roundsTime.
const maxRounds, roundsTime = 6, 30 * time.Second

// Round says which parts strike in a round, and what they change until its end.
type Round struct {
	Struck   []string // the parts whose strikes have begun
	Admitted []string // if not nil, only these parts may still strike
	Resizes  []Resize // in the order in which they were asked for
}

// Resize is a number of replicas that an operator has asked for. The command may have failed.
type Resize struct {
	Machine  string
	Replicas int
}

// round lets up to four strikes overlap, and undoes them. They last either so long that all rules
// apply, or so briefly that the next round meets the recovery.
func (w *World) round(n int) {
	r := stream(w.Seed, "round", n)
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
	for i := range []int{1, 1, 2, 2, 3, 4}[r.IntN(6)] {
		w.strike(func(_ Part, s Strike) bool { return !s.AtRest || w.Truth.IsWhole() }, n, i)
		w.Pass(upTo(2*time.Second) >> r.IntN(6))
	}
	if r.IntN(2) == 0 {
		w.Pass(rules.SettleTime + time.Second + upTo(8*time.Second))
		w.checkServing()
	}
	w.Rand = stream(w.Seed, "cure", n)
	for _, p := range w.Parts {
		if p.Cure != nil {
			p.Cure(w)
		}
	}
	w.undo()
	w.Pass([]time.Duration{0, 0, time.Second, rules.SettleTime}[r.IntN(4)])
	w.Pass(upTo(time.Second) >> r.IntN(6))
}

// Disturb strikes one of the faults of the seed that can begin at any time, if it has any. It is
// for a procedure whose later steps are to meet a fault too; Heal ends it.
func (w *World) Disturb() {
	own := w.Rand
	w.strike(func(p Part, s Strike) bool { return p.Kind == Fault && !s.AtRest }, own.Uint64())
	w.Rand = own
}

// strike begins one of the allowed strikes that has a target. Each draws its own lot for the slot,
// so the choice changes only if the winner is taken out of the plan.
func (w *World) strike(isAllowed func(Part, Strike) bool, slot ...any) {
	type lot struct {
		Strike
		part  string
		score float64
	}
	var lots []lot
	for _, p := range w.Parts {
		for _, s := range p.Strikes {
			isAdmitted := w.Round.Admitted == nil || slices.Contains(w.Round.Admitted, p.Name)
			if isAdmitted && isAllowed(p, s) {
				score := stream(w.Seed, slot, p.Name, s.Name).ExpFloat64() / float64(s.Weight)
				lots = append(lots, lot{s, p.Name, score})
			}
		}
	}
	slices.SortFunc(lots, func(a, b lot) int { return cmp.Compare(a.score, b.score) })
	for _, l := range lots {
		if l.AtRest {
			w.Rest()
		}
		w.Rand = stream(w.Seed, slot, l.Name)
		if l.Begin(w) {
			w.struck[l.Name]++
			w.Round.Struck = append(w.Round.Struck, l.part)
			return
		}
	}
}

// OnHeal has the next Heal call f before it starts the nodes.
func (w *World) OnHeal(f func()) { w.onHeal = append(w.onHeal, f) }

// AfterHeal has f called at the end of the round, after Heal and before Rest. The last comes first.
func (w *World) AfterHeal(f func()) { w.afterHeal = append(w.afterHeal, f) }

// Heal ends the faults of nodes, links and clocks, and starts the members that do not run.
func (w *World) Heal() {
	w.Truth.Cuts, w.Truth.BackupsFail, w.IsSlow = nil, false, false
	w.Truth.IsVague, w.Truth.Gateway.State = w.isUnsettled, rules.Running
	for i := range w.Truth.Nodes {
		w.Truth.Nodes[i].State, w.Truth.Nodes[i].Clock = rules.Running, 0
	}
	w.Tell("heal")
	w.Network.Heal()
	unwind(&w.onHeal)
	for _, id := range w.IDs() {
		h := w.Host(id)
		h.Resume()
		h.SlowApply(w.Options.ApplyDelay)
		if h.Node == nil {
			h.Start() // with the clock that it had
		}
		h.SetClock(0)
	}
	if !w.HasGateway() {
		w.StartGateway(w.IDs()...)
	}
}

// undo ends a round.
func (w *World) undo() {
	w.isUnsettled = w.isUnsettled || len(w.afterHeal) > 0
	w.Heal()
	unwind(&w.afterHeal)
	w.Round = Round{}
	if !w.isUnsettled {
		return
	}
	if w.Site != nil {
		w.Site.endRound()
	}
	w.CheckRestored()
	w.isUnsettled, w.Truth.IsVague, w.Truth.Causes = false, false, slices.Clone(w.allowed)
	w.Tell("at rest")
}

// unwind calls the functions of a stack until it is empty. They may add to it.
func unwind(stack *[]func()) {
	for len(*stack) > 0 {
		last := len(*stack) - 1
		f := (*stack)[last]
		*stack = (*stack)[:last]
		f()
	}
}
