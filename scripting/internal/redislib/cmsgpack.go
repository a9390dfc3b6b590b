package redislib

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const (
	maxPacked = 16 // tables within each other; deeper ones are written as nil
	headBytes = 9  // the longest encoding of a number or a length
)

// packer writes MessagePack.
type packer struct {
	output
	nesting
	*library
}

// packValues is cmsgpack.pack(value, …).
func (l *library) packValues(f *lua.Frame, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		f.BadArgument(0, "MessagePack pack needs input.")
	}
	p := packer{output: l.newOutput(f), library: l}
	for _, v := range args {
		p.value(v)
	}
	return p.result()
}

func (p *packer) value(v lua.Value) {
	p.f.Charge(valueSteps, 0)
	p.expect(headBytes)
	switch {
	case v.IsString():
		p.buf = msgpack.AppendStringHead(p.buf, len(v.Text()))
		p.write(v.Text())
	case v.IsNumber():
		p.buf = appendNumber(p.buf, v.Float())
	case v.Kind() == lua.KindBool:
		p.buf = msgpack.AppendBool(p.buf, v.Truth())
	case v.Kind() == lua.KindTable && p.depth < maxPacked:
		p.enter(p.f)
		p.table(p.whole(p.f, v.Table()))
		p.leave()
	default:
		p.buf = msgpack.AppendNil(p.buf)
	}
}

// appendNumber appends the shortest encoding that is exact.
func appendNumber(dst []byte, x float64) []byte {
	switch {
	case x >= -1<<63 && x < 1<<63 && x == math.Trunc(x):
		return msgpack.AppendInt(dst, int64(x))
	case float64(float32(x)) == x:
		return binary.BigEndian.AppendUint32(append(dst, msgpack.CodeFloat32), bits32(x))
	}
	return binary.BigEndian.AppendUint64(append(dst, msgpack.CodeFloat64), bits64(x))
}

func (p *packer) table(t *lua.Table) {
	if n, greatest, ok := indexes(p.f, t); ok && float64(n) == greatest {
		p.buf = msgpack.AppendArrayHead(p.buf, n)
		for i := range n {
			p.value(t.Index(i + 1))
		}
		return
	}
	p.buf = msgpack.AppendMapHead(p.buf, t.Count())
	for k, v := range t.All {
		p.value(k)
		p.value(v)
	}
}

// unpackAll is cmsgpack.unpack(data).
func (l *library) unpackAll(f *lua.Frame, args []lua.Value) []lua.Value {
	return l.unpackValues(f, f.TextArg(args, 0), 0, 0)
}

// unpackOne is cmsgpack.unpack_one(data, offset).
func (l *library) unpackOne(f *lua.Frame, args []lua.Value) []lua.Value {
	return l.unpackValues(f, f.TextArg(args, 0), 1, f.IntArg(args, 1, 0))
}

// unpackLimit is cmsgpack.unpack_limit(data, limit, offset).
func (l *library) unpackLimit(f *lua.Frame, args []lua.Value) []lua.Value {
	return l.unpackValues(f, f.TextArg(args, 0), f.IntArg(args, 1), f.IntArg(args, 2, 0))
}

// unpackValues returns the offset of the rest, or -1 if there is none, and up to limit values. If
// both limit and offset are zero, it returns all values and no offset.
func (l *library) unpackValues(f *lua.Frame, data string, limit, offset int) []lua.Value {
	if offset < 0 || limit < 0 {
		f.Raisef("Invalid request to unpack with offset of %d and limit of %d.", offset, limit)
	}
	if offset > len(data) {
		f.Raisef("Start offset %d greater than input length %d.", offset, len(data))
	}
	f.Charge(callSteps, 0)
	u, isAll := unpacker{l: l, f: f, rest: data[offset:]}, limit == 0 && offset == 0
	var results []lua.Value
	for u.rest != "" && (isAll || len(results) < limit) {
		results = addResult(f, results, u.value())
	}
	if isAll {
		return f.Give(results...)
	}
	offset = len(data) - len(u.rest)
	if u.rest == "" {
		offset = -1
	}
	return f.Give(slices.Insert(results, 0, lua.Number(float64(offset)))...)
}

// unpacker reads MessagePack. Strings share the memory of the data.
type unpacker struct {
	nesting
	l    *library
	f    *lua.Frame
	rest string
}

func (u *unpacker) value() lua.Value {
	u.f.Charge(valueSteps, 0)
	h, ok := msgpack.ReadHead(script.Raw(u.rest))
	if !ok && h.Kind != msgpack.Bytes {
		u.l.refuse(u.f, "cmsgpack.unpack", "Missing bytes in input.")
	}
	u.rest = u.rest[min(h.Size, len(u.rest)):]
	switch h.Kind {
	case msgpack.Nil:
	case msgpack.Bool:
		return lua.Bool(h.N != 0)
	case msgpack.Uint, msgpack.Int:
		return lua.Number(float64(int64(h.N))) // from 2^63 on negative, as in Redis
	case msgpack.Float:
		return lua.Number(math.Float64frombits(h.N))
	case msgpack.String:
		s := u.rest[:h.N]
		u.rest = u.rest[h.N:]
		return lua.String(s)
	case msgpack.Array, msgpack.Map:
		return u.table(int(h.N), h.Kind == msgpack.Map)
	default:
		u.l.refuse(u.f, "cmsgpack.unpack", "Bad data format in input.")
	}
	return lua.Value{}
}

func (u *unpacker) table(n int, isMap bool) lua.Value {
	u.enter(u.f)
	if u.depth > maxDepth {
		u.l.refuse(u.f, "cmsgpack.unpack", "more than %d tables within each other", maxDepth)
	}
	t := u.f.NewTable(0, 0)
	for i := range n {
		key := lua.Number(float64(i + 1))
		if isMap {
			key = u.value()
		}
		if key.IsString() {
			u.f.Charge(len(key.Text())/copyBytes, 0)
		}
		u.f.RawSet(t, key, u.value())
	}
	u.leave()
	return lua.FromTable(t)
}
