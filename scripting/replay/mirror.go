package replay

import (
	"encoding/binary"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// mirror copies the writes of the real script to the rows of a candidate. Only collections that the
// candidate alone declares keep its own writes; see mirror_own.go.
//
// An owner of inner rows has its real id. Until the real script gives it one, it may have a private
// id, which begins with tap.UnusedIndex and so is never that of another owner.
type mirror struct {
	from, to *state.Space
	s        *script.Script // the candidate's
	level    int            // the number of its migrations that the real rows have had

	shared   map[string]numbers // the collections that follow the real ones, by name
	isShared []bool             // the same, by the candidate's numbers
	copied   int                // the position in the real journal up to which it is copied
	own      []ownRow           // of the candidate's last call
	ids      uint64             // the number of private ids
}

// numbers are those of a collection in the two states.
type numbers struct{ from, to int }

func newMirror(from *state.Space, real *script.Script, to *state.Space, s *script.Script) mirror {
	m := mirror{from: from, to: to, s: s, level: firstNew(s, real), shared: map[string]numbers{}}
	for number, name := range s.Names() {
		at := slices.Index(real.Names(), name)
		m.isShared = append(m.isShared, at >= 0)
		if at >= 0 {
			m.shared[name] = numbers{at, number}
		}
	}
	return m
}

// beginCall prepares the rows for a call of an entry.
func (m *mirror) beginCall(e *core.Entry) {
	m.expireOwn(e)
	m.to.ForgetFaults() // a real row that breaks an index must not fail all later calls
}

// endCall follows the end of a real call.
func (m *mirror) endCall(hasSucceeded bool) {
	if hasSucceeded {
		m.deleteOwn() // before the real writes rename their owners
		m.copyWrites()
		m.writeOwn()
	}
	m.own = m.own[:0]
}

// abort follows the rollback of a real transaction.
func (m *mirror) abort() {
	m.to.Rollback(0)
	m.copied = 0
}

// commit follows a commit of the real state.
func (m *mirror) commit() {
	m.copyWrites()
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
		if val == "" {
			m.remove(at.to, key)
			return
		}
		for _, c := range m.s.Companions {
			if c.At == at.to && c.What == script.RowIDs {
				m.movePrivate(c, key, script.RowOf(val))
			}
		}
		m.to.Set(at.to, key, script.Raw(m.converted(at.to, state.Pair{Key: w.Key, Val: val}, m.level)))
	})
	m.copied = m.from.Mark()
}

// remove deletes a row with what its companions say about it.
func (m *mirror) remove(number int, key []byte) {
	for _, c := range m.s.Companions {
		if c.Of != number || !c.HasRowKeys() {
			continue
		}
		if c.What == script.RowIDs {
			m.movePrivate(c, key, "")
		}
		m.to.Set(c.At, key, nil)
	}
	m.to.Set(number, key, nil)
}

// newID returns an encoded private id. The ids of migrate have smaller indexes.
func (m *mirror) newID() []byte {
	m.ids++
	id := binary.BigEndian.AppendUint64(nil, uint64(tap.UnusedIndex)+m.ids)
	return value.AppendString(nil, binary.BigEndian.AppendUint32(id, 0))
}

func isPrivate(prefix string) bool {
	return prefix != "" && binary.BigEndian.Uint64(script.Raw(prefix[1:])) >= uint64(tap.UnusedIndex)
}

// movePrivate gives the inner rows of an owner with a private id another prefix. An empty one
// deletes them.
func (m *mirror) movePrivate(ids script.Companion, owner []byte, prefix string) {
	live := m.to.Live()
	id, _ := live.Get(ids.At, owner)
	old := script.RowOf(id)
	if !isPrivate(old) {
		return
	}
	for number, c := range m.s.Collections {
		if c.Of != ids.Of+1 {
			continue
		}
		for {
			page := live.Page(nil, number, old, old+state.BehindRank, script.PageSize)
			for _, p := range page {
				if prefix != "" {
					m.copyRow(number, []byte(p.Key), []byte(prefix+p.Key[len(old):]))
				}
				m.remove(number, []byte(p.Key))
			}
			if len(page) < script.PageSize {
				break
			}
		}
	}
}

// copyRow copies a row with what its companions say about it.
func (m *mirror) copyRow(number int, from, to []byte) {
	copyIn := func(at int) {
		val, _ := m.to.Live().Get(at, from)
		m.to.Set(at, to, []byte(val))
	}
	copyIn(number)
	for _, c := range m.s.Companions {
		if c.Of == number && c.HasRowKeys() {
			copyIn(c.At)
		}
	}
}
