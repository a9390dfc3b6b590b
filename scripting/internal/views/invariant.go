package views

import (
	"fmt"
	"runtime"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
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
	old, err := v.installed.NewUnrecorded()
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	t, failure := v.loadTrial(old, a)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	c := v.newCheck(t)
	verdict, why := c.run()
	answer := map[string]any{"why": why}
	if verdict != "" {
		answer["verdict"] = verdict
	}
	if c.outcome != "" {
		answer["outcome"] = c.outcome
	}
	return requests.Reply(answer)
}

// newCheck returns the check of a trial in the entry that would follow the view.
func (v *View) newCheck(t *takeover.Trial) *invariantCheck {
	clock := QueryClock(&v.last, v.wall, 0)
	c := newInvariantCheck(t, v.v, v.effects, v.last, v.request.IsAbandoned)
	c.entry.Index, c.entry.Time = v.last.Index+1, clock.Now()
	return c
}

// loadTrial loads the push or the rollback that the arguments of names.Invariant describe.
func (v *View) loadTrial(
	old *script.Script, a *requests.Arguments,
) (*takeover.Trial, *core.Failure) {
	src, argument := a.Source()
	if language, ok := requests.EarlierLanguage(argument); ok {
		a.UseLinks(installed.LocalLinks(v.installed.Open))
		target := requests.Earlier{Source: src, Language: language}
		return takeover.LoadWayBack(v.installed, old, target, a)
	}
	if failure := a.End(); failure != nil {
		return nil, failure
	}
	next, s, failure := v.loadTarget(src, argument)
	return takeover.NewTrial(v.installed, next, old, s), failure
}

// JudgeInvariant returns the verdict of names.Invariant, and its reason, for a replacement of the
// script in an entry. timers has the events and timers, and may be nil.
func JudgeInvariant(
	t *takeover.Trial, rows, timers *state.View, e core.Entry,
) (verdict, why string) {
	return newInvariantCheck(t, rows, timers, e, func() bool { return false }).run()
}

// invariantCheck finds out whether a push or a rollback breaks the invariant. It works on a copy of
// the state, beside the commands, so it has the limits of an evaluation instead of those of a call.
type invariantCheck struct {
	trial       *takeover.Trial
	s, old      *script.Script // the next and the running version; they are not used afterwards
	v, effects  *state.View    // effects may be nil
	entry       core.Entry     // stands for the one that replaces the script
	isAbandoned func() bool

	end     time.Time
	doubt   string // why an invariant has not ended
	outcome string // of the invariant of s after the change; empty: it has not ended
}

func newInvariantCheck(
	t *takeover.Trial, rows, timers *state.View, e core.Entry, isAbandoned func() bool,
) *invariantCheck {
	c := &invariantCheck{trial: t, v: rows, effects: timers, entry: e, isAbandoned: isAbandoned}
	c.old, c.s = t.Interpreters()
	return c
}

// run returns a verdict of names.Invariant, and its reason.
func (c *invariantCheck) run() (verdict, why string) {
	isNeeded := c.trial.IsRollback() || c.s.Convert != nil || takeover.GuardsMigrate(c.s, c.old)
	if !isNeeded || !c.s.Has(script.Invariant) {
		return "", ""
	}
	hasRoom := c.onCopy(func(space *state.Space, fx *effects.Store) {
		verdict, why = c.judge(space, fx)
	})
	if !hasRoom {
		return names.InvariantUnchecked, noRoomForCopy
	}
	return verdict, why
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
	fx.UseLargeLimits(c.old.Rules.LargeValues)
	fx.Begin(c.entry.Index)
	do(space, fx)
	return true
}

// judge does to the copy what the entries would do, and returns the results of run.
func (c *invariantCheck) judge(space *state.Space, fx *effects.Store) (verdict, why string) {
	hasMigrated, f := c.trial.ChangeCopy(&c.entry, space, fx)
	space.Commit()
	if f != nil { // the entry most likely fails in the same way
		return "", ""
	}
	f = c.call(c.s, space.Live())
	if c.doubt == "" {
		c.outcome = takeover.OutcomeOf(f)
	}
	switch {
	case f == nil || c.doubt != "":
	case c.trial.IsRollback():
		if !c.old.Has(script.Invariant) || c.call(c.old, c.v) == nil {
			why = "the invariant " + c.outcome
		}
	case hasMigrated:
		why = takeover.FailsAfterMigrate + f.Message
	case c.s.Convert != nil && c.hasHeld(space):
		why = "the invariant fails after convert: " + f.Message
	}
	switch {
	case c.doubt != "":
		return names.InvariantUnchecked, c.doubt
	case why != "":
		return names.InvariantBreaks, why
	}
	return "", ""
}

func (c *invariantCheck) isLate() bool { return !time.Now().Before(c.end) }

// copyBytes estimates the memory of a copy of a view, which may be nil.
func (c *invariantCheck) copyBytes(v *state.View) (n int) {
	if v == nil {
		return 0
	}
	for number, name := range v.Names() {
		trees := 1
		if at := c.s.Number(name); at >= 0 {
			trees += len(c.s.Collections[at].Orders())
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

// hasHeld reports whether convert is the cause of the failure of the new invariant: that or the
// running invariant holds on the rows as they are, and fails on the converted ones. A new invariant
// alone cannot tell, since it may expect the new form. hasHeld spoils the space.
func (c *invariantCheck) hasHeld(space *state.Space) bool {
	s := c.s
	for _, x := range s.Companions {
		if x.What == script.Converting {
			space.Set(x.At, s.Single, nil)
		}
	}
	space.Commit()
	if c.call(s, space.Live()) == nil {
		return true
	}
	if !c.old.Has(script.Invariant) || c.call(c.old, c.v) != nil {
		return false
	}
	c.convertAll(space)
	if _, err := space.Arrange(c.old.Names()); err != nil {
		c.doubt = err.Error()
		return false
	}
	space.Reorder(c.old.Orders())
	return c.call(c.old, space.Live()) != nil
}

// convertAll stores the new form of all rows in the copy.
func (c *invariantCheck) convertAll(space *state.Space) {
	for inView, name := range c.v.Names() {
		number := c.s.Number(name)
		if number < 0 || !c.s.Collections[number].Converts {
			continue
		}
		script.Walk(c.v, inView, func(p state.Pair) {
			if val, f := c.s.Convert(number, p); f == nil { // the trial reports a failure
				space.Set(number, script.Raw(p.Key), script.Raw(val))
				space.Commit()
			}
		})
	}
}
