package replay

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// mirror copies the writes of the real script to the rows of a candidate. Only collections that the
// candidate alone declares keep its own writes.
type mirror struct {
	from, to *state.Space
	s        *script.Script // the candidate's declarations

	shared  map[string]numbers // the collections that follow the real ones, by name
	numbers map[string]int     // the candidate's collections
	copied  int                // the position in the real journal up to which it is copied
	own     []ownWrite         // of the candidate's last call
}

// numbers are those of a collection in the two states.
type numbers struct{ from, to int }

// ownWrite is a write of the candidate that may stay.
type ownWrite struct {
	number   int
	key, val string
}

func newMirror(from *state.Space, real *script.Script, to *state.Space, s *script.Script) mirror {
	m := mirror{from: from, to: to, s: s, shared: map[string]numbers{}, numbers: map[string]int{}}
	for number, name := range s.Names() {
		m.numbers[name] = number
		// The candidate has a conversion of its own, which takes no step.
		isConversion := strings.HasSuffix(name, script.Converting) || strings.HasSuffix(name, script.Written)
		if at := slices.Index(real.Names(), name); at >= 0 && !isConversion {
			m.shared[name] = numbers{at, number}
		}
	}
	return m
}

// keep notes the writes of the candidate since a mark, before they are rolled back.
func (m *mirror) keep(mark int, hasSucceeded bool) {
	if m.own = m.own[:0]; !hasSucceeded {
		return
	}
	live := m.to.Live()
	m.to.Writes(mark, func(w state.Write) {
		_, isShared := m.shared[w.Collection]
		isNewID := strings.HasSuffix(w.Collection, script.RowIDs) && w.Before == ""
		if isShared && !isNewID || strings.HasPrefix(w.Collection, script.CompanionMark) {
			return
		}
		number := m.numbers[w.Collection]
		val, _ := live.Get(number, script.Raw(w.Key))
		if of, ok := strings.CutSuffix(w.Collection, script.Written); ok && val != "" {
			val, _ = live.Get(m.numbers[of], script.Raw(w.Key)) // see restoreOwn
		}
		m.own = append(m.own, ownWrite{number, strings.Clone(w.Key), strings.Clone(val)})
	})
}

// endCall copies the writes of a real call that has succeeded.
func (m *mirror) endCall() {
	m.copyWrites()
	prefixes := map[string]string{}
	for _, w := range m.own {
		if c, ok := m.companion(w.number); ok && c.What == script.RowIDs && w.val != "" {
			m.restoreOwn(w)
			id, _ := m.to.Live().Get(w.number, script.Raw(w.key))
			prefixes[script.RowOf(w.val)] = script.RowOf(id)
		}
	}
	for _, w := range m.own {
		if real := prefixes[script.RowPrefix(w.key)]; real != "" { // the real call has another id
			w.key = real + w.key[len(real):]
		}
		m.restoreOwn(w)
	}
	m.own = m.own[:0]
	m.to.ForgetFaults()
}

// restoreOwn repeats a write of the candidate, unless it is about a row that the real call has left
// otherwise.
func (m *mirror) restoreOwn(w ownWrite) {
	key, live := script.Raw(w.key), m.to.Live()
	if c, ok := m.companion(w.number); ok && c.HasRowKeys() && w.val != "" {
		row, exists := live.Get(c.Of, key)
		_, isSet := live.Get(w.number, key)
		_, isShared := m.shared[m.s.Collections[c.Of].Name+c.What]
		switch {
		case !exists, isShared && isSet, c.What == script.Written && row != w.val:
			return
		case c.What == script.Written: // the row has the candidate's form, and needs no conversion
			w.val = string(value.AppendNumber(nil, float64(m.s.Version)))
		}
	}
	m.to.Set(w.number, key, script.Raw(w.val))
}

func (m *mirror) companion(number int) (script.Companion, bool) {
	if i := number - len(m.s.Collections); i >= 0 && i < len(m.s.Companions) {
		return m.s.Companions[i], true
	}
	return script.Companion{}, false
}

// abort follows the rollback of a real transaction.
func (m *mirror) abort() {
	m.to.Rollback(0)
	m.copied = 0
}

// commit follows a commit of the real state.
func (m *mirror) commit() {
	m.copyWrites()
	m.to.ForgetFaults() // a real row that breaks an index must not fail all later calls
	m.to.Commit()
	m.copied = 0
}

func (m *mirror) copyWrites() {
	live := m.from.Live()
	m.from.Writes(m.copied, func(w state.Write) {
		at, ok := m.shared[w.Collection]
		if !ok {
			return
		}
		key := script.Raw(w.Key)
		val, _ := live.Get(at.from, key)
		for _, c := range m.s.Companions {
			switch {
			case c.Of == at.to && c.HasRowKeys() && (val == "" || c.What == script.Written):
				m.to.Set(c.At, key, nil)
			case c.At == at.to && c.What == script.RowIDs && w.Before == "" && val != "":
				m.moveOwnRows(c, key, script.RowOf(val))
			}
		}
		m.to.Set(at.to, key, script.Raw(val))
	})
	m.copied = m.from.Mark()
}

// moveOwnRows gives the inner rows that only the candidate has the prefix that the real script has
// now allocated for their owner.
func (m *mirror) moveOwnRows(ids script.Companion, owner []byte, prefix string) {
	live := m.to.Live()
	id, _ := live.Get(ids.At, owner)
	old := script.RowOf(id)
	if old == "" || old == prefix {
		return
	}
	for number, c := range m.s.Collections {
		if _, isShared := m.shared[c.Name]; isShared || c.Of != ids.Of+1 {
			continue
		}
		for _, p := range live.Page(nil, number, old, old+state.BehindRank, live.Len(number)) {
			m.to.Set(number, []byte(prefix+p.Key[len(old):]), []byte(p.Val))
			m.to.Set(number, []byte(p.Key), nil)
		}
	}
}
