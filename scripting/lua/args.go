package lua

import "math"

// Arg returns argument i, counted from 0, or nil.
func Arg(args []Value, i int) Value {
	if i < len(args) {
		return args[i]
	}
	return Value{}
}

// badKind raises an error for the type of argument i, counted from 0.
func (f *Frame) badKind(args []Value, i int, want string) {
	got := "no value"
	if i < len(args) {
		got = args[i].TypeName()
	}
	f.BadArgument(i+1, want+" expected, got "+got)
}

// Any returns argument i, counted from 0, which must exist.
func (f *Frame) Any(args []Value, i int) Value {
	if i >= len(args) {
		f.BadArgument(i+1, "value expected")
	}
	return args[i]
}

// TableArg returns argument i, counted from 0, which must be a table.
func (f *Frame) TableArg(args []Value, i int) *Table {
	t := Arg(args, i).Table()
	if t == nil {
		f.badKind(args, i, "table")
	}
	return t
}

// writableTable returns argument i, which must be a table that is not frozen.
func (f *Frame) writableTable(args []Value, i int) *Table {
	t := f.TableArg(args, i)
	if t.frozen {
		f.raiseFrozen()
	}
	return t
}

// TextArg returns argument i, counted from 0, which must be a string or a number.
func (f *Frame) TextArg(args []Value, i int) string {
	s, ok := f.toText(Arg(args, i))
	if !ok {
		f.badKind(args, i, "string")
	}
	return s
}

// NumberArg returns argument i, counted from 0, which must be a number or convertible to one.
func (f *Frame) NumberArg(args []Value, i int) float64 {
	x, ok := f.toNumber(Arg(args, i))
	if !ok {
		f.badKind(args, i, "number")
	}
	return x
}

// IntArg returns argument i, counted from 0, as an integer. It removes the fraction, and limits the
// result to 32 bits. If the argument is nil, IntArg returns the default, if there is one.
func (f *Frame) IntArg(args []Value, i int, fallback ...int) int {
	if len(fallback) > 0 && Arg(args, i).IsNil() {
		return fallback[0]
	}
	return int(max(math.MinInt32, min(math.MaxInt32, f.realArg(args, i))))
}

// realArg is NumberArg for a number that must not be NaN.
func (f *Frame) realArg(args []Value, i int) float64 {
	x := f.NumberArg(args, i)
	if x != x {
		f.BadArgument(i+1, "not a number")
	}
	return x
}

// int32Arg is IntArg for an argument that Lua 5.1 converts to an int of C.
func (f *Frame) int32Arg(args []Value, i int, fallback ...int) int {
	return f.boundedArg(args, i, 1<<31, fallback)
}

// positionArg is IntArg for a position in a string, which has 64 bits in Lua 5.1.
func (f *Frame) positionArg(args []Value, i int, fallback ...int) int {
	return f.boundedArg(args, i, 1<<63, fallback)
}

// boundedArg is IntArg for an argument from -bound to below bound; see Rules.ExactIntegers.
func (f *Frame) boundedArg(args []Value, i int, bound float64, fallback []int) int {
	if len(fallback) > 0 && Arg(args, i).IsNil() {
		return fallback[0]
	}
	x := f.realArg(args, i)
	if x > math.MinInt32 && x < math.MaxInt32 {
		return int(x)
	}
	if f.vm.rules.ExactIntegers && (math.Trunc(x) < -bound || x >= bound) {
		f.BadArgument(i+1, "number has no integer representation")
	}
	return int(max(math.MinInt32, min(math.MaxInt32, x)))
}

// integerArg returns argument i, truncated to an integer of at most 53 bits.
func (f *Frame) integerArg(args []Value, i int) int64 {
	x := math.Trunc(f.NumberArg(args, i))
	if !(math.Abs(x) <= 1<<53) {
		f.BadArgument(i+1, "not within 2^53")
	}
	return int64(x)
}
