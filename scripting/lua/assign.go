package lua

import "github.com/yuin/gopher-lua/ast"

// assign compiles an assignment. It evaluates all expressions on both sides first. Then it stores
// the values from right to left, as Lua 5.1 does.
func (c *compiler) assign(s *ast.AssignStmt) stmt {
	line := s.Line()
	if len(s.Lhs) == 1 && len(s.Rhs) == 1 {
		at := c.f.top
		value := c.expr(s.Rhs[0])
		c.f.top = at
		return c.store(s.Lhs[0], value, line)
	}
	top := c.f.top
	var before []func(f *Frame)
	stores := make([]func(f *Frame, x Value), len(s.Lhs))
	for i, l := range s.Lhs {
		t, ok := l.(*ast.AttrGetExpr)
		if !ok {
			stores[i] = c.setter(c.original(l.(*ast.IdentExpr).Value), line)
			continue
		}
		o := c.expr(t.Object).eval
		at := c.reserve(1)
		k := c.expr(t.Key).eval
		c.reserve(1)
		before = append(before, func(f *Frame) {
			object := o(f)
			f.r[at] = object
			key := k(f)
			f.r[at+1] = key
		})
		location := c.locationOf(line, t.Object)
		stores[i] = func(f *Frame, x Value) { f.setIndex(f.r[at], f.r[at+1], x, location) }
	}
	at, fill := c.f.top, c.exprList(s.Rhs, len(s.Lhs))
	c.f.top = top
	return wide(len(s.Lhs), func(f *Frame) signal {
		for _, b := range before {
			b(f)
		}
		fill(f)
		for i := len(stores) - 1; i >= 0; i-- {
			stores[i](f, f.r[at+i])
		}
		return normal
	})
}

// store compiles the assignment of a single value.
func (c *compiler) store(target ast.Expr, value node, line int) stmt {
	switch t := target.(type) {
	case *ast.IdentExpr:
		set := c.setter(c.original(t.Value), line)
		return func(f *Frame) signal {
			set(f, value.get(f))
			return normal
		}
	case *ast.AttrGetExpr:
		o, k := c.expr(t.Object), c.expr(t.Key)
		location := c.locationOf(line, t.Object)
		if o.late && (k.late || k.known) {
			return func(f *Frame) signal {
				v := value.get(f)
				f.setIndex(o.get(f), k.get(f), v, location)
				return normal
			}
		}
		lateObject, lateKey := o.lateRead(), k.lateRead()
		return func(f *Frame) signal {
			object, key, v := o.get(f), k.get(f), value.get(f)
			if lateObject != nil {
				object = lateObject(f)
			}
			if lateKey != nil {
				key = lateKey(f)
			}
			f.setIndex(object, key, v, location)
			return normal
		}
	}
	c.fail("cannot assign to this")
	return nil
}

// setter compiles the assignment to a variable.
func (c *compiler) setter(name string, line int) func(f *Frame, x Value) {
	v, up := c.find(c.f, name)
	if v == nil && c.globals.isChunk {
		return c.chunkSetter(name, line)
	}
	if v == nil {
		i := c.globals.number(name)
		c.globals.written = append(c.globals.written, name)
		c.f.writes = append(c.f.writes, write{up: -1, line: line, name: name})
		return func(f *Frame, x Value) {
			if !f.vm.loading {
				f.line = line
				f.Raisef("%s", (&Writes{Name: name, Global: true}).Error())
			}
			f.vm.globals[i] = x
		}
	}
	c.facts[v.number].assigned = true
	r := v.register
	switch {
	case up >= 0:
		c.f.writes = append(c.f.writes, write{up: up, line: line, name: name})
		return func(f *Frame, x Value) {
			box := f.fn.upvalues[up].cell()
			if box.frozen {
				f.line = line
				f.Raisef("%s", (&Writes{Name: name}).Error())
			}
			box.v = x
		}
	case v.cell:
		return func(f *Frame, x Value) { f.r[r].cell().v = x }
	}
	return func(f *Frame, x Value) { f.r[r] = x }
}
