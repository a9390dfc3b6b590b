package scripting

import (
	"crypto/sha256"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// install executes @install.
func (m *Machine) install(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	src, language := a.Source()
	seed := readSeed(a, language)
	running := m.installed.Load()
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case !installed.KnowsLanguage(language):
		return core.Result{}, installed.LanguageError(language)
	case running.Exists() && running.Hash == sha256.Sum256(src.Text):
		return requests.Reply(running.Summary()), nil
	case running.Exists():
		return script.Failed(Installed,
			fmt.Sprintf("%s runs already; push a new version of it", running.Label)), nil
	}
	next, s, err := installed.Load(src.Name, src.Text, language, m.config.Readers, a.Links())
	if err != nil {
		return script.Failed(Refused, err.Error()), nil
	}
	return m.replaceScript(e, next, s, nil, seed)
}

// isChange reports whether a reserved command replaces the script by the rules of takeover.Change.
func (m *Machine) isChange(name string, a requests.Arguments) bool {
	if !changesScript(name) {
		return false
	}
	r, _, _ := requests.ReadChange(name, &a)
	if !installed.KnowsLanguage(r.Language) { // the command has none, or stops the replica
		r.Language = 0
	}
	return takeover.KeepsLedger(m.level, m.installed.Load(), r.Language)
}

// change executes a push, an upgrade, a rollback, or their plan.
func (m *Machine) change(e *core.Entry, name string, a *requests.Arguments) (core.Result, error) {
	r, seed, isPlan := requests.ReadChange(name, a)
	running, st := m.installed.Load(), &m.state
	failure := a.End()
	if failure == nil && name != names.Rollback && !installed.KnowsLanguage(r.Language) {
		return core.Result{}, installed.LanguageError(r.Language)
	}
	if failure == nil && !isPlan {
		failure = running.CheckRunning(r.Replaces)
	}
	var c *takeover.Change
	if failure == nil {
		c, failure = takeover.LoadChange(r, running, st.Writer, a.Links(), st.IsUnused)
	}
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	c.State, c.Old.Group, c.Next.Group = st, m.group, m.group
	room := st.Room()
	checkSize := func() *core.Failure { return st.ExceedsUnder(c.Next, room) }
	if isPlan {
		return m.plan(e, c, checkSize), nil
	}
	c.Next.Printer = st.Writer.Printer
	undo, failure := c.Run(e, st.Space, st.Effects, seed)
	if failure == nil {
		if failure = checkSize(); failure != nil {
			undo()
		}
	}
	if failure != nil {
		st.Space.Rollback(0)
		st.Effects.Rollback(0)
		return core.Result{Failure: failure}, m.reloadBroken(e.Index)
	}
	c.Target.Highest = c.Highest()
	if err := m.adopt(e, c.Target, c.Next, c.History()); err != nil {
		return core.Result{}, err
	}
	return requests.ReplyWith(c.Answer(e.Index)), m.reloadBroken(e.Index)
}

// plan executes the plan of a change, in which nothing is printed.
func (m *Machine) plan(e *core.Entry, c *takeover.Change, check func() *core.Failure) core.Result {
	st, printer := &m.state, c.Old.Printer
	c.Old.Printer = nil
	result := c.Plan(e, st.Space, st.Effects, check)
	c.Old.Printer = printer
	st.Space.KeepMisses(0)
	st.Space.Commit() // of nothing; it frees the memory of what was rolled back
	return result
}

// replaceScript runs next from now on, with s as its writer, without the ledger. After a
// failure, script and state are as before the entry.
func (m *Machine) replaceScript(
	e *core.Entry, next *installed.Script, s *script.Script, past []installed.Past, seed []byte,
) (core.Result, error) {
	st := &m.state
	s.Printer, s.Group = st.Writer.Printer, m.group // for migrate
	room := st.Room()
	bound, restore := st.BoundMigration(s)
	defer restore()
	undo, failure := takeover.TakeState(s, e, st.Writer, st.Space, st.Effects, seed, bound)
	if failure == nil {
		failure = st.ExceedsUnder(s, room)
		undoesUpgrade := st.Writer.Rules.KeptFields && !s.Rules.KeptFields
		if failure == nil && !stored.IsRollback(s, st.Writer) && !undoesUpgrade {
			failure = takeover.CheckSmallMaps(s, st.Space.Live())
		}
		if failure != nil {
			undo()
		}
	}
	if failure != nil {
		st.Space.Rollback(0)
		st.Effects.Rollback(0)
		return core.Result{Failure: failure}, m.reloadBroken(e.Index)
	}
	if err := m.adopt(e, next, s, past); err != nil {
		return core.Result{}, err
	}
	answer := next.Summary()
	if s.Doubt != "" {
		answer["invariant"] = s.Doubt
	}
	return requests.Reply(answer), m.reloadBroken(e.Index)
}

// adopt commits a state that is arranged for next, and runs next from now on.
func (m *Machine) adopt(
	e *core.Entry, next *installed.Script, s *script.Script, past []installed.Past,
) error {
	st := &m.state
	if s.Rules.ChecksInvariant && st.Writer.Version != 0 && s.Doubt == "" {
		if f := takeover.InvariantOf(s, st.Space.Live()); f != nil && f.Code != Limit {
			s.Doubt = takeover.OutcomeOf(f)
		}
	}
	m.observers.Observe(e, st.Writer, st.Space)
	st.Space.Commit()
	st.Effects.Commit()
	st.SetHadRows(st.HadRows() || stored.CountsAsUsed(st.Writer))
	m.activate(next.InstallAt(e.Index, past), s, st.Space)
	if err := followZoneRules(st, e.Time/1e6); err != nil {
		return fmt.Errorf("move the schedules at index %d: %w", e.Index, err)
	}
	if err := m.timers.Adopt(e.Time/1e6, st.NextTime); err != nil {
		return fmt.Errorf("replace the script at index %d: %w", e.Index, err)
	}
	m.timers.ReportSkipped(e)
	return nil
}

// AllowSameVersion lets a push replace the script by one of the same version, and reverse
// the migrations that this one lacks or has changed, whatever that loses. It is called before the
// machine is used. It changes what entries do, so it is only for a throwaway cluster, all of whose
// machines call it.
func (m *Machine) AllowSameVersion() { m.installed.Load().AllowsSameVersion = true }

// changesScript reports whether a reserved command may run migrate, rollback or invariant.
func changesScript(name string) bool {
	return name == names.Push || name == names.Rollback || name == names.Upgrade
}
