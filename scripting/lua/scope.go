package lua

import "slices"

// variable is a local variable. Its register holds its value or, if an inner function captures the
// variable and something assigns it later, a cell with the value. Whether it needs a cell is known
// only after its whole scope was compiled. So each file is compiled twice: the first compilation
// records the facts for the second one. Both give a variable the same number.
type variable struct {
	name     string
	number   int
	register uint8
	cell     bool
	level    int       // of its function
	hides    *variable // the one with the same name that was visible before, or nil
	captors  []captor  // by level, the inner functions that captured it last
}

// captor is a function that captures a variable, with the index of the capture.
type captor struct {
	f  *function
	up int
}

// facts are the results of the first compilation for a variable.
type facts struct{ captured, assigned bool }

// function is the state of a function during compilation.
type function struct {
	outer               *function
	level               int // the number of enclosing functions
	nesting, maxNesting int // nesting of statements and expressions: current and maximum
	visible             []*variable
	top                 int // registers in use
	captures            []capture
	captured            []string // the names of captures
	writes              []write  // assignments to captured and global variables
	vararg              bool
	parameters          int
	uses                []use
	cost                int64 // steps of the block being compiled
	lastCost            int64 // steps of the block compiled last
}

// addInner records an inner function among the uses and writes of f. Copying its own would take
// memory for each level of functions around them.
func (f *function) addInner(inner *proto) {
	if len(inner.uses) > 0 {
		f.uses = append(f.uses, use{inner: inner})
	}
	if len(inner.writes) > 0 {
		f.writes = append(f.writes, write{inner: inner})
	}
}

// allUses returns the uses of p and its inner functions, except those of local variables of p.
func (p *proto) allUses() (all []use) {
	for _, own := range p.uses {
		if own.inner == nil {
			all = append(all, own)
			continue
		}
		for _, u := range own.inner.allUses() {
			if own.inner.toOuter(&u.up) {
				all = append(all, u)
			}
		}
	}
	return all
}

// allWrites is allUses for writes.
func (p *proto) allWrites() (all []write) {
	for _, own := range p.writes {
		if own.inner == nil {
			all = append(all, own)
			continue
		}
		for _, w := range own.inner.allWrites() {
			if own.inner.toOuter(&w.up) {
				all = append(all, w)
			}
		}
	}
	return all
}

// toOuter changes the index of a capture of p to that in the outer function; -1 stays. It returns
// false for a local variable of the outer function.
func (p *proto) toOuter(up *int) bool {
	if *up < 0 {
		return true
	}
	from := p.captures[*up]
	*up = int(from.from)
	return !from.local
}

// capture is a captured variable, which Lua calls an upvalue. A closure copies it from a register
// of the outer function if local is set, or from the upvalues of the outer function.
type capture struct {
	local bool
	from  uint8
}

// write is an assignment to a captured variable, or to a global one.
type write struct {
	up, line int // up: index of the capture; -1: a global variable
	name     string
	inner    *proto // if not nil, the write stands for those of this inner function
}

func (c *compiler) declare(name string) *variable {
	f := c.f
	if f.top >= maxLocals {
		c.fail("too many local variables and temporaries in one function, at most %d", maxLocals)
	}
	v := &variable{name: name, number: len(c.facts), register: uint8(f.top)}
	if v.number < len(c.known) {
		v.cell = c.known[v.number].captured && c.known[v.number].assigned
	}
	c.facts = append(c.facts, facts{})
	f.visible = append(f.visible, v)
	v.level, v.hides, c.scope[name] = f.level, c.scope[name], v
	f.top++
	return v
}

// forget ends the scope of all but the first n visible variables of the current function.
func (c *compiler) forget(n int) {
	for _, v := range slices.Backward(c.f.visible[n:]) {
		c.scope[v.name] = v.hides
	}
	c.f.visible = c.f.visible[:n]
}

// nest adds levels to the nesting of the current function, until leave is called.
func (c *compiler) nest(levels int) (leave func()) {
	f := c.f
	f.nesting += levels
	f.maxNesting = max(f.maxNesting, f.nesting)
	return func() { f.nesting -= levels }
}

// maxLocals is the number of registers for variables and temporaries. The others are for the
// arguments of metamethods.
const maxLocals = window - 8

// reserve allocates n registers and returns the first.
func (c *compiler) reserve(n int) int {
	at := c.f.top
	if c.f.top += n; c.f.top >= maxLocals {
		c.fail("too many local variables and temporaries in one function, at most %d", maxLocals)
	}
	return at
}

// lookup returns the variable with a name, or nil, without capturing it. up is negative if the
// variable is a local variable of f.
func (c *compiler) lookup(f *function, name string) (v *variable, up int) {
	if v = c.scope[name]; v == nil || v.level == f.level {
		return v, -1
	}
	return v, 0
}

// find returns the variable with a name, or nil if it is global. For a local variable of f, up is
// -1. Otherwise f captures the variable, and up is the index of the capture.
func (c *compiler) find(f *function, name string) (v *variable, up int) {
	if v, up = c.lookup(f, name); up < 0 {
		return v, up
	}
	c.facts[v.number].captured = true
	return v, c.capture(f, v)
}

// capture makes f and the functions around it capture v. It returns the index of the capture of f.
func (c *compiler) capture(f *function, v *variable) int {
	between := f.level - v.level - 1
	if between < len(v.captors) && v.captors[between].f == f {
		return v.captors[between].up
	}
	taken := capture{local: true, from: v.register}
	if between > 0 {
		taken = capture{from: uint8(c.capture(f.outer, v))}
	}
	if len(f.captures) == window {
		c.fail("a function that uses more than %d variables from outside", window)
	}
	v.captors = append(v.captors[:between], captor{f, len(f.captures)})
	f.captures, f.captured = append(f.captures, taken), append(f.captured, v.name)
	return len(f.captures) - 1
}
