package takeover

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// Plan has the arguments of a plan.
type Plan struct {
	src       requests.Source // the source of a push
	language  uint32
	isUpgrade bool
	links     *installed.Links
}

// OpenPlan returns the plan that a reserved command is, if it is one.
func OpenPlan(name string, a requests.Arguments) (p Plan, ok bool) {
	switch name {
	case names.Push:
		p.src, p.language = a.Source()
		p.links = a.Links()
	case names.Upgrade:
		p.isUpgrade, p.language = true, a.Whole()
	default:
		return p, false
	}
	a.Hash()
	p.language, ok = requests.Planned(name, p.language)
	return p, ok && a.End() == nil
}

// Load loads the script that would replace the running one.
func (p *Plan) Load(
	running *installed.Script, isUnused func() bool,
) (*installed.Script, *script.Script, *core.Failure) {
	if p.isUpgrade && running.Exists() {
		return running.LoadUpgraded(p.language)
	}
	return running.LoadNext(p.src.Name, p.src.Text, p.language, p.links, isUnused)
}

// Execute executes the plan in an entry, on the real state.
func (p *Plan) Execute(e *core.Entry, running *installed.Script, st *current.State) core.Result {
	next, s, failure := p.Load(running, st.IsUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	t, room := &Trial{running: running, next: next, old: st.Writer, s: s}, st.Room()
	t.check = func() *core.Failure { return st.ExceedsUnder(s, room) }
	t.bound, _ = st.BoundMigration(s) // s is dropped
	result := t.Run(e, st.Space, st.Effects)
	st.Space.KeepMisses(0)
	st.Space.Commit() // of nothing; it frees the memory of what was rolled back
	return result
}

// Trial is a replacement of the script that is rolled back.
type Trial struct {
	running, next *installed.Script
	old, s        *script.Script // their interpreters

	check func() *core.Failure // if set, it may refuse the migrated state
	bound current.MigrationBound

	back *wayBack // nil unless next is an earlier version
}

// Run migrates a state to the next script, rolls back, and returns the report of the plan.
func (t *Trial) Run(e *core.Entry, space *state.Space, fx *effects.Store) core.Result {
	defer fx.Rollback(0)
	defer space.Rollback(0)
	before, after, hidden := map[string]any{}, map[string]any{}, map[string]any{}
	for name, n := range space.Live().Sizes() {
		if isReported(name) {
			before[name] = n
		}
	}
	old := t.old
	if t.back != nil {
		defer t.back.undo()
		if failure := t.back.approach(e, t, space, fx); failure != nil {
			return core.Result{Failure: failure}
		}
		old = t.back.last
	}
	// Any seed gives migrate a key, and one that is not the key of the running script.
	undo, failure := TakeState(t.s, e, old, space, fx, ZeroSeed(), t.bound)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	defer undo()
	if t.check != nil {
		if failure := t.check(); failure != nil {
			return core.Result{Failure: failure}
		}
	}
	if failure := t.checkRows(space.Live()); failure != nil {
		return core.Result{Failure: failure}
	}
	declared := t.s.Names()
	for name, n := range space.Live().Sizes() {
		if !isReported(name) {
			continue
		}
		if slices.Contains(declared, name) {
			after[name] = n
		} else {
			hidden[name] = n
		}
	}
	used := t.s.Migration
	if !t.s.Rules.ChecksInvariant && t.s.Has(script.Migrate) {
		used = t.s.Used() // without a migration, that of loading
	}
	answer := t.next.InstallAt(e.Index, nil).Summary()
	answer["from"], answer["replaces"] = t.running.Version, hex.EncodeToString(t.running.Hash[:])
	answer["before"], answer["after"], answer["hidden"] = before, after, hidden
	answer["steps"], answer["memory"] = used.Steps, used.Bytes
	addRouteChanges(answer, t.old, t.s)
	if len(t.s.Fitting) > 0 {
		answer["checked"] = strings.Join(t.s.Fitting, " ")
	}
	if t.s.Rules.ChecksInvariant && t.s.Has(script.Invariant) {
		answer["invariant"] = OutcomeOf(InvariantOf(t.s, space.Live()))
	}
	m := migrateCount{s: t.s, space: space, maxRows: planRows, maxSteps: entryTrialSteps}
	if t.back != nil {
		t.back.report(answer, &m)
	} else if t.next.Language >= writesLanguage && Migrates(t.s, t.old) {
		answer["writes"] = listWrites(m.writes())
	}
	return requests.Reply(answer)
}

// checkRows is CheckSmallMaps for a plan. That of a rollback only reports the rows that do not fit.
func (t *Trial) checkRows(v *state.View) *core.Failure {
	if t.back == nil {
		return CheckSmallMaps(t.s, v)
	}
	t.s.Succeed(t.old, t.back.isMended)
	rows := rowChecker{s: t.s, v: v, of: t.s, maxSteps: entryTrialSteps}
	failure := rows.checkSmallMaps(rows.converting(true))
	if rows.misfits != nil {
		t.back.misfit = rows.describeMisfits()
	}
	return failure
}

// addRouteChanges adds routes_added and routes_removed to the report of a plan, unless they are
// empty. A route whose webhook changes is in both.
func addRouteChanges(report map[string]any, old, next *script.Script) {
	add := func(field string, in, notIn script.Routes) {
		var list []any
		for _, route := range routesOnlyIn(in, notIn) {
			list = append(list, route)
			report[field] = list
		}
	}
	add("routes_added", next.Routes, old.Routes)
	add("routes_removed", old.Routes, next.Routes)
}

// CheckSmallMaps refuses a push, after migrate, if checkSmallMaps finds a row that lacks its type.
func CheckSmallMaps(s *script.Script, v *state.View) *core.Failure {
	t := rowChecker{s: s, v: v, of: s, maxSteps: entryTrialSteps}
	if failure := t.checkSmallMaps(t.converting(false)); failure != nil || t.misfits == nil {
		return failure
	}
	advice := "; correct them with convert"
	if s.Collections[s.Number(t.misfits[0].Collection)].Single {
		advice = "; correct it in migrate"
	}
	return script.Failed(installed.Refused, t.describeMisfits()+advice).Failure
}

// converting returns the argument of checkSmallMaps for a script with the field convert.
func (t *rowChecker) converting(isRollback bool) func(int, state.Pair) (string, *core.Failure) {
	return func(number int, p state.Pair) (string, *core.Failure) {
		s := t.s
		if !s.Collections[number].Converts || s.IsWritten(t.v, number, p.Key) ||
			isRollback && s.IsCurrent(t.v, number, p.Key) {
			return p.Val, nil
		}
		val, f := s.Convert(number, p)
		t.steps += s.Used().Steps
		return val, f
	}
}
