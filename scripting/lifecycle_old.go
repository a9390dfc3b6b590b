package scripting

import (
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// These commands replace a script by the rules of release 0.9: in old logs, and in a cluster that
// has not run cluster upgrade. Their results must never change.

// push executes @push.
func (m *Machine) push(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	src, language := a.Source()
	from := a.Hash()
	seed := readSeed(a, language)
	running := m.installed.Load()
	failure := a.End()
	switch {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case !installed.KnowsLanguage(language):
		return core.Result{}, installed.LanguageError(language)
	}
	if failure = running.CheckRunning(from); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	next, s, failure := running.LoadNext(src.Name, src.Text, language, a.Links(), m.state.IsUnused)
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	if s.IsFirst { // there is nothing to roll back to
		return m.replaceScript(e, next, s, nil, seed)
	}
	return m.replaceScript(e, next, s, running.History(), seed)
}

// upgrade executes @upgrade.
func (m *Machine) upgrade(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	language := a.Whole()
	from := a.Hash()
	var seed []byte
	if upgradeHasSeed(language) {
		seed = readSeed(a, language)
	}
	running := m.installed.Load()
	failure := a.End()
	switch {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case !installed.KnowsLanguage(language):
		return core.Result{}, installed.LanguageError(language)
	}
	if failure = running.CheckRunning(from); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	next, s, failure := running.LoadUpgraded(language)
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	return m.replaceScript(e, next, s, running.History(), seed)
}

// rollback executes @rollback: the function rollback of the running script may undo its migration,
// and the version before replaces it.
func (m *Machine) rollback(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	from := a.Hash()
	skips := m.state.Writer.Rules.Additions && a.Left() > 0 && a.Next(value.Bool).Bool
	running := m.installed.Load()
	failure := a.End()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure == nil {
		failure = running.CheckHistory()
	}
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	next, s, err := running.LoadPrevious()
	if err != nil {
		return core.Result{}, err
	}
	callsFunction := takeover.CallsRollback(m.state.Writer, s) && !skips
	if callsFunction {
		if r := m.callRollback(e, m.state.Writer, s.Version); r.Failure != nil {
			m.state.Space.Rollback(0)
			m.state.Effects.Rollback(0)
			return r, m.reloadBroken(e.Index)
		}
	}
	isLeft, err := takeover.StaysMigrated(e, m.level, running, &m.state, s.Version, callsFunction)
	if err != nil {
		return core.Result{}, err
	}
	r, err := m.replaceScript(e, next, s, running.Previous[1:], nil)
	if err != nil || r.Failure != nil {
		return r, err
	}
	m.state.WithdrawAcceptance(s.Version)
	if isLeft {
		m.state.RecordMigrated(running.Version)
	}
	return r, nil
}

func recordsMigrations(m *Machine) bool { return m.level >= core.LevelLeftMigrations }

// accept executes names.Accept.
func (m *Machine) accept(_ *core.Entry, a *requests.Arguments) (core.Result, error) {
	from, running := a.Hash(), m.installed.Load()
	failure := a.End()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	m.state.AcceptMigrated(running.Version)
	return requests.Reply(running.Summary()), nil
}

// callRollback calls the function rollback of s. The caller commits or rolls back.
func (m *Machine) callRollback(e *core.Entry, s *script.Script, to int) core.Result {
	s.Group = m.group
	bound, restore := m.state.BoundMigration(s)
	defer restore()
	return takeover.CallWithin(bound, s, e, m.state.Space, m.state.Effects, script.Rollback, to)
}

// applyEarlier executes a command that requests.BringsEarlier.
func (m *Machine) applyEarlier(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	src, marked := a.Source()
	from := a.Hash()
	language, _ := requests.EarlierLanguage(marked &^ requests.PlanMark)
	earlier := Earlier{Source: src, Language: language}
	if marked&requests.PlanMark != 0 {
		result := takeover.PlanRollback(e, m.installed.Load(), &m.state, earlier, a, m.callRollback)
		return result, m.reloadBroken(e.Index)
	}
	return m.extendHistory(earlier, from, a), nil
}

// extendHistory adds a version to the end of the history.
func (m *Machine) extendHistory(
	e Earlier, from [sha256.Size]byte, a *requests.Arguments,
) core.Result {
	seed, running := a.Hash(), m.installed.Load()
	failure := a.End()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if _, ok := running.KeptText(sha256.Sum256(e.Text)); ok {
		return requests.Reply(running.Summary())
	}
	oldest, s, failure := running.LoadEarlier(e.Text, e.Language, a.Links(), running.Version)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	next, failure := running.WithOldest(oldest)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if s.Draws && !script.HasRandomKey(m.state.Space.Live()) { // @rollback has no seed
		if _, err := m.state.Space.Arrange(takeover.WithRandomKey(m.state.Space.Names())); err != nil {
			return script.Failed(Refused, err.Error())
		}
		script.Reseed(m.state.Space, seed[:])
		m.state.Space.Commit()
	}
	m.activate(next, m.state.Writer, m.state.Space)
	return requests.Reply(next.Summary())
}
