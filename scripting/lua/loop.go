package lua

import "github.com/yuin/gopher-lua/ast"

func (c *compiler) whileLoop(s *ast.WhileStmt) stmt {
	var test test
	cost := c.costOf(func() { test = c.cond(s.Condition) })
	body := c.block(s.Stmts)
	return func(f *Frame) signal {
		for f.chargeSteps(cost); test(f); f.chargeSteps(cost) {
			if sig := body(f); sig == breaking {
				break
			} else if sig != normal {
				return sig
			}
		}
		return normal
	}
}

func (c *compiler) repeatLoop(s *ast.RepeatStmt) stmt {
	body, leave := c.open(s.Stmts)
	var test test
	cost := c.costOf(func() { test = c.cond(s.Condition) })
	leave()
	return func(f *Frame) signal {
		for {
			if sig := body(f); sig == breaking {
				break
			} else if sig != normal {
				return sig
			}
			f.chargeSteps(cost)
			if test(f) {
				break
			}
		}
		return normal
	}
}

func (c *compiler) numericFor(s *ast.NumberForStmt) stmt {
	start, step := c.locationOf(s.Line()), constant(Number(1))
	first, limit := c.expr(s.Init).eval, c.expr(s.Limit).eval
	if s.Step != nil {
		step = c.expr(s.Step)
	}
	visible, top := len(c.f.visible), c.f.top
	v := c.declare(c.original(s.Name))
	body := c.block(s.Stmts)
	c.forget(visible)
	c.f.top = top
	r, boxed := v.register, v.cell
	return func(f *Frame) signal {
		x := f.loopNumber(first(f), "initial", start)
		end := f.loopNumber(limit(f), "limit", start)
		by := f.loopNumber(step.eval(f), "step", start)
		x = x - by + by // as Lua 5.1 does: it affects the rounding
		for ; by > 0 && x <= end || by <= 0 && x >= end; x += by {
			f.r[r] = number(x)
			if boxed {
				f.r[r] = f.newCell(number(x))
			}
			if sig := body(f); sig == breaking {
				break
			} else if sig != normal {
				return sig
			}
		}
		return normal
	}
}

func (f *Frame) loopNumber(v Value, what string, s *location) float64 {
	x, ok := f.toNumber(v)
	if !ok {
		f.at(s).Raisef("'for' %s value must be a number, got a %s value", what, v.TypeName())
	}
	return x
}

// genericLoop is a compiled for ... in loop.
type genericLoop struct {
	at       int // register of the iterator; the state and the control variable follow
	first    int // register of the first declared variable
	names    []*variable
	boxes    bool // one of them needs a cell
	body     stmt
	location *location
}

// genericFor compiles for ... in.
func (c *compiler) genericFor(s *ast.GenericForStmt) stmt {
	line := max(s.Line(), s.Exprs[len(s.Exprs)-1].Line())
	l := genericLoop{at: c.f.top, location: &location{line: line, left: "the iterator of this loop"}}
	fill := c.exprList(s.Exprs, 3)
	c.reserve(3)
	visible := len(c.f.visible)
	for _, name := range s.Names {
		v := c.declare(c.original(name))
		l.names, l.boxes = append(l.names, v), l.boxes || v.cell
	}
	l.first = int(l.names[0].register)
	c.reserve(max(0, 3-len(l.names)))
	l.body = wide(len(l.names), c.block(s.Stmts))
	c.forget(visible)
	c.f.top = l.at
	return wide(len(l.names), func(f *Frame) signal {
		fill(f)
		return l.run(f)
	})
}

// run runs the loop. For pairs and ipairs it iterates over the table without calling the iterator,
// which is faster and has the same result.
func (l *genericLoop) run(f *Frame) signal {
	next, state := f.r[l.at], f.r[l.at+1]
	table := state.Table()
	walk := table != nil && next == f.vm.next && f.r[l.at+2].IsNil()
	count := table != nil && next == f.vm.ipairs && f.r[l.at+2] == number(0)
	slot := 0
	for {
		switch {
		case walk:
			slot = l.walk(f, table, slot)
		case count:
			slot++
			v := table.Index(slot)
			f.r[l.first], f.r[l.first+1] = integer(slot), v
			if v.IsNil() {
				f.r[l.first] = v
			}
		default:
			l.step(f, next, state)
		}
		if f.r[l.first].IsNil() {
			return normal
		}
		f.r[l.at+2] = f.r[l.first]
		if (walk || count) && len(l.names) > 2 {
			clear(f.r[l.first+2 : l.first+len(l.names)])
		}
		if l.boxes {
			l.box(f)
		}
		if sig := l.body(f); sig == breaking {
			return normal
		} else if sig != normal {
			return sig
		}
	}
}

// walk sets the variables to the next key and value of a table, and returns the following slot.
func (l *genericLoop) walk(f *Frame, t *Table, from int) int {
	slot, k, v := t.next(from)
	f.chargeSteps(1 + t.visited(from, slot)/stepItems)
	f.r[l.first], f.r[l.first+1] = k, v
	return slot + 1
}

// step calls the iterator and sets the variables to its results.
func (l *genericLoop) step(f *Frame, next, state Value) {
	f.r[l.first], f.r[l.first+1] = state, f.r[l.at+2]
	out := f.callAll(next, l.first, 2, l.location)
	n := copy(f.r[l.first:l.first+len(l.names)], out)
	clear(f.r[l.first+n : l.first+len(l.names)])
}

func (l *genericLoop) box(f *Frame) {
	for _, v := range l.names {
		if v.cell {
			f.r[v.register] = f.newCell(f.r[v.register])
		}
	}
}
