package lua

import (
	"fmt"
	"slices"
	"sync"

	"github.com/yuin/gopher-lua/ast"
)

type (
	expr  func(f *Frame) Value
	multi func(f *Frame) []Value // all values, which are valid until the next call
	stmt  func(f *Frame) signal
	test  func(f *Frame) bool
)

// proto is a compiled function without captured variables, which a closure adds.
type proto struct {
	file       *source
	line       int
	cost       int64 // steps of the block that is its body
	height     int64 // the stack height of a call; see callHeight
	delegates  *delegation
	uses       []use
	parameters int
	names      []string // parameter names
	vararg     bool
	captures   []capture
	captured   []string // the names of captures
	number     int      // its place in Syntax.Functions
	writes     []write
	body       stmt

	readsLo, readsHi int // its part of Program.reads, with those of inner functions
}

// source has the name of a file, which Program.Rename may change.
type source struct {
	name, module string
	profile      *Profile // may be nil
	syntax       *Syntax  // receives the tree; may be nil
	requires     []string // see Requires

	text     []byte
	once     sync.Once
	outlines []*outline // by proto.number; see proto.outline
}

// compiler compiles one file.
type compiler struct {
	file     *source
	f        *function
	facts    []facts // of the variables so far
	known    []facts // of all variables, from the first compilation
	globals  *names
	texts    map[string]Value
	scope    map[string]*variable // the innermost visible one of each name
	paths    map[ast.Expr]*path
	line     int
	gotoName string // the name that replaces goto, or empty; see scan

	functions  []*ast.ParList // of the functions so far
	statements int            // statements that have counters so far; see Profile
}

// names assigns numbers to the global variables of a program.
type names struct {
	numbers map[string]int
	list    []string
	reads   []Use
	written []string // may have duplicates
	isChunk bool     // they are fields of a table instead; see environment
}

func (n *names) number(name string) int {
	i, ok := n.numbers[name]
	if !ok {
		i = len(n.list)
		n.numbers[name], n.list = i, append(n.list, name)
	}
	return i
}

// failure carries a *SyntaxError out of the compiler.
type failure struct{ error }

func (c *compiler) fail(format string, args ...any) {
	panic(failure{&SyntaxError{c.file.name, c.line, fmt.Sprintf(format, args...)}})
}

// compile compiles a file to its main function.
func compile(
	file *source, chunk []ast.Stmt, globals *names, gotoName string,
) (p *proto, err error) {
	defer func() {
		switch e := recover().(type) {
		case nil:
		case failure:
			err = e.error
		default:
			panic(e)
		}
	}()
	var known []facts
	before := len(globals.reads)
	for range 2 {
		globals.reads = globals.reads[:before]
		c := &compiler{
			file: file, known: known, globals: globals, texts: map[string]Value{},
			scope: map[string]*variable{}, paths: map[ast.Expr]*path{}, gotoName: gotoName,
		}
		if globals.isChunk {
			c.f = new(function)
			c.declare(environment)
		}
		p = c.function(&ast.ParList{HasVargs: true}, nil, chunk, 0)
		known = c.facts
		if file.syntax != nil {
			*file.syntax = Syntax{chunk, c.functions, gotoName}
		}
	}
	return p, nil
}

// original returns the name in the script for a name from the parser. They differ for goto; see
// scan.
func (c *compiler) original(name string) string {
	if name == c.gotoName && name != "" {
		return "goto"
	}
	return name
}

// function compiles a function. For a method, self has the name of the additional first parameter.
func (c *compiler) function(
	parameters *ast.ParList, self []string, body []ast.Stmt, line int,
) *proto {
	f := &function{outer: c.f, vararg: parameters.HasVargs}
	if c.f != nil {
		f.level = c.f.level + 1
	}
	c.f, c.functions = f, append(c.functions, parameters)
	number, readsLo := len(c.functions)-1, len(c.globals.reads)
	var boxed []uint8
	names := slices.Concat(self, parameters.Names)
	for i, name := range names {
		names[i] = c.original(name)
		if v := c.declare(names[i]); v.cell {
			boxed = append(boxed, v.register)
		}
	}
	f.parameters = f.top
	var before []stmt
	if f.vararg && f.outer != nil && !usesDots(body) {
		before = append(before, c.argTable())
	}
	if len(boxed) > 0 {
		before = append(before, func(f *Frame) signal {
			for _, r := range boxed {
				f.r[r] = f.newCell(f.r[r])
			}
			return normal
		})
	}
	delegates := c.delegation(body)
	if c.file.profile != nil {
		delegates = nil // or the host would not run the statements
	}
	run := c.block(body)
	cost := f.lastCost
	if len(before) > 0 {
		run = sequence(0, line, append(before, run))
	}
	c.forget(0)
	c.f = f.outer
	p := &proto{
		file: c.file, line: line, cost: cost, delegates: delegates, uses: f.uses, names: names,
		parameters: f.parameters, vararg: f.vararg, captures: f.captures, writes: f.writes,
		captured: f.captured, number: number, readsLo: readsLo, readsHi: len(c.globals.reads),
		body: wide(f.parameters+len(boxed), run), height: callHeight + int64(f.maxNesting)*nestingHeight,
	}
	if f.outer != nil {
		f.outer.addInner(p)
	}
	return p
}

// argTable declares the local variable arg, a table of the additional arguments. Lua 5.1 creates it
// in functions that declare "..." and do not use it.
func (c *compiler) argTable() stmt {
	v := c.declare("arg")
	return func(f *Frame) signal {
		t := f.NewTable(f.varargCount, 1)
		t.list = append(t.list, f.vm.stack[f.base-f.varargCount:f.base]...)
		t.trim()
		t.set(f, String("n"), integer(f.varargCount))
		f.r[v.register] = FromTable(t)
		if v.cell {
			f.r[v.register] = f.newCell(FromTable(t))
		}
		return normal
	}
}

// newCell returns a new cell with the value v, and charges its memory.
func (f *Frame) newCell(v Value) Value {
	f.chargeBytes(cellBytes)
	return fromCell(&cell{v: v, frozen: false})
}

// block compiles statements in a new scope. The cost of all is charged before the first one runs.
func (c *compiler) block(list []ast.Stmt) stmt {
	run, leave := c.open(list)
	leave()
	return run
}

// open is like block but keeps the scope until leave is called. The condition of repeat needs that.
func (c *compiler) open(list []ast.Stmt) (run stmt, leave func()) {
	f := c.f
	visible, top, outerCost := len(f.visible), f.top, f.cost
	f.cost = 1
	if c.file.profile != nil && f.outer != nil && len(list) > 0 {
		run = c.profiledBlock(list)
	} else {
		run = c.plainBlock(list)
	}
	f.cost, f.lastCost = outerCost, f.cost
	return run, func() {
		c.forget(visible)
		f.top = top
	}
}

// plainBlock compiles statements, and adds their cost to that of the current block.
func (c *compiler) plainBlock(list []ast.Stmt) stmt {
	var steps []stmt
	first := c.line
	if len(list) > 0 {
		first = list[0].Line()
	}
	for _, s := range list {
		steps = append(steps, c.stmt(s))
	}
	return sequence(c.f.cost, first, steps)
}

// sequence returns a statement that charges the cost and then runs steps, until one does not
// complete normally. line is the line of the first one.
func sequence(cost int64, line int, steps []stmt) stmt {
	switch len(steps) {
	case 0:
		return func(f *Frame) signal {
			f.line = line
			f.chargeSteps(cost)
			return normal
		}
	case 1:
		only := steps[0]
		return func(f *Frame) signal {
			f.line = line
			f.chargeSteps(cost)
			return only(f)
		}
	case 2:
		first, second := steps[0], steps[1]
		return func(f *Frame) signal {
			f.line = line
			f.chargeSteps(cost)
			if sig := first(f); sig != normal {
				return sig
			}
			return second(f)
		}
	}
	return func(f *Frame) signal {
		f.line = line
		f.chargeSteps(cost)
		for _, s := range steps {
			if sig := s(f); sig != normal {
				return sig
			}
		}
		return normal
	}
}

// costOf calls compile, and returns the cost of the code that it compiles. It does not add the cost
// to that of the block.
func (c *compiler) costOf(compile func()) int64 {
	outer := c.f.cost
	c.f.cost = 0
	compile()
	cost := c.f.cost
	c.f.cost = outer
	return cost
}
