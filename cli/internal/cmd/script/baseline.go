package script

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// origin has the values of the field of undoable that a machine had before the change.
type origin struct {
	replaced int64 // in the script that the change replaces
	previous int64 // in the one before; zero: there is none
}

// origins has the origin of each machine. Several goroutines may add to it.
type origins struct {
	mu sync.Mutex
	of map[*fleet.Machine]origin
}

// addOrigin adds the script that the change replaces on a machine, or has replaced in an earlier
// run. Without the latter, the advised rollback could take that machine back too far.
func (r *rollout) addOrigin(m *fleet.Machine, running answer) {
	u, ok := r.operation.(undoable)
	scripts := scriptsOf(running)
	at := slices.IndexFunc(scripts, func(s answer) bool { return !r.isDone(s) })
	if !ok || at < 0 {
		return
	}
	_, field := u.undo()
	o := origin{replaced: scripts[at].number(field)}
	for _, s := range scripts[at:] {
		if s.number(field) < o.replaced {
			o.previous = max(o.previous, s.number(field))
		}
	}
	r.origins.mu.Lock()
	defer r.origins.mu.Unlock()
	if r.origins.of == nil {
		r.origins.of = map[*fleet.Machine]origin{}
	}
	r.origins.of[m] = o
}

// baseline returns the version of the last push that has finished, and the highest version that the
// change replaces. A push may leave machines out. It has not finished if a quarter of the machines
// lack it, or a template and some other machine, because the templates begin the last wave. For an
// upgrade, both results are the highest version of the language.
func (r *rollout) baseline() (base, highest int64) {
	var all []int64
	for _, o := range r.origins.of {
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
	for m, o := range r.origins.of {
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
	for m := range r.origins.of {
		isKnown = isKnown || len(r.callsIn(m, base)) > 0
	}
	r.ahead = map[*fleet.Machine]map[function]core.FunctionCalls{}
	for m, o := range r.origins.of {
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
func (r *rollout) callsIn(m *fleet.Machine, version int64) map[function]core.FunctionCalls {
	o := r.origins.of[m]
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

// isOneWay reports whether the push has rewritten data, or its earlier run may have, and no
// function takes that back.
func (p *pushing) isOneWay() bool {
	hasRewritten := p.hasWrites || p.rollout.earlier > 0 && len(p.rewrites) > 0
	return hasRewritten && !slices.Contains(p.functions, "rollback")
}

// adviseOnGoingBack prints the rollback to the baseline, unless that would leave rewritten data.
func (r *rollout) adviseOnGoingBack(o connect.Options) {
	if p, ok := r.operation.(*pushing); ok && p.isOneWay() {
		fmt.Fprintln(o.Err, "this version rewrites data and has no function rollback, so if it is "+
			"faulty, go forward: push a mended version with the same convert and migrate, and guard its "+
			"migrate with from, so that the migrated machines skip it")
		return
	}
	u, ok := r.operation.(undoable)
	base, highest := r.baseline()
	if !ok || base == 0 {
		return
	}
	flag, _ := u.undo()
	fmt.Fprintf(o.Err, "to go back, run: tidelock script rollback %s %d --on-machine %s%s%s\n",
		flag, base, quote.Shell(o.Pattern), fleet.ExceptSuffix(r.except), r.flags)
	if highest > base {
		fmt.Fprintf(o.Err, "that also undoes the push of version %d, which has not finished; if that "+
			"version works, use %s %[1]d\n", highest, flag)
	}
}
