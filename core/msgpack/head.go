package msgpack

import (
	"encoding/binary"
	"math"
)

// Head is the head of a value.
type Head struct {
	Kind Kind
	Size int // bytes of the head

	// N is the number or the length: 0 or 1 for a Bool, the two's complement of an Int, the bits of
	// a Float as a float64, the bytes of a String or Bytes, the values of an Array, the pairs of a
	// Map.
	N uint64
}

// ReadHead decodes the head that src begins with. It returns false if src is too short for the head
// or for its contents, counting at least one byte for each byte, value, map key and map value. The
// kind is Unsupported if the first byte is.
func ReadHead(src []byte) (Head, bool) {
	if len(src) == 0 {
		return Head{}, false
	}
	c := codes[src[0]]
	h := Head{Kind: c.kind, Size: 1 + int(c.width), N: uint64(c.n)}
	if c.width > 0 {
		if len(src) < h.Size {
			return h, false
		}
		h.N = number(src[1:], c.width)
	}
	left := uint64(len(src) - h.Size)
	switch c.kind {
	case Int:
		return h.signed(c.width), true
	case Float:
		if c.width == 4 {
			h.N = math.Float64bits(float64(math.Float32frombits(uint32(h.N))))
		}
	case String, Bytes, Array:
		return h, h.N <= left
	case Map:
		return h, 2*h.N <= left
	}
	return h, true
}

// number decodes a big-endian number of width bytes: 1, 2, 4 or 8.
func number(src []byte, width uint8) uint64 {
	switch width {
	case 1:
		return uint64(src[0])
	case 2:
		return uint64(binary.BigEndian.Uint16(src))
	case 4:
		return uint64(binary.BigEndian.Uint32(src))
	}
	return binary.BigEndian.Uint64(src)
}

// signed extends the sign of a number of width bytes; zero: it is in the first byte.
func (h Head) signed(width uint8) Head {
	shift := 64 - 8*max(width, 1)
	v := int64(h.N<<shift) >> shift
	h.N = uint64(v)
	if v >= 0 {
		h.Kind = Uint
	}
	return h
}
