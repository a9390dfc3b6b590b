package lua

// Load runs the main function of a program, with the limits of a call, and returns its result. Then
// it freezes everything that the script can still reach. The error is an *Error.
func (vm *VM) Load(p *Program) (Value, error) {
	vm.program, vm.loading, vm.required = p, true, map[string]Value{}
	vm.globals = make([]Value, len(p.globals))
	for i, name := range p.globals {
		vm.globals[i] = vm.libraries[name]
	}
	result, err := vm.Call(fromClosure(&closure{proto: p.main}))
	vm.loading = false
	if err != nil {
		return Value{}, err
	}
	for _, v := range vm.globals {
		freeze(v)
	}
	for _, v := range vm.libraries {
		freeze(v)
	}
	if vm.rules.FrozenModules {
		for _, v := range vm.required {
			freeze(v)
		}
	}
	vm.chunks.endLoad()
	for f := vm.first.next; f != nil; f = f.next {
		f.loadedLine = f.line
	}
	freeze(FromTable(vm.strings))
	freeze(result)
	vm.result = result
	return result, nil
}

// freeze makes everything that is reachable from v read-only.
func freeze(v Value) {
	open := []Value{v}
	for len(open) > 0 {
		v := open[len(open)-1]
		open = open[:len(open)-1]
		switch {
		case v.isCell():
			if c := v.cell(); !c.frozen {
				c.frozen = true
				open = append(open, c.v)
			}
		case v.n == tagTable:
			open = append(open, v.Table().freeze()...)
		case v.n == tagObject:
			open = append(open, FromTable(v.Object().Methods))
		case v.n == tagClosure:
			if c := v.closure(); !c.frozen {
				c.frozen = true
				open = append(open, c.upvalues...)
			}
		}
	}
}

// freeze makes a table read-only, and returns its keys, values and metatable.
func (t *Table) freeze() (inside []Value) {
	if t.frozen {
		return nil
	}
	t.frozen = true
	if t.meta != nil {
		inside = append(inside, FromTable(t.meta))
	}
	for k, v := range t.All {
		inside = append(inside, k, v)
	}
	return inside
}

// Writes is an assignment to a frozen variable, which always fails.
type Writes struct {
	File   string
	Line   int
	Name   string
	Global bool

	InModule bool
}

// Error returns the message without file and line.
func (w *Writes) Error() string {
	if w.Global {
		return "assignment to the global variable '" + w.Name + "' in a function; use 'local', or " +
			"state.map for what must last"
	}
	return "assignment to '" + w.Name + "', a variable from outside the function; use state.value " +
		"or state.map for what must last"
}

// Assignments returns the assignments to frozen variables in all functions that are reachable from
// v.
func Assignments(v Value) (all []Writes) {
	seen, writes := map[Value]bool{}, map[*proto][]write{}
	for open := []Value{v}; len(open) > 0; {
		v := open[len(open)-1]
		open = open[:len(open)-1]
		if seen[v] {
			continue
		}
		switch {
		case v.isCell():
			open = append(open, v.cell().v)
		case v.n == tagTable:
			seen[v] = true
			for k, e := range v.Table().All {
				open = append(open, k, e)
			}
		case v.n == tagClosure:
			seen[v] = true
			c := v.closure()
			if _, ok := writes[c.proto]; !ok {
				writes[c.proto] = c.proto.allWrites()
			}
			for _, w := range writes[c.proto] {
				if w.up < 0 || c.upvalues[w.up].cell().frozen {
					file := c.proto.file
					all = append(all, Writes{file.name, w.line, w.name, w.up < 0, file.module != ""})
				}
			}
			open = append(open, c.upvalues...)
		}
	}
	return all
}
