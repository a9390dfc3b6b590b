package takeover

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// CallsRollback reports whether a rollback from s to earlier calls the function rollback.
func CallsRollback(s, earlier *script.Script) bool {
	return s.Has(script.Rollback) && s.Version != earlier.Version
}

// RollbackCall calls the function rollback of s, with the version to return to.
type RollbackCall func(e *core.Entry, s *script.Script, to int) core.Result

// wayBack is what a plan of a rollback has besides its trial.
type wayBack struct {
	between []*script.Script // the versions on the way, newest first
	skips   bool             // the functions rollback
	call    RollbackCall

	last     *script.Script // the version that the state is arranged for
	undos    []func()       // of TakeState
	used     script.Usage   // by the functions rollback
	isMended bool           // one of them has run
	isBroken bool           // the invariant of the running script fails
	misfit   string
}

// PlanRollback tries rollbacks to one or more versions, and changes nothing.
func PlanRollback(
	e *core.Entry, running *installed.Script, st *current.State, target requests.Earlier,
	a *requests.Arguments, call RollbackCall,
) core.Result {
	t, failure := LoadWayBack(running, st.Writer, target, a)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	t.back.call = call
	t.bound, _ = st.BoundMigration(t.s) // s is dropped
	if t.s.Has(script.Invariant) {      // else there is nothing to compare
		f := InvariantOf(t.old, st.Space.Live())
		t.back.isBroken = f != nil && f.Code != script.Limit
	}
	result := t.Run(e, st.Space, st.Effects)
	st.Space.KeepMisses(0)
	st.Space.Commit() // as in Plan.Execute
	return result
}

// LoadWayBack reads the arguments skips and those after it, and loads the versions from the running
// one, whose interpreter is old, to the target.
func LoadWayBack(
	running *installed.Script, old *script.Script, target requests.Earlier, a *requests.Arguments,
) (t *Trial, failure *core.Failure) {
	back := &wayBack{skips: a.Next(value.Bool).Bool, last: old}
	var way []requests.Earlier
	for a.OpenArray(); a.Left() > 0 && a.IsValid() && len(way) < installed.MaxPast; {
		text := []byte(a.Text(bundle.MaxSource))
		way = append(way, requests.Earlier{Source: requests.Source{Text: text}, Language: a.Whole()})
	}
	if failure := a.End(); failure != nil {
		return nil, failure
	}
	t = &Trial{running: running, next: running, old: old, back: back}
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
	e *core.Entry, t *Trial, space *state.Space, fx *effects.Store,
) *core.Failure {
	for _, s := range append(w.between, t.s) {
		if CallsRollback(w.last, s) && !w.skips {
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
		undo, failure := TakeState(s, e, w.last, space, fx, ZeroSeed(), t.bound)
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
