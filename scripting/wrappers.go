package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// named executes the command byname.Name.
func (m *Machine) named(e *core.Entry, _ *requests.Arguments) (core.Result, error) {
	data, f := m.installed.Load().Bind(m.state.Writer, script.Command, e.Data)
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	return m.applyCall(e, open(m.state.Writer, data))
}

// batch executes the command batch.Name.
func (m *Machine) batch(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	s := m.state.Writer
	if f := m.batches.Open(s, m.installed.Load().Language, script.Command, a); f != nil {
		return core.Result{Failure: f}, nil
	}
	if !m.batches.IsTransaction() || !s.Rules.LargeValues {
		if m.state.MustShrink() { // it cannot be undone as a whole
			return core.Result{Failure: m.state.Refusal()}, nil
		}
		return m.runBatch(e), nil
	}
	owned, room := m.sweeper.OwnedRows(), m.state.Room()
	m.state.BeginTransaction()
	result := m.runBatch(e)
	if f := m.state.JudgeTransaction(result, room); f != nil && result.Failure == nil {
		result = core.Result{Failure: f}
	}
	m.state.EndTransaction()
	if result.Failure != nil {
		if m.listener != nil {
			m.listener.Abort()
		}
		m.state.Space.Rollback(0)
		m.state.Space.KeepMisses(0)
		m.state.Effects.Abort()
	}
	m.commit(e)
	if result.Failure == nil && m.sweeper.IsPaced() {
		m.sweeper.FreePaced(m.sweeper.OwnedRows() - owned)
	}
	return result, nil
}

// runBatch executes the calls of the batch that was opened.
func (m *Machine) runBatch(e *core.Entry) core.Result {
	s, o := m.state.Writer, &m.wrapped
	defer func() { *o = opened{} }()
	return m.batches.Run(s, m.state.Live, func(i int, item batch.Item) core.Result {
		c, err := script.OpenCallOf(item.Data, batch.MaxArguments)
		*o = openedBy(s, c, err, item.Data)
		salt := uint64(MaxFired + 1 + i)
		if item.Kind.IsCommand() {
			m.sweeper.FreeUnpaced()
			s.Reset()
			return m.execute(e, o, salt)
		}
		return m.executeQuery(e, o, salt)
	})
}

// executeQuery is execute for a query in a batch with commands.
func (m *Machine) executeQuery(e *core.Entry, o *opened, salt uint64) (result core.Result) {
	s := m.state.Writer
	m.executing.Set(e.Index, script.Text(o.Name), m.user)
	s.Clock = script.Clock{Time: e.Time, Seed: requests.SeedOf(e, salt)}
	if m.listener != nil {
		s.Caller = m.caller()
		tapped := m.beginCall(e, o, stats.LoggedQuery, salt)
		defer func() { m.listener.EndCall(tapped, result) }()
	}
	m.state.LowerLimits()
	defer m.state.RestoreLimits(0)
	return m.state.JudgeMemory(s.QueryCall(m.state.Live, &o.Call, o.err, m.caller()))
}

// wait executes @wait.
func (m *Machine) wait(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	s, call := m.state.Writer, a.Next(value.String).Bytes
	f := a.End()
	if f == nil {
		call, f = m.installed.Load().Bind(s, script.Command, call)
	}
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	s.MayWait = true
	result := m.execute(e, open(s, call), 0)
	if s.Wait != nil && s.Wait.Call != nil { // a key belongs to one call
		result = script.Failed("no_wait", "only Redis clients can wait with other arguments")
	} else if s.Wait != nil {
		result.Failure = &core.Failure{Code: names.Wait, Message: requests.ConditionOf(s.Wait)}
	}
	s.Wait, s.MayWait = nil, false
	return result, m.reloadBroken(e.Index)
}
