package value

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// Kind is the type of a Token.
type Kind uint8

// The kinds of value.
const (
	Nil Kind = iota
	Bool
	Number
	String
	Array
	Map
)

// String returns the name of the kind in Lua.
func (k Kind) String() string {
	return [...]string{"nil", "boolean", "number", "string", "table", "table"}[k]
}

// Token is one value, or the head of an array or map whose elements are the next tokens.
type Token struct {
	Kind   Kind
	Bool   bool
	Number float64
	Bytes  []byte // the bytes of a String; aliases the Reader's source
	Len    int    // values of an Array or pairs of a Map; at most the number of bytes left
}

// Reader reads one token after the other. The zero Reader is at the end.
type Reader struct {
	src []byte
	pos int
}

// NewReader returns a Reader of src.
func NewReader(src []byte) Reader { return Reader{src: src} }

// Pos returns the number of bytes that have been read.
func (r *Reader) Pos() int { return r.pos }

// Len returns the number of bytes that are left.
func (r *Reader) Len() int { return len(r.src) - r.pos }

// More reports whether there are bytes left.
func (r *Reader) More() bool { return r.pos < len(r.src) }

// Next reads a token, in any encoding that MessagePack has for it. Errors wrap ErrInvalid: the
// source ends too early, has an extension type or an integer beyond MaxInteger.
func (r *Reader) Next() (Token, error) {
	h, ok := msgpack.ReadHead(r.src[r.pos:])
	if !ok {
		return Token{}, errShort()
	}
	start := r.pos
	r.pos += h.Size
	switch h.Kind {
	case msgpack.Nil:
		return Token{Kind: Nil}, nil
	case msgpack.Bool:
		return Token{Kind: Bool, Bool: h.N == 1}, nil
	case msgpack.Uint:
		if h.N > MaxInteger {
			return Token{}, errInteger(h.N)
		}
		return Token{Kind: Number, Number: float64(h.N)}, nil
	case msgpack.Int:
		if n := int64(h.N); n < -MaxInteger {
			return Token{}, errInteger(n)
		}
		return Token{Kind: Number, Number: float64(int64(h.N))}, nil
	case msgpack.Float:
		return number(math.Float64frombits(h.N)), nil
	case msgpack.String, msgpack.Bytes:
		from := r.pos
		r.pos += int(h.N)
		return Token{Kind: String, Bytes: r.src[from:r.pos:r.pos]}, nil
	case msgpack.Array:
		return Token{Kind: Array, Len: int(h.N)}, nil
	case msgpack.Map:
		return Token{Kind: Map, Len: int(h.N)}, nil
	}
	return Token{}, fmt.Errorf("%w: type %#02x is not supported", ErrInvalid, r.src[start])
}

// Text reads the next token if it is a string of less than 256 bytes; otherwise it reads nothing.
// It is a fast path, as most tokens are such strings.
func (r *Reader) Text() (b []byte, ok bool) {
	rest := r.src[r.pos:]
	if len(rest) == 0 {
		return nil, false
	}
	head, n := 1, int(rest[0]&0x1f)
	switch tag := rest[0]; {
	case (tag == msgpack.CodeStr8 || tag == msgpack.CodeBin8) && len(rest) > 1:
		head, n = 2, int(rest[1])
	case tag < msgpack.CodeFixStr || tag >= msgpack.CodeNil:
		return nil, false
	}
	if n += head; n > len(rest) {
		return nil, false
	}
	r.pos += n
	return rest[head:n:n], true
}

// Number reads the next token if it is a number of one byte, an unsigned integer, or a float of
// eight bytes; otherwise it reads nothing. Like Text, it is a fast path for common tokens.
func (r *Reader) Number() (x float64, ok bool) {
	rest := r.src[r.pos:]
	if len(rest) == 0 {
		return 0, false
	}
	if tag := rest[0]; tag < msgpack.CodeFixMap || tag >= msgpack.CodeFixNeg {
		r.pos++
		return float64(int8(tag)), true
	}
	switch tag := rest[0]; {
	case tag == msgpack.CodeUint8+2 && len(rest) >= 5:
		r.pos += 5
		return float64(binary.BigEndian.Uint32(rest[1:])), true
	case tag == msgpack.CodeUint8+1 && len(rest) >= 3:
		r.pos += 3
		return float64(binary.BigEndian.Uint16(rest[1:])), true
	case tag == msgpack.CodeUint8 && len(rest) >= 2:
		r.pos += 2
		return float64(rest[1]), true
	case len(rest) < 9:
		return 0, false
	}
	switch n := binary.BigEndian.Uint64(rest[1:]); rest[0] {
	case msgpack.CodeUint8 + 3:
		x, ok = float64(n), n <= MaxInteger
	case msgpack.CodeFloat64:
		x = math.Float64frombits(n)
		ok = x == x
	}
	if ok {
		r.pos += 9
	}
	return x, ok
}

// Array is a fast path for arrays that are known to be short. It reads the next token if it is the
// head of an array of at most 15 values. For a longer array, as for any other token, it reads
// nothing and ok is false. To read arguments or other arrays of any length, use Next and Token.Len.
func (r *Reader) Array() (n int, ok bool) {
	rest := r.src[r.pos:]
	if len(rest) == 0 || rest[0]&0xf0 != msgpack.CodeFixArray || int(rest[0]&0x0f) >= len(rest) {
		return 0, false
	}
	r.pos++
	return int(rest[0] & 0x0f), true
}

// number returns a token for a number. Every NaN becomes the canonical one.
func number(f float64) Token {
	if f != f {
		f = math.Float64frombits(canonicalNaN)
	}
	return Token{Kind: Number, Number: f}
}

func errShort() error { return fmt.Errorf("%w: cut short", ErrInvalid) }

func errInteger[N int64 | uint64](n N) error {
	return fmt.Errorf("%w: integer %d is beyond 2^53", ErrInvalid, n)
}
