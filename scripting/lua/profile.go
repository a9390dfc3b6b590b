package lua

import "github.com/yuin/gopher-lua/ast"

// Profile counts how often the statements in the functions of a script run, and what they use. A
// file that is compiled with a profile gives the same results for the same price, only more slowly;
// other files have no code for it. Several programs of the same script may share a profile, but
// only one may be compiled or run at a time. The zero Profile is empty.
type Profile struct {
	Statements []*Statement // by file, each in the order of its source

	known   map[statementID]*Statement
	current *Statement // the innermost one that is running; nil: none
	left    Limits     // the VM's remaining limits when usage was last attributed
}

// Statement is a statement of a script with its counters.
type Statement struct {
	Module string // File.Module
	Line   int
	Runs   int64
	Used   Limits // excluding the statements that it contains or calls

	cost int64 // its share of the steps that its block is charged in advance
}

type statementID struct {
	module string
	number int
}

// attribute adds the usage since its last call to the current statement, and makes next current.
func (p *Profile) attribute(vm *VM, next *Statement) {
	left := vm.left()
	if s := p.current; s != nil {
		s.Used.Steps += p.left.Steps - left.Steps
		s.Used.Bytes += p.left.Bytes - left.Bytes
	}
	p.current, p.left = next, left
}

// profiledBlock is plainBlock with counters, for at least one statement.
func (c *compiler) profiledBlock(list []ast.Stmt) stmt {
	p := c.file.profile
	var counters []*Statement
	var steps []stmt
	var cost int64
	for _, node := range list {
		s := c.nextStatement(node.Line())
		run := c.stmt(node)
		s.cost, cost = c.f.cost-cost, c.f.cost
		counters = append(counters, s)
		steps = append(steps, func(f *Frame) signal {
			s.Runs++
			p.attribute(f.vm, s)
			return run(f)
		})
	}
	run := sequence(cost, list[0].Line(), steps)
	return func(f *Frame) signal {
		defer p.attribute(f.vm, p.current) // also after an error
		p.attribute(f.vm, nil)
		for _, s := range counters {
			s.Used.Steps += s.cost
		}
		return run(f)
	}
}

// nextStatement returns the counters of the next statement of the file.
func (c *compiler) nextStatement(line int) *Statement {
	c.statements++
	p, id := c.file.profile, statementID{c.file.module, c.statements}
	if p.known == nil {
		p.known = map[statementID]*Statement{}
	}
	if p.known[id] == nil {
		p.known[id] = &Statement{Module: id.module, Line: line}
		p.Statements = append(p.Statements, p.known[id])
	}
	return p.known[id]
}
