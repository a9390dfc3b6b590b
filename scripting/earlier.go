package scripting

import (
	"crypto/sha256"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A call brings an earlier version of the running script if earlierMark is added to its version of
// the language:
//
//	@push(file, text, earlierMark + language, hash, seed)             adds it to the history
//	@push(file, text, earlierMark + planMark + language, hash, skips, [text, language, ...])
//	                                                                  plans a rollback to it
//	@trial and @losses                                                 are about that rollback
//	@trial(file, text, earlierMark + language, cursor, text, language, mended)
//	                                                                  follows that rollback
//
// These commands have no names of their own; see planMark. To earlier releases they name an unknown
// language, which Admit refuses. Needs reports earlierNeeds for them, whatever language the scripts
// have, so that no leader proposes one beside these releases.
const (
	earlierMark  = 1 << 17
	earlierNeeds = 12
)

// Earlier is a version of a script that a rollback can return to.
type Earlier struct {
	Source
	Language  uint32               // the version that it runs in
	Libraries []core.LibraryStatus // those that are not built in
}

// Mark returns the argument language by which the query of EncodeTrial is about a rollback to e.
// The answer then has invariant (whether e has one) and mends (whether a function rollback runs).
func (e Earlier) Mark() uint32 { return earlierMark + e.Language }

// EncodeKeptSource makes the query for the source of the running script or of one in its history.
// It returns a map with source.
func EncodeKeptSource(hash [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(scriptQuery, hash[:])
}

// EncodeHistory makes the command that adds a version to the end of the history of the script with
// this hash, so that a machine can go back to a script that it has never run. It succeeds without
// effect if the machine has that script. All nodes need version 12 of the language.
func EncodeHistory(e Earlier, from [sha256.Size]byte) ([]byte, error) {
	command, err := EncodeCall(pushCommand, e.Name, e.Text, e.Mark(), from[:], newSeed())
	if err != nil {
		return nil, err
	}
	return names.WithLibraries(command, e.Libraries), nil
}

// EncodeRollbackPlan makes the command that tries rollbacks to one or more versions, newest first,
// and changes nothing. skips leaves out their functions rollback. The result is that of
// EncodeRehearse, with the steps, memory and writes of these functions. It has misfit,
// if rows of a checked map lack the last version's type, and broken, if that version has an
// invariant and the running script's fails already. All nodes need version 12 of the language.
func EncodeRollbackPlan(way []Earlier, skips bool) ([]byte, error) {
	if len(way) == 0 {
		return nil, &core.Failure{Code: NoHistory, Message: "a rollback needs an earlier version"}
	}
	var libraries []core.LibraryStatus
	between, last := []any{}, way[len(way)-1]
	for _, e := range way {
		between = append(between, e.Text, e.Language)
		for _, l := range e.Libraries {
			if !slices.Contains(libraries, l) {
				libraries = append(libraries, l)
			}
		}
	}
	command, err := EncodeCall(pushCommand, last.Name, last.Text, planMark+last.Mark(),
		make([]byte, sha256.Size), skips, between[:len(between)-2])
	if err != nil {
		return nil, err
	}
	return names.WithLibraries(command, libraries), nil
}

// EncodeTrialAfter is EncodeTrial after a rollback to e from the version replaced. It judges the
// rows as the plan of that rollback does; isMended says that a function rollback has run. It fails
// with Outdated unless e runs. All nodes need version 12 of the language.
func EncodeTrialAfter(e, replaced Earlier, isMended bool, cursor string) ([]byte, error) {
	return EncodeCall(trialQuery, e.Name, e.Text, e.Mark(), cursor, replaced.Text, replaced.Language,
		isMended)
}

// earlierLanguage undoes Earlier.Mark.
func earlierLanguage(argument uint32) (language uint32, ok bool) {
	return argument - earlierMark, installed.KnowsLanguage(argument - earlierMark)
}

// bringsEarlier reports whether a command is one of EncodeHistory or EncodeRollbackPlan.
func bringsEarlier(name string, a arguments) bool {
	if name != pushCommand {
		return false
	}
	_, language := a.source()
	_, ok := earlierLanguage(language &^ planMark)
	return ok
}

// applyEarlier executes a command that bringsEarlier.
func (m *Machine) applyEarlier(e *core.Entry, a *arguments) (core.Result, error) {
	src, marked := a.source()
	from := a.hash()
	language, _ := earlierLanguage(marked &^ planMark)
	earlier := Earlier{Source: src, Language: language}
	if marked&planMark != 0 {
		result := planRollback(e, m.installed.Load(), &m.active, earlier, a, m.callRollback)
		return result, m.reloadBroken(e.Index)
	}
	return m.extendHistory(earlier, from, a), nil
}

// extendHistory executes the command of EncodeHistory.
func (m *Machine) extendHistory(e Earlier, from [sha256.Size]byte, a *arguments) core.Result {
	seed, running := a.hash(), m.installed.Load()
	failure := a.end()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if _, ok := running.KeptText(sha256.Sum256(e.Text)); ok {
		return reply(running.Summary())
	}
	oldest, s, failure := running.LoadEarlier(e.Text, e.Language, a.Links(), running.Version)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	next, failure := running.WithOldest(oldest)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if s.Draws && !script.HasRandomKey(m.space.Live()) { // @rollback has no seed
		if _, err := m.space.Arrange(withRandomKey(m.space.Names())); err != nil {
			return script.Failed(Refused, err.Error())
		}
		script.Reseed(m.space, seed[:])
		m.space.Commit()
	}
	m.activate(next, m.writer, m.space)
	return reply(next.Summary())
}

// withRandomKey adds script.RandomName to the names of collections, of which buildsName stays last.
func withRandomKey(all []string) []string {
	at := slices.Index(all, buildsName)
	if at < 0 {
		at = len(all)
	}
	return slices.Insert(all, at, script.RandomName)
}

// keptSource answers the query of EncodeKeptSource.
func (v *view) keptSource(a *arguments) core.Result {
	text, ok := v.installed.KeptText(a.hash())
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !ok:
		return script.Failed(Outdated, "the machine no longer has that script")
	}
	return reply(map[string]any{"source": text})
}

// loadTarget loads the script that a query is about; see takeover.LoadTarget.
func (v *view) loadTarget(
	src Source, argument uint32,
) (*installed.Script, *script.Script, *core.Failure) {
	return loadTarget(v.installed, src, argument, installed.LocalLinks(v.installed.Open), v.isUnused)
}

// loadTarget loads a new version of the running script, an earlier one, or without a text the
// previous one. argument is a version of the language, or Earlier.Mark.
func loadTarget(
	running *installed.Script, src Source, argument uint32, k *installed.Links, isUnused func() bool,
) (*installed.Script, *script.Script, *core.Failure) {
	if language, ok := earlierLanguage(argument); ok {
		return running.LoadEarlier(src.Text, language, k, running.Version)
	}
	if !installed.KnowsLanguage(argument) {
		return nil, nil, script.Failed(Refused, installed.LanguageError(argument).Error()).Failure
	}
	return running.LoadTarget(src.Name, src.Text, argument, k, isUnused)
}

// readTarget reads the script of a @push of any form, and returns the arguments of loadTarget for
// it.
func readTarget(a *arguments) (src Source, argument uint32) {
	src, argument = a.source()
	if _, ok := earlierLanguage(argument &^ planMark); ok {
		return src, argument &^ planMark
	}
	argument, _ = planned(pushCommand, argument)
	return src, argument
}

// begin prepares the trial of a query with this argument language. A trial sees the rows before any
// function rollback, so it does not take them as mended.
func (t *rowTrial) begin(argument uint32, answer map[string]any) {
	_, t.isRollback = earlierLanguage(argument)
	t.s.Succeed(t.of, false)
	if t.isRollback {
		answer["mends"] = callsRollback(t.of, t.s)
		answer["invariant"] = t.s.Rules.ChecksInvariant && t.s.Has(script.Invariant)
	}
}

// follow prepares the trial of EncodeTrialAfter, which has begun.
func (t *rowTrial) follow(
	running *installed.Script, target, replaced Earlier, isMended bool,
) *core.Failure {
	if running.Hash != sha256.Sum256(target.Text) || running.Language != target.Language {
		return script.Failed(Outdated, running.Label+" runs").Failure
	}
	links := installed.LocalLinks(running.Open)
	_, s, failure := running.LoadEarlier(replaced.Text, replaced.Language, links, math.MaxInt)
	if failure == nil {
		t.of = t.s
		t.s.Succeed(s, isMended)
	}
	return failure
}

// isAhead reports whether a conversion that a rollback has resumed will yet change a row.
func (t *rowTrial) isAhead(number int, key string) bool {
	if t.of != t.s {
		return false
	}
	next, ok := t.s.NextToConvert(t.v, number)
	return ok && key >= next
}

// rollbackCall calls the function rollback of s, with the version to return to.
type rollbackCall func(e *core.Entry, s *script.Script, to int) core.Result

// wayBack is what a plan of a rollback has besides its trial.
type wayBack struct {
	between []*script.Script // the versions on the way, newest first
	skips   bool             // the functions rollback
	call    rollbackCall

	last     *script.Script // the version that the state is arranged for
	undos    []func()       // of takeState
	used     script.Usage   // by the functions rollback
	isMended bool           // one of them has run
	isBroken bool           // the invariant of the running script fails
	misfit   string
}

// planRollback executes the command of EncodeRollbackPlan.
func planRollback(
	e *core.Entry, running *installed.Script, st *active, target Earlier, a *arguments,
	call rollbackCall,
) core.Result {
	t, failure := loadWayBack(running, st.writer, target, a)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	t.back.call = call
	t.bound, _ = st.boundMigration(t.s) // s is dropped
	if t.s.Has(script.Invariant) {      // else commands would wait for nothing
		f := invariantOf(t.old, st.space.Live())
		t.back.isBroken = f != nil && f.Code != Limit
	}
	result := t.run(e, st.space, st.effects)
	st.space.KeepMisses(0)
	st.space.Commit() // as in Plan.Execute
	return result
}

// loadWayBack reads the arguments skips and those after it, and loads the versions from the running
// one, whose interpreter is old, to the target.
func loadWayBack(
	running *installed.Script, old *script.Script, target Earlier, a *arguments,
) (t *trial, failure *core.Failure) {
	back := &wayBack{skips: a.next(value.Bool).Bool, last: old}
	var way []Earlier
	for a.openArray(); a.Left() > 0 && a.IsValid() && len(way) < MaxPast; {
		text := []byte(a.text(bundle.MaxSource))
		way = append(way, Earlier{Source: Source{Text: text}, Language: a.whole()})
	}
	if failure := a.end(); failure != nil {
		return nil, failure
	}
	t = &trial{running: running, next: running, old: old, back: back}
	for _, one := range append(way, target) {
		if t.s != nil {
			back.between = append(back.between, t.s)
		}
		t.next, t.s, failure = running.LoadEarlier(one.Text, one.Language, a.Links(), t.next.Version)
		if failure != nil {
			break
		}
	}
	return t, failure
}

// approach does all that the rollbacks do, up to the last function rollback. The caller calls undo,
// or drops the space.
func (w *wayBack) approach(
	e *core.Entry, t *trial, space *state.Space, fx *effects.Store,
) *core.Failure {
	for _, s := range append(w.between, t.s) {
		if callsRollback(w.last, s) && !w.skips {
			if r := w.call(e, w.last, s.Version); r.Failure != nil {
				return r.Failure
			}
			used := w.last.Used()
			w.used.Steps, w.used.Bytes = w.used.Steps+used.Steps, max(w.used.Bytes, used.Bytes)
			w.isMended = true
		}
		if s == t.s {
			break
		}
		undo, failure := takeState(s, e, w.last, space, fx, zeroSeed(), t.bound)
		if failure != nil {
			return failure
		}
		w.last, w.undos = s, append(w.undos, undo)
	}
	return nil
}

func (w *wayBack) undo() {
	for _, undo := range slices.Backward(w.undos) {
		undo()
	}
}

// checkRows is checkSmallMaps for a plan. That of a rollback only reports the rows that do not fit.
func (t *trial) checkRows(v *state.View) *core.Failure {
	if t.back == nil {
		return checkSmallMaps(t.s, v)
	}
	t.s.Succeed(t.old, t.back.isMended)
	rows := rowTrial{s: t.s, v: v, of: t.s, maxSteps: entryTrialSteps, isRollback: true}
	failure := rows.trySmallMaps()
	if rows.misfits != nil {
		t.back.misfit = rows.describeMisfits()
	}
	return failure
}

// report adds to the report of a plan.
func (w *wayBack) report(answer map[string]any, m *migrateCount) {
	if w.isMended {
		m.isRollback = true
		answer["writes"] = listWrites(m.writes())
	}
	answer["steps"], answer["memory"] = w.used.Steps, w.used.Bytes
	if w.misfit != "" {
		answer["misfit"] = w.misfit
	}
	if w.isBroken {
		answer["broken"] = true
	}
}
