// Package redislib implements the libraries that Redis gives its scripts: cjson, cmsgpack and
// struct. Results and messages are those of Redis 7.0 on a processor of 64 bits with little-endian
// order. Where C leaves a result open, every node has the same one, or the same error.
//
// Unlike json and msgpack of package language, these formats are not canonical: keys are written in
// the order of pairs, and cjson rounds numbers.
package redislib

import (
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const (
	maxDepth   = 1000 // tables within each other
	maxResults = 8000 // values that a function returns
)

// The prices. `make prices` measures them.
const (
	callSteps  = 4
	valueSteps = 2
	tableSteps = 6
	scanBytes  = 4   // bytes that are examined one by one for one step
	copyBytes  = 32  // bytes that are copied for one step
	levelBytes = 512 // of the stack, for each table within another
	valueBytes = 32  // of a result
)

// Define defines the libraries in a VM. null is the value of cjson.null, and maxString the length
// of the longest string that a function makes. An encoder writes what whole returns for a table. A
// decoder calls onMalformed before it raises an error that contains problem, for data that it
// cannot read.
func Define(
	vm *lua.VM, null lua.Value, maxString int,
	whole func(f *lua.Frame, t *lua.Table) *lua.Table,
	onMalformed func(f *lua.Frame, function, problem string),
) {
	l := &library{null, maxString, whole, onMalformed}
	cjson := vm.Library(map[string]lua.Native{"encode": l.encodeJSON, "decode": l.decodeJSON})
	vm.Fill(cjson, lua.String("null"), null)
	vm.Define("cjson", lua.FromTable(cjson))
	vm.Define("cmsgpack", lua.FromTable(vm.Library(map[string]lua.Native{
		"pack": l.packValues, "unpack": l.unpackAll, "unpack_one": l.unpackOne,
		"unpack_limit": l.unpackLimit,
	})))
	vm.Define("struct", lua.FromTable(vm.Library(map[string]lua.Native{
		"pack": l.packStruct, "unpack": l.unpackStruct, "size": structSize,
	})))
}

// library has what the functions need of the language.
type library struct {
	null      lua.Value
	maxString int

	whole       func(f *lua.Frame, t *lua.Table) *lua.Table
	onMalformed func(f *lua.Frame, function, problem string)
}

// refuse raises an error for data that a decoder cannot read.
func (l *library) refuse(f *lua.Frame, function, format string, args ...any) {
	problem := fmt.Sprintf(format, args...)
	l.onMalformed(f, function, problem)
	f.Raisef("%s", problem)
}

// output is a string that a function makes.
type output struct {
	f     *lua.Frame
	buf   []byte
	limit int
}

func (l *library) newOutput(f *lua.Frame) output {
	const initialBytes = 64
	f.Charge(callSteps, initialBytes)
	return output{f, make([]byte, 0, initialBytes), l.maxString}
}

// expect charges for up to n bytes that are about to be appended.
func (o *output) expect(n int) {
	o.checkLength()
	o.f.Charge(n/copyBytes, 2*n)
}

func (o *output) write(s string) {
	o.expect(len(s))
	o.buf = append(o.buf, s...)
}

func (o *output) checkLength() {
	if len(o.buf) > o.limit {
		o.f.Raisef("the string would have more than %d bytes", o.limit)
	}
}

func (o *output) result() []lua.Value {
	o.checkLength()
	return o.f.Give(lua.Bytes(o.buf))
}

// nesting counts the tables that a function is within.
type nesting struct{ depth, deepest int }

// enter charges for a table, and for the stack if that reaches a new size.
func (n *nesting) enter(f *lua.Frame) {
	f.Charge(tableSteps, 0)
	if n.depth++; n.depth > n.deepest {
		n.deepest++
		f.Charge(levelBytes/copyBytes, levelBytes)
	}
}

func (n *nesting) leave() { n.depth-- }

// addResult appends a value to the results of a function.
func addResult(f *lua.Frame, results []lua.Value, v lua.Value) []lua.Value {
	if len(results) == maxResults {
		f.Raisef("more than %d results", maxResults)
	}
	f.Charge(valueSteps, valueBytes)
	return append(results, v)
}

// indexes returns the number of keys of a table and the greatest, if all are integers from 1 on.
func indexes(f *lua.Frame, t *lua.Table) (count int, greatest float64, ok bool) {
	f.Charge(t.Places()/2, 0)
	for k := range t.All {
		if x := k.Float(); !k.IsNumber() || x < 1 || x != math.Floor(x) {
			return 0, 0, false
		}
		count, greatest = count+1, max(greatest, k.Float())
	}
	return count, greatest, true
}

// bits64 and bits32 encode a float. All NaNs get the same bits, because their sign depends on the
// processor.
func bits64(x float64) uint64 {
	if x != x {
		return 0x7ff8 << 48
	}
	return math.Float64bits(x)
}

func bits32(x float64) uint32 {
	if x != x {
		return 0x7fc0 << 16
	}
	return math.Float32bits(float32(x))
}
