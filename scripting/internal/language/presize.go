package language

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	// presizeFrom is the length at which a result is measured, and gets its final buffer.
	presizeFrom = 1 << 20
	// spareBytes is left in that buffer, so that a batch can add its heads in place.
	spareBytes = 4 << 10
	// maxMeasured bounds the slots of tables that are visited, because no call pays for that.
	maxMeasured = 4 << 20
)

var errNoMemory = errors.New("this node has no memory for it now; ask for less, or try again")

// presize moves the beginning of a result to a buffer that has room for all of it. Growing by
// append would allocate five times its length. It charges nothing.
func (s *interpreter) presize(dst []byte) ([]byte, error) {
	m := measurer{slots: maxMeasured}
	m.add(s.unsized, 0)
	s.unsized = lua.Value{}
	size := min(m.bytes, s.maxSize()) + spareBytes
	if size <= cap(dst) {
		return dst, nil
	}
	if dst = garbage.Grow(dst, size, s.IsQuery && s.MayRefuse); dst == nil {
		return nil, errNoMemory
	}
	return dst, nil
}

// measurer estimates the length of an encoding. It fills no deferred table.
type measurer struct{ bytes, slots int }

func (m *measurer) add(v lua.Value, depth int) {
	switch v.Kind() {
	case lua.KindString:
		m.bytes += len(v.Text()) + min(1+len(v.Text())/16, maxHead)
	case lua.KindNumber:
		var buf [16]byte
		m.bytes += len(value.AppendNumber(buf[:0], v.Float()))
	case lua.KindTable:
		if u, ok := v.Source().(untouched); ok {
			_, size := u.measures()
			m.bytes += size
		} else if v.Source() == nil && depth < value.MaxDepth {
			m.addTable(v.Table(), depth)
		}
	default:
		m.bytes++
	}
}

func (m *measurer) addTable(t *lua.Table, depth int) {
	if m.slots -= 1 + t.Places(); m.slots < 0 {
		return
	}
	m.bytes += maxHead
	next := 1.0 // the keys of a list are not encoded
	for k, v := range t.All {
		if m.bytes > value.MaxResultSize {
			return
		}
		if k.IsNumber() && k.Float() == next {
			next++
		} else if k.Kind() != lua.KindTable {
			m.add(k, depth+1)
		}
		m.add(v, depth+1)
	}
}

// pageBytes returns the length of v if it is a page of stored rows, which is encoded in one piece.
func pageBytes(v lua.Value) int {
	if g, ok := v.Source().(*storedPage); ok {
		return g.size
	}
	return 0
}
