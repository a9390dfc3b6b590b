package lua

// closure is a function of the script.
type closure struct {
	proto    *proto
	upvalues []Value // captured variables: their value if nothing assigns them, otherwise their cell
	frozen   bool
}

// begin initialises f for a call of c. The n arguments are in the stack from start on.
func (f *Frame) begin(c *closure, start, n int) {
	p, vm := c.proto, f.vm
	f.fn, f.start, f.base, f.used = c, start, start, 0
	if p.vararg {
		f.base += n
	}
	if f.base+window > len(vm.stack) {
		f.ensure(f.base + window)
	}
	if p.vararg {
		f.varargCount = max(0, n-p.parameters)
		n = min(n, p.parameters)
		copy(vm.stack[f.base:f.base+n], vm.stack[start:])
	}
	f.r = (*[window]Value)(vm.stack[f.base:])
	for i := n; i < p.parameters; i++ {
		f.r[i] = Value{}
	}
}

// ensure grows the stack to at least end registers. Host functions that hold slices of the old
// stack can still read them.
func (f *Frame) ensure(end int) {
	vm := f.vm
	if end <= len(vm.stack) {
		return
	}
	if end > maxRegisters {
		f.abort("stack overflow")
	}
	grown := make([]Value, min(maxRegisters, 2*end))
	copy(grown, vm.stack)
	vm.stack = grown
	for g := f; g != nil; g = g.prev {
		g.r = (*[window]Value)(grown[min(g.base, len(grown)-window):])
	}
}

// nextFrame returns the frame for a call from f.
func (f *Frame) nextFrame() *Frame {
	if f.next == nil {
		if f.depth == MaxDepth {
			f.abort("stack overflow")
		}
		f.next = &Frame{vm: f.vm, prev: f, depth: f.depth + 1}
	}
	return f.next
}

// callClosure calls c, and returns the frame with its results.
func (f *Frame) callClosure(c *closure, at, n int) *Frame {
	g := f.next
	if g == nil {
		g = f.nextFrame()
	}
	g.height = f.height + c.proto.height
	f.checkStack(g, f.base+at+n)
	g.begin(c, f.base+at, n)
	sig := g.fn.proto.body(g)
	for sig == tailCalling {
		sig = g.fn.proto.body(g)
	}
	if sig == normal {
		g.result, g.resultCount = Value{}, 0
	}
	return g
}

// checkStack checks the limits of the stack before f begins a call in g. registers is the number of
// those in use.
func (f *Frame) checkStack(g *Frame, registers int) {
	vm := f.vm
	height := g.height + int64(vm.nested)*callHeight
	if height > vm.paid.height || registers > vm.paid.registers || g.depth+vm.nested > MaxDepth {
		f.deepen(g.depth, stackSize{height, registers})
	}
}

// call calls fn with the n arguments in the registers from at on, and returns its first result.
func (f *Frame) call(fn Value, at, n int, s *location) Value {
	f.line = s.line
	switch fn.n {
	case tagClosure:
		return f.callClosure(fn.closure(), at, n).result
	case tagNative:
		if out := f.callNative(fn, at, n, s); len(out) > 0 {
			return out[0]
		}
		return Value{}
	}
	return f.call(f.callHandler(fn, at, n, s), at, n+1, s)
}

// callAll is like call but returns all results, which are valid until the next call.
func (f *Frame) callAll(fn Value, at, n int, s *location) []Value {
	f.line = s.line
	switch fn.n {
	case tagClosure:
		return f.callClosure(fn.closure(), at, n).allResults()
	case tagNative:
		return f.callNative(fn, at, n, s)
	}
	return f.callAll(f.callHandler(fn, at, n, s), at, n+1, s)
}

// allResults returns the results of a call that has ended.
func (f *Frame) allResults() []Value {
	if f.resultCount > 1 {
		return f.results
	}
	f.vm.out = append(f.vm.out[:0], f.result)
	return f.vm.out[:f.resultCount]
}

func (f *Frame) callNative(fn Value, at, n int, s *location) []Value {
	from, used := f.base+at, f.used
	f.used, f.callee = at+n, s
	b, args := fn.builtin(), f.vm.stack[from:from+n:from+n]
	if s.written > b.most {
		f.NoteIgnored(b.name, args, b.most)
	}
	out := b.call(f, args)
	f.used = used
	return out
}

// callHandler returns the metamethod __call of fn, and inserts fn as its first argument.
func (f *Frame) callHandler(fn Value, at, n int, s *location) Value {
	m := f.metamethod(fn, "__call")
	if !f.canCall(m) {
		f.badCall(fn, s)
	}
	from := f.base + at
	f.ensure(from + n + 1 + window)
	copy(f.vm.stack[from+1:], f.vm.stack[from:from+n])
	f.vm.stack[from] = fn
	return m
}

// Call calls fn from a host function. The results are valid until the next call.
func (f *Frame) Call(fn Value, args ...Value) []Value {
	f.ensure(f.base + f.used + len(args) + window)
	copy(f.vm.stack[f.base+f.used:], args)
	return f.callNested(fn, f.used, len(args))
}

// callNested is callAll for a call that is not in the source: by a host function or an operator.
func (f *Frame) callNested(fn Value, at, n int) []Value {
	vm := f.vm
	if fn.n == tagClosure {
		return f.callClosure(fn.closure(), at, n).allResults()
	}
	if !vm.rules.BuiltinDepth {
		return f.callAll(fn, at, n, &location{line: f.line})
	}
	vm.nested++
	f.surcharge(1)
	f.checkStack(f, f.base+at+n)
	out := f.callAll(fn, at, n, &location{line: f.line})
	vm.nested--
	return out
}

// callMeta calls a metamethod during the evaluation of an expression, and returns its first result.
func (f *Frame) callMeta(fn Value, args ...Value) Value {
	at := max(window, f.used) // running expressions use only lower registers
	f.ensure(f.base + at + len(args) + window)
	copy(f.vm.stack[f.base+at:], args)
	if fn.n == tagClosure {
		return f.callClosure(fn.closure(), at, len(args)).result
	}
	return Arg(f.callNested(fn, at, len(args)), 0)
}

// Give returns its arguments as the results of a host function, without an allocation.
func (f *Frame) Give(results ...Value) []Value {
	f.vm.out = append(f.vm.out[:0], results...)
	return f.vm.out
}

// protected implements pcall. It returns true and the results, or false and the error.
func (f *Frame) protected(fn Value, args []Value) (out []Value) {
	vm, mark := f.vm, 0
	caught := vm.pcallDepth
	vm.pcallDepth++
	if caught == MaxCaught {
		f.abort("stack overflow")
	}
	if vm.Mark != nil {
		mark = vm.Mark()
	}
	line, nested := f.line, vm.nested
	defer func() {
		vm.pcallDepth = caught
		if vm.exceeded != "" {
			return // without recover: each new panic would walk the whole stack again
		}
		switch p := recover(); p.(type) {
		case nil:
		case luaPanic:
			f.line, vm.nested = line, nested
			if vm.Rollback != nil {
				vm.Rollback(mark)
			}
			f.Charge(200, 0)
			f.surcharge(int(vm.raisedHeight-f.height-int64(nested)*callHeight) / unwindHeight)
			out = f.Give(Bool(false), vm.raised)
		default:
			panic(p)
		}
	}()
	f.surcharge(len(args) / stepItems)
	results := f.Call(fn, args...)
	n := len(results)
	f.surcharge(n / stepItems)
	if cap(vm.out) <= n {
		vm.out = make([]Value, n+1, 2*n+2)
	}
	vm.out = vm.out[:n+1]
	copy(vm.out[1:], results) // which may be vm.out itself
	vm.out[0] = Bool(true)
	return vm.out
}
