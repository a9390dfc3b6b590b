package lua

import (
	"fmt"
	"slices"
	"strings"
)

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

// maxShared is the number of chunks that calls share; see ShareChunks.
const maxShared = 16

// sharedChunk is a chunk that a call has paid for.
type sharedChunk struct {
	chunkKey
	proto *proto
}

// ShareChunks begins or ends a series of calls that pay only once for compiling a text, if it is
// among the last 16 different ones. The calls must be the same on all replicas. In version 6 it has
// no effect.
func (vm *VM) ShareChunks(on bool) { vm.shared, vm.isSharing = nil, on && vm.rules.WorstCasePrices }

// CompileChunk returns a function whose body is text, and whose global variables are the fields of
// env. Its messages have name as their file. The error is a *SyntaxError.
func (f *Frame) CompileChunk(name, text string, env *Table) (Value, error) {
	if len(text) > MaxSource {
		return Value{}, &SyntaxError{name, 0, fmt.Sprintf(
			"the text has %d bytes, at most %d are allowed", len(text), MaxSource)}
	}
	p, err := f.chunk(chunkKey{name, text})
	if err != nil {
		return Value{}, err
	}
	return fromClosure(&closure{proto: p, upvalues: []Value{FromTable(env)}}), nil
}

// chunk charges for a chunk, and returns its compilation.
func (f *Frame) chunk(key chunkKey) (*proto, error) {
	vm := f.vm
	for _, c := range vm.shared {
		if c.size() == key.size() {
			f.Charge(key.size()/stepBytes, chunkOverhead)
			if c.chunkKey == key {
				return c.proto, nil
			}
		}
	}
	f.Charge(key.size()*chunkSteps, key.size()*chunkBytes)
	if vm.rules.WorstCasePrices {
		f.Charge(compileSteps(key.text))
	}
	if vm.rules.StrictEscapes && strings.Contains(key.text, `\`) { // the text may be for Lua 5.1
		if err := checkEscapes(key.name, key.text, largeEscape); err != nil {
			return nil, err
		}
	}
	p, err := vm.chunks.get(key)
	if err == nil && vm.isSharing {
		key = chunkKey{strings.Clone(key.name), strings.Clone(key.text)} // they may be in the state
		vm.shared = slices.Insert(vm.shared[:min(len(vm.shared), maxShared-1)], 0, sharedChunk{key, p})
	}
	return p, err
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
