package lua

import "fmt"

// maxTraceback is the maximum number of calls that Traceback lists. It keeps both ends.
const maxTraceback = 20

// Raised returns the error that was raised last. Within Rollback, it is the one that pcall has
// caught.
func (vm *VM) Raised() Value { return vm.raised }

// Traceback returns the calls that were running when the last call ended by an error, the innermost
// first. It is valid until the next call, and charges nothing. Tail calls leave no trace.
func (vm *VM) Traceback() (calls []string) {
	depth := 0
	if vm.raisedIn != nil {
		depth = vm.raisedIn.depth
	}
	for f := vm.raisedIn; f != nil && f.fn != nil; f = f.prev {
		switch above := depth - f.depth; {
		case depth <= maxTraceback || above < maxTraceback/2 || f.depth <= maxTraceback/2:
			p := f.fn.proto
			calls = append(calls, fmt.Sprintf("%s:%d in the function of line %d", p.file.name, f.line,
				p.line))
		case above == maxTraceback/2:
			calls = append(calls, fmt.Sprintf("%d more", depth-maxTraceback))
		}
	}
	return calls
}
