package main

import (
	"fmt"
	"reflect"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// language has mutants of the interpreter that let something outlive a call.
var language = []Mutant{
	{
		Name: "the cache of compile outlives a call", File: "scripting/lua/vm.go",
		Old: "vm.chunks.beginCall()", New: "",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: "scripting",
	}, {
		Name: "a frame keeps the line of an earlier call", File: "scripting/lua/vm.go",
		Old: "f.fn, f.line = nil, f.loadedLine", New: "f.fn = nil",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: "scripting",
	},
}

// flipped returns two mutants for each switch of lua.Rules: on in version 6, and off in version 7.
func flipped() (all []Mutant) {
	const file, old = "scripting/lua/rules.go", "func RulesOf(version uint32) Rules {"
	for field := range reflect.TypeFor[lua.Rules]().Fields() {
		name := field.Name
		for i, test := range []string{
			"TestVersion6RepeatsTheRecordedLog", "TestVersion7CorrectsTheRecordedLog",
		} {
			if name == "LargeValues" && i == 1 { // the recorded log has no large value
				test = "TestLargeValuesAndEventsSurviveASnapshot"
			}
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
