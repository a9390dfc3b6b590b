package lua

import (
	"math"
	"math/bits"
)

// Exp, Log and Pow return the same bits on all architectures. The functions of package math do not:
// some architectures have their own implementation, and on others the compiler fuses
// multiplications with additions. Here each product is rounded by a conversion to float64, or fused
// by math.FMA.

// The natural logarithm of 2 as the sum of two numbers. The product of ln2Hi with an exponent is
// exact.
const (
	ln2Hi = 6.93147180369123816490e-01
	ln2Lo = 1.90821492927058770002e-10
)

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	hi, lo := logParts(x)
	return hi + lo
}

// logParts returns the logarithm as the sum of two numbers, with about 20 digits.
//
// For x = m·2^k with m between √½ and √2, and s = (m-1)/(m+1), it is
//
//	k·ln 2 + 2·(s + s³/3 + s⁵/5 + …)
func logParts(x float64) (hi, lo float64) {
	switch {
	case x != x || x < 0:
		return math.NaN(), 0
	case x == 0:
		return math.Inf(-1), 0
	case math.IsInf(x, 1):
		return x, 0
	}
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = float64(2*m), exponent-1
	}
	k := float64(exponent)
	up, down := m-1, m+1
	downLo := float64(1-(down-m)) + 0 // the rounding error of down
	s := up / down
	rest := math.FMA(-s, down, up)
	sLo := float64(math.FMA(-s, downLo, rest)) / down
	square := float64(s * s)
	series := 0.0
	for n := 25.0; n >= 3; n -= 2 {
		series = float64(square * float64(series+1/n))
	}
	hi, lo = twoSum(float64(k*ln2Hi), float64(2*s))
	lo += float64(k*ln2Lo) + float64(2*float64(sLo+float64(s*series)))
	return twoSum(hi, lo)
}

// twoSum returns a+b as the rounded sum hi and its rounding error lo.
func twoSum(a, b float64) (hi, lo float64) {
	hi = a + b
	part := hi - a
	return hi, float64(a-float64(hi-part)) + float64(b-part)
}

// Exp returns e to the power of x.
func Exp(x float64) float64 { return expParts(x, 0) }

// expParts returns e to the power of hi+lo, where lo is small.
//
// With k = hi/ln 2, rounded to an integer, and r = hi+lo - k·ln 2, the result is 2^k·e^r. The
// Taylor series gives e^r.
func expParts(hi, lo float64) float64 {
	switch {
	case hi != hi:
		return hi
	case hi > 710:
		return math.Inf(1)
	case hi < -746:
		return 0
	case math.Abs(hi) < 0x1p-60 && math.Abs(lo) < 0x1p-60: // subnormal terms would be slow
		return 1
	}
	k := math.Floor(float64(hi/math.Ln2) + 0.5)
	r := math.FMA(-k, ln2Hi, hi)
	rLo := float64(lo - float64(k*ln2Lo))
	r, rLo = twoSum(r, rLo)
	series := 0.0
	for n := 18.0; n >= 2; n-- {
		series = float64(float64(r/n) * float64(1+series))
	}
	// e^r = 1 + r·(1+series), and rLo changes it by rLo·e^r.
	tail := float64(float64(r*series) + float64(rLo*float64(1+r)))
	one, oneLo := twoSum(1, r)
	return math.Ldexp(one+float64(oneLo+tail), int(k))
}

// Pow returns x to the power of y.
func Pow(x, y float64) float64 {
	switch {
	case y == 0 || x == 1:
		return 1
	case x != x || y != y:
		return math.NaN()
	case y == 0.5 && !math.IsInf(x, 0):
		return math.Sqrt(x + 0)
	case y == math.Trunc(y) && math.Abs(y) <= 64:
		return intPow(x, int(y))
	case x == 0 || math.IsInf(x, 0) || math.IsInf(y, 0):
		return math.Pow(x, y) // special cases, which need no arithmetic
	}
	sign := 1.0
	if x < 0 {
		if y != math.Trunc(y) {
			return math.NaN()
		}
		if math.Abs(y) < 1<<53 && int64(y)&1 != 0 {
			sign = -1
		}
		x = -x
	}
	hi, lo := logParts(x)
	product := float64(hi * y)
	if math.IsInf(product, 0) {
		return float64(sign * expParts(product, 0))
	}
	return float64(sign * expParts(product, math.FMA(hi, y, -product)+float64(lo*y)))
}

// intPow returns x to the power of n by repeated squaring. Integers of up to 53 bits are exact.
func intPow(x float64, n int) float64 {
	if n < 0 {
		return 1 / intPow(x, -n)
	}
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 == 1 {
			result = float64(result * x)
		}
		x = float64(x * x)
	}
	return result
}

// fmod is math.Mod, which takes a step for each bit between the exponents. This takes one for 63.
func fmod(x, y float64) float64 {
	switch {
	case y == 0 || math.IsInf(x, 0) || x != x || y != y:
		return math.NaN()
	case math.Abs(x) < math.Abs(y):
		return x
	}
	rest, from := mantissa(x)
	divisor, to := mantissa(y)
	for rest %= divisor; from > to; {
		shift := min(63, from-to)
		_, rest = bits.Div64(rest>>(64-shift), rest<<shift, divisor)
		from -= shift
	}
	return math.Copysign(math.Ldexp(float64(rest), to), x)
}

// mantissa returns m and e such that |x| = m·2^e, for a finite x.
func mantissa(x float64) (m uint64, e int) {
	m, e = math.Float64bits(x)&(1<<52-1), biasedExponent(x)
	if e > 0 {
		m |= 1 << 52
	}
	return m, max(1, e) - 1075
}

// biasedExponent returns the bits of the exponent of x.
func biasedExponent(x float64) int { return int(math.Float64bits(x) >> 52 & 0x7ff) }
