package lua

import (
	"math"
	"unsafe"
)

// Value is any value of Lua. The zero Value is nil.
//
// For a number, n has its inverted bits. For other kinds, n is a tag:
//
//	bits 48 to 63   the Kind
//	bits 0 to 47    the length of a string, or 1 for true
//
// The inverted bits of a number are at least tagNumber, except for NaNs with a payload, which
// Number does not create. So tags and numbers do not overlap.
type Value struct {
	p unsafe.Pointer // the bytes of a string; a *Table, *closure, *Function, *Object or *cell
	n uint64
}

// Kind is the type of a value. Functions of the script and of the host are different kinds.
type Kind uint8

// The kinds, in the order of their tags.
const (
	KindNil Kind = iota
	KindBool
	KindString
	KindTable
	KindClosure // a function of the script
	KindNative  // a function of the host
	KindObject  // a value of the host with methods
	KindNumber
)

const (
	kindShift = 48
	lengths   = 1<<kindShift - 1

	tagFalse   = uint64(KindBool) << kindShift
	tagTrue    = tagFalse | 1
	tagString  = uint64(KindString) << kindShift
	tagTable   = uint64(KindTable) << kindShift
	tagClosure = uint64(KindClosure) << kindShift
	tagNative  = uint64(KindNative) << kindShift
	tagObject  = uint64(KindObject) << kindShift
	tagNumber  = uint64(KindNumber) << kindShift // and all above
)

// The sizes that are charged for memory, in bytes. They are near those of the types, but are part
// of the language: old logs must replay at their prices when a type changes.
const (
	tableBytes   int64 = 88
	valueBytes   int64 = 16
	entryBytes   int64 = 32
	cellBytes    int64 = 24
	closureBytes int64 = 40
)

// Native is a function of the host. Its arguments are valid until it calls back into the script,
// its results until the next call.
type Native func(f *Frame, args []Value) []Value

// Object is a value of the host. Scripts can only call its methods.
type Object struct {
	*Class
	Value any
	Name  string // for messages

	Accessors Accessors // may be nil
}

// Class has the methods of objects of one kind. The hints suggest methods for operations that only
// tables have; %s in them is replaced by a name or key.
type Class struct {
	Methods *Table
	Hints   Hints
}

// Hints are parts of messages, such as "use its method :pairs()", or empty.
type Hints struct{ Index, SetIndex, Length, Pairs string }

// cell holds a captured variable that is assigned after its declaration; see variable.
type cell struct {
	v      Value
	frozen bool // created while the script was loading, and read-only now
}

// noBytes is the address of empty strings.
var noBytes [1]byte

// Number returns a number.
func Number(x float64) Value {
	if x != x {
		x = math.NaN() // without a payload, because inverted bits could be a tag
	}
	return number(x)
}

// number is a faster Number for results of arithmetic, whose NaNs have no payload.
func number(x float64) Value { return Value{n: ^math.Float64bits(x)} }

func integer(n int) Value { return number(float64(n)) }

// Bool returns a boolean.
func Bool(b bool) Value {
	if b {
		return Value{n: tagTrue}
	}
	return Value{n: tagFalse}
}

// String returns a string, which shares the memory of s.
func String(s string) Value {
	if s == "" {
		return Value{unsafe.Pointer(&noBytes[0]), tagString}
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), tagString | uint64(len(s))}
}

// Bytes returns a string that shares the memory of b, which must not change any more.
func Bytes(b []byte) Value { return String(unsafe.String(unsafe.SliceData(b), len(b))) }

// FromTable returns a table as a value.
func FromTable(t *Table) Value { return Value{unsafe.Pointer(t), tagTable} }

// FromObject returns an object as a value.
func FromObject(o *Object) Value { return Value{unsafe.Pointer(o), tagObject} }

// FromNative returns a function of the host as a value. Results of different calls are not equal.
func FromNative(f Native) Value {
	return Value{unsafe.Pointer(&builtin{call: f, most: math.MaxInt}), tagNative}
}

func fromClosure(c *closure) Value { return Value{unsafe.Pointer(c), tagClosure} }

func fromCell(c *cell) Value      { return Value{p: unsafe.Pointer(c)} }
func (v Value) cell() *cell       { return (*cell)(v.p) }
func (v Value) isCell() bool      { return v.n == 0 && v.p != nil }
func (v Value) closure() *closure { return (*closure)(v.p) }
func (v Value) builtin() *builtin { return (*builtin)(v.p) }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.n == 0 }

// IsNumber reports whether v is a number.
func (v Value) IsNumber() bool { return v.n >= tagNumber }

// IsString reports whether v is a string.
func (v Value) IsString() bool { return v.n>>kindShift == uint64(KindString) }

// Truth reports whether v is neither nil nor false.
func (v Value) Truth() bool { return v.n != 0 && v.n != tagFalse }

func (v Value) isNaN() bool { return v.IsNumber() && v.Float() != v.Float() }

func (v Value) callable() bool { return v.n == tagClosure || v.n == tagNative }

// Kind returns the kind of v.
func (v Value) Kind() Kind { return Kind(min(v.n>>kindShift, uint64(KindNumber))) }

// Float returns the number of v. For other kinds, the result has no meaning.
func (v Value) Float() float64 { return math.Float64frombits(^v.n) }

// Text returns the string of v, which must be a string.
func (v Value) Text() string { return unsafe.String((*byte)(v.p), int(v.n&lengths)) }

// Table returns the table of v, or nil for other kinds. It fills a Deferred.
func (v Value) Table() *Table {
	if v.n != tagTable {
		return nil
	}
	if (*Table)(v.p).deferred {
		fill(v.p)
	}
	return (*Table)(v.p)
}

// Object returns the object of v, or nil for other kinds.
func (v Value) Object() *Object {
	if v.n != tagObject {
		return nil
	}
	return (*Object)(v.p)
}

// Equal reports whether two values are equal without metamethods.
func Equal(a, b Value) bool {
	if a.IsNumber() && b.IsNumber() {
		return a.Float() == b.Float()
	}
	if a.n != b.n { // another kind, length or truth
		return false
	}
	return a.p == b.p || a.IsString() && a.Text() == b.Text()
}

var typeNames = [...]string{
	"nil", "boolean", "string", "table", "function", "function", "userdata", "number",
}

// TypeName returns the result of type(v).
func (v Value) TypeName() string { return typeNames[v.Kind()] }

// text returns a string of bytes that nothing else refers to.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
