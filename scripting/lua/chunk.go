package lua

import "fmt"

// A chunk is source text that is compiled while a script runs. Its global variables are the fields
// of a table, which it captures as a variable with this name.
const environment = "(environment)"

// The price of compiling, for each byte and for chunkOverhead more. It is the same if the chunk is
// in the cache, because replicas have different caches.
const (
	chunkSteps    = 8
	chunkBytes    = 64
	chunkOverhead = 64
)

// CompileChunk returns a function whose body is text, and whose global variables are the fields of
// env. Its messages have name as their file. The error is a *SyntaxError.
func (f *Frame) CompileChunk(name, text string, env *Table) (Value, error) {
	if len(text) > MaxSource {
		return Value{}, &SyntaxError{name, 0, fmt.Sprintf(
			"the text has %d bytes, at most %d are allowed", len(text), MaxSource)}
	}
	key := chunkKey{name, text}
	if f.Charge(key.size()*chunkSteps, key.size()*chunkBytes); f.vm.rules.WorstCasePrices {
		f.Charge(compileSteps(text))
	}
	p, err := f.vm.chunks.get(key)
	if err != nil {
		return Value{}, err
	}
	return fromClosure(&closure{proto: p, upvalues: []Value{FromTable(env)}}), nil
}

func compileChunk(key chunkKey) (*proto, error) {
	file := File{Name: key.name, Text: []byte(key.text)}
	p, _, err := compileFile(file, &source{name: key.name}, &names{isChunk: true})
	return p, err
}

// chunkGlobal compiles the use of a global variable of a chunk.
func (c *compiler) chunkGlobal(name string) node {
	env, key, at := c.variable(environment).eval, c.stringConstant(name), &location{line: c.line}
	return node{eval: func(f *Frame) Value { return f.index(env(f), key, at) }}
}

// chunkSetter compiles the assignment to a global variable of a chunk.
func (c *compiler) chunkSetter(name string, line int) func(f *Frame, x Value) {
	env, key, at := c.variable(environment).eval, c.stringConstant(name), &location{line: line}
	return func(f *Frame, x Value) { f.setIndex(env(f), key, x, at) }
}

// IsProtected reports whether pcall or xpcall would catch an error.
func (f *Frame) IsProtected() bool { return f.vm.pcallDepth > 0 }

// Random returns the next random number. If seed is not nil, it is the state of the generator, in
// place of that of math.random.
func (f *Frame) Random(seed *uint64) uint64 {
	if seed == nil {
		return f.vm.nextRandom()
	}
	own := f.vm.random
	f.vm.random = *seed
	x := f.vm.nextRandom()
	*seed, f.vm.random = f.vm.random, own
	return x
}
