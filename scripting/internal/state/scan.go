package state

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// scalarSizes has the length of the encoded values that begin with a byte, if that byte decides it.
var scalarSizes = func() (sizes [256]uint8) {
	for tag := range sizes {
		h, ok := msgpack.ReadHead(append([]byte{byte(tag)}, make([]byte, 64)...))
		switch {
		case !ok:
		case isFixString(byte(tag)):
			sizes[tag] = uint8(h.Size) + uint8(h.N)
		case h.Kind == msgpack.Nil, h.Kind == msgpack.Bool, h.Kind == msgpack.Uint,
			h.Kind == msgpack.Int, h.Kind == msgpack.Float:
			sizes[tag] = uint8(h.Size)
		}
	}
	return sizes
}()

func isFixString(tag byte) bool { return tag&0xe0 == msgpack.CodeFixStr }

// scanField returns the encoding of a field of a stored map, and what follows it. It is the fast
// path of fieldOf, for a map of less than 16 fields that has only scalars and strings before that
// field. Otherwise it returns "".
func scanField(val, name string) string {
	if val == "" || val[0]&0xf0 != msgpack.CodeFixMap {
		return ""
	}
	for at := 1; at < len(val) && isFixString(val[at]); {
		field := at + 1 + int(val[at]&0x1f)
		if field >= len(val) {
			break
		}
		if val[at+1:field] == name {
			return val[field:]
		}
		switch size := scalarSizes[val[field]]; {
		case size != 0:
			at = field + int(size)
		case val[field] == msgpack.CodeStr8 && field+1 < len(val):
			at = field + 2 + int(val[field+1])
		default:
			return ""
		}
	}
	return ""
}

// rankPlain is RankField for a result of scanField that begins with a number, a boolean, or a
// string of less than 256 bytes, none of them zero. Otherwise it returns false.
func rankPlain(dst []byte, field string) ([]byte, bool) {
	if field == "" {
		return dst, false
	}
	r := value.NewReader(raw(field))
	if x, ok := r.Number(); ok {
		return rankNumber(dst, x), true
	}
	if s, ok := r.Text(); ok {
		if bytes.IndexByte(s, 0) >= 0 {
			return dst, false
		}
		return append(append(append(dst, stringRank), s...), 0, 1), true
	}
	if t, err := r.Next(); err == nil && t.Kind != value.String {
		return RankField(dst, t)
	}
	return dst, false
}
