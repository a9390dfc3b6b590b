package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// lookahead has the decoded calls of the next entries. The state that they need is fetched from
// memory together, before the first is executed.
type lookahead struct {
	n      int
	used   int // the maximum of n since clear
	calls  [state.MaxWarm]put
	others [state.MaxWarm]opened
	sought [state.MaxWarm]state.Sought // the keys of the stores
	keys   []byte
}

// put is a call of a store with a single item. For every other call, store is nil.
type put struct {
	*script.Store
	key, val []byte
}

// opened is any other decoded call.
type opened struct {
	script.Call
	err  error // from OpenCall
	data []byte
	all  *script.Store // the command, if it is a store of many items

	route script.Routed // set while Machine.route runs
	undo  *undo.Step    // set while Machine.undo runs
}

// decode decodes the calls of the next entries. The interpreter executes a store whose key is not a
// short string, whose value is not a string or is long, or whose arguments do not match.
func (a *lookahead) decode(s *script.Script, live *state.View, entries []core.Entry) {
	a.n, a.keys = min(len(entries), state.MaxWarm), a.keys[:0]
	a.used = max(a.used, a.n)
	for i := range a.n {
		p, q := &a.calls[i], &a.sought[i]
		p.open(s, entries[i].Data, &a.others[i])
		*q = state.Sought{}
		if p.Store != nil {
			from := len(a.keys)
			a.keys = state.StringKey(a.keys, p.key)
			q.Number, q.Key = p.Number, a.keys[from:]
		} else {
			s.Prefetch(live, &a.others[i].Call)
		}
	}
	s.EndPrefetch(live)
	if len(a.keys) > 0 {
		live.Warm(a.sought[:a.n])
	}
}

func (p *put) open(s *script.Script, data []byte, o *opened) {
	*p = put{}
	o.err, o.data, o.all = s.OpenInto(&o.Call, data), data, nil
	switch {
	case o.err != nil:
	case o.Arguments == 1:
		o.all = s.StoresAll[script.Text(o.Name)]
	case o.Arguments == 2:
		if store := s.Stores[script.Text(o.Name)]; store != nil {
			r := value.NewReader(data[o.R.Pos():])
			p.key, _ = r.Text()
			p.val = data[o.R.Pos()+r.Pos():]
			if p.key != nil && len(p.val) <= script.MaxLookup && value.IsString(p.val) {
				p.Store = store
			}
		}
	}
}

// open decodes a call for execute.
func open(s *script.Script, data []byte) *opened {
	c, err := s.Open(data)
	o := openedBy(s, c, err, data)
	return &o
}

func openedBy(s *script.Script, c script.Call, err error, data []byte) opened {
	o := opened{Call: c, err: err, data: data}
	if err == nil && c.Arguments == 1 {
		o.all = s.StoresAll[script.Text(c.Name)]
	}
	return o
}

// clear releases the entries.
func (a *lookahead) clear() {
	clear(a.calls[:a.used])
	clear(a.others[:a.used])
	a.n, a.used = 0, 0
}

// storeWatched executes call n of m.ahead, which is a store, and records its growth.
func (m *Machine) storeWatched(e *core.Entry, n int) core.Result {
	p, o := &m.ahead.calls[n], &m.ahead.others[n]
	if m.state.Refusal() == nil {
		m.growth.Add(o.Name, &o.route, int64(len(p.key)+len(p.val)))
		return m.store(e, p, &m.ahead.sought[n])
	}
	before := m.state.Size()
	result := m.store(e, p, &m.ahead.sought[n])
	m.growth.Observe(&m.state, o.Name, &o.route, m.state.Size()-before, result.Failure)
	return result
}

// store executes a store that no bound can refuse.
func (m *Machine) store(e *core.Entry, p *put, at *state.Sought) core.Result {
	steps, bytes := m.state.Writer.StorePrice(p.Store, len(p.key), len(p.val))
	m.spent = script.Usage{Steps: int64(p.Steps + steps), Bytes: int64(bytes)}
	result := core.Result{Value: p.Result}
	room := m.state.Room()
	if c := m.state.Writer.Counter; c != nil {
		c.Begin(stats.Command, p.Name)
	}
	m.bulk.Write(p.Store, at, p.val, e.Index, false)
	if f := m.state.Exceeds(room); f != nil {
		result = core.Result{Failure: f}
		m.state.Space.Rollback(0)
		m.sweeper.FindExpiry()
	}
	if m.state.Writer.Counter != nil {
		m.state.Writer.Count(m.spent.Steps, result.Failure)
	}
	if m.meter != nil {
		m.meter.add(m.state.Writer, p.Name, m.spent, result.Failure != nil)
	}
	if room != 0 || m.observers.IsActive() || m.state.Space.IsHooked() {
		m.observers.Observe(e, m.state.Writer, m.state.Space)
		m.state.Space.Commit()
	}
	return result
}
