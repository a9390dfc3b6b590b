// Package numeral reads numbers as the function strtod of C does, and gives the price of converting
// between numbers and text.
//
// Package strconv converts most numbers in less than 100 ns. For others it shifts a decimal number
// of up to 800 digits, which takes a thousand times as long. Prices are replicated, so they depend
// only on the digits and the exponent, not on what strconv does with them.
package numeral

import (
	"math"
	"strconv"
	"strings"
)

const (
	exactDigits = 15  // decimal digits that a float64 always keeps
	wordDigits  = 19  // decimal digits that fit in 64 bits
	keptDigits  = 780 // of later digits, it only matters whether one is not zero
	maxNormal   = 300 // decimal exponents up to this are far from underflow and overflow
	maxFinite   = 330 // beyond this decimal exponent, a number is zero or infinite
	maxExponent = 1 << 30
	scanBytes   = 8 // bytes that are read for one step
)

// Parse reads a decimal or hexadecimal number with optional sign, fraction and exponent, or inf,
// infinity or nan in either case. It ignores white space around it. It returns the price too.
func Parse(s string) (x float64, steps int, ok bool) {
	if x, ok = parseDigits(s); ok {
		return x, len(s) / scanBytes, true
	}
	steps = 1 + len(s)/scanBytes
	s, negative := CutSign(Trim(s))
	if n, rest := scan(s); n.valid && rest == "" {
		x, steps = n.value(s), steps+n.steps()
	} else if x, ok = parseWord(s); !ok {
		return 0, steps, false
	}
	if negative {
		x = -x
	}
	return x, steps, true
}

// Steps returns the price of converting the number at the beginning of s, without that of reading
// its bytes. It returns the length of the number too.
func Steps(s string) (steps, length int) {
	unsigned, _ := CutSign(s)
	n, rest := scan(unsigned)
	return n.steps(), len(s) - len(rest)
}

// FormatSteps returns the price of writing x with a number of significant digits.
func FormatSteps(x float64, digits int) int {
	if digits <= exactDigits {
		return 2
	}
	return shiftSteps(digits, Exponent(x))
}

// Exponent returns the decimal exponent of a finite number, give or take one.
func Exponent(x float64) int {
	_, binary := math.Frexp(x)
	return binary * 3 / 10
}

// Trim removes white space from both ends of s.
func Trim(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	for s != "" && isSpace(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// CutSign removes a plus or minus from the beginning of s.
func CutSign(s string) (rest string, negative bool) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		return s[1:], s[0] == '-'
	}
	return s, false
}

// Digit returns the value of a digit or letter, or 36 for other bytes.
func Digit(c byte) int {
	if c-'0' <= 9 {
		return int(c - '0')
	}
	if c |= 0x20; c-'a' <= 'z'-'a' {
		return int(c-'a') + 10
	}
	return 36
}

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

// shiftSteps returns the price of shifting a decimal number to or from an exponent. Both the number
// of shifts and the number of digits grow with the exponent.
func shiftSteps(digits, exponent int) int {
	size := max(exponent, -exponent)
	return 4 + (min(digits, keptDigits)+2*size)*(size+32)/128
}

// parseDigits reads the most common numbers: a few decimal digits and nothing else.
func parseDigits(s string) (x float64, ok bool) {
	if s == "" || len(s) > exactDigits {
		return 0, false
	}
	n := int64(0)
	for i := range len(s) {
		if s[i]-'0' > 9 {
			return 0, false
		}
		n = 10*n + int64(s[i]-'0')
	}
	return float64(n), true
}

// parseWord reads inf, infinity, nan, or nan with letters, digits and _ in parentheses.
func parseWord(s string) (x float64, ok bool) {
	if len(s) > 4 && s[3] == '(' && s[len(s)-1] == ')' {
		for i := 4; i < len(s)-1; i++ {
			if Digit(s[i]) == 36 && s[i] != '_' {
				return 0, false
			}
		}
		return math.NaN(), isWord(s[:3], "nan")
	}
	if isWord(s, "inf") || isWord(s, "infinity") {
		return math.Inf(1), true
	}
	return math.NaN(), isWord(s, "nan")
}

func isWord(s, word string) bool { return len(s) == len(word) && strings.EqualFold(s, word) }

// number is an unsigned numeral. Its value is 0.digits·10^exponent or, if it is hexadecimal,
// 0.digits·2^exponent.
type number struct {
	digits   string // from the first to the last nonzero digit; may contain the point
	count    int    // the number of digits, without the point
	exponent int
	hex      bool
	valid    bool
}

// scan reads the numeral at the beginning of s.
func scan(s string) (n number, rest string) {
	base, scale, letter := 10, 1, byte('e')
	if n.hex = len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x'; n.hex {
		s, base, scale, letter = s[2:], 16, 4, 'p'
	}
	i, first, last, point := 0, -1, -1, -1
	for ; i < len(s); i++ {
		if d := Digit(s[i]); d < base {
			n.valid = true
			if d > 0 {
				last = i
				if first < 0 {
					first = i
				}
			}
		} else if s[i] == '.' && point < 0 {
			point = i
		} else {
			break
		}
	}
	if point < 0 {
		point = i
	}
	exponent, rest := scanExponent(s[i:], letter)
	if first < 0 {
		return n, rest
	}
	n.digits, n.count = s[first:last+1], last+1-first
	if first > point {
		point++
	} else if point < last {
		n.count--
	}
	n.exponent = (point-first)*scale + exponent
	return n, rest
}

// scanExponent reads an exponent, if s begins with one.
func scanExponent(s string, letter byte) (exponent int, rest string) {
	if s == "" || s[0]|0x20 != letter {
		return 0, s
	}
	digits, negative := CutSign(s[1:])
	i, n := 0, int64(0)
	for ; i < len(digits) && Digit(digits[i]) < 10; i++ {
		n = min(maxExponent, 10*n+int64(digits[i]-'0'))
	}
	if i == 0 {
		return 0, s
	}
	if negative {
		n = -n
	}
	return int(n), digits[i:]
}

// steps returns the price of value.
func (n number) steps() int {
	switch size := max(n.exponent, -n.exponent); {
	case n.hex || size > maxFinite:
		return 4 + n.count/scanBytes
	case n.count > wordDigits || size > maxNormal:
		return shiftSteps(n.count, size) + min(n.count, keptDigits)
	case n.count > exactDigits || size > exactDigits: // it may be halfway between two numbers
		return 16
	}
	return 0
}

// value converts n, whose text is s. It rewrites long numerals first, because strconv reads neither
// any number of digits nor any exponent correctly.
func (n number) value(s string) float64 {
	if n.hex || len(s) > keptDigits {
		digits := strings.Replace(n.digits[:min(len(n.digits), keptDigits)], ".", "", 1)
		if len(n.digits) > keptDigits {
			digits += "1"
		}
		if n.hex {
			s = "0x0." + digits + "p" + strconv.Itoa(n.exponent)
		} else {
			s = "0." + digits + "e" + strconv.Itoa(n.exponent)
		}
	}
	x, _ := strconv.ParseFloat(s, 64) // the only error is a result out of range, which is infinite
	return x
}
