package scripting

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/views"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Tap returns what package replay needs of a machine. It is not meant for other programs.
func (m *Machine) Tap() tap.Machine { return tapped{m} }

// tapped implements tap.Machine.
type tapped struct{ m *Machine }

func (t tapped) Listen(l tap.Listener) {
	t.m.listener = l
	t.m.hookCommits()
}

func (t tapped) Running() (*installed.Script, *script.Script) {
	return t.m.installed.Load(), t.m.state.Writer
}

func (t tapped) UseWriter(s *script.Script) { t.m.state.Writer = s }

func (t tapped) State() (*state.Space, *effects.Store) { return t.m.state.Space, t.m.state.Effects }

func (t tapped) Language() uint32 {
	return max(languageAt(t.m.level), t.m.installed.Load().Language)
}

func (t tapped) Migrate(s *script.Script, e *core.Entry) (*state.Space, *core.Failure) {
	c := t.changeTo(s, t.m.state.Writer)
	c.MaySkip = true
	space, f := t.migrate(c, e)
	if f == nil {
		space.Commit()
	}
	return space, f
}

// changeTo returns the push of a script, in any version, over the running one.
func (t tapped) changeTo(s, old *script.Script) *takeover.Change {
	return takeover.NewPush(t.m.installed.Load(), old, s, t.m.level)
}

func (t tapped) Preview(s *script.Script, e *core.Entry) (all names.Writes, _ *core.Failure) {
	view := t.m.state.Space.View()
	defer view.Release()
	c, trial := t.changeTo(s, t.m.state.Writer), deploy.Trial{}
	if f := c.Resolve(view); f != nil {
		return nil, f
	}
	if f := c.TryPage(view, "", "", math.MaxInt64, &trial); f != nil {
		return nil, f
	}
	all = trial.Writes
	c.CountWrites(&all)
	space, f := t.migrate(c, e)
	if f != nil {
		return all, f
	}
	space.Memory().Discard()
	old, err := t.m.installed.Load().NewUnrecorded()
	if err != nil {
		return all, script.Failed(Error, err.Error()).Failure
	}
	entry := *e
	entry.Index = tap.UnusedIndex
	verdict := views.JudgeInvariant(t.changeTo(s, old), view, t.m.state.Effects.Live(), entry,
		func() bool { return false })
	if verdict.Verdict == names.InvariantBreaks {
		return all, script.Failed(Refused, verdict.Why).Failure
	}
	return all, nil
}

// migrate runs a push on a copy of the rows, which it does not commit.
func (t tapped) migrate(c *takeover.Change, e *core.Entry) (*state.Space, *core.Failure) {
	m := t.m
	var seed []byte // a new key would change every token
	if !script.HasRandomKey(m.state.Live) {
		seed = takeover.ZeroSeed()
	}
	view := m.state.Space.View()
	space := view.Copy()
	view.Release()
	m.state.Effects.Begin(tap.UnusedIndex)
	defer m.state.Effects.Begin(e.Index)
	defer m.state.Effects.Rewind(m.state.Effects.Position())
	c.Next.Group = m.group
	if _, f := c.Run(e, space, m.state.Effects, seed); f != nil {
		return nil, f
	}
	return space, nil
}

// spareCalls is how many calls' steps tapped.Invariant may take in a state without rows.
const spareCalls = 1000

func (t tapped) Invariant() *core.Failure {
	s, calls := t.m.state.Writer, int64(spareCalls)
	for number := range s.Collections {
		calls += int64(t.m.state.Live.Len(number))
	}
	entry, space, view, caller, limits := s.Entry, s.Space, s.View, s.Caller, s.Limits()
	defer func() {
		s.Entry, s.Space, s.View, s.Caller = entry, space, view, caller
		s.Limit(limits)
	}()
	const unlimited = 1 << 55 // leaves room for the multiples that the interpreter computes
	s.Caller = script.Caller{}
	s.Limit(script.Usage{Steps: min(calls, unlimited/limits.Steps) * limits.Steps, Bytes: unlimited})
	return t.m.Invariant()
}

func (t tapped) SizeCheck() func() *core.Failure {
	room := t.m.state.Room()
	return func() *core.Failure { return t.m.state.Exceeds(room) }
}

// hookCommits has beforeCommit called while there is a listener or a guard. Other machines keep
// their direct paths, which bypass the journal.
func (m *Machine) hookCommits() {
	if m.listener != nil || m.guard.IsOn() {
		m.state.Space.OnCommit(m.beforeCommit)
	} else {
		m.state.Space.OnCommit(nil)
		m.journal = journal.Reader{}
	}
}

// beforeHookedEntry is called before an entry while commits are hooked.
func (m *Machine) beforeHookedEntry(e *core.Entry) {
	m.guard.Expire(e.Time)
	if !m.guard.IsOn() && m.listener == nil {
		m.hookCommits()
	}
}

func (m *Machine) beforeCommit() {
	if m.guard.IsOn() {
		m.journal.Touches(m.state.Space, 0, 0, m.state.Writer.Owners, m.guard.Touch)
	}
	if m.listener != nil {
		m.listener.Commit(m.executing.Function())
	}
}

// beginCall tells the listener of a call, and returns what its EndCall takes.
func (m *Machine) beginCall(e *core.Entry, o *opened, kind stats.Kind, salt uint64) *tap.Call {
	c := &tap.Call{
		Call: o.Call, Err: o.err, Entry: e, Kind: kind, Data: o.data, Route: o.route, Undo: o.undo,
		Seed: requests.SeedOf(e, salt),
	}
	m.listener.BeginCall(c)
	return c
}
