package takeover

import (
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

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

// NewPlan returns the plan of a push of src or, with isUpgrade, of the running text.
func NewPlan(src requests.Source, language uint32, isUpgrade bool, links *installed.Links) Plan {
	return Plan{src, language, isUpgrade, links}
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
	t, room := NewTrial(running, next, st.Writer, s), st.Room()
	t.check = func() *core.Failure { return st.ExceedsUnder(s, room) }
	t.bound, _ = st.BoundMigration(s) // s is dropped
	result := t.Run(e, st.Space, st.Effects)
	st.Space.KeepMisses(0)
	st.Space.Commit() // of nothing; it frees the memory of what was rolled back
	return result
}

// isReported reports whether a plan lists a collection. Rows of the others are no items.
func isReported(name string) bool {
	return name[0] != calls.Mark && !strings.HasSuffix(name, script.Converting) &&
		!strings.HasSuffix(name, script.Written)
}

// Trial is a replacement of the script that is rolled back.
type Trial struct {
	running, next *installed.Script
	old, s        *script.Script // their interpreters

	check func() *core.Failure // if set, it may refuse the migrated state
	bound current.MigrationBound

	back *wayBack // nil unless next is an earlier version
}

// NewTrial returns the trial of a push of next over running. s and old are their interpreters.
// Only Run needs running and next.
func NewTrial(running, next *installed.Script, old, s *script.Script) *Trial {
	return &Trial{running: running, next: next, old: old, s: s}
}

// Interpreters returns the interpreters of the running script and of the next script.
func (t *Trial) Interpreters() (old, next *script.Script) { return t.old, t.s }

// IsRollback reports whether the next script is an earlier version.
func (t *Trial) IsRollback() bool { return t.back != nil }

// Run migrates a state to the next script, rolls back, and returns the report that
// scripting.EncodeRehearse describes.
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
	rows := RowTrial{s: t.s, v: v, of: t.s, maxSteps: entryTrialSteps, isRollback: true}
	failure := rows.trySmallMaps()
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
		for _, pattern := range slices.Sorted(maps.Keys(in.ByPattern)) {
			webhook := in.ByPattern[pattern].Webhook
			if other := notIn.ByPattern[pattern]; other != nil && other.Webhook == webhook {
				continue
			}
			if webhook != "" {
				pattern += " (webhook " + webhook + ")"
			}
			list = append(list, pattern)
			report[field] = list
		}
	}
	add("routes_added", next.Routes, old.Routes)
	add("routes_removed", old.Routes, next.Routes)
}

// ChangeCopy does to a copy of the state what the entries would do, without checks or a way back.
// It reports whether migrate has written.
func (t *Trial) ChangeCopy(
	e *core.Entry, space *state.Space, fx *effects.Store,
) (hasMigrated bool, f *core.Failure) {
	last := t.old
	if t.back != nil {
		t.back.call = func(e *core.Entry, s *script.Script, to int) core.Result {
			return callWithVersion(s, e, space, fx, script.Rollback, to)
		}
		if f := t.back.approach(e, t, space, fx); f != nil {
			return false, f
		}
		last = t.back.last
	}
	_, f = arrangeState(t.s, e, last, space, ZeroSeed(), current.MigrationBound{})
	if f != nil || !Migrates(t.s, last) {
		return false, f
	}
	t.s.MigrationMark = space.Mark()
	f = callWithVersion(t.s, e, space, fx, script.Migrate, last.Version).Failure
	return space.Mark() != t.s.MigrationMark, f
}

// LoadTarget loads a new version of the running script, an earlier one, or without a text the
// previous one. argument is a version of the language, or Earlier.Mark.
func LoadTarget(
	running *installed.Script, src requests.Source, argument uint32, k *installed.Links,
	isUnused func() bool,
) (*installed.Script, *script.Script, *core.Failure) {
	if language, ok := requests.EarlierLanguage(argument); ok {
		return running.LoadEarlier(src.Text, language, k, running.Version)
	}
	if !installed.KnowsLanguage(argument) {
		err := installed.LanguageError(argument)
		return nil, nil, script.Failed(installed.Refused, err.Error()).Failure
	}
	return running.LoadTarget(src.Name, src.Text, argument, k, isUnused)
}
