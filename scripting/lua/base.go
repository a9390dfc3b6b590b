package lua

import "strconv"

// baseLibrary has the global functions.
var baseLibrary = map[string]Native{
	"assert": assert, "error": raise, "getmetatable": getMetatable, "ipairs": ipairs,
	"next": next, "pairs": pairs, "pcall": pcall, "rawequal": rawEqual, "rawget": rawGet,
	"rawset": rawSet, "require": require, "select": selectArgs, "setmetatable": setMetatable,
	"tonumber": convertNumber, "tostring": toString, "type": typeOf, "unpack": unpack,
	"xpcall": xpcall,
}

func assert(f *Frame, args []Value) []Value {
	if f.Any(args, 0).Truth() {
		return args
	}
	if len(args) > 1 {
		f.Raise(args[1])
	}
	f.Raisef("assertion failed!")
	return nil
}

// raise implements error(v, level). Level 1 adds the line of the call of error to the message;
// level 2 adds the line at which the calling function was called.
func raise(f *Frame, args []Value) []Value {
	v, level := Arg(args, 0), f.int32Arg(args, 1, 1)
	if text, ok := f.toText(v); ok && level > 0 && v.Kind() != KindTable {
		at := f
		for ; level > 1 && at.prev != nil; level-- {
			at = at.prev
		}
		v = String(text)
		if at.fn != nil {
			v = String(at.where() + text)
			f.Charge(len(v.Text())/stepBytes, len(v.Text()))
		}
	}
	f.Raise(v)
	return nil
}

func pcall(f *Frame, args []Value) []Value { return f.protected(f.Any(args, 0), args[1:]) }

// xpcall implements xpcall. Unlike in Lua 5.1, the handler runs after the stack was unwound.
func xpcall(f *Frame, args []Value) []Value {
	handler := f.Any(args, 1)
	out := f.protected(args[0], nil)
	if out[0].Truth() {
		return out
	}
	out = f.protected(handler, out[1:])
	if !out[0].Truth() {
		return f.Give(Bool(false), String("error in error handling"))
	}
	return f.Give(Bool(false), Arg(out, 1))
}

func typeOf(f *Frame, args []Value) []Value { return f.Give(String(f.Any(args, 0).TypeName())) }

func rawEqual(f *Frame, args []Value) []Value {
	f.chargeKey(f.Any(args, 0))
	return f.Give(Bool(Equal(args[0], f.Any(args, 1))))
}

func rawGet(f *Frame, args []Value) []Value {
	f.chargeKey(f.Any(args, 1))
	return f.Give(f.TableArg(args, 0).Get(args[1]))
}

func rawSet(f *Frame, args []Value) []Value {
	f.surchargeKey(Arg(args, 1))
	f.RawSet(f.TableArg(args, 0), f.Any(args, 1), f.Any(args, 2))
	return args[:1]
}

func next(f *Frame, args []Value) []Value {
	t := f.TableArg(args, 0)
	f.chargeKey(Arg(args, 1))
	from := t.after(Arg(args, 1))
	if from < 0 {
		f.Raisef("invalid key to 'next'")
	}
	slot, k, v := t.next(from)
	f.Charge(int(t.visited(from, slot)/stepItems), 0)
	if slot < 0 {
		return f.Give(Value{})
	}
	return f.Give(k, v)
}

// iterableArg returns argument 0, which must be a table. For an object, the error names the method
// to use instead.
func (f *Frame) iterableArg(args []Value) Value {
	if o := Arg(args, 0).Object(); o != nil {
		f.BadArgument(1, "table expected, got "+o.Name+hint(o.Hints.Pairs))
	}
	f.TableArg(args, 0)
	return args[0]
}

func pairs(f *Frame, args []Value) []Value {
	return f.Give(f.vm.next, f.iterableArg(args), Value{})
}

func ipairs(f *Frame, args []Value) []Value {
	return f.Give(f.vm.ipairs, f.iterableArg(args), Number(0))
}

// nextIndex is the iterator of ipairs.
func nextIndex(f *Frame, args []Value) []Value {
	i := f.int32Arg(args, 1) + 1
	v := f.TableArg(args, 0).Index(i)
	if v.IsNil() {
		return f.Give(v)
	}
	return f.Give(integer(i), v)
}

func selectArgs(f *Frame, args []Value) []Value {
	if v := Arg(args, 0); v.IsString() && v.Text() == "#" {
		return f.Give(integer(len(args) - 1))
	}
	n := f.int32Arg(args, 0)
	if n < 0 {
		n += len(args)
	}
	if n < 1 {
		f.BadArgument(1, "index out of range")
	}
	f.Charge(len(args)/stepItems, 0)
	return args[min(n, len(args)):]
}

// maxUnpack is the maximum number of results of unpack and string.byte.
const maxUnpack = 8000

func unpack(f *Frame, args []Value) []Value {
	t := f.TableArg(args, 0)
	i, j := f.int32Arg(args, 1, 1), f.int32Arg(args, 2, t.Len())
	if j-i >= maxUnpack {
		f.Raisef("too many results to unpack")
	}
	f.Charge(max(0, j-i)/stepItems, 0)
	if i < 1 || j > t.Len() {
		f.surcharge(max(0, j-i) / slowItems)
	}
	out := f.vm.out[:0]
	for ; i <= j; i++ {
		out = append(out, t.Index(i))
	}
	f.vm.out = out
	return out
}

func getMetatable(f *Frame, args []Value) []Value {
	if v := f.Any(args, 0); v.IsString() {
		return f.Give(FromTable(f.vm.stringMeta()))
	}
	t := args[0].Table()
	if t == nil || t.meta == nil {
		return f.Give(Value{})
	}
	if hidden := t.meta.Field("__metatable"); !hidden.IsNil() {
		return f.Give(hidden)
	}
	return f.Give(FromTable(t.meta))
}

func setMetatable(f *Frame, args []Value) []Value {
	t := f.writableTable(args, 0)
	if t.meta != nil && !t.meta.Field("__metatable").IsNil() {
		f.Raisef("cannot change a protected metatable")
	}
	meta := f.Any(args, 1)
	if !meta.IsNil() && meta.Table() == nil {
		f.badKind(args, 1, "nil or table")
	}
	t.meta = meta.Table()
	return args[:1]
}

func convertNumber(f *Frame, args []Value) []Value {
	v := f.Any(args, 0)
	if base := f.int32Arg(args, 1, 10); base != 10 {
		return f.Give(f.parseInBase(f.TextArg(args, 0), base))
	}
	if v.IsString() {
		f.Charge(len(v.Text())/stepBytes, 0)
	}
	if x, ok := f.toNumber(v); ok {
		return f.Give(Number(x))
	}
	return f.Give(Value{})
}

func toString(f *Frame, args []Value) []Value {
	v := f.Any(args, 0)
	if v.IsString() {
		return f.Give(v)
	}
	if m := f.metamethod(v, "__tostring"); f.canCall(m) {
		return f.Give(f.callMeta(m, v))
	}
	return f.giveString(f.show(v))
}

// show converts v to a string as tostring does. The result for tables and functions has no address,
// because addresses differ between machines.
func (f *Frame) show(v Value) string {
	if m := f.metamethod(v, "__tostring"); f.canCall(m) {
		s, ok := f.toText(f.callMeta(m, v))
		if !ok {
			f.Raisef("'tostring' must return a string")
		}
		return s
	}
	switch v.Kind() {
	case KindBool:
		return strconv.FormatBool(v.Truth())
	case KindString, KindNumber:
		s, _ := f.toText(v)
		return s
	}
	if s, ok := showFailure(v); ok {
		return s
	}
	return v.TypeName()
}
