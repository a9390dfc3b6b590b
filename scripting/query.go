package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/views"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Query answers from the current state; see core.StateMachine.
func (m *Machine) Query(request []byte) core.Result {
	name, a, _ := requests.OpenReserved(request)
	usesWriter := name == names.Route || name == byname.Name // so that Spent has their cost
	if q := reservedCalls[name].query; q != nil && !usesWriter {
		return q.answer(m.liveView(), a)
	}
	var result core.Result
	m.state.Writer.Clock = views.QueryClock(&m.last, m.wall, 0)
	if name == names.Route {
		result = requests.QueryRoute(m.state.Writer, m.state.Live, a.Call())
	} else {
		result = m.installed.Load().Query(m.state.Writer, m.state.Live, request, m.caller())
	}
	m.spent = m.state.Writer.Used()
	m.state.Writer.FlushCounts()
	if m.state.Writer.Broken() {
		if writer, err := m.installed.Load().NewInterpreter(); err == nil { // as it did before
			m.state.Writer = writer
		}
	}
	return result
}

// QueryAs is Query with a result of ctx.user().
func (m *Machine) QueryAs(request []byte, user string) core.Result {
	return m.QueryWithClaims(request, user, "")
}

// QueryWithClaims is QueryAs with a result of ctx.claims(), a JSON object; empty is nil.
func (m *Machine) QueryWithClaims(request []byte, user, claims string) core.Result {
	m.user, m.claims = user, claims
	defer func() { m.user, m.claims = "", "" }()
	return m.Query(request)
}

// View freezes the state in constant time for queries beside Apply; see core.Reader.
func (m *Machine) View() (core.View, error) {
	return views.NewFrozen(m.viewOf(m.state.Space.View(), m.state.Effects.View())), nil
}

// liveView returns the current state, for the goroutine that applies.
func (m *Machine) liveView() *views.View {
	return views.NewLive(m.viewOf(m.state.Live, m.state.Effects.Live()), m.user, m.claims)
}

// viewOf describes a view of rows, and of events and timers, after the last entry.
func (m *Machine) viewOf(rows, timers *state.View) views.Config {
	m.observers.Heed(m.last.Index)
	return views.Config{
		Script: m.installed.Load(), Last: m.last, Rows: rows, Effects: timers, HadRows: m.state.HadRows(),
		Recent: m.observers.Recent(), Subscribers: &m.subscribers, Wall: m.wall, Find: handlerOf,
		Level: m.level,
	}
}

// UseClock sets the clock for ctx.now and ctx.random in queries; wall returns Unix nanoseconds, and
// is called from several goroutines. Without one, queries have the time of the last entry. Nothing
// that is replicated depends on it. UseClock is called before the machine is used.
func (m *Machine) UseClock(wall func() int64) { m.wall = wall }

// IsLongQuery reports whether a query may run for many seconds, so that a node lets no other wait
// behind it. It may be called from any goroutine.
func (m *Machine) IsLongQuery(query []byte) bool { return views.IsLong(query) }

// Invariant runs the invariant of the script on the current state. It returns nil if the invariant
// holds or the script has none. An invariant that returns false does not hold.
func (m *Machine) Invariant() *core.Failure {
	return takeover.InvariantOf(m.state.Writer, m.state.Live)
}
