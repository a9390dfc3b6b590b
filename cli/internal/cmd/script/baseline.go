package script

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// origin has the values of undoable.undo that a machine had before the change.
type origin struct {
	replaced int // for the script that the change replaces
	previous int // for the one before; zero: there is none
}

// addOrigin adds the script that the change replaces on a machine, or has replaced in an earlier
// run. Without the latter, the advised rollback could take that machine back too far.
func (r *rollout) addOrigin(m *fleet.Machine, running *deploy.Running) {
	u, ok := r.operation.(undoable)
	scripts := keptScripts(m.Name, running)
	at := slices.IndexFunc(scripts, func(s keptScript) bool { return !r.isDone(s.Kept) })
	if !ok || at < 0 {
		return
	}
	var o origin
	_, o.replaced = u.undo(scripts[at].Kept)
	for _, s := range scripts[at:] {
		if _, value := u.undo(s.Kept); value < o.replaced {
			o.previous = max(o.previous, value)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.origins[m] = o
}

// baseline returns the version of the last push that has finished, and the highest version that the
// change replaces. A push may leave machines out. It has not finished if a quarter of the machines
// lack it, or a template and some other machine, because the templates begin the last wave. For an
// upgrade, both results are the highest version of the language.
func (r *rollout) baseline() (base, highest int) {
	var all []int
	for _, o := range r.origins {
		all = append(all, o.replaced)
	}
	slices.Sort(all)
	if len(all) == 0 {
		return 0, 0
	}
	base, highest = all[(len(all)-1)/4], all[len(all)-1]
	if _, isPush := r.operation.(*pushing); !isPush {
		return highest, highest
	}
	for m, o := range r.origins {
		if r.fleet.IsTemplate(m) && len(all) > 1 && o.replaced >= all[1] {
			base = min(base, o.replaced)
		}
	}
	return base, highest
}

// findAhead fills r.ahead from the first survey. The version of an unfinished push may be why it
// has stopped, so its calls are no measure for the next one. They only stand in if no call of the
// baseline is known, and some of them have succeeded.
func (r *rollout) findAhead() {
	base, _ := r.baseline()
	isKnown := false
	for m := range r.origins {
		isKnown = isKnown || len(r.callsIn(m, base)) > 0
	}
	r.ahead = map[*fleet.Machine]map[function]core.FunctionCalls{}
	for m, o := range r.origins {
		switch {
		case o.replaced <= base:
		case isKnown:
			r.ahead[m] = r.callsIn(m, base)
		default:
			r.ahead[m] = r.callsIn(m, o.replaced)
			maps.DeleteFunc(r.ahead[m], func(_ function, c core.FunctionCalls) bool {
				return ratio(c.Now) == 1
			})
		}
	}
}

// callsIn returns, as Now, the calls of a machine in its newest script that is not above a version.
// They are empty unless that script runs or is the one before.
func (r *rollout) callsIn(m *fleet.Machine, version int) map[function]core.FunctionCalls {
	o := r.origins[m]
	calls, isPending := map[function]core.FunctionCalls{}, m.State == fleet.Pending
	for f, c := range r.healthOf(m).calls {
		var count core.CallCount
		if isPending && o.replaced <= version {
			count = c.Now
		} else if o.replaced <= version || isPending && o.previous <= version {
			count = c.Earlier
		}
		if count.Calls > 0 {
			calls[f] = core.FunctionCalls{Now: count}
		}
	}
	return calls
}

func (r *rollout) isAhead(m *fleet.Machine) bool { return r.ahead[m] != nil }

// againstBaseline returns the health of a changed machine with the earlier calls that count.
func (r *rollout) againstBaseline(m *fleet.Machine, h *health) *health {
	if !r.isAhead(m) {
		return h
	}
	rebased := *h
	rebased.calls = maps.Clone(h.calls)
	for f, c := range h.calls {
		c.Earlier = r.ahead[m][f].Now
		rebased.calls[f] = c
	}
	return &rebased
}

// adviseOnGoingBack prints the rollback to the baseline, unless a plan has said that there is none.
func (r *rollout) adviseOnGoingBack(o connect.Options) {
	if slices.ContainsFunc(r.planned(r.fleet.Machines), func(c *change) bool {
		return c.report.Final != ""
	}) {
		fmt.Fprintln(o.Err, "this push cannot be rolled back, so if the version is faulty, push a "+
			"mended one with the same migrations")
		return
	}
	u, ok := r.operation.(undoable)
	base, highest := r.baseline()
	if !ok || base == 0 {
		return
	}
	flag, _ := u.undo(deploy.Kept{})
	fmt.Fprintf(o.Err, "to go back, run: tidelock script rollback %s %d --on-machine %s%s%s\n",
		flag, base, quote.Shell(o.Pattern), fleet.ExceptSuffix(r.except), r.flags)
	if highest > base {
		fmt.Fprintf(o.Err, "that also undoes the push of version %d, which has not finished; if that "+
			"version works, use %s %[1]d\n", highest, flag)
	}
}
