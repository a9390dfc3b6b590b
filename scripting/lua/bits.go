package lua

import (
	"fmt"
	"math"
	"math/bits"
)

// bitLibrary is the library bit of LuaJIT: operations on 32 bits, whose results are signed.
var bitLibrary = map[string]Native{
	"tobit":   bitwise(func(x uint32, _ uint) uint32 { return x }),
	"bnot":    bitwise(func(x uint32, _ uint) uint32 { return ^x }),
	"bswap":   bitwise(func(x uint32, _ uint) uint32 { return bits.ReverseBytes32(x) }),
	"lshift":  shift(func(x uint32, n uint) uint32 { return x << n }),
	"rshift":  shift(func(x uint32, n uint) uint32 { return x >> n }),
	"arshift": shift(func(x uint32, n uint) uint32 { return uint32(int32(x) >> n) }),
	"rol":     shift(func(x uint32, n uint) uint32 { return bits.RotateLeft32(x, int(n)) }),
	"ror":     shift(func(x uint32, n uint) uint32 { return bits.RotateLeft32(x, -int(n)) }),
	"band":    fold(func(a, b uint32) uint32 { return a & b }),
	"bor":     fold(func(a, b uint32) uint32 { return a | b }),
	"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
	"tohex":   toHex,
}

// bits32 returns argument i modulo 2^32.
func (f *Frame) bits32(args []Value, i int) uint32 {
	x := math.RoundToEven(f.NumberArg(args, i))
	if !(math.Abs(x) <= 1<<53) {
		f.BadArgument(i+1, "not within 2^53")
	}
	return uint32(int64(x))
}

func bitwise(compute func(x uint32, n uint) uint32) Native {
	return func(f *Frame, args []Value) []Value {
		return f.Give(integer(int(int32(compute(f.bits32(args, 0), 0)))))
	}
}

func shift(compute func(x uint32, n uint) uint32) Native {
	return func(f *Frame, args []Value) []Value {
		x, n := f.bits32(args, 0), uint(f.bits32(args, 1)&31)
		return f.Give(integer(int(int32(compute(x, n)))))
	}
}

func fold(compute func(a, b uint32) uint32) Native {
	return func(f *Frame, args []Value) []Value {
		f.surcharge(len(args) / (2 * slowItems))
		x := f.bits32(args, 0)
		for i := 1; i < len(args); i++ {
			x = compute(x, f.bits32(args, i))
		}
		return f.Give(integer(int(int32(x))))
	}
}

// toHex implements bit.tohex(x, n): the last |n| hexadecimal digits of x, 8 by default, in upper
// case if n < 0.
func toHex(f *Frame, args []Value) []Value {
	x, n := f.bits32(args, 0), f.int32Arg(args, 1, 8)
	f.surcharge(2)
	verb := "%08x"
	if n < 0 {
		verb, n = "%08X", -n
	}
	return f.giveString(fmt.Sprintf(verb, x)[8-min(n, 8):])
}
