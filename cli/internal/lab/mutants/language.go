package main

// language has mutants of the interpreter that let something outlive a call.
var language = []Mutant{
	{
		Name: "the cache of compile outlives a call", File: "scripting/lua/vm.go",
		Old: "vm.chunks.beginCall()", New: "",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: behaviour,
	}, {
		Name: "a frame keeps the line of an earlier call", File: "scripting/lua/vm.go",
		Old: "f.fn, f.line = nil, f.loadedLine", New: "f.fn = nil",
		Test: "TestRestartChangesNothingAfterKnownTraps", Package: behaviour,
	}, {
		Name: "state.random has a constant key", File: "scripting/internal/script/random.go",
		Old: "hmac.New(sha256.New, key)", New: "hmac.New(sha256.New, nil)",
		Test: "TestMachinesThatDifferInOneSeedShareNoToken", Package: behaviour,
	}, {
		Name: "a seed replaces the key", File: "scripting/internal/script/random.go",
		Old: "slices.Concat(randomKey(space.Live(), at), seed)", New: "seed",
		Test: "TestMachinesThatDifferInOneSeedShareNoToken", Package: behaviour,
	}, {
		Name: "pcall rewinds the counter of state.random", File: "scripting/internal/script/script.go",
		Old:  "s.Effects.Rollback(mark & (1<<markBits - 1))",
		New:  "s.Effects.Rollback(mark & (1<<markBits - 1)); s.draws.count = 0",
		Test: "TestUndoneDrawIsNotRepeated", Package: behaviour,
	}, {
		Name: "a new leader keeps the key of state.random", File: "scripting/timekeeper/seeder.go",
		Old: "g.Term != s.term ||", New: "g.Term == 1 && s.term == 0 || g.Term == 0 &&",
		Parts: "random", Rule: "secrets",
	}, {
		Name: "remembered nulls are written into every map", File: "scripting/internal/language/nulls.go",
		Old: " && t.Nulls().Origin == s.target", New: "",
		Test: "TestRewrittenRowKeepsItsNulls", Package: behaviour,
	}, {
		Name: "remembered nulls reach the result after a write",
		File: "scripting/internal/language/collections.go",
		Old:  "\ts.target = 0\n", New: "",
		Test: "TestRememberedNullsAreNoKeys", Package: behaviour,
	}, {
		Name: "through is exclusive", File: "scripting/internal/language/places.go",
		Old:      `hi = min(hi, s.rankOfCursor(f, c, "through", through))`,
		New:      `hi = min(hi, s.rankOfCursor(f, c, "through", through)-1)`,
		Violates: "adjacent pages of an index over a list add up",
	}, {
		Name: "a followed range ends before its last row", File: "scripting/internal/state/visits.go",
		Old: `min(x.hi, x.stop+"\x00")`, New: "min(x.hi, x.stop)",
		Test: "TestFollowersGetEveryChangeAndRunForNoOtherUser", Package: behaviour,
	}, {
		Name: "a view loses a row that was moved", File: "scripting/internal/state/move.go",
		Old:  "if len(s.views) == 0 {",
		New:  "if true {",
		Test: "TestSpaceThatCompactsEqualsOneThatDoesNot", Package: "scripting/internal/state",
	}, {
		Name: "a cut is no write for followers", File: "scripting/internal/state/cut.go",
		Old: "s.Space.noteCut(r)", New: "",
		Test: "TestFollowersGetEveryChangeAndRunForNoOtherUser", Package: behaviour,
	}, {
		Name: "a removed element stays in its index", File: "scripting/internal/state/each.go",
		Old: "bytes.Compare); !stays {", New: "bytes.Compare); !stays && len(now) == 0 {",
		Violates: "adjacent pages of an index over a list add up",
	},
}
