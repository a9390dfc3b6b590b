package scripting

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// A plan is @push or @upgrade with planMark added to the version of the language. It replaces the
// script on the real state, reports what happened, and always rolls back. It ignores the hash.
//
// A plan has no name of its own: a log of an earlier release may hold any name, whose result has to
// stay unknown_command, and the machine cannot see the feature level. No such log continues past a
// plan, because to these releases it names an unknown language, at which their replicas stop. Needs
// reports planLanguage or more, so that no leader proposes a plan beside them.
const (
	planMark     = 1 << 16
	planLanguage = 7 // the first version of the language that a plan may name
)

// EncodePlan makes the command that tries a push of a script in a version of the language, from 7
// on, and changes nothing. Its result is that of EncodeRehearse. All nodes need that version. From
// version 12 on, if migrate has run, the result also has writes: reserved.Writes, as in JSON.
func EncodePlan(src Source, language uint32) ([]byte, error) {
	return EncodePushIn(src, [sha256.Size]byte{}, planMark+language)
}

// EncodeUpgradePlan is EncodePlan for the command of EncodeUpgrade.
func EncodeUpgradePlan(language uint32) ([]byte, error) {
	return EncodeUpgrade([sha256.Size]byte{}, planMark+language)
}

// planned returns the version of the language that an argument of a reserved command names, and
// whether it makes the command a plan.
func planned(name string, argument uint32) (language uint32, isPlan bool) {
	language = argument - planMark
	if name != installCommand && language >= planLanguage && installed.KnowsLanguage(language) {
		return language, true
	}
	return argument, false
}

// plan has the arguments of a plan.
type plan struct {
	src       Source // the source of a push
	language  uint32
	isUpgrade bool
	links     *installed.Links
}

// openPlan returns the plan that a reserved command is, if it is one.
func openPlan(name string, a arguments) (p plan, ok bool) {
	switch name {
	case pushCommand:
		p.src, p.language = a.source()
		p.links = a.Links()
	case upgradeCommand:
		p.isUpgrade, p.language = true, a.whole()
	default:
		return p, false
	}
	a.hash()
	p.language, ok = planned(name, p.language)
	return p, ok && a.end() == nil
}

// newPlan returns the plan of a push of src or, with isUpgrade, of the running text.
func newPlan(src Source, language uint32, isUpgrade bool, links *installed.Links) plan {
	return plan{src, language, isUpgrade, links}
}

// load loads the script that would replace the running one.
func (p *plan) load(
	running *installed.Script, isUnused func() bool,
) (*installed.Script, *script.Script, *core.Failure) {
	if p.isUpgrade && running.Exists() {
		return running.LoadUpgraded(p.language)
	}
	return running.LoadNext(p.src.Name, p.src.Text, p.language, p.links, isUnused)
}

// execute executes the plan in an entry, on the real state.
func (p *plan) execute(e *core.Entry, running *installed.Script, st *active) core.Result {
	next, s, failure := p.load(running, st.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	t, room := newTrial(running, next, st.writer, s), st.room()
	t.check = func() *core.Failure { return st.exceedsUnder(s, room) }
	t.bound, _ = st.boundMigration(s) // s is dropped
	result := t.run(e, st.space, st.effects)
	st.space.KeepMisses(0)
	st.space.Commit() // of nothing; it frees the memory of what was rolled back
	return result
}

// isReported reports whether a plan lists a collection. Rows of the others are no items.
func isReported(name string) bool {
	return name[0] != calls.Mark && !strings.HasSuffix(name, script.Converting) &&
		!strings.HasSuffix(name, script.Written)
}

// trial is a replacement of the script that is rolled back.
type trial struct {
	running, next *installed.Script
	old, s        *script.Script // their interpreters

	check func() *core.Failure // if set, it may refuse the migrated state
	bound migrationBound

	back *wayBack // nil unless next is an earlier version
}

// newTrial returns the trial of a push of next over running. s and old are their interpreters.
// Only Run needs running and next.
func newTrial(running, next *installed.Script, old, s *script.Script) *trial {
	return &trial{running: running, next: next, old: old, s: s}
}

// Interpreters returns those of the running script and of the next one.
func (t *trial) Interpreters() (old, next *script.Script) { return t.old, t.s }

// IsRollback reports whether the next script is an earlier version.
func (t *trial) IsRollback() bool { return t.back != nil }

// run migrates a state to the next script, rolls back, and returns the report that EncodeRehearse
// describes.
func (t *trial) run(e *core.Entry, space *state.Space, fx *effects.Store) core.Result {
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
	undo, failure := takeState(t.s, e, old, space, fx, zeroSeed(), t.bound)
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
		answer["invariant"] = outcomeOf(invariantOf(t.s, space.Live()))
	}
	m := migrateCount{s: t.s, space: space, maxRows: planRows, maxSteps: entryTrialSteps}
	if t.back != nil {
		t.back.report(answer, &m)
	} else if t.next.Language >= writesLanguage && migrates(t.s, t.old) {
		answer["writes"] = listWrites(m.writes())
	}
	return reply(answer)
}
