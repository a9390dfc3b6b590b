package lua

import (
	"math"

	"github.com/yuin/gopher-lua/ast"
)

func (c *compiler) operator(e ast.Expr) node {
	switch e := e.(type) {
	case *ast.LogicalOpExpr:
		return c.logical(e)
	case *ast.RelationalOpExpr:
		test := c.compare(e)
		return node{eval: func(f *Frame) Value { return Bool(test(f)) }}
	case *ast.ArithmeticOpExpr:
		return c.arithmetic(e)
	case *ast.StringConcatOpExpr:
		return c.concat(e)
	case *ast.UnaryNotOpExpr:
		x := c.expr(e.Expr)
		n := node{eval: func(f *Frame) Value { return Bool(!x.eval(f).Truth()) }}
		if x.known {
			n = constant(Bool(!x.value.Truth()))
		}
		n.truth = -x.truth
		return n
	case *ast.UnaryMinusOpExpr:
		x := c.expr(e.Expr)
		if x.known && x.value.IsNumber() {
			return constant(Number(-x.value.Float()))
		}
		s := c.locationOf(c.line, e.Expr, e.Expr)
		return node{eval: func(f *Frame) Value {
			v := x.eval(f)
			if v.IsNumber() {
				return number(-v.Float())
			}
			return f.at(s).arith("__unm", v, v, s)
		}}
	case *ast.UnaryLenOpExpr:
		x := c.expr(e.Expr).eval
		s := c.locationOf(c.line, e.Expr)
		return node{eval: func(f *Frame) Value { return f.length(x(f), s) }}
	}
	c.fail("this expression is not in Lua 5.1")
	return node{}
}

// length returns #v.
func (f *Frame) length(v Value, s *location) Value {
	switch v.Kind() {
	case KindTable:
		return integer(v.Table().Len())
	case KindString:
		return integer(len(v.Text()))
	}
	f.line = s.line
	if object := v.Object(); object != nil {
		f.Raisef("%s has no length%s", object.Name, hint(object.Hints.Length))
	}
	f.Raisef("attempt to get length of %s", named(s.left, v))
	return Value{}
}

func (c *compiler) logical(e *ast.LogicalOpExpr) node {
	l, r := c.expr(e.Lhs), c.expr(e.Rhs)
	or := e.Operator == "or"
	n := either(l, r, or)
	n.all, n.late, n.tail, n.truth = nil, false, nil, 0
	reachesRight := l.truth == truthOf(!or)
	if reachesRight || r.truth == truthOf(or) {
		n.truth = r.truth
	}
	switch {
	case !reachesRight:
	case l.known || !r.late:
		n.late, n.tail = r.late, r.tail
	default:
		n.tail = r.eval
	}
	return n
}

// either compiles "l or r", or else "l and r".
func either(l, r node, or bool) node {
	if l.known {
		if l.value.Truth() == or {
			return l
		}
		return r
	}
	if or {
		return node{eval: func(f *Frame) Value {
			if x := l.get(f); x.Truth() {
				return x
			}
			return r.get(f)
		}}
	}
	return node{eval: func(f *Frame) Value {
		if x := l.get(f); !x.Truth() {
			return x
		}
		return r.get(f)
	}}
}

// cond compiles a condition, of which only the truth matters.
func (c *compiler) cond(e ast.Expr) test {
	defer c.nest(1)()
	switch e := e.(type) {
	case *ast.RelationalOpExpr:
		c.f.cost++
		return c.compare(e)
	case *ast.UnaryNotOpExpr:
		c.f.cost++
		x := c.cond(e.Expr)
		return func(f *Frame) bool { return !x(f) }
	case *ast.LogicalOpExpr:
		c.f.cost++
		l, r := c.cond(e.Lhs), c.cond(e.Rhs)
		if e.Operator == "or" {
			return func(f *Frame) bool { return l(f) || r(f) }
		}
		return func(f *Frame) bool { return l(f) && r(f) }
	}
	x := c.expr(e)
	return func(f *Frame) bool { return x.get(f).Truth() }
}

func (c *compiler) compare(e *ast.RelationalOpExpr) test {
	l, r := c.ordered(c.expr(e.Lhs), c.expr(e.Rhs))
	s := c.locationOf(c.line)
	switch e.Operator {
	case "==":
		return func(f *Frame) bool {
			a, b := l.get(f), r.get(f)
			return f.equal(a, b)
		}
	case "~=":
		return func(f *Frame) bool {
			a, b := l.get(f), r.get(f)
			return !f.equal(a, b)
		}
	case "<":
		return func(f *Frame) bool {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return a.Float() < b.Float()
			}
			return f.at(s).less(a, b, false)
		}
	case "<=":
		return func(f *Frame) bool {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return a.Float() <= b.Float()
			}
			return f.at(s).less(a, b, true)
		}
	case ">":
		return func(f *Frame) bool {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return a.Float() > b.Float()
			}
			return f.at(s).less(b, a, false)
		}
	}
	return func(f *Frame) bool {
		a, b := l.get(f), r.get(f)
		if a.IsNumber() && b.IsNumber() {
			return a.Float() >= b.Float()
		}
		return f.at(s).less(b, a, true)
	}
}

func (c *compiler) arithmetic(e *ast.ArithmeticOpExpr) node {
	l, r := c.ordered(c.expr(e.Lhs), c.expr(e.Rhs))
	s := c.locationOf(c.line, e.Lhs, e.Rhs)
	switch e.Operator {
	case "+":
		return node{eval: func(f *Frame) Value {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return number(a.Float() + b.Float())
			}
			return f.at(s).arith("__add", a, b, s)
		}}
	case "-":
		return node{eval: func(f *Frame) Value {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return number(a.Float() - b.Float())
			}
			return f.at(s).arith("__sub", a, b, s)
		}}
	case "*":
		return node{eval: func(f *Frame) Value {
			a, b := l.get(f), r.get(f)
			if a.IsNumber() && b.IsNumber() {
				return number(a.Float() * b.Float())
			}
			return f.at(s).arith("__mul", a, b, s)
		}}
	}
	event := map[string]string{"/": "__div", "%": "__mod", "^": "__pow"}[e.Operator]
	compute, isPower := operators[event], e.Operator == "^"
	return node{eval: func(f *Frame) Value {
		a, b := l.get(f), r.get(f)
		if a.IsNumber() && b.IsNumber() {
			if isPower {
				f.surcharge(powSteps(a.Float(), b.Float()))
			}
			return Number(compute(a.Float(), b.Float()))
		}
		return f.at(s).arith(event, a, b, s)
	}}
}

var operators = map[string]func(a, b float64) float64{
	"__add": func(a, b float64) float64 { return a + b },
	"__sub": func(a, b float64) float64 { return a - b },
	"__mul": func(a, b float64) float64 { return a * b },
	"__div": func(a, b float64) float64 { return a / b },
	"__mod": modulo,
	"__pow": Pow,
	"__unm": func(a, _ float64) float64 { return -a },
}

// modulo returns a % b as Lua 5.1 defines it: a - floor(a/b)*b.
func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// arith applies an arithmetic operator to operands that are not both numbers: strings that contain
// numbers, or values with metamethods.
func (f *Frame) arith(event string, a, b Value, s *location) Value {
	x, ok1 := f.toNumber(a)
	y, ok2 := f.toNumber(b)
	if ok1 && ok2 {
		f.Charge(1, 0)
		if event == "__pow" {
			f.surcharge(powSteps(x, y))
		}
		return Number(operators[event](x, y))
	}
	for _, v := range []Value{a, b} {
		if m := f.metamethod(v, event); f.canCall(m) {
			return f.callMeta(m, a, b)
		}
	}
	name := s.left
	if ok1 {
		a, name = b, s.right
	}
	f.Raisef("attempt to perform arithmetic on %s", named(name, a))
	return Value{}
}

// concat compiles a chain a .. b .. c to a single concatenation.
func (c *compiler) concat(e *ast.StringConcatOpExpr) node {
	at := c.f.top
	var parts []expr
	operands := []ast.Expr{e.Lhs}
	for {
		next, ok := e.Rhs.(*ast.StringConcatOpExpr)
		if !ok {
			break
		}
		e = next
		operands = append(operands, e.Lhs)
	}
	operands = append(operands, e.Rhs)
	defer c.nest(len(operands) - 1)() // metamethods are called recursively
	for _, o := range operands {
		parts = append(parts, c.expr(o).eval)
		c.reserve(1)
	}
	c.f.top = at
	s := c.locationOf(e.Line(), operands[0], operands[1])
	if len(operands) > 2 {
		s.left, s.right = "", ""
	}
	return node{eval: func(f *Frame) Value {
		for i, p := range parts {
			x := p(f)
			f.r[at+i] = x
		}
		return f.at(s).concat(f.r[at:at+len(parts)], s)
	}}
}
