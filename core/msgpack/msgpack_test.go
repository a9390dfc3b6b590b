package msgpack

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	library "github.com/vmihailenco/msgpack/v5"
)

// append appends the shortest head with the kind and number of h.
func (h Head) append(dst []byte) []byte {
	switch h.Kind {
	case Bool:
		return AppendBool(dst, h.N == 1)
	case Uint:
		return AppendUint(dst, h.N)
	case Int:
		return AppendInt(dst, int64(h.N))
	case Float:
		return AppendFloat(dst, math.Float64frombits(h.N))
	case String:
		return AppendStringHead(dst, int(h.N))
	case Bytes:
		return AppendBytesHead(dst, int(h.N))
	case Array:
		return AppendArrayHead(dst, int(h.N))
	case Map:
		return AppendMapHead(dst, int(h.N))
	}
	return AppendNil(dst)
}

// TestHeads writes and reads a head on each side of each change of length.
func TestHeads(t *testing.T) {
	half := math.Float64bits(0.5)
	negative := func(v int64) uint64 { return uint64(v) }
	for _, c := range []struct {
		kind Kind
		n    uint64
		want string
	}{
		{Nil, 0, "c0"}, {Bool, 0, "c2"}, {Bool, 1, "c3"}, {Float, half, "cb3fe0000000000000"},
		{Uint, 0, "00"}, {Uint, 0x7f, "7f"}, {Uint, 0x80, "cc80"}, {Uint, 0xff, "ccff"},
		{Uint, 0x100, "cd0100"}, {Uint, 0xffff, "cdffff"}, {Uint, 0x10000, "ce00010000"},
		{Uint, 0xffffffff, "ceffffffff"}, {Uint, 1 << 32, "cf0000000100000000"},
		{Uint, math.MaxUint64, "cfffffffffffffffff"},
		{Int, negative(-1), "ff"}, {Int, negative(-32), "e0"}, {Int, negative(-33), "d0df"},
		{Int, negative(-128), "d080"}, {Int, negative(-129), "d1ff7f"},
		{Int, negative(-32768), "d18000"}, {Int, negative(-32769), "d2ffff7fff"},
		{Int, negative(math.MinInt32), "d280000000"},
		{Int, negative(math.MinInt32 - 1), "d3ffffffff7fffffff"},
		{Int, negative(math.MinInt64), "d38000000000000000"},
		{String, 0, "a0"}, {String, 31, "bf"}, {String, 32, "d920"}, {String, 255, "d9ff"},
		{String, 256, "da0100"}, {String, 65535, "daffff"}, {String, 65536, "db00010000"},
		{Bytes, 0, "c400"}, {Bytes, 255, "c4ff"}, {Bytes, 256, "c50100"}, {Bytes, 65535, "c5ffff"},
		{Bytes, 65536, "c600010000"},
		{Array, 0, "90"}, {Array, 15, "9f"}, {Array, 16, "dc0010"}, {Array, 65535, "dcffff"},
		{Array, 65536, "dd00010000"},
		{Map, 0, "80"}, {Map, 15, "8f"}, {Map, 16, "de0010"}, {Map, 65535, "deffff"},
		{Map, 65536, "df00010000"},
	} {
		want := Head{Kind: c.kind, Size: len(c.want) / 2, N: c.n}
		written := want.append([]byte("x"))
		if got := hex.EncodeToString(written[1:]); got != c.want {
			t.Errorf("%+v: wrote %s, want %s", want, got, c.want)
		}
		src := append(written[1:], make([]byte, 2*65536)...)
		if got, ok := ReadHead(src); !ok || got != want {
			t.Errorf("%s: got %+v %v, want %+v", c.want, got, ok, want)
		}
		for n := range want.Size {
			if got, ok := ReadHead(src[:n]); ok {
				t.Errorf("%s cut to %d bytes: got %+v", c.want, n, got)
			}
		}
	}
}

// TestHeadNeedsItsContents reads heads before one byte too few.
func TestHeadNeedsItsContents(t *testing.T) {
	for head, least := range map[string]int{"a3": 3, "d903": 3, "c403": 3, "93": 3, "83": 6,
		"db00000003": 3, "c600000003": 3, "dd00000003": 3, "df00000003": 6, "c3": 0} {
		src, err := hex.DecodeString(head)
		if err != nil {
			t.Fatal(err)
		}
		src = append(src, make([]byte, least)...)
		if h, ok := ReadHead(src); !ok {
			t.Errorf("%s and %d bytes: refused as %+v", head, least, h)
		}
		if h, ok := ReadHead(src[:len(src)-1]); ok {
			t.Errorf("%s and %d bytes: got %+v", head, least-1, h)
		}
	}
}

// TestReaderKeepsLimits reads values at their limit, beyond it, and of other types.
func TestReaderKeepsLimits(t *testing.T) {
	number := func(r *Reader) any { return r.Uint(200) }
	signed := func(r *Reader) any { return r.Int() }
	array := func(r *Reader) any { return r.Array(2) }
	text := func(r *Reader) any { return string(r.String(2)) }
	data := func(r *Reader) any { return r.Bytes(2) }
	for _, c := range []struct {
		src  string
		read func(*Reader) any
		want any
		err  string
	}{
		{"ccc8", number, uint64(200), ""}, {"d300000000000000c8", number, uint64(200), ""},
		{"ccc9", number, uint64(0), "number 201, limit 200"},
		{"d0ff", number, uint64(0), "got 0xd0, want an unsigned number"},
		{"", number, uint64(0), "cut short"}, {"cd00", number, uint64(0), "cut short"},
		{"ff", signed, int64(-1), ""}, {"cf7fffffffffffffff", signed, int64(math.MaxInt64), ""},
		{"cf8000000000000000", signed, int64(0), "limit 9223372036854775807"},
		{"920102", array, 2, ""}, {"93010203", array, 0, "an array of 3, limit 2"},
		{"8101", array, 0, "got 0x81, want an array"}, {"9201", array, 0, "cut short"},
		{"a26162", text, "ab", ""}, {"a3616263", text, "", "a string of 3, limit 2"},
		{"c40161", text, "", "got 0xc4, want a string"},
		{"c4026162", data, []byte("ab"), ""}, {"c400", data, []byte(nil), ""},
		{"c6ffffffff", data, []byte(nil), "a byte string of 4294967295, limit 2"},
		{"c1", data, []byte(nil), "got 0xc1, want a byte string"},
	} {
		src, err := hex.DecodeString(c.src)
		if err != nil {
			t.Fatal(err)
		}
		r := NewReader(src)
		got := c.read(&r)
		if !reflect.DeepEqual(got, c.want) || !strings.Contains(fmt.Sprint(r.Err()), c.err) ||
			(r.Err() == nil) != (c.err == "") {
			t.Errorf("%s: got %v (%v), want %v (%s)", c.src, got, r.Err(), c.want, c.err)
		}
		if r.Err() != nil && (r.Left() != 0 || r.Uint64() != 0) {
			t.Errorf("%s: reads on after an error", c.src)
		}
	}
}

// TestReaderKeepsItsFirstError fails twice.
func TestReaderKeepsItsFirstError(t *testing.T) {
	r, first := NewReader([]byte{1}), errors.New("first")
	r.Fail(first)
	r.Uint64()
	if r.Err() != first {
		t.Errorf("got %v, want %v", r.Err(), first)
	}
}

// FuzzReadHead holds that a head survives writing and reading, that its shortest form is no longer,
// and that an independent decoder reads the same value.
func FuzzReadHead(f *testing.F) {
	for first := range 0x100 {
		f.Add(append([]byte{byte(first), 0, 1, 2, 3, 4, 5, 6, 7}, make([]byte, 300)...))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		h, ok := ReadHead(src)
		if !ok || h.Kind == Unsupported {
			return
		}
		short := h.append(nil)
		again, ok := ReadHead(append(short, src[h.Size:]...))
		if !ok || again.Kind != h.Kind || again.N != h.N || again.Size != len(short) ||
			len(short) > h.Size && h.Kind != Float {
			t.Fatalf("%x: got %+v, and again %+v", src[:h.Size], h, again)
		}
		compare(t, h, src)
	})
}

// compare reads src with the library, but for arrays and maps: it allocates what they claim.
func compare(t *testing.T, h Head, src []byte) {
	t.Helper()
	if h.Kind == Array || h.Kind == Map {
		return
	}
	v, err := library.NewDecoder(bytes.NewReader(src)).DecodeInterface()
	if err != nil {
		t.Fatalf("%x: the library refuses it: %v", src, err)
	}
	var got any
	switch x := reflect.ValueOf(v); {
	case !x.IsValid():
		got = Head{Kind: Nil}
	case x.Kind() == reflect.Bool:
		got = Head{Kind: Bool, N: map[bool]uint64{true: 1}[x.Bool()]}
	case x.CanUint():
		got = Head{Kind: Uint, N: x.Uint()}
	case x.CanInt() && x.Int() < 0:
		got = Head{Kind: Int, N: uint64(x.Int())}
	case x.CanInt():
		got = Head{Kind: Uint, N: uint64(x.Int())}
	case x.CanFloat():
		got = Head{Kind: Float, N: math.Float64bits(x.Float())}
	case x.Kind() == reflect.String:
		got = Head{Kind: String, N: uint64(x.Len())}
	default:
		got = Head{Kind: Bytes, N: uint64(x.Len())}
	}
	h.Size = 0
	if got != h {
		t.Fatalf("%x: got %+v, the library %+v", src, h, got)
	}
}
