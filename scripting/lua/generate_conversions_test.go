package lua

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// conversionHelpers show results with all their digits, and NaN without its sign.
const conversionHelpers = `
local out = {}
local function add(ok, x)
  if type(x) == 'number' then x = x ~= x and 'nan' or string.format('%.17g', x) end
  out[#out + 1] = ok and tostring(x) or 'failed'
end
local function times(s) return s * 1 end
local function count(s) for i = s, s do return i end end
`

// composeConversions writes a program that uses random directives of string.format, numerals, and
// integer arguments up to their limits.
func composeConversions(seed uint64) string {
	c := converter{rand.New(rand.NewPCG(seed, 53))}
	var b strings.Builder
	b.WriteString(conversionHelpers)
	for range 25 {
		for _, call := range []string{
			c.format(), c.format(), c.inBase(), c.integerArgument(),
			c.pick("tonumber", "tonumber", "times", "math.abs", "count") + ", '" + c.numeral() + "'",
		} {
			fmt.Fprintf(&b, "add(pcall(%s))\n", call)
		}
	}
	return b.String() + "return table.concat(out, ';')\n"
}

type converter struct{ *rand.Rand }

func (c converter) pick(from ...string) string { return from[c.IntN(len(from))] }

// some returns up to most of these bytes.
func (c converter) some(of string, most int) string {
	b := make([]byte, c.IntN(most+1))
	for i := range b {
		b[i] = of[c.IntN(len(of))]
	}
	return string(b)
}

func (c converter) format() string {
	verb, argument := c.pick(strings.Split("diuoxXcsqeEfgGgg", "")...), ""
	switch verb {
	case "c":
		argument = c.pick("65", "255", "256 + 66", "-1", "67.9", "'68'")
	case "s", "q":
		argument = c.pick("''", "'abc'", `'a"\\\r\n'`, "12", "('x'):rep(120)")
	case "e", "E", "f", "g", "G":
		argument = c.pick("0", "1", "-1", "0.5", "2.5", "1e-5", "0.0001", "99999.95", "100000", "1e15",
			"1/0", "-1/0", "5e-324", "1.7e308", "'1e2'", "tonumber('-0')", "1234567", "0.000012",
			fmt.Sprint(c.NormFloat64()*math.Pow10(c.IntN(40)-20)), fmt.Sprint(c.IntN(2000)*100))
	default:
		argument = c.pick("0", "0", "1", "8", "255", "-1", "-255", "3.9", "-0.5", "2^31", "2^53",
			"-2^63", "2^63 - 1024", "'0x10'")
		if verb != "d" && verb != "i" && c.IntN(8) == 0 {
			argument = c.pick("2^63", "2^64 - 2048")
		}
	}
	return fmt.Sprintf("string.format, '[%%%s%s%s%s]', %s", c.some("-+ #0#0", c.IntN(7)),
		c.pick("", "", "1", "5", "8", "12", "30", "99"),
		c.pick("", "", "", ".", ".0", ".1", ".3", ".10", ".17", ".25", ".99"), verb, argument)
}

func (c converter) numeral() string {
	const decimal, hex = "00123456789", "00123456789abcdefABCDEF"
	length := []int{2, 2, 8, 20, 70, 900}[c.IntN(6)]
	var s string
	switch c.IntN(8) {
	case 0:
		s = c.pick("inf", "INF", "Infinity", "infinit", "nan", "NaN", "nan(1a_)", "nan()", "nan(-)",
			"nan(", "inf()", "1_0", "0b1", "0o7", "1f", "")
	case 1:
		s = c.some("01x.ep+- ", 6)
	case 2, 3:
		s = c.pick("0x", "0X") + c.some(hex, length) + c.pick("", "", ".", "."+c.some(hex, length)) +
			c.pick("", "", "p", "p4", "P-3", "p+1", "p-1070", "p1020", "p-3000", "p99999999999")
	default:
		s = c.some(decimal, length) + c.pick("", ".", "."+c.some(decimal, length)) +
			c.pick("", "", "e", "e5", "E-7", "e+22", "e-320", "e308", "e-800", "e-99999999999")
	}
	return c.padded(s)
}

func (c converter) padded(s string) string {
	return c.pick("", "", "", " ", `\t\n`) + c.pick("", "", "", "+", "-", "+", "-", "+-", "- ") + s +
		c.pick("", "", "", " ", `\v\f\r`, " x")
}

// inBase leaves out negative numbers, which Lua 5.1 wraps.
func (c converter) inBase() string {
	digits := c.pick("", "", "0x", "0X") + c.some(c.pick("01", "01234567", "09afAF", "0zZ_."),
		[]int{3, 12, 80}[c.IntN(3)])
	return fmt.Sprintf("tonumber, '%s', %s", strings.ReplaceAll(c.padded(digits), "-", ""),
		c.pick("2", "8", "16", "16", "36", "10", "'16'", "16.5"))
}

func (c converter) integerArgument() string {
	small := c.pick("0", "1", "2.9", "-1", "-1.9", "-0.5", "' +2'", "2^31 - 1", "-2^31 + 1")
	wide := c.pick(small, small, "2^31", "2^32 + 1", "-2^32 - 1", "2^62", "-2^62")
	return c.pick("string.sub, 'abcd', "+wide, "string.sub, 'abcd', 2, "+wide,
		"string.byte, 'abcd', "+wide, "string.find, 'abcd', 'c', "+wide,
		"string.match, 'abcd', '.', "+wide, "string.gsub, 'abcd', '.', 'x', "+small,
		"math.ldexp, 3, "+small, "string.char, "+small, "table.remove, {1, 2}, "+small,
		"table.concat, {1, 2}, '', "+small)
}
