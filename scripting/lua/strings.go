package lua

import "strings"

var stringLibrary = map[string]Native{
	"byte": stringByte, "char": stringChar, "find": stringFind, "format": stringFormat,
	"gmatch": stringGmatch, "gsub": stringGsub, "len": stringLen, "lower": stringLower,
	"match": stringMatch, "rep": stringRep, "reverse": stringReverse, "sub": stringSub,
	"upper": stringUpper,
}

func stringLen(f *Frame, args []Value) []Value { return f.Give(integer(len(f.TextArg(args, 0)))) }

// span converts positions i to j of Lua to s[lo:hi]. Positions begin at 1; negative ones count from
// the end.
func span(s string, i, j int) (lo, hi int) {
	if i < 0 {
		i = len(s) + i + 1
	}
	if j < 0 {
		j = len(s) + j + 1
	}
	lo, hi = max(i, 1)-1, min(j, len(s))
	return lo, max(lo, hi)
}

func stringSub(f *Frame, args []Value) []Value {
	s := f.TextArg(args, 0)
	lo, hi := span(s, f.positionArg(args, 1), f.positionArg(args, 2, -1))
	if lo >= len(s) {
		return f.Give(String(""))
	}
	return f.Give(String(s[lo:hi]))
}

func stringByte(f *Frame, args []Value) []Value {
	s := f.TextArg(args, 0)
	first := f.positionArg(args, 1, 1)
	lo, hi := span(s, first, f.positionArg(args, 2, first))
	if hi-lo > maxUnpack {
		f.Raisef("string slice too long")
	}
	f.Charge((hi-lo)/stepItems, 0)
	out := f.vm.out[:0]
	for i := lo; i < hi; i++ {
		out = append(out, integer(int(s[i])))
	}
	f.vm.out = out
	return out
}

func stringChar(f *Frame, args []Value) []Value {
	f.surcharge(len(args) / (2 * slowItems))
	b := make([]byte, len(args))
	for i := range b {
		c := f.int32Arg(args, i)
		if c < 0 || c > 255 {
			f.BadArgument(i+1, "invalid value")
		}
		b[i] = byte(c)
	}
	return f.giveString(text(b))
}

func stringRep(f *Frame, args []Value) []Value {
	s, n := f.TextArg(args, 0), max(0, f.int32Arg(args, 1))
	if most := f.vm.rules.MaxString(); len(s) > 0 && n > most/len(s) {
		f.checkLength(most + 1)
	}
	f.Charge(len(s)*n/stepBytes, 0)
	return f.giveString(strings.Repeat(s, n))
}

func stringReverse(f *Frame, args []Value) []Value {
	b := []byte(f.TextArg(args, 0))
	f.surcharge(len(b) / slowBytes)
	for i, j := 0, len(b)-1; i < j; i, j = i+1, j-1 {
		b[i], b[j] = b[j], b[i]
	}
	return f.giveString(text(b))
}

func stringLower(f *Frame, args []Value) []Value {
	return f.giveString(f.mapBytes(f.TextArg(args, 0), 'A', 'Z'))
}

func stringUpper(f *Frame, args []Value) []Value {
	return f.giveString(f.mapBytes(f.TextArg(args, 0), 'a', 'z'))
}

// mapBytes inverts the case of the letters from first to last.
func (f *Frame) mapBytes(s string, first, last byte) string {
	f.surcharge(len(s) / slowBytes)
	b := []byte(s)
	for i, c := range b {
		if first <= c && c <= last {
			b[i] = c ^ 0x20
		}
	}
	return text(b)
}

// searchOffset converts the position at which a search begins to an offset from 0 to len(s).
func searchOffset(s string, position int) int {
	if position < 0 {
		position = len(s) + position + 1
	}
	return min(max(position, 1)-1, len(s))
}

func stringFind(f *Frame, args []Value) []Value {
	s, pattern := f.TextArg(args, 0), f.TextArg(args, 1)
	from := searchOffset(s, f.positionArg(args, 2, 1))
	if len(pattern) > maxPattern { // it is searched for special characters before it is refused
		f.surcharge(len(pattern) / slowBytes)
	}
	if Arg(args, 3).Truth() || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		f.Charge((len(s)-from)/16+len(pattern)/16, 0)
		i := f.indexText(s[from:], pattern)
		if i < 0 {
			return f.Give(Value{})
		}
		return f.Give(integer(from+i+1), integer(from+i+len(pattern)))
	}
	m := f.matcher(s, pattern)
	lo, hi, ok := m.search(from)
	if !ok {
		return f.Give(Value{})
	}
	if m.level == 0 {
		return f.Give(integer(lo+1), integer(hi))
	}
	return f.Give(append([]Value{integer(lo + 1), integer(hi)}, m.captures(lo, hi, false)...)...)
}

// indexText is strings.Index with a price for each offset at which a long text may begin. The time
// of strings.Index is quadratic for some of those.
func (f *Frame) indexText(s, sought string) int {
	const head = 32 // bytes that strings.Index finds in linear time
	if len(sought) <= head || !f.vm.rules.WorstCasePrices {
		return strings.Index(s, sought)
	}
	for from := 0; from+len(sought) <= len(s); from++ {
		i := strings.Index(s[from:len(s)-len(sought)+head], sought[:head])
		if i < 0 {
			break
		}
		f.surcharge(1 + len(sought)/stepBytes)
		if from += i; strings.HasPrefix(s[from:], sought) {
			return from
		}
	}
	return -1
}

func stringMatch(f *Frame, args []Value) []Value {
	s, pattern := f.TextArg(args, 0), f.TextArg(args, 1)
	from := searchOffset(s, f.positionArg(args, 2, 1))
	m := f.matcher(s, pattern)
	lo, hi, ok := m.search(from)
	if !ok {
		return f.Give(Value{})
	}
	return f.Give(m.captures(lo, hi, true)...)
}

func stringGmatch(f *Frame, args []Value) []Value {
	m, from := f.matcher(f.TextArg(args, 0), f.TextArg(args, 1)), 0
	m.anchored, m.first = false, 0 // here ^ means itself
	loading := f.vm.loading
	f.Charge(0, int(closureBytes)+len(m.marks)*16)
	f.surcharge(4)
	return f.Give(FromNative(func(f *Frame, _ []Value) []Value {
		if loading != f.vm.loading { // its state would outlive the call
			f.Raisef("this iterator was made while the script loaded; call gmatch where it is used")
		}
		m.f = f
		lo, hi, ok := m.search(from)
		if !ok {
			from = len(m.s) + 1
			return f.Give(Value{})
		}
		from = hi
		if hi == lo {
			from++
		}
		return f.Give(m.captures(lo, hi, true)...)
	}))
}

func stringGsub(f *Frame, args []Value) []Value {
	s := f.TextArg(args, 0)
	m, most := f.matcher(s, f.TextArg(args, 1)), f.int32Arg(args, 3, len(s)+1)
	with := Arg(args, 2)
	if k := with.Kind(); k != KindTable && k != KindNumber && k != KindString && !with.callable() {
		f.badKind(args, 2, "string, function or table")
	}
	var b []byte
	add := func(part string) {
		f.checkLength(len(b) + len(part))
		f.Charge(len(part)/stepBytes, 2*len(part))
		b = append(b, part...)
	}
	done, from := 0, 0
	for done < most {
		hi, ok := m.matchAt(from)
		if ok {
			done++
			f.surcharge(1)
			add(f.replacement(&m, with, from, hi))
		}
		switch {
		case ok && hi > from:
			from = hi
		case from < len(s):
			add(s[from : from+1])
			from++
		default:
			most = done
		}
		if m.anchored {
			break
		}
	}
	if from < len(s) {
		add(s[from:])
	}
	return f.Give(Bytes(b), integer(done))
}

// replacement returns the replacement of gsub for the match m.s[lo:hi].
func (f *Frame) replacement(m *matcher, with Value, lo, hi int) string {
	var x Value
	switch with.Kind() {
	case KindString:
		return m.expand(with.Text(), lo, hi)
	case KindNumber:
		return f.formatNumber(with.Float())
	case KindTable:
		x = f.index(with, m.capture(0, lo, hi), &location{line: f.line})
	default:
		if out := f.Call(with, m.captures(lo, hi, true)...); len(out) > 0 {
			x = out[0]
		}
	}
	if !x.Truth() {
		return m.s[lo:hi]
	}
	text, ok := f.toText(x)
	if !ok {
		f.Raisef("invalid replacement value (a %s)", x.TypeName())
	}
	return text
}
