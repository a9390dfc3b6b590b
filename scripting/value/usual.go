package value

import (
	"encoding/binary"
	"math"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// skipUsual is the fast path of Check, by which a snapshot loads. It returns the end of the value
// at a position, if that is canonical and has only what is usual in JSON: keys of less than 32
// bytes, and strings and tables with a length below 65536. Otherwise it returns more than len(src).
func skipUsual(src []byte, at, depth int) int {
	if at >= len(src) {
		return unusual
	}
	switch tag := src[at]; {
	case tag < msgpack.CodeFixMap || tag >= msgpack.CodeFixNeg:
		return at + 1
	case tag < msgpack.CodeFixArray:
		return skipPairs(src, at+1, int(tag&0x0f), depth)
	case tag < msgpack.CodeFixStr:
		return skipValues(src, at+1, int(tag&0x0f), depth)
	case tag < msgpack.CodeNil:
		return at + 1 + int(tag&0x1f)
	}
	var n uint64 // the eight bytes after the tag, padded with zeros
	if rest := src[at+1:]; len(rest) >= 8 {
		n = binary.BigEndian.Uint64(rest)
	} else {
		for i, b := range rest {
			n |= uint64(b) << (56 - 8*i)
		}
	}
	switch tag, length := src[at], int(n>>48); {
	case tag == msgpack.CodeArray16 && length >= 1<<4:
		return skipValues(src, at+3, length, depth)
	case tag == msgpack.CodeMap16 && length >= 1<<4:
		return skipPairs(src, at+3, length, depth)
	}
	if size, ok := scalarSize(src[at], n); ok {
		return at + size
	}
	return unusual
}

// unusual is greater than the length of any value.
const unusual = math.MaxInt

// scalarSize returns the length of a scalar or a string, given its tag and the next eight bytes,
// and whether that is its canonical form.
func scalarSize(tag byte, n uint64) (size int, ok bool) {
	switch tag {
	case msgpack.CodeNil, msgpack.CodeFalse, msgpack.CodeTrue:
		return 1, true
	case msgpack.CodeUint8:
		return 2, n>>56 >= 1<<7
	case msgpack.CodeUint8 + 1:
		return 3, n>>48 >= 1<<8
	case msgpack.CodeUint8 + 2:
		return 5, n>>32 >= 1<<16
	case msgpack.CodeUint8 + 3:
		return 9, n >= 1<<32 && n <= MaxInteger
	case msgpack.CodeInt8:
		return 2, int64(n)>>56 < -1<<5
	case msgpack.CodeInt8 + 1:
		return 3, int64(n)>>48 < -1<<7
	case msgpack.CodeInt8 + 2:
		return 5, int64(n)>>32 < -1<<15
	case msgpack.CodeFloat64:
		x := math.Float64frombits(n)
		_, isInteger := Integer(x)
		return 9, x == x && !isInteger
	case msgpack.CodeStr8:
		return 2 + int(n>>56), n>>56 >= 1<<5
	case msgpack.CodeStr8 + 1:
		return 3 + int(n>>48), n>>48 >= 1<<8
	}
	return 0, false
}

// skipValues is skipUsual for the n values of an array.
func skipValues(src []byte, at, n, depth int) int {
	if depth >= MaxDepth {
		return unusual
	}
	for ; n > 0 && at != unusual; n-- {
		at = skipUsual(src, at, depth+1)
	}
	return at
}

// skipPairs is skipUsual for the n pairs of a map.
func skipPairs(src []byte, at, n, depth int) int {
	if depth >= MaxDepth {
		return unusual
	}
	var last []byte
	for i := range n {
		if at >= len(src) || src[at]&0xe0 != msgpack.CodeFixStr {
			return unusual
		}
		end := at + 1 + int(src[at]&0x1f)
		if end > len(src) || i > 0 && string(last) >= string(src[at+1:end]) {
			return unusual
		}
		last, at = src[at+1:end], skipUsual(src, end, depth+1)
	}
	return at
}
