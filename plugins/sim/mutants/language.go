package main

import "fmt"

// language has the mutants of the interpreter: what outlives a call, and each switch of lua.Rules
// flipped in each version.
var language = append([]Mutant{
	{
		Name: "the cache of compile outlives a call", File: "scripting/lua/vm.go",
		Old: "vm.chunks.beginCall()", New: "",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: "scripting",
	}, {
		Name: "a frame keeps the line of an earlier call", File: "scripting/lua/vm.go",
		Old: "f.fn, f.line = nil, f.loadedLine", New: "f.fn = nil",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: "scripting",
	},
}, flipped("WholeLists", "FrozenModules", "PacedFreeing", "WorstCasePrices", "BuiltinDepth",
	"EqualityByLength", "ExactConversions", "ExactIntegers", "ErrorMessages")...)

// flipped returns two mutants for each switch: on in version 6, and off in version 7.
func flipped(switches ...string) (all []Mutant) {
	const file, old = "scripting/lua/rules.go", "func RulesOf(version uint32) Rules {"
	for _, name := range switches {
		for i, test := range []string{
			"TestVersion6RepeatsTheRecordedLog", "TestVersion7CorrectsTheRecordedLog",
		} {
			all = append(all, Mutant{
				Name: fmt.Sprintf("language %d has %s flipped", 6+i, name), File: file, Old: old,
				New: fmt.Sprintf(`%s r := rulesOf(version); r.%s = %t; return r }
					func rulesOf(version uint32) Rules {`, old, name, i == 0),
				Test: test, Package: "scripting",
			})
		}
	}
	return all
}
