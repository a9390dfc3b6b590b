package lua

import "math"

// mathLibrary has only functions whose results are the same on all architectures.
var mathLibrary = map[string]Native{
	"abs":   unary(math.Abs),
	"ceil":  unary(math.Ceil),
	"floor": unary(math.Floor),
	"sqrt":  unary(math.Sqrt),
	"exp":   series(Exp),
	"log":   series(Log),
	"log10": series(log10),
	"deg":   unary(func(x float64) float64 { return x * (180 / math.Pi) }),
	"rad":   unary(func(x float64) float64 { return x * (math.Pi / 180) }),
	"max":   extreme(func(x, best float64) bool { return x > best }),
	"min":   extreme(func(x, best float64) bool { return x < best }),
	"fmod":  binary(fmod, fmodSteps),
	"pow":   binary(Pow, powSteps),
	"modf":  modf,
	"frexp": func(f *Frame, args []Value) []Value {
		fraction, exponent := math.Frexp(f.NumberArg(args, 0))
		return f.Give(Number(fraction), integer(exponent))
	},
	"ldexp": func(f *Frame, args []Value) []Value {
		return f.Give(Number(math.Ldexp(f.NumberArg(args, 0), f.int32Arg(args, 1))))
	},
	"random": random,
}

func unary(compute func(float64) float64) Native {
	return func(f *Frame, args []Value) []Value {
		return f.Give(Number(compute(f.NumberArg(args, 0))))
	}
}

// series is unary for a function that sums a series.
func series(compute func(float64) float64) Native {
	return func(f *Frame, args []Value) []Value {
		f.surcharge(seriesCost)
		return f.Give(Number(compute(f.NumberArg(args, 0))))
	}
}

func binary(compute func(a, b float64) float64, steps func(a, b float64) int) Native {
	return func(f *Frame, args []Value) []Value {
		a, b := f.NumberArg(args, 0), f.NumberArg(args, 1)
		f.surcharge(steps(a, b))
		return f.Give(Number(compute(a, b)))
	}
}

// log10 returns the decimal logarithm of x, which is exact for powers of ten.
func log10(x float64) float64 {
	y := Log(x) / math.Ln10
	if whole := math.Round(y); math.Abs(whole) <= 308 && Pow(10, whole) == x {
		return whole
	}
	return y
}

func extreme(better func(x, best float64) bool) Native {
	return func(f *Frame, args []Value) []Value {
		f.surcharge(len(args) / (2 * slowItems))
		best := f.NumberArg(args, 0)
		for i := 1; i < len(args); i++ {
			if x := f.NumberArg(args, i); better(x, best) {
				best = x
			}
		}
		return f.Give(Number(best))
	}
}

func modf(f *Frame, args []Value) []Value {
	x := f.NumberArg(args, 0)
	if math.IsInf(x, 0) {
		return f.Give(Number(x), Number(0))
	}
	whole := math.Trunc(x)
	return f.Give(Number(whole), Number(x-whole))
}

// random implements math.random.
func random(f *Frame, args []Value) []Value {
	if !f.vm.random.isSeeded {
		f.Raisef("math.random may be used in commands only: it is seeded from the log entry, and " +
			"here is none")
	}
	if len(args) > 2 && f.vm.rules.ExactIntegers {
		f.Raisef("wrong number of arguments")
	}
	lo, hi := int64(1), int64(0)
	switch len(args) {
	case 0:
		return f.Give(Number(float64(f.Random(nil)>>11) / (1 << 53)))
	case 1:
		hi = f.integerArg(args, 0)
	default:
		lo, hi = f.integerArg(args, 0), f.integerArg(args, 1)
	}
	if hi < lo {
		f.BadArgument(len(args), "interval is empty")
	}
	return f.Give(Number(float64(lo + int64(f.Random(nil)%uint64(hi-lo+1)))))
}
