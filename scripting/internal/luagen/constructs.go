package luagen

import "strings"

// another writes a construct of several lines: long and mixed constructors, loops over next,
// methods, metatables, captured loop variables.
func (g *generator) another() {
	next, shortest, value := "next, {%s}", 45, "%s"
	a, b := g.fresh(), g.fresh()
	switch g.rng.IntN(9) {
	case 0:
		names := len(g.names)
		g.loops++
		g.line("for %s, %s in "+next+" do", a, b, g.list(4))
		g.names = append(g.names, a, b)
		g.line(" out[#out + 1] = s(%s) .. s(%s)", a, b)
		g.block(1)
		g.line("end")
		g.names = g.names[:names]
		g.loops--
	case 1:
		g.line("do local l = {%s%s}", strings.Repeat("7, ", shortest+g.rng.IntN(8)), g.list(4))
		g.line("for i = 45, 60 do out[#out + 1] = s(l[i]) end end")
	case 2:
		g.line("do local l = {%s, k = "+value+", %s, [%s] = "+
			""+value+"}", g.expr(2), g.expr(2), g.expr(2),
			g.pick("3", "5", "'x'"), g.expr(2))
		g.line("out[#out + 1] = s(l[1]) .. s(l[2]) .. s(l[3]) .. s(l[4]) .. s(l[5]) .. s(l.k) " +
			".. s(l.x) end")
	case 3:
		g.line("do local l = {%s, k = "+value+"}", g.expr(2), g.expr(2))
		g.line("out[#out + 1] = s(l[1]) .. s(l[2]) .. s(l[3]) .. s(l.k) end")
	case 4:
		g.line("do local o = {x = %s} function o:m(a, ...) self.x = a return self.x, ... "+
			"end", g.expr(2))
		g.line("%s, %s = o:m(%s) out[#out + 1] = s(o.x) .. s((o:m(%s))) "+
			"end", g.target(), g.target(),
			g.list(3), g.list(2))
	case 5:
		g.line("do local m = {__index = function(t, k) return k end, __call = function(self, " +
			"a, ...) return ..., a end,")
		g.line("__add = function(x, y) return 5 end, __eq = function() return %s end, __lt = "+
			"function() return %s end,",
			g.pick("true", "nil", "1"), g.pick("true", "nil", "1"))
		g.line("__concat = function(x, y) return 'c' end, __unm = function() return 8 end,")
		g.line("__newindex = function(t, k, v) rawset(t, k, s(v) .. 'w') end}")
		g.line("local x, y = setmetatable({}, m), setmetatable({}, m)")
		g.line("x.a = %s out[#out + 1] = s(x.a) .. s(x[%s]) .. s(x(%s)) .. s(x + 1) .. s(2 + "+
			"y) .. s(-x)",
			g.expr(2), g.pick("1", "'q'", "true"), g.list(3))
		g.line("out[#out + 1] = s(x == y) .. s(x ~= y) .. s(x < y) .. s(x >= y) .. s(x .. y) " +
			".. s('a' .. 1 .. x) end")
	case 6:
		g.line("do local fs = {} for i = %s, 3 do local j = i", g.pick("1", "2"))
		g.line("fs[#fs + 1] = function(d) j = j + d i = i + 1 return j, i end end")
		g.line("local p, q = fs[1](2) out[#out + 1] = s(p) .. s(q) .. s(fs[1](1)) .. " +
			"s(select(2, fs[2](1))) end")
	case 7:
		g.line("do local l = {1, 2, 3} table.insert(l, 2, s(%s)) table.insert(l, %s or 0) "+
			"table.remove(l, 1)",
			g.expr(2), g.expr(2))
		g.line("l[#l] = nil l[#l + 1] = 4 for i = 1, #l do out[#out + 1] = s(l[i]) end end")
	default:
		g.line("do local ok, e = pcall(function(...) %s = ... error(%s, 0) end, "+
			"%s)", g.target(), g.expr(2), g.list(3))
		g.line("out[#out + 1] = s(ok) .. s(type(e) == 'function' or e) .. (s(%s) < 'b' and 'l' "+
			"or 'g') end", g.expr(1))
	}
}
