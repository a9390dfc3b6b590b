package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/numeral"
)

// stringFormat implements string.format with the verbs d i u c x X o e E f g G q s %.
func stringFormat(frame *Frame, args []Value) []Value {
	f := formatter{f: frame, args: args, format: frame.TextArg(args, 0)}
	var b strings.Builder
	for f.at < len(f.format) {
		literal, _, found := strings.Cut(f.format[f.at:], "%")
		b.WriteString(literal)
		f.at += len(literal)
		if found {
			f.at++
			s := f.directive()
			frame.surcharge(len(s) / stepBytes)
			b.WriteString(s)
		}
		frame.checkLength(b.Len())
		frame.Charge(1+len(literal)/stepBytes, len(literal))
	}
	return frame.giveString(b.String())
}

type formatter struct {
	f        *Frame
	args     []Value
	format   string
	at       int
	argument int // index of the last one that was used

	flags            string
	width, precision int  // precision -1: none
	zeros            bool // the flag 0 applies to this number
}

// directive parses a directive after its %, and returns the formatted argument.
func (f *formatter) directive() string {
	from := f.at
	for f.at < len(f.format) && strings.IndexByte("-+ #0", f.format[f.at]) >= 0 {
		f.at++
	}
	f.flags = f.format[from:f.at]
	f.f.surcharge(len(f.flags) / stepItems)
	f.width, f.precision = f.digits(), -1
	if f.at < len(f.format) && f.format[f.at] == '.' {
		f.at++
		f.precision = f.digits()
	}
	if f.at >= len(f.format) || len(f.flags) > 5 {
		f.f.Raisef("invalid format: '%%%s'", f.format[from:])
	}
	verb := f.format[f.at]
	f.at++
	if verb == '%' && f.at-from == 1 {
		return "%"
	}
	f.argument++
	f.f.Any(f.args, f.argument)
	f.f.surcharge(1 + (f.width+f.precision+1)/slowBytes)
	if f.exact() {
		f.dropIgnored(verb)
	}
	return f.pad(f.convert(verb))
}

// exact reports whether all flags have the effect that they have in Lua 5.1.
func (f *formatter) exact() bool { return f.f.vm.rules.ExactConversions }

// dropIgnored removes the flags and the width where Lua 5.1 ignores them.
func (f *formatter) dropIgnored(verb byte) {
	switch verb {
	case 'u', 'o', 'x', 'X':
		f.flags = strings.ReplaceAll(strings.ReplaceAll(f.flags, "+", ""), " ", "")
	case 'q':
		f.width = 0
	}
}

// digits parses a number of at most two digits.
func (f *formatter) digits() (n int) {
	from := f.at
	for f.at < len(f.format) && isDigit(f.format[f.at]) {
		n = n*10 + int(f.format[f.at]-'0')
		if f.at++; f.at-from > 2 {
			f.f.Raisef("invalid format: width or precision of more than two digits")
		}
	}
	return n
}

// convert formats the argument without padding, and reports whether it is a number.
func (f *formatter) convert(verb byte) (text string, number bool) {
	switch verb {
	case 'd', 'i':
		return f.whole(10, true), true
	case 'u':
		if !f.exact() {
			f.precision = min(f.precision, 0)
		}
		return f.whole(10, false), true
	case 'o':
		return f.whole(8, false), true
	case 'x':
		return f.whole(16, false), true
	case 'X':
		return strings.ToUpper(f.whole(16, false)), true
	case 'c':
		return string([]byte{byte(f.f.int32Arg(f.args, f.argument))}), false
	case 'e', 'E', 'f', 'g', 'G':
		return f.float(verb), true
	case 's':
		return f.str(), false
	case 'q':
		return f.quote(f.f.TextArg(f.args, f.argument)), false
	}
	f.f.Raisef("invalid format: '%%%c'", verb)
	return "", false
}

// whole formats an integer. The precision is the minimum number of digits.
func (f *formatter) whole(base int, signed bool) string {
	x := f.integer(signed)
	var digits, prefix string
	switch {
	case x == 0 && f.precision == 0 && f.exact():
	case signed && int64(x) < 0:
		digits, prefix = strconv.FormatUint(-x, base), "-"
	default:
		digits = strconv.FormatUint(x, base)
	}
	digits = strings.Repeat("0", max(0, f.precision-len(digits))) + digits
	switch {
	case !strings.Contains(f.flags, "#"):
	case base == 16 && x != 0:
		prefix = "0x"
	case base == 8 && (!strings.HasPrefix(digits, "0") || x != 0 && !f.exact()):
		prefix = "0"
	}
	return prefix + digits
}

// integer returns the argument, truncated to an integer, in two's complement.
func (f *formatter) integer(signed bool) uint64 {
	x := math.Trunc(f.f.NumberArg(f.args, f.argument))
	f.zeros = f.precision < 0
	switch {
	case math.Abs(x) < 1<<63 || f.exact() && x == -(1<<63):
		return uint64(int64(x))
	case f.exact() && !signed && x > 0 && x < 1<<64:
		return uint64(x)
	}
	f.f.BadArgument(f.argument+1, "number has no integer representation")
	return 0
}

func (f *formatter) float(verb byte) string {
	x, precision := f.f.NumberArg(f.args, f.argument), f.precision
	if f.zeros = !math.IsInf(x, 0) && x == x; !f.zeros {
		if f.exact() && (verb == 'E' || verb == 'G') {
			return strings.ToUpper(FormatNumber(x))
		}
		return FormatNumber(x)
	}
	if precision < 0 {
		precision = 6
	}
	digits, general := precision+1, verb == 'g' || verb == 'G'
	if general {
		precision = max(1, precision)
		digits = precision
	} else if verb == 'f' {
		digits += max(0, numeral.Exponent(x))
	}
	f.f.surcharge(numeral.FormatSteps(x, digits))
	s := strconv.FormatFloat(x, verb, precision, 64)
	switch {
	case !f.exact() || !strings.Contains(f.flags, "#"):
		return s
	case general:
		return withPoint(s, precision)
	}
	return withPoint(s, 0)
}

// withPoint implements the flag #: it gives a number a point, and appends zeros until it has so
// many significant digits.
func withPoint(s string, digits int) string {
	end := strings.IndexAny(s, "eE")
	if end < 0 {
		end = len(s)
	}
	head := s[:end]
	digits -= max(1, len(strings.TrimLeft(strings.Replace(head, ".", "", 1), "-0")))
	if !strings.Contains(head, ".") {
		head += "."
	}
	return head + strings.Repeat("0", max(0, digits)) + s[end:]
}

// str converts the argument as tostring does. The precision is the maximum number of bytes.
func (f *formatter) str() string {
	s := f.f.show(f.args[f.argument])
	if f.precision >= 0 {
		s = s[:min(len(s), f.precision)]
	}
	return s
}

// quote writes a string so that Lua reads it back.
func (f *formatter) quote(s string) string {
	f.f.surcharge(len(s) / stepItems)
	b := append(make([]byte, 0, len(s)+2), '"')
	for i := range len(s) {
		switch c := s[i]; c {
		case '\\', '"', '\n':
			b = append(b, '\\', c)
		case '\r':
			b = append(b, `\r`...)
		case 0:
			b = append(b, `\000`...)
		default:
			b = append(b, c)
		}
	}
	return text(append(b, '"'))
}

// pad adds the sign, and pads s to the width with zeros or spaces.
func (f *formatter) pad(s string, number bool) string {
	if number && !strings.HasPrefix(s, "-") {
		if strings.Contains(f.flags, "+") {
			s = "+" + s
		} else if strings.Contains(f.flags, " ") {
			s = " " + s
		}
	}
	missing := f.width - len(s)
	switch {
	case missing <= 0:
		return s
	case strings.Contains(f.flags, "-"):
		return s + strings.Repeat(" ", missing)
	case number && f.zeros && strings.Contains(f.flags, "0"):
		digits := strings.TrimLeft(s, "+- ")
		if f.exact() && len(s) > 1 && s[1]|0x20 == 'x' {
			digits = s[2:]
		}
		return s[:len(s)-len(digits)] + strings.Repeat("0", missing) + digits
	}
	return strings.Repeat(" ", missing) + s
}
