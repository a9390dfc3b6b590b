package gocodec

import (
	"bytes"
	"math"
	"slices"

	library "github.com/vmihailenco/msgpack/v5"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// timeExtension is the type of MessagePack's timestamps.
const timeExtension = -1

// normalizer rewrites bytes of the library, so that equal values have equal bytes. The result is a
// canonical value of package value, unless isExact is set.
type normalizer struct {
	isExact      bool // only sort the pairs of maps
	dropsNil     bool // leave out pairs whose value is nil
	marksObjects bool // write an empty map as value.LongEmptyArray

	rest []byte
}

// append appends the normal form of the value that fills src.
func (n normalizer) append(dst, src []byte) ([]byte, error) {
	n.rest = src
	dst, err := n.value(slices.Grow(dst, len(src)), 0)
	if err == nil && len(n.rest) > 0 {
		return nil, refuse("an encoder has written more than one value")
	}
	return dst, err
}

func (n *normalizer) value(dst []byte, depth int) (_ []byte, err error) {
	h, ok := msgpack.ReadHead(n.rest)
	switch {
	case !ok:
		return nil, refuse("an encoder has written less than one value")
	case h.Kind == msgpack.Unsupported:
		return n.extension(dst)
	case h.Kind != msgpack.Array && h.Kind != msgpack.Map:
		return n.scalar(dst, h)
	case depth > maxNesting:
		return nil, refuse("nests deeper than %d", maxNesting)
	case depth >= value.MaxDepth && !n.isExact:
		return nil, refuse("tables nest deeper than %d", value.MaxDepth)
	}
	n.rest = n.rest[h.Size:]
	if h.Kind == msgpack.Map {
		return n.table(dst, int(h.N), depth)
	}
	dst = value.AppendArray(dst, int(h.N))
	for i := range int(h.N) {
		if dst, err = n.value(dst, depth+1); err != nil {
			return nil, within(stepAt(i), err)
		}
	}
	return dst, nil
}

func (n *normalizer) scalar(dst []byte, h msgpack.Head) ([]byte, error) {
	size, isString := h.Size, h.Kind == msgpack.String || h.Kind == msgpack.Bytes
	if isString {
		size += int(h.N)
	}
	raw := n.rest[:size]
	switch n.rest = n.rest[size:]; {
	case n.isExact || h.Kind == msgpack.Nil || h.Kind == msgpack.Bool:
		return append(dst, raw...), nil
	case isString:
		return value.AppendString(dst, raw[h.Size:]), nil
	case h.Kind == msgpack.Float:
		return value.AppendNumber(dst, math.Float64frombits(h.N)), nil
	case h.Kind == msgpack.Uint && h.N > value.MaxInteger:
		return nil, refuse("integer %d is beyond 2^53", h.N)
	case int64(h.N) < -value.MaxInteger:
		return nil, refuse("integer %d is beyond 2^53", int64(h.N))
	}
	return value.AppendNumber(dst, float64(int64(h.N))), nil
}

// extension converts a time to milliseconds. A value has no other extension.
func (n *normalizer) extension(dst []byte) ([]byte, error) {
	raw, err := decoderOf(n.rest).DecodeRaw()
	if err != nil {
		return nil, &pathError{err: err}
	}
	n.rest = n.rest[len(raw):]
	if n.isExact {
		return append(dst, raw...), nil
	}
	if id, _, _ := decoderOf(raw).DecodeExtHeader(); id != timeExtension {
		return nil, refuse("extension type %d of MessagePack is not supported", id)
	}
	t, err := decoderOf(raw).DecodeTime()
	if err != nil {
		return nil, &pathError{err: err}
	}
	if seconds := t.Unix(); max(seconds, -seconds) >= value.MaxInteger/1000 {
		return nil, refuse("a time in the year %d is beyond 2^53 milliseconds", t.UTC().Year())
	}
	return value.AppendNumber(dst, float64(t.UnixMilli())), nil
}

func decoderOf(src []byte) *library.Decoder { return library.NewDecoder(bytes.NewReader(src)) }

// pair is a normalized key in [lo, mid) of a buffer, and its value in [mid, hi).
type pair struct{ lo, mid, hi int }

// table normalizes the pairs of a map behind dst, and then replaces them by the sorted map.
func (n *normalizer) table(dst []byte, count, depth int) (_ []byte, err error) {
	start, pairs := len(dst), make([]pair, 0, count)
	for range count {
		p := pair{lo: len(dst)}
		if dst, err = n.value(dst, depth+1); err != nil {
			return nil, err
		}
		p.mid = len(dst)
		key := tokenOf(dst[p.lo:])
		if !n.isExact && value.CheckKey(key) != nil {
			return nil, refuse("a key must be an integer, or a string of at most %d bytes", value.MaxKey)
		}
		if dst, err = n.value(dst, depth+1); err != nil {
			return nil, within(stepTo(key), err)
		}
		p.hi = len(dst)
		if !n.dropsNil || dst[p.mid] != msgpack.CodeNil {
			pairs = append(pairs, p)
		}
	}
	if len(pairs) == 0 && n.marksObjects {
		return append(dst[:start], value.LongEmptyArray...), nil
	}
	isList, err := n.sort(dst, pairs)
	if err != nil {
		return nil, err
	}
	end := len(dst)
	if isList {
		dst = value.AppendArray(dst, len(pairs))
	} else {
		dst = value.AppendMap(dst, len(pairs))
	}
	for _, p := range pairs {
		if isList {
			p.lo = p.mid
		}
		dst = append(dst, dst[p.lo:p.hi]...)
	}
	return append(dst[:start], dst[end:]...), nil
}

// sort sorts pairs, and reports whether they are to be written as an array.
func (n *normalizer) sort(buf []byte, pairs []pair) (isList bool, err error) {
	if n.isExact {
		slices.SortFunc(pairs, func(a, b pair) int {
			return bytes.Compare(buf[a.lo:a.hi], buf[b.lo:b.hi])
		})
		return false, nil
	}
	compare := func(a, b pair) int { return value.Compare(tokenOf(buf[a.lo:]), tokenOf(buf[b.lo:])) }
	slices.SortFunc(pairs, compare)
	isList = true
	for i, p := range pairs {
		key := tokenOf(buf[p.lo:])
		if i > 0 && compare(pairs[i-1], p) == 0 {
			return false, within(stepTo(key), refuse("the key comes twice"))
		}
		isList = isList && key.Kind == value.Number && key.Number == float64(i+1)
	}
	return isList, nil
}

// tokenOf returns the first token of src, or nil if it is not the token of a value.
func tokenOf(src []byte) value.Token {
	r := value.NewReader(src)
	t, _ := r.Next()
	return t
}
