package scripting

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// copiedRowBytes is about the memory of a row in a state or in an order, without key and value.
const copiedRowBytes = 64

// checkInvariant answers names.Invariant.
func (v *view) checkInvariant(a *arguments) core.Result {
	src, language := a.source()
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !installed.KnowsLanguage(language):
		return script.Failed(Refused, installed.LanguageError(language).Error())
	}
	links := installed.LocalLinks(v.installed.Open)
	_, s, failure := v.installed.LoadNext(src.Name, src.Text, language, links, v.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	old, err := v.installed.NewUnrecorded()
	if err != nil {
		return script.Failed(Error, err.Error())
	}
	c := invariantCheck{s: s, old: old, v: v.v, last: &v.last, isAbandoned: v.request.IsAbandoned}
	if verdict, why := c.run(); verdict != "" {
		return reply(map[string]any{"verdict": verdict, "why": why})
	}
	return reply(map[string]any{"why": "convert breaks no invariant that holds"})
}

// invariantCheck finds out whether convert breaks an invariant that holds. It works on a copy of
// the state, beside the commands, so it has the limits of an evaluation instead of those of a call.
type invariantCheck struct {
	s, old      *script.Script // the new and the running version; they are not used afterwards
	v           *state.View
	last        *core.Entry
	isAbandoned func() bool

	end     time.Time
	doubt   string // why an invariant has not ended
	isLarge bool   // an invariant has exceeded the limits of a call
}

// run returns a verdict of names.Invariant, and its reason.
func (c *invariantCheck) run() (verdict, why string) {
	if !c.s.Has(script.Invariant) || c.s.Convert == nil {
		return "", ""
	}
	c.end = time.Now().Add(evalTime)
	bytes := c.copyBytes()
	if !stateCopies.reserve(bytes, func() bool { return c.isLate() || c.isAbandoned() }) {
		return names.InvariantUnchecked, "the node has no memory for a copy of the state"
	}
	defer stateCopies.release(bytes)
	space := c.v.Copy()
	defer space.Memory().Discard()
	seed := make([]byte, len(Seed{}))
	if _, f := arrangeState(c.s, c.last, c.old, space, seed, migrationBound{}); f != nil {
		return "", "" // the entry fails in the same way
	}
	space.Commit()
	f := c.call(c.s, space.Live())
	var mayMend, writesRow bool
	if f != nil && migrates(c.s, c.old) {
		mayMend, writesRow = firstEffect(c.s, space.Live(), c.old.Version)
	}
	isBroken := f != nil && c.doubt == "" && c.hasHeld(space)
	switch {
	case c.doubt != "":
		return names.InvariantUnchecked, c.doubt
	case !isBroken:
		return "", ""
	case !mayMend:
		return names.InvariantBreaks, "the invariant fails after convert: " + f.Message
	case c.isLarge || !writesRow:
		return names.InvariantUnchecked, "it fails between convert and migrate (" + f.Message +
			"); after migrate it counts only if that writes a row, and within the limits of a call"
	}
	return "", "" // the entry checks it after migrate
}

func (c *invariantCheck) isLate() bool { return !time.Now().Before(c.end) }

// copyBytes estimates the memory of a copy of the state.
func (c *invariantCheck) copyBytes() (n int) {
	for number, name := range c.v.Names() {
		trees := 1
		if at := c.s.Number(name); at >= 0 {
			trees += len(c.s.Collections[at].Orders())
		}
		script.Walk(c.v, number, func(p state.Pair) {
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
	f := invariantOf(s, v)
	c.isLarge = c.isLarge || s.Used().Steps > declared.Steps || s.Used().Bytes > declared.Bytes
	if isLate {
		c.doubt = fmt.Sprint("it takes more than ", evalTime)
	} else if f != nil && f.Code == Limit {
		c.doubt = f.Message
	}
	return f
}

// firstEffect reports whether migrate has anything to do, and whether it begins by writing a row.
// It calls the function as a query, which ends before its first effect.
func firstEffect(s *script.Script, v *state.View, version int) (has, isWrite bool) {
	s.Entry, s.Space, s.View, s.Poll = nil, nil, v, script.Poll{}
	s.Reset()
	from := value.NewReader(value.AppendNumber(nil, float64(version)))
	r := s.Invoke(script.Migrate, "migrate", &script.Call{R: from, Arguments: 1})
	if r.Failure == nil {
		return s.Poll.NeedsEntry, false
	}
	return true, strings.Contains(r.Failure.Message, "must not write")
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
