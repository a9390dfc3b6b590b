package views

import (
	"fmt"
	"runtime"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// copiedRowBytes is about the memory of a row in a state or in an order, without key and value.
const copiedRowBytes = 64

// noRoomForCopy is the reason why nothing is tried on a large state.
const noRoomForCopy = "the node has no memory for a copy of the state"

// Invariant answers @invariant.
func (v *View) Invariant(a *requests.Arguments) core.Result {
	r := requests.ReadQueried(a)
	r.ReadOptions(a)
	old, err := v.installed.NewUnrecorded()
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	change, failure := v.loadChange(r, old, a)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	clock, e := QueryClock(&v.last, v.wall, 0), v.last
	e.Index, e.Time = v.last.Index+1, clock.Now()
	return requests.ReplyWith(JudgeInvariant(change, v.v, v.effects, e, v.request.IsAbandoned))
}

// needsInvariant reports whether a change that is resolved may break an invariant.
func needsInvariant(c *takeover.Change) bool {
	return c.Next.Has(script.Invariant) && (c.IsRollback || c.HasWork())
}

// JudgeInvariant answers names.Invariant for a change in an entry. timers has the events and
// timers, and may be nil. The interpreters of the change are of no use afterwards.
func JudgeInvariant(
	change *takeover.Change, rows, timers *state.View, e core.Entry, isAbandoned func() bool,
) (verdict deploy.Verdict) {
	if change.Resolve(rows) != nil || !needsInvariant(change) {
		return verdict
	}
	c := invariantCheck{Change: change, v: rows, effects: timers, entry: e, isAbandoned: isAbandoned}
	hasRoom := c.onCopy(func(space *state.Space, fx *effects.Store) { verdict = c.judge(space, fx) })
	if !hasRoom {
		return deploy.Verdict{Verdict: names.InvariantUnchecked, Why: noRoomForCopy}
	}
	return verdict
}

// invariantCheck finds out whether a push or a rollback breaks the invariant. It works on a copy of
// the state, beside the commands, so it has the limits of an evaluation instead of those of a call.
type invariantCheck struct {
	*takeover.Change
	v, effects  *state.View // effects may be nil
	entry       core.Entry  // stands for the one that replaces the script
	isAbandoned func() bool

	end   time.Time
	doubt string // why an invariant has not ended
}

// onCopy calls do with a copy of the state, unless the node has no memory for one.
func (c *invariantCheck) onCopy(do func(*state.Space, *effects.Store)) (hasRoom bool) {
	c.end = time.Now().Add(evalTime)
	bytes := c.copyBytes(c.v) + c.copyBytes(c.effects)
	if !stateCopies.reserve(bytes, func() bool { return c.isLate() || c.isAbandoned() }) {
		return false
	}
	defer stateCopies.release(bytes)
	space, fx := c.v.Copy(), effects.New()
	defer space.Memory().Discard()
	if c.effects != nil {
		fx.Replace(c.effects.Copy())
	}
	defer fx.Space().Memory().Discard()
	fx.UseLargeLimits(c.Old.Rules.LargeValues)
	fx.Begin(c.entry.Index)
	do(space, fx)
	return true
}

// judge does to the copy what the entry would do. A rollback may leave an invariant broken.
func (c *invariantCheck) judge(space *state.Space, fx *effects.Store) (verdict deploy.Verdict) {
	if c.IsRollback {
		space.Reorder(c.Old.Orders())
		space.Commit()
	}
	if _, f := c.Run(&c.entry, space, fx, takeover.ZeroSeed()); f != nil {
		return verdict // the entry most likely fails in the same way
	}
	space.Commit()
	f := c.call(c.Next, space.Live())
	if c.doubt == "" {
		verdict.Outcome = takeover.OutcomeOf(f)
	}
	breaks := f != nil && c.doubt == "" && (!c.IsRollback || c.call(c.Old, c.v) == nil)
	switch {
	case c.doubt != "":
		verdict.Verdict, verdict.Why = names.InvariantUnchecked, c.doubt
	case breaks && c.IsRollback:
		verdict.Verdict, verdict.Why = names.InvariantBreaks, "the invariant "+verdict.Outcome
	case breaks:
		verdict.Verdict, verdict.Why = names.InvariantBreaks, takeover.FailsAfterMigrations+f.Message
	}
	return verdict
}

func (c *invariantCheck) isLate() bool { return !time.Now().Before(c.end) }

// copyBytes estimates the memory of a copy of a view, which may be nil.
func (c *invariantCheck) copyBytes(v *state.View) (n int) {
	if v == nil {
		return 0
	}
	for number, name := range v.Names() {
		trees := 1
		if at := c.Next.Number(name); at >= 0 {
			trees += len(c.Next.Collections[at].Orders())
		}
		script.Walk(v, number, func(p state.Pair) {
			n += len(p.Val) + trees*(copiedRowBytes+len(p.Key))
		})
	}
	return n
}

// call runs the invariant of a script.
func (c *invariantCheck) call(s *script.Script, v *state.View) *core.Failure {
	declared := s.Limits()
	defer s.Limit(declared)
	if s.LimitHeld != nil {
		s.LimitHeld()
		s.Limit(script.Usage{Steps: evalSteps, Bytes: max(declared.Bytes, evalBytes)})
	}
	isLate := false
	s.Watch(func() bool {
		runtime.Gosched() // commands and other queries go first
		isLate = c.isLate()
		return isLate || c.isAbandoned()
	})
	f := takeover.InvariantOf(s, v)
	if isLate {
		c.doubt = fmt.Sprint("it takes more than ", evalTime)
	} else if f != nil && f.Code == script.Limit {
		c.doubt = f.Message
	}
	return f
}
