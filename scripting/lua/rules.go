package lua

// Rules has a switch for each difference between the versions of the language that this package
// runs. The zero value is version 6. Old logs must replay to the same states, so a correction that
// changes a result, a message or a price needs a switch. Use RulesOf: other combinations of
// switches are not tested, and no log names them.
type Rules struct {
	// WholeLists encodes a table as a list only if its keys are exactly 1 to n. Otherwise a list
	// with as many holes as other keys loses those keys.
	WholeLists bool

	// FrozenModules freezes all modules after loading. Otherwise a module that is reachable only
	// through require keeps changes between calls.
	FrozenModules bool

	// PacedFreeing frees the rows of deleted owners as fast as commands add rows, and by entries of
	// its own while there are no others. Otherwise each entry frees 512. Package scripting does so.
	PacedFreeing bool
}

// RulesOf returns the rules of a version of the language, from 6 on.
func RulesOf(version uint32) Rules {
	since7 := version >= 7
	return Rules{
		WholeLists:    since7,
		FrozenModules: since7,
		PacedFreeing:  since7,
	}
}

// Rules returns the rules that the VM was made with.
func (vm *VM) Rules() Rules { return vm.rules }
