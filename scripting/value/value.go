// Package value encodes the values of a machine in a subset of MessagePack, in which equal values
// have equal bytes.
//
// Commands, results, stored values and snapshots have this encoding. The subset is nil, booleans,
// numbers, strings, arrays and maps. The Append functions write the canonical form:
//
//	nil      c0
//	boolean  c2 (false), c3 (true)
//	number   an integer of at most 53 bits: the shortest of fixint, uint 8-64, int 8-64 (negative)
//	         any other: cb and the 8 bytes of a float64; every NaN is 7ff8000000000000, -0 is 0
//	string   the shortest of fixstr, str 8, str 16, str 32; any bytes
//	array    the shortest of fixarray, array 16, array 32
//	map      the shortest of fixmap, map 16, map 32; keys are integers or strings, ascending,
//	         integers before strings; a map whose keys are 1..n is written as an array
//
// An empty table is an empty array. From version 10 of the language on, an empty object of JSON is
// an empty map, and a member that is null a pair with nil; see FromAnyExact.
//
// A Reader accepts every encoding of these values, Check only the canonical one. The package does
// not know Lua; package scripting converts Lua values.
package value

import (
	"errors"
	"math"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// The limits of a value. Scripts can exceed them, so they must be the same on all nodes.
const (
	MaxSize    = 1 << 20 // bytes of one encoded value
	MaxKey     = 4 << 10 // bytes of a string that is a key
	MaxDepth   = 32      // tables within tables
	MaxInteger = 1 << 53 // a float64 cannot represent all integers beyond it
)

// The limits that replace MaxSize from version 7 of the language on.
const (
	MaxLargeSize  = 4<<20 + 64<<10 // bytes of a stored value: a string of 4 MiB, and tables around it
	MaxResultSize = 33 << 20       // bytes of a result: 32 MiB of strings, likewise
)

// MaxAnswerDepth is the depth to which results are read. An answer of the machine itself, such as a
// page of events, has tables of its own around values of MaxDepth.
const MaxAnswerDepth = MaxDepth + 6

// ErrInvalid is wrapped by all errors of a Reader, of Check and of FromAny.
var ErrInvalid = errors.New("value: invalid encoding")

// canonicalNaN is the encoding of every NaN.
const canonicalNaN = 0x7ff8000000000000

// AppendNil appends nil.
func AppendNil(dst []byte) []byte { return msgpack.AppendNil(dst) }

// AppendBool appends a boolean.
func AppendBool(dst []byte, b bool) []byte { return msgpack.AppendBool(dst, b) }

// AppendNumber appends a number: as an integer if it is one.
func AppendNumber(dst []byte, f float64) []byte {
	if n, ok := Integer(f); ok {
		return msgpack.AppendInt(dst, n)
	}
	if f != f {
		f = math.Float64frombits(canonicalNaN)
	}
	return msgpack.AppendFloat(dst, f)
}

// Integer returns f as an integer if it is one of at most 53 bits.
func Integer(f float64) (int64, bool) {
	if !(f >= -MaxInteger && f <= MaxInteger) {
		return 0, false
	}
	n := int64(f)
	return n, float64(n) == f
}

// AppendString appends a string.
func AppendString[S string | []byte](dst []byte, s S) []byte { return msgpack.AppendString(dst, s) }

// AppendArray appends the head of an array of n values, which follow.
func AppendArray(dst []byte, n int) []byte { return msgpack.AppendArrayHead(dst, n) }

// LongEmptyArray is the empty array in three bytes. In an argument it stands for an empty object,
// for senders that do not know the machine: before version 10 of the language, and to machines in
// Go, it is an empty array like any other.
const LongEmptyArray = "\xdc\x00\x00"

// AppendMap appends the head of a map of n pairs, which follow: key, value, key, value.
func AppendMap(dst []byte, n int) []byte { return msgpack.AppendMapHead(dst, n) }
