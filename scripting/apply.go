package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
)

// Apply executes commands; see core.StateMachine. A command is what EncodeCall makes, its
// result a value of package value.
func (m *Machine) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	defer m.executing.Clear()
	var opened *script.Script // by which
	for i, from := 0, 0; i < len(entries); i++ {
		if i == from+m.ahead.n || opened != m.state.Writer {
			from, opened = i, m.state.Writer
			m.ahead.decode(opened, m.state.Live, entries[from:])
		}
		if m.state.Space.Full() {
			return dst, fmt.Errorf("command at index %d: %w", entries[i].Index, state.ErrFull)
		}
		if m.users != nil {
			m.user, m.spent.Steps = m.users[i], 0
			m.batches.TakeSteps() // discards the steps that an Apply without users has left
			if m.allClaims != nil {
				m.claims = m.allClaims[i]
			}
		}
		result, err := m.apply(&entries[i], i-from)
		if err != nil {
			return dst, err
		}
		m.state.Space.KeepMisses(0) // those of a failed push; a snapshot would not have them
		m.state.NoteRows()
		dst = append(dst, result)
		if m.users != nil {
			m.reportCommand(len(entries[i].Data)+len(result.Value)+m.state.Effects.TakeEmitted(), i == 0)
		}
	}
	m.ahead.clear()
	m.state.Effects.Trim()
	m.state.Effects.TakeEmitted() // of entries without users
	m.state.Writer.FlushCounts()
	if m.meter != nil {
		m.meter.publish(m.state.Writer.Limits())
	}
	m.time.Store(m.last.Time)
	m.notify()
	return dst, nil
}

var _ core.ClaimsApplier = (*Machine)(nil)

// ApplyAs is Apply with a result of ctx.user() for each command; see core.UserApplier.
func (m *Machine) ApplyAs(
	dst []core.Result, entries []core.Entry, users []string,
) ([]core.Result, error) {
	return m.ApplyWithClaims(dst, entries, users, nil)
}

// ApplyWithClaims is ApplyAs with a result of ctx.claims() for each command, unless claims is nil;
// see core.ClaimsApplier.
func (m *Machine) ApplyWithClaims(
	dst []core.Result, entries []core.Entry, users, claims []string,
) ([]core.Result, error) {
	m.users, m.allClaims = users, claims
	defer func() { m.users, m.allClaims, m.user, m.claims = nil, nil, "", "" }()
	return m.Apply(dst, entries)
}

// caller returns who makes the current call. Timers and answers have no user, and so no claims.
func (m *Machine) caller() script.Caller {
	if m.user == "" {
		return script.Caller{}
	}
	return script.Caller{User: m.user, Claims: m.claims}
}

// LargeReplies implements session.LargeReplier. No result has 4 MiB before version 7 of the
// language.
func (m *Machine) LargeReplies() {}

// apply executes an entry; m.ahead has decoded its call as number n.
func (m *Machine) apply(e *core.Entry, n int) (core.Result, error) {
	m.last.Position, m.last.Kind, m.last.Time = e.Position, e.Kind, e.Time
	if c := m.state.Writer.Counter; c != nil {
		c.Enter(e)
	}
	if m.state.Space.IsHooked() {
		m.beforeHookedEntry(e)
	}
	if m.state.Refusal() != nil {
		m.state.Effects.Trim() // or the size of the events would depend on where the batch began
	}
	if len(m.state.Writer.Owned) > 0 || m.sweeper.NextExpiry() <= e.Time/1e6 {
		m.sweeper.BeforeEntry(e)
	}
	p := &m.ahead.calls[n]
	if p.Store != nil && m.listener == nil && m.state.AllowsStore(p.Store, 1, len(p.key)+len(p.val)) {
		if m.growth.IsWatched() {
			return m.storeWatched(e, n), nil
		}
		return m.store(e, p, &m.ahead.sought[n]), nil
	}
	m.state.Effects.Begin(e.Index)
	o := &m.ahead.others[n]
	if calls.IsReserved(o.Name) && o.err == nil {
		return m.applyReserved(e, o)
	}
	return m.applyCall(e, o)
}

// applyCall executes an entry that calls a command of the script.
func (m *Machine) applyCall(e *core.Entry, o *opened) (core.Result, error) {
	result := m.execute(e, o, 0)
	return result, m.reloadBroken(e.Index)
}

// executeOwn runs the command of a timer or of an answer. It has no client and no user, whoever has
// sent the entry.
func (m *Machine) executeOwn(e *core.Entry, call []byte, salt uint64) *core.Failure {
	nobody := *e
	nobody.Client, m.user = 0, ""
	return m.execute(&nobody, open(m.state.Writer, call), salt).Failure
}

// executeCallback runs the command that gets an answer.
func (m *Machine) executeCallback(e *core.Entry, call []byte, salt uint64) *core.Failure {
	s := m.state.Writer
	s.IsCallback = true
	defer func() { s.IsCallback = false }()
	return m.executeOwn(e, call, salt)
}

// execute runs a command of the script. Each command of an entry has its own salt: those of
// timers are 1 to MaxFired, and those of a batch are higher.
func (m *Machine) execute(e *core.Entry, o *opened, salt uint64) core.Result {
	s := m.state.Writer
	s.Entry, s.Space, s.View, s.Effects = e, m.state.Space, m.state.Live, m.state.Effects
	s.Group, s.Caller, s.IsTimer = m.group, m.caller(), salt > 0 && salt <= MaxFired
	s.Seed(requests.SeedOf(e, salt), true)
	m.executing.Set(e.Index, script.Text(o.Name), m.user)
	owned, mark, misses := m.sweeper.OwnedRows(), m.state.Space.Mark(), len(m.state.Space.Misses())
	room := m.state.RoomOfCommand(&o.route)
	grown, isWatched := int64(0), m.growth.IsWatched()
	m.state.BeginCommand(&o.route, isWatched)
	if s.Counter != nil {
		s.Counter.Begin(m.kindOfCall(), script.Text(o.Name))
	}
	var tapped *tap.Call
	if m.listener != nil {
		tapped = m.beginCall(e, o, m.kindOfCall(), salt)
	}
	m.state.LowerLimits()
	result := m.state.JudgeMemory(m.answer(e, o))
	if s.Exemptions.Size != nil {
		result, grown = m.state.Judge(result, room)
	}
	if tapped != nil {
		m.listener.EndCall(tapped, result)
	}
	if result.Failure != nil {
		script.Remover{Script: s}.ChargeUndo(mark)
	}
	m.spent = s.Used()
	m.state.RestoreLimits(m.spent.Bytes)
	if s.Counter != nil {
		s.Count(m.spent.Steps, result.Failure)
	}
	if m.meter != nil {
		m.meter.add(s, script.Text(o.Name), m.spent, result.Failure != nil && s.Wait == nil)
	}
	if result.Failure != nil {
		m.state.Space.Rollback(mark)
		m.state.Space.KeepMisses(misses)
		m.state.Effects.Rollback(0)
	}
	if isWatched {
		m.growth.Observe(&m.state, o.Name, &o.route, grown, result.Failure)
	}
	if s.IsTimer && m.onOwnCall != nil {
		m.onOwnCall(script.Text(o.Name))
	}
	if m.state.InTransaction() {
		m.state.Effects.Hold()
		s.EndLoops()
	} else {
		m.commit(e)
	}
	s.Effects, s.Caller = nil, script.Caller{}
	if result.Failure == nil && m.sweeper.IsPaced() && !m.state.InTransaction() {
		m.sweeper.FreePaced(m.sweeper.OwnedRows() - owned)
	}
	m.state.Pace(m.spent.Bytes)
	return result
}

// answer runs the call of execute.
func (m *Machine) answer(e *core.Entry, o *opened) core.Result {
	switch {
	case o.route.RouteSpec != nil:
		return m.state.Writer.AnswerRoute(o.route, &o.Call)
	case o.undo != nil:
		return o.undo.Run(m.state.Writer, &m.guard)
	case o.all != nil:
		if result, isDone := m.bulk.StoreAll(o.all, &o.Call, o.data, e.Index); isDone {
			return result
		}
	}
	return m.state.Writer.Answer(script.Command, &o.Call, o.err)
}

// commit commits a command or a transaction.
func (m *Machine) commit(e *core.Entry) {
	m.observers.Observe(e, m.state.Writer, m.state.Space)
	m.state.Space.Commit()
	m.sweeper.FindExpiry()
	m.state.Effects.Commit()
	m.state.Writer.Release()
}

// reloadBroken replaces the writer if it is broken.
func (m *Machine) reloadBroken(index core.Index) error {
	if !m.state.Writer.Broken() {
		return nil
	}
	writer, err := m.installed.Load().NewInterpreter()
	if err != nil {
		return fmt.Errorf("load the script anew at index %d: %w", index, err)
	}
	writer.Counter, m.state.Writer = m.state.Writer.Counter, writer // the entry may have further calls
	return nil
}

// notify calls the functions passed to OnEvents and OnTimer after a batch, if they have news.
func (m *Machine) notify() {
	m.footprint.PublishSize()
	m.footprint.PublishMemory(m.last.Index)
	m.state.Effects.Notify()
	m.timers.PublishStatus(m.time.Load())
	m.outside.PublishOutbox()
	frees := m.sweeper.IsPaced() && m.IsFreeing()
	converts := m.builder.WatchConversions(frees)
	if is := converts || m.builder.IsBuilding() || frees; is != m.working.Load() {
		m.working.Store(is)
	}
	next, _ := m.NextTimer()
	m.timers.PublishNext(next)
	if m.outside.PublishWaiting() {
		m.timers.Changed()
	}
}
