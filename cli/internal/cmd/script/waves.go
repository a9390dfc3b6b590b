package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	firstMachines = 3 // the most machines of the first wave; the second has twice as many
	waveGrowth    = 4 // how many times as many machines have the change after each further wave

	defaultObserve = 2 * time.Second // between a wave and its check
	maxLooks       = 6               // at the machines after one wave, while the calls are too few
	steadyPeriods  = 3               // core.FunctionCalls.Periods from which on a call is awaited

	maxRechecked = 16        // unchanged machines whose problems all count; see watchEarlier
	recentChange = time.Hour // for which a change is checked by a run that has nothing to change
)

// watch is the state of the waves of a rollout.
type watch struct {
	healths    map[core.GroupID]*health   // of the newest survey
	watched    []*fleet.Machine           // they have the change
	before     map[*fleet.Machine]*health // of the watched machines
	earlier    int                        // the number of those that an earlier run has changed
	awaited    int                        // the number of those that had the longest wait for calls
	shares     shares                     // of the watched machines
	isTried    bool                       // a call has run on one of them
	isReported map[*fleet.Machine]bool    // a problem of it is printed

	// ahead has the machines that an unfinished push has changed, and their calls in the version of
	// the baseline, as far as these are known.
	ahead map[*fleet.Machine]map[function]core.FunctionCalls
}

// changeInWaves changes machines, and reports whether the rollout may go on. The templates begin
// the last wave, so that few tenants sign up with a version that is then stopped.
func (r *rollout) changeInWaves(
	ctx context.Context, templates, others []*fleet.Machine,
) (ok bool, err error) {
	for len(templates)+len(others) > 0 {
		changed := len(r.watched) - r.earlier - len(inState(r.watched[r.earlier:], fleet.Dropped))
		wave := r.nextWave(others, changed)
		isFirst := changed == 0 && len(wave) > 0
		if others = others[len(wave):]; len(others) == 0 && !isFirst {
			if !r.changeWave(ctx, "changing the templates", templates) {
				return false, nil
			}
			templates = nil
		}
		if !r.changeWave(ctx, "changing", wave) {
			return false, nil
		}
		pause := min(r.observe, defaultObserve)
		if isFirst {
			pause = r.observe
		}
		if r.hasTraffic() || isFirst && len(templates)+len(others) > 0 {
			err = sleep.For(ctx, pause)
		}
		if err != nil || isFirst && !r.fleet.Run(ctx, r.checking(), wave, r.checkAnswers) {
			return false, nil
		}
		awaits := func() bool { // the first two waves are the last chance to stop at a few machines
			return isFirst && r.lacksCalls() ||
				!isFirst && changed <= firstMachines && len(others) > 0 && !r.isTried && r.wasCalled()
		}
		if ok, err := r.checkWatched(ctx, awaits); !ok {
			return false, err
		}
	}
	return true, nil
}

// nextWave moves the machines with the most traffic to the front, and returns those to change now.
// Those that an unfinished push has changed come first, so that a failed fix harms no further one.
func (r *rollout) nextWave(todo []*fleet.Machine, changed int) []*fleet.Machine {
	type traffic struct {
		rank    int // 0: idle, 1: busy, 2: busy and ahead
		periods int
		calls   uint64
	}
	of, busy, ahead := map[*fleet.Machine]traffic{}, 0, 0
	for _, m := range todo {
		if periods, calls := r.healthOf(m).traffic(r.isAhead(m)); calls > 0 && r.isAhead(m) {
			of[m], ahead = traffic{2, periods, calls}, ahead+1
		} else if calls > 0 {
			of[m], busy = traffic{1, periods, calls}, busy+1
		}
	}
	slices.SortStableFunc(todo, func(a, b *fleet.Machine) int {
		return cmp.Or(cmp.Compare(of[b].rank, of[a].rank), cmp.Compare(of[b].periods, of[a].periods),
			cmp.Compare(of[b].calls, of[a].calls))
	})
	size := (waveGrowth - 1) * changed
	if changed == 0 {
		size = min(firstMachines, (len(todo)+1)/2, cmp.Or(ahead, busy, firstMachines))
	} else if changed <= firstMachines {
		size = 2 * firstMachines
	}
	return todo[:min(size, len(todo))]
}

// changeWave changes machines, and adds them to the watched ones.
func (r *rollout) changeWave(ctx context.Context, what string, wave []*fleet.Machine) bool {
	for _, m := range wave {
		r.watched, r.before[m] = append(r.watched, m), r.healthOf(m)
	}
	step := fleet.Step{What: what, Parallel: r.parallel, Stops: true}
	return r.fleet.Run(ctx, step, wave, r.applyOne)
}

// watchEarlier takes the first survey, and checks the machines that an earlier run has changed.
// Otherwise each repetition after a failed check would change a few more. It is not known which of
// their problems they had before. All count if the machines are few, or have problems much more
// often than those that wait.
func (r *rollout) watchEarlier(ctx context.Context, todo []*fleet.Machine) (ok bool, err error) {
	if err := r.survey(ctx); err != nil {
		return false, err
	}
	r.findAhead()
	r.before, r.isReported = map[*fleet.Machine]*health{}, map[*fleet.Machine]bool{}
	r.watched = inState(r.fleet.Machines, fleet.Unchanged)
	r.watched = slices.DeleteFunc(r.watched, func(m *fleet.Machine) bool {
		return len(todo) == 0 && r.healthOf(m).ageMS > recentChange.Milliseconds()
	})
	if r.earlier = len(r.watched); r.earlier == 0 {
		return true, nil
	}
	troubled := func(machines []*fleet.Machine) (n int) {
		for _, m := range machines {
			if r.healthOf(m).hasProblem() {
				n++
			}
		}
		return n
	}
	n := troubled(r.watched)
	allCount := len(todo) > 0 && (r.earlier <= maxRechecked ||
		n >= firstMachines && n*len(todo) > 2*troubled(todo)*r.earlier)
	for _, m := range r.watched {
		r.before[m] = r.healthOf(m)
		if allCount {
			r.before[m] = new(health)
		}
	}
	return r.checkWatched(ctx, func() bool { return false })
}

// checkWatched checks all machines that have the change. It looks again while a share is
// suspicious, most machines are silent, or awaitsCalls says so.
func (r *rollout) checkWatched(ctx context.Context, awaitsCalls func() bool) (ok bool, err error) {
	for looks := 1; ; looks++ {
		if err := r.survey(ctx); err != nil {
			return false, err
		}
		isFinal := looks == maxLooks || r.observe == 0
		if isFinal {
			r.awaited = len(r.watched)
		}
		if problems := r.problems(isFinal); len(problems) > 0 {
			return r.report(ctx, problems), nil
		}
		silent := r.silent()
		switch isUnchecked := 2*len(silent) > len(r.watched); {
		case r.skipsChecks:
			return true, nil
		case isFinal && isUnchecked:
			return false, exit.Mark(fmt.Errorf("the health of the new version is unknown: no replica "+
				"of %s has reported on it; see tidelock cluster why", fleet.Some(silent)),
				client.ErrUnavailable)
		case isFinal || !r.isSuspicious() && !isUnchecked && !awaitsCalls():
			return true, nil
		}
		if sleep.For(ctx, min(r.observe, defaultObserve)) != nil {
			return false, nil
		}
	}
}

// isSuspicious reports whether more calls may show a fault. A quiet machine delays only one wave.
func (r *rollout) isSuspicious() bool {
	for _, s := range r.shares {
		for i := range s.outages {
			if i >= r.awaited {
				return true
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(r.shares)), share.isSuspicious)
}

// survey asks all nodes about the machines, and sums up the watched machines.
func (r *rollout) survey(ctx context.Context) error {
	census, err := r.fleet.SurveyCalls(ctx)
	if err != nil && r.skipsChecks && ctx.Err() == nil {
		quote.Fprintf(r.fleet.Options.Err, "warning: the machines are not checked: %v\n", err)
		return nil
	} else if err != nil {
		return fmt.Errorf("check the machines: %w", err)
	}
	r.healths = healthsOf(census)
	var changed, waiting []*health
	for _, m := range r.watched {
		changed = append(changed, r.changedHealthOf(m))
	}
	for _, m := range inState(r.fleet.Machines, fleet.Pending) {
		if r.isAhead(m) {
			waiting = append(waiting, &health{calls: r.ahead[m]})
		} else {
			waiting = append(waiting, r.healthOf(m))
		}
	}
	r.shares = sharesOf(changed, waiting)
	r.isTried = r.isTried || len(r.shares) > 0
	return nil
}

// healthOf returns the health of a machine, which is zero if no replica has answered.
func (r *rollout) healthOf(m *fleet.Machine) *health {
	return cmp.Or(r.healths[m.Group.ID], new(health))
}

// changedHealthOf is healthOf, but zero unless a replica has applied the change.
func (r *rollout) changedHealthOf(m *fleet.Machine) *health {
	if h := r.healthOf(m); h.installed == 0 || h.installed >= installedAt(m) {
		return r.againstBaseline(m, h)
	}
	return new(health)
}

// silent returns the names of the watched machines of which no replica has reported the change.
func (r *rollout) silent() (names []string) {
	for _, m := range r.watched {
		if r.changedHealthOf(m).calls == nil && m.State != fleet.Dropped {
			names = append(names, m.Name)
		}
	}
	return names
}

// installedAt returns the entry that has made the change of a machine.
func installedAt(m *fleet.Machine) core.Index {
	installed, _ := m.Result.(result)
	return core.Index(installed.Index)
}

// hasTraffic reports whether a watched machine may be called soon.
func (r *rollout) hasTraffic() bool {
	return r.isTried || r.wasCalled()
}

// wasCalled reports whether a watched machine was called in the minute before its change.
func (r *rollout) wasCalled() bool {
	return slices.ContainsFunc(r.watched, func(m *fleet.Machine) bool {
		periods, _ := r.before[m].traffic(r.isAhead(m))
		return periods > 0
	})
}

// lacksCalls reports whether a function that was in steady use has not run in the new version.
func (r *rollout) lacksCalls() bool {
	for _, m := range r.watched {
		for f := range r.changedHealthOf(m).calls {
			isSteady := !f.ofRejections && r.before[m].calls[f].Periods >= steadyPeriods
			if isSteady && r.shares[f].now.Calls == 0 {
				return true
			}
		}
	}
	return false
}

// problems returns the first problem of each watched machine that has one.
func (r *rollout) problems(isFinal bool) map[*fleet.Machine]error {
	problems := map[*fleet.Machine]error{}
	functions := slices.SortedFunc(maps.Keys(r.shares), func(a, b function) int {
		return cmp.Or(cmp.Compare(a.String(), b.String()), cmp.Compare(a.look(), b.look()))
	})
	for i, m := range r.watched {
		h, before := r.changedHealthOf(m), *r.before[m]
		if r.isAhead(m) {
			before.crashing = nil
		}
		look, err := h.worseThan(&before, r.shares)
		for _, f := range functions {
			s, where := r.shares[f], "the changed machines"
			if o, ok := s.outages[i]; ok && !s.hasRisen(isFinal) && o.isClear(i < r.awaited) {
				s, where = o.share, "this machine"
			} else if !s.hasRisen(isFinal) || ratio(h.calls[f].Now) <= ratio(h.calls[f].Earlier) {
				continue
			}
			look, err = f.look(), fmt.Errorf("%v keeps failing with %s: in %d of %d calls on %s, and in "+
				"%.3g%% before", f, f.failures(), s.now.Crashes, s.now.Calls, where, 100*s.earlier())
			break
		}
		if h.installed > installedAt(m) {
			look, err = "script show", fmt.Errorf("somebody has installed version %d meanwhile",
				diagnose.ParseScriptID(h.label).Version)
		}
		if err != nil && r.skipsChecks { // equal warnings are printed once
			problems[m] = err
		} else if err != nil {
			problems[m] = fmt.Errorf("%w; see tidelock %s --on-machine %s%s", err, look, m.Name, r.flags)
		}
	}
	return problems
}

// report gives machines their problems, and reports whether the rollout may go on.
func (r *rollout) report(ctx context.Context, problems map[*fleet.Machine]error) bool {
	machines := slices.DeleteFunc(slices.Clone(r.watched), func(m *fleet.Machine) bool {
		return problems[m] == nil || r.isReported[m]
	})
	for _, m := range machines {
		r.isReported[m] = true
	}
	return r.fleet.Run(ctx, r.checking(), machines,
		func(ctx context.Context, m *fleet.Machine, o connect.Options) error {
			return r.judge(ctx, m, o, problems[m])
		})
}

func (r *rollout) checking() fleet.Step {
	return fleet.Step{What: "checking", Parallel: r.parallel}
}

// checkAnswers checks that a machine has a leader and a majority, as a linearizable read needs.
func (r *rollout) checkAnswers(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	if m.State == fleet.Dropped {
		return nil
	}
	_, err := runningOn(ctx, o)
	if errors.Is(err, core.ErrNoMachine) {
		return err
	}
	return r.judge(ctx, m, o, err)
}

// warnOfGaps says what the checks of a rollout that has gone through could not see.
func (r *rollout) warnOfGaps() {
	if len(r.watched) == r.earlier {
		return
	}
	o := r.fleet.Options
	if silent := r.silent(); len(silent) > 0 {
		fmt.Fprintf(o.Err, "warning: no replica has reported on the new version (on %s)\n",
			fleet.Some(silent))
	}
	if !r.isTried {
		fmt.Fprintf(o.Err, "warning: no call has tried the new version; once calls have come, run: "+
			"tidelock cluster why%s\n", r.flags)
	}
	var doubts []string
	for f, s := range r.shares {
		switch {
		case s.hasRisen(true): // --skip-checks has warned
		case s.isSuspicious():
			doubts = append(doubts, quote.Sprintf("warning: %v had %s in %d of %d calls, and in %.3g%% "+
				"before; these calls are too few to tell\n",
				f, f.failures(), s.now.Crashes, s.now.Calls, 100*s.earlier()))
		case ratio(s.now) == 1:
			doubts = append(doubts, quote.Sprintf("warning: %v had %s in all %d calls, as in the previous "+
				"version\n", f, f.failures(), s.now.Calls))
		default:
			var names []string
			for _, i := range slices.Sorted(maps.Keys(s.outages)) {
				if !r.isReported[r.watched[i]] {
					names = append(names, r.watched[i].Name)
				}
			}
			if len(names) > 0 {
				doubts = append(doubts, quote.Sprintf("warning: %v had %s in all calls on %s; these calls are "+
					"too few to tell\n", f, f.failures(), fleet.Some(names)))
			}
		}
	}
	slices.Sort(doubts)
	fmt.Fprint(o.Err, strings.Join(doubts, ""))
}
