package replay

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// candidate is another script beside the real one. Each call runs in it first, and is rolled back.
// It then receives the rows that the real call has written, so every call begins on the real state,
// and one difference does not spread to later calls.
//
// It has a copy of the rows, since its indexes and their form may differ. It borrows the real
// events and timers.
type candidate struct {
	side
	script   *installed.Script
	mirror   mirror
	function string // that the last call has named; valid during the real call

	otherInput []Difference    // what the last call would have got, had the candidate run then
	newHeaders map[string]bool // that only the candidate's routes list, among those that have run
}

// newCandidate returns a script as a push just before an entry would install it, except that it
// may have the version of the running script, and keeps the key of state.random.
func newCandidate(m tap.Machine, src scripting.Source, e *core.Entry) (*candidate, *core.Failure) {
	running, real := m.Running()
	allowed := running.AllowsSameVersion
	running.AllowsSameVersion = true
	load := func(language uint32) (*installed.Script, *script.Script, *core.Failure) {
		return running.LoadNext(src.Name, src.Text, language, installed.LocalLinks(running.Open),
			func() bool { return false })
	}
	next, s, f := load(m.Language())
	if f != nil && m.Language() < scripting.NewestLanguage { // the cluster may be upgraded since
		if later, ls, lf := load(scripting.NewestLanguage); lf == nil {
			next, s, f = later, ls, nil
		}
	}
	running.AllowsSameVersion = allowed
	if f != nil {
		return nil, f
	}
	space, f := m.Migrate(s, e)
	if f != nil {
		return nil, f
	}
	realSpace, fx := m.State()
	c := &candidate{side: side{s, space, fx, new(journal.Reader)}, script: next}
	c.newHeaders = map[string]bool{}
	c.mirror = newMirror(realSpace, real, space, s)
	c.mirror.finishConversions()
	return c, nil
}

// try runs a call that the real script is about to run, and undoes it. It calls inspect before
// that, unless it is nil.
func (c *candidate) try(
	m tap.Machine, call *tap.Call, inspect func(position, core.Result),
) (outcome, error) {
	running, real := m.Running()
	c.mirror.beginCall(call.Entry)
	s, p := c.s, c.position()
	c.function, c.otherInput = script.Text(call.Name), nil
	s.Entry, s.Space, s.View, s.Effects = call.Entry, c.space, c.space.Live(), c.effects
	s.Group, s.Caller, s.IsTimer, s.Clock = real.Group, real.Caller, real.IsTimer, real.Clock
	s.MayWait, s.Scope, s.IsCallback = real.MayWait, real.Scope, real.IsCallback
	s.ContinueDraws(real)
	s.Rules.SecretRandom = real.Rules.SecretRandom // so that both draw the same numbers
	s.Seed(call.Seed, true)
	s.Reset()
	result := c.answer(running, real, call)
	o := c.outcomeOf(p, result)
	if inspect != nil {
		inspect(p, result)
	}
	c.mirror.keep(o.rows)
	c.space.Rollback(p.rows)
	c.effects.Rewind(p.effects)
	s.Release()
	s.Wait, s.Effects = nil, nil
	if !s.Broken() {
		return o, nil
	}
	var err error
	c.s, err = c.script.NewInterpreter()
	c.mirror.s = c.s
	return o, err
}

// answer passes a call to the script as a cluster would: by the script's own routes, names of
// parameters and types.
func (c *candidate) answer(
	running *installed.Script, real *script.Script, call *tap.Call,
) core.Result {
	s, kind := c.s, script.Command
	if call.Kind == stats.LoggedQuery {
		kind = script.Query
	}
	if call.Route.RouteSpec != nil {
		return c.answerRoute(real, call)
	}
	opened, err, data := call.Call, call.Err, call.Data
	if named := reserved.CallIn(call.Entry.Data); call.Kind == stats.Command && isNamed(named) {
		var f *core.Failure
		if data, f = c.script.Bind(s, kind, named); f != nil {
			return core.Result{Failure: f}
		}
		opened, err = s.Open(data)
	}
	switch {
	case call.Kind == stats.Timer && isScheduled(real, string(call.Name)):
		opened, err = s.Open(scheduledCall(real, s, call))
	case s.IsTimer && kind == script.Command:
	case running.CheckTypes(kind, call.Data) == nil: // else an earlier script has admitted it
		if f := c.script.CheckTypes(kind, data); f != nil {
			return core.Result{Failure: f}
		}
	}
	if kind == script.Query {
		return s.QueryCall(s.View, &opened, err, s.Caller)
	}
	return s.Answer(kind, &opened, err)
}

func isNamed(request []byte) bool {
	_, ok := byname.FunctionOf(request)
	return ok
}

func isScheduled(s *script.Script, command string) bool {
	return slices.ContainsFunc(s.Schedules, func(x effects.Schedule) bool {
		return x.Command == command
	})
}

// scheduledCall returns the call of a schedule for a script, whose function gets the due time if it
// has a parameter. If the real call lacks that time, the time of the entry stands for it. timer.at
// may have named the function too, so the call stays unless the two functions differ in that.
func scheduledCall(real, s *script.Script, call *tap.Call) []byte {
	takesTime := func(s *script.Script) bool {
		f, _ := s.Callable(string(call.Name))
		return f.Parameters > 0 || f.Variadic
	}
	switch {
	case takesTime(s) == takesTime(real):
		return call.Data
	case takesTime(s):
		b := value.AppendString(value.AppendArray(nil, 2), call.Name)
		return value.AppendNumber(b, float64(call.Entry.Time/1e6))
	}
	return value.AppendString(value.AppendArray(nil, 1), call.Name)
}
