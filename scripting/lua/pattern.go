package lua

import "strings"

// The limits of pattern matching. Each step is charged, which limits the time for backtracking.
const (
	maxPattern  = 1 << 10 // bytes
	maxCaptures = 32
	maxMatch    = 200 // recursion depth
)

// Special lengths of captures: one that is not closed yet, and the position capture ().
const (
	captureOpen     = -1
	capturePosition = -2
)

// matcher matches a pattern (Lua 5.1 manual, §5.4.1) against a string by backtracking.
type matcher struct {
	f        *Frame
	s, p     string // the string and the pattern
	first    int    // where the pattern begins, after its ^
	anchored bool   // the pattern has a ^
	level    int    // captures begun
	depth    int
	marks    [maxCaptures]struct{ at, length int }
}

// matcher returns a value, so that a search needs no allocation.
func (f *Frame) matcher(s, pattern string) (m matcher) {
	if len(pattern) > maxPattern {
		f.Raisef("a pattern of more than %d bytes", maxPattern)
	}
	f.surcharge(1)
	m.f, m.s, m.p, m.anchored = f, s, pattern, strings.HasPrefix(pattern, "^")
	if m.anchored {
		m.first = 1
	}
	return m
}

// search finds the first match that begins at from or later.
func (m *matcher) search(from int) (lo, hi int, ok bool) {
	for lo = from; lo <= len(m.s); lo++ {
		if hi, ok = m.matchAt(lo); ok || m.anchored {
			return lo, hi, ok
		}
	}
	return 0, 0, false
}

func (m *matcher) matchAt(lo int) (hi int, ok bool) {
	m.level, m.depth = 0, 0
	hi = m.match(lo, m.first)
	return hi, hi >= 0
}

func (m *matcher) fail(why string) { m.f.Raisef("malformed pattern (%s)", why) }

// match matches the pattern from p on against the string from s on. It returns the end of the
// match, or -1 if there is none.
func (m *matcher) match(s, p int) int {
	if m.depth++; m.depth > maxMatch {
		m.f.Raisef("pattern too complex")
	}
	hi := m.matchHere(s, p)
	m.depth--
	return hi
}

func (m *matcher) matchHere(s, p int) int {
	for p < len(m.p) {
		m.f.Charge(1, 0)
		switch c := m.p[p]; {
		case c == '(':
			return m.open(s, p+1)
		case c == ')':
			return m.close(s, p+1)
		case c == '$' && p+1 == len(m.p):
			if s == len(m.s) {
				return s
			}
			return -1
		case c == '%' && p+1 < len(m.p) && (m.p[p+1] == 'b' || m.p[p+1] == 'f' || isDigit(m.p[p+1])):
			if s, p = m.special(s, p+1); s < 0 {
				return -1
			}
			continue
		}
		end := m.classEnd(p)
		m.f.Charge((end-p)/stepItems, 0)
		if end < len(m.p) && strings.IndexByte("?*+-", m.p[end]) >= 0 {
			return m.repeated(s, p, end)
		}
		if !m.single(s, p, end) {
			return -1
		}
		s, p = s+1, end
	}
	return s
}

// repeated matches a class that is followed by ?, *, + or -, and then the rest of the pattern.
func (m *matcher) repeated(s, p, end int) int {
	least, most := 0, len(m.s)-s
	switch m.p[end] {
	case '-':
		for ; ; s++ {
			if hi := m.match(s, end+1); hi >= 0 || !m.single(s, p, end) {
				return hi
			}
		}
	case '?':
		most = min(1, most)
	case '+':
		least = 1
	}
	n := 0
	for n < most && m.single(s+n, p, end) {
		n++
	}
	for ; n >= least; n-- {
		if hi := m.match(s+n, end+1); hi >= 0 {
			return hi
		}
	}
	return -1
}

// special matches %b, %f or a back reference such as %1. It returns the new positions in the string
// and in the pattern; the first is -1 if there is no match.
func (m *matcher) special(s, p int) (int, int) {
	switch c := m.p[p]; c {
	case 'b':
		if p+2 >= len(m.p) {
			m.fail("missing arguments to '%b'")
		}
		return m.balance(s, m.p[p+1], m.p[p+2]), p + 3
	case 'f':
		return m.frontier(s, p+1)
	default:
		i := int(c) - '1'
		if i < 0 || i >= m.level || m.marks[i].length == captureOpen {
			m.fail("invalid capture index")
		}
		again := m.s[m.marks[i].at : m.marks[i].at+max(0, m.marks[i].length)]
		m.f.Charge(len(again)/16, 0)
		if !strings.HasPrefix(m.s[s:], again) {
			return -1, p
		}
		return s + len(again), p + 1
	}
}

func (m *matcher) frontier(s, p int) (int, int) {
	if p >= len(m.p) || m.p[p] != '[' {
		m.fail("missing '[' after '%f'")
	}
	end := m.classEnd(p)
	m.f.surcharge(3 * (end - p) / stepItems)
	var before, here byte
	if s > 0 {
		before = m.s[s-1]
	}
	if s < len(m.s) {
		here = m.s[s]
	}
	if m.set(before, p, end) || !m.set(here, p, end) {
		return -1, p
	}
	return s, end
}

func (m *matcher) balance(s int, open, shut byte) int {
	if s >= len(m.s) || m.s[s] != open {
		return -1
	}
	for depth, i := 1, s+1; i < len(m.s); i++ {
		m.f.Charge(1, 0)
		switch m.s[i] {
		case shut:
			if depth--; depth == 0 {
				return i + 1
			}
		case open:
			depth++
		}
	}
	return -1
}

func (m *matcher) open(s, p int) int {
	if m.level >= maxCaptures {
		m.fail("too many captures")
	}
	length := captureOpen
	if p < len(m.p) && m.p[p] == ')' {
		length, p = capturePosition, p+1
	}
	m.marks[m.level].at, m.marks[m.level].length = s, length
	m.level++
	hi := m.match(s, p)
	if hi < 0 {
		m.level--
	}
	return hi
}

func (m *matcher) close(s, p int) int {
	i := m.level - 1
	for i >= 0 && m.marks[i].length != captureOpen {
		i--
	}
	if i < 0 {
		m.fail("unexpected ')'")
	}
	m.marks[i].length = s - m.marks[i].at
	hi := m.match(s, p)
	if hi < 0 {
		m.marks[i].length = captureOpen
	}
	return hi
}

// capture returns capture i of a match. If the pattern has no captures, capture 0 is the whole
// match.
func (m *matcher) capture(i, lo, hi int) Value {
	m.f.Charge(1+(hi-lo)/stepBytes, 16)
	if i == 0 && m.level == 0 {
		return String(m.s[lo:hi])
	}
	if i >= m.level {
		m.fail("invalid capture index")
	}
	switch c := m.marks[i]; c.length {
	case capturePosition:
		return integer(c.at + 1)
	case captureOpen:
		m.fail("unfinished capture")
		return Value{}
	default:
		return String(m.s[c.at : c.at+c.length])
	}
}

// captures returns all captures of a match. If the pattern has none and whole is set, it returns
// the whole match.
func (m *matcher) captures(lo, hi int, whole bool) (all []Value) {
	n := m.level
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		all = append(all, m.capture(i, lo, hi))
	}
	return all
}

// expand returns a replacement string of gsub with the values of %0 to %9.
func (m *matcher) expand(with string, lo, hi int) string {
	m.f.Charge(len(with)/4, 0)
	var b strings.Builder
	for i := 0; i < len(with); i++ {
		if with[i] != '%' || i+1 == len(with) {
			b.WriteByte(with[i])
			continue
		}
		i++
		switch c := with[i]; {
		case c == '0':
			m.f.surcharge((hi - lo) / stepBytes)
			b.WriteString(m.s[lo:hi])
		case isDigit(c):
			text, _ := m.f.toText(m.capture(int(c-'1'), lo, hi))
			b.WriteString(text)
		default:
			b.WriteByte(c)
		}
		m.f.checkLength(b.Len())
	}
	return b.String()
}
