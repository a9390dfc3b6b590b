package lua

import (
	"fmt"
	"math"
	"runtime/debug"
	"strings"
)

// The limits of one call.
const (
	MaxDepth  = 2000    // nested calls
	MaxString = 1 << 20 // bytes of a string in version 6; see Rules.MaxString
	MaxCaught = 200     // nested calls of pcall

	window           = 256       // registers that one function may use
	initialRegisters = 2 << 10   // registers of a new VM
	maxRegisters     = 512 << 10 // registers of all calls together
	maxKeptRegisters = 16 << 10  // a larger stack is released after the call
)

// Limits are the limits, or the usage, of one call.
type Limits struct {
	Steps int64 // about one for each evaluated node of the syntax tree
	Bytes int64 // total bytes allocated
}

// VM runs the functions of one Program. It is not safe for concurrent use.
type VM struct {
	steps, memory int64  // remaining
	reserve       int64  // additional remaining steps; see Watch
	apart         Limits // used by the calls of Apart that have ended in this call
	aside         Limits // the usage of the call, while Apart runs
	isAbandoned   func() bool
	limitsHeld    bool  // see LimitHeld
	countAt       int64 // the remaining memory below which countHeld is due
	freed         int64 // the bytes that countHeld has given back in this call
	limits        Limits
	rules         Rules
	exceeded      string  // which limit was exceeded; empty: none
	unlocated     bool    // exceeded has no file and line yet
	raised        Value   // the error, during a panic with luaPanic
	globals       []Value // by their numbers in the Program
	libraries     map[string]Value
	strings       *Table // the string library, which has the methods of strings
	stack         []Value
	first         Frame
	hostCall      location // the location of calls by the host
	out           []Value  // results of host functions
	next, ipairs  Value    // the iterators of pairs and ipairs
	concatenated  concatBuffer
	program       *Program
	required      map[string]Value // results of modules by name
	result        Value            // the script's return value
	pcallDepth    int              // nested calls of pcall
	nested        int              // running built-in functions called by other built-in functions
	paid          stackSize        // the stack size already charged
	raisedIn      *Frame           // the frame that raised the error; see Traceback
	raisedHeight  int64            // the height of the frame that raised the error
	loading       bool
	chunks        chunkCache
	shared        []sharedChunk // newest first
	isSharing     bool
	spare         [maxLinear + 1]*Table // empty, by the capacity of their entries; see Discard

	// Mark and Rollback undo the effects of a failed pcall on the host. If set, pcall calls Mark
	// before the function and, if the function fails, Rollback with the result of Mark.
	Mark     func() int
	Rollback func(mark int)

	// OnIgnored, if set, is told of an argument that a function ignores, counted from 0; see
	// Value.Declare. It must not charge, raise an error or call the script.
	OnIgnored func(f *Frame, function string, argument int)

	// Secret, if set, appends the secret from which Frame.Random derives the numbers of the current
	// call. If it appends nothing, they follow from the seed alone. It may raise an error.
	Secret func(f *Frame, dst []byte) []byte
	random generator
}

// Frame is a running call. Host functions get the frame of their caller.
type Frame struct {
	r           *[window]Value // its registers, which are a part of the stack
	vm          *VM
	fn          *closure
	result      Value     // its first result, if it has one
	results     []Value   // all its results, if it has several
	resultCount int       // the number of results; 2 stands for several
	start, base int       // where arguments and registers begin in the stack
	varargCount int       // number of arguments in "...", which are right before base
	used        int       // registers in use during a host function
	line        int       // the current line, for messages
	loadedLine  int       // line after Load, with which each call begins
	callee      *location // location of the call of the running host function
	depth       int
	height      int64 // the stack height including this call; see callHeight
	prev, next  *Frame
}

// signal says how a statement has completed.
type signal int

const (
	normal      signal = iota
	breaking           // by break
	returning          // by return: the frame has the results
	tailCalling        // by a tail call: the frame is ready for the called function
)

// New returns a VM with the libraries of this package, for version 6 of the language.
func New(limits Limits) *VM { return Rules{}.New(limits) }

// New returns a VM that follows r, with the libraries of this package.
func (r Rules) New(limits Limits) *VM {
	vm := &VM{rules: r, limits: limits, libraries: map[string]Value{},
		stack: make([]Value, initialRegisters)}
	vm.first.vm, vm.first.r = vm, (*[window]Value)(vm.stack)
	vm.reset()
	vm.openLibraries()
	return vm
}

func (vm *VM) reset() {
	vm.fillLimits()
	vm.exceeded, vm.apart = "", Limits{}
	vm.concatenated, vm.unlocated, vm.pcallDepth = concatBuffer{}, false, 0
	vm.paid = (stackSize{math.MaxInt64, math.MaxInt})
	if vm.rules.WorstCasePrices {
		vm.paid = stackSize{freeHeight, initialRegisters}
	}
	vm.chunks.beginCall()
	// A stack overflow at the entry of a function reports the line that its frame had before.
	for f := vm.first.next; f != nil && f.fn != nil; f = f.next {
		f.fn, f.line = nil, f.loadedLine
	}
}

// fillLimits makes all steps and all memory available.
func (vm *VM) fillLimits() {
	vm.steps, vm.memory = vm.limits.Steps, vm.limits.Bytes
	if vm.isAbandoned != nil {
		vm.reserve = max(0, vm.steps-WatchSteps)
		vm.steps -= vm.reserve
		vm.countAt, vm.freed = vm.memory/2, 0
	}
}

// Limit sets the limits of each call from the next on.
func (vm *VM) Limit(l Limits) { vm.limits = l }

// Call calls a function with new limits, and returns its first result. The error is an *Error.
func (vm *VM) Call(fn Value, args ...Value) (result Value, err error) {
	vm.reset()
	return vm.Continue(fn, args...)
}

// Continue is like Call, but its usage adds to that since the last Reset or Call.
func (vm *VM) Continue(fn Value, args ...Value) (result Value, err error) {
	defer func() {
		switch p := recover(); p.(type) {
		case nil:
		case luaPanic:
			err = &Error{Value: vm.raised, Limit: vm.exceeded != "", byField: vm.rules.ErrorMessages}
		default: // a bug in this package must not crash all replicas at the same entry
			err = &Error{Value: String(internal), Internal: fmt.Errorf("%v\n%s", p, debug.Stack())}
		}
		if err == nil && vm.exceeded != "" {
			err = &Error{Value: String(vm.exceeded), Limit: true}
		}
		if len(vm.stack) > maxKeptRegisters {
			vm.stack = make([]Value, initialRegisters)
			vm.first.r = (*[window]Value)(vm.stack)
		}
	}()
	f := &vm.first
	f.used, f.line, vm.nested, vm.raisedIn = 0, 0, 0, nil
	f.ensure(len(args) + window)
	copy(vm.stack, args)
	return f.call(fn, 0, len(args), &vm.hostCall), nil
}

// SecondResult returns the second result of the function of the script that Call or Continue has
// just run without an error, or nil.
func (vm *VM) SecondResult() Value {
	if f := vm.first.next; f != nil && f.resultCount > 1 {
		return f.results[1]
	}
	return Value{}
}

// Used returns the usage of the last call.
func (vm *VM) Used() Limits {
	return Limits{vm.limits.Steps - vm.steps - vm.reserve,
		vm.limits.Bytes - vm.memory + vm.freed}
}

// chargeSteps charges the steps of a block before it runs.
func (f *Frame) chargeSteps(steps int64) {
	if f.vm.steps -= steps; f.vm.steps < 0 {
		f.overdraw()
	}
}

// chargeBytes charges memory before it is allocated, and the time to allocate it.
func (f *Frame) chargeBytes(bytes int64) {
	if f.vm.memory -= bytes; f.vm.memory < 0 {
		f.exhaust()
	}
	f.surcharge(allocSteps(bytes))
}

func allocSteps(bytes int64) int { return int((bytes + allocBytes/2) / allocBytes) }

// Charge charges steps and bytes for work that a host function is about to do.
func (f *Frame) Charge(steps, bytes int) {
	f.vm.steps -= int64(steps)
	if f.vm.memory -= int64(bytes); f.vm.steps|f.vm.memory < 0 {
		f.overdraw()
	}
}

// exhaust ends the call with an error that pcall does not catch.
func (f *Frame) exhaust() {
	f.vm.noteExceeded(f.where())
	if f.vm.unlocated {
		f.vm.exceeded, f.vm.unlocated = f.where()+f.vm.exceeded, false
	}
	f.vm.raised, f.vm.raisedIn = String(f.vm.exceeded), f
	panic(luaPanic{})
}

// noteExceeded records which limit is exceeded, unless one is already recorded.
func (vm *VM) noteExceeded(where string) {
	switch {
	case vm.exceeded != "":
	case vm.memory < 0:
		vm.exceeded = where + "more than " + size(vm.limits.Bytes) + " of memory"
	default:
		vm.exceeded = where + fmt.Sprintf("more than %d steps", vm.limits.Steps)
	}
}

func size(bytes int64) string {
	if bytes >= 1<<20 && bytes%(1<<20) == 0 {
		return fmt.Sprint(bytes>>20, " MiB")
	}
	return fmt.Sprint(bytes, " bytes")
}

// abort ends the call as exhaust does, for another reason.
func (f *Frame) abort(why string) {
	if f.vm.exceeded == "" {
		f.vm.exceeded = f.where() + why
	}
	f.exhaust()
}

// where returns the current file and line, followed by a colon and a space.
func (f *Frame) where() string {
	for g := f; g != nil; g = g.prev {
		if g.fn != nil {
			return fmt.Sprintf("%s:%d: ", g.fn.proto.file.name, g.line)
		}
	}
	return ""
}

// Where returns the current file and line, followed by a colon.
func (f *Frame) Where() string { return strings.TrimSpace(f.where()) }

// luaPanic is the value of a panic that propagates an error of Lua.
type luaPanic struct{}

// Error is an error that pcall has not caught.
type Error struct {
	Value Value // what was raised
	Limit bool  // the call has exceeded its limits

	Internal error // an internal error of this package, or nil

	byField bool // see Rules.ErrorMessages
}

const internal = "the interpreter gave up on this call"

// Error returns the message, or the type of a raised value that is not a message.
func (e *Error) Error() string {
	if s, ok := toText(e.Value); ok {
		return s
	}
	if t := e.Value.Table(); t != nil && e.byField {
		if s, ok := toText(t.Field("message")); ok {
			return s
		}
	}
	return "an error that is a " + e.Value.TypeName()
}

// Raise raises any value, as the function error does.
func (f *Frame) Raise(v Value) {
	f.vm.raised, f.vm.raisedHeight = v, f.height+int64(f.vm.nested)*callHeight
	f.vm.raisedIn = f
	panic(luaPanic{})
}

// Raisef raises a message that begins with file and line.
func (f *Frame) Raisef(format string, args ...any) {
	message := f.where() + fmt.Sprintf(format, args...)
	if f.vm.rules.WorstCasePrices {
		f.Charge(len(message)/slowBytes, len(message))
	}
	f.Raise(String(message))
}

// BadArgument raises an error about argument i, counted from 1.
func (f *Frame) BadArgument(i int, why string) {
	name := ""
	if f.callee != nil && f.callee.name != "" {
		name = " to '" + f.callee.name + "'"
	}
	f.Raisef("bad argument #%d%s (%s)", i, name, why)
}

// shorten truncates a name for a message.
func shorten(s string) string {
	if len(s) > 40 {
		return strings.ToValidUTF8(s[:40], "") + "…"
	}
	return s
}

// DefaultLimits returns the limits of a call unless the script declares others.
func DefaultLimits() Limits { return Limits{Steps: 2_000_000, Bytes: 64 << 20} }

// Reset sets the usage to zero. Take and Continue add to it.
func (vm *VM) Reset() { vm.reset() }

// Limits returns the limits of each call.
func (vm *VM) Limits() Limits { return vm.limits }

// Loading reports whether the script is loading.
func (vm *VM) Loading() bool { return vm.loading }

// Spent returns which limit is exceeded, or an empty string.
func (vm *VM) Spent() string { return vm.exceeded }

// Take charges steps and bytes for work outside a call. It returns false if a limit is exceeded;
// then the next Continue fails.
func (vm *VM) Take(steps, bytes int) bool {
	vm.steps, vm.memory = vm.steps-int64(steps), vm.memory-int64(bytes)
	if (vm.steps < 0 || vm.memory < 0) && !vm.refill() {
		vm.unlocated = vm.unlocated || vm.exceeded == ""
		vm.noteExceeded("")
	}
	return vm.exceeded == ""
}
