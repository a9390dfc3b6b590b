package main

// machine breaks the Lua machine in ways that a comparison of replicas, or with a model, finds.
var machine = []Mutant{
	{
		Name: "a failed command keeps its writes", File: "scripting/apply.go",
		Old: "\t\tm.state.Space.Rollback(mark)\n",
		New: "\t\t_ = mark\n",
	}, {
		Name: "random numbers depend on the work that the process has done before",
		File: "scripting/apply.go",
		Old:  "s.Seed(requests.SeedOf(e, salt), true)",
		New:  "s.Seed(requests.SeedOf(e, salt)+uint64(m.spent.Steps), true)",
		Test: "TestReplayedEqualsRestored", Package: behaviour,
	}, {
		Name: "rows expire a second late", File: "scripting/internal/upkeep/sweeper.go",
		Old: "if timeOf(p.Val) > now {",
		New: "if timeOf(p.Val)+1000 > now {",
	}, {
		Name: "a new script keeps the orders of the old one",
		File: "scripting/internal/takeover/replace.go",
		Old:  "space.Reorder(s.Orders())",
		New:  "space.Reorder(other.Orders())",
	}, {
		Name: "a rollback keeps the newer language", File: "scripting/internal/installed/next.go",
		Old:  "before := &i.Previous[0]\n\tnext",
		New:  "before := new(i.Previous[0]); before.Language = i.Language; next",
		Test: "TestUpgrade", Package: behaviour,
	}, {
		Name: "a restored snapshot lacks events and timers", File: "scripting/snapshot.go",
		Old: "m.state.Effects.Replace(events)",
		New: "_ = events",
	}, {
		Name: "a snapshot changes while it is being written", File: "scripting/snapshot.go",
		Old:  "m.state.Space.View(),",
		New:  "m.state.Space.Live(),",
		Test: "TestSnapshotIsStable", Package: behaviour,
	}, {
		Name: "language 7 frees rows as slowly as 6", File: "scripting/internal/upkeep/sweeper.go",
		Old:  "return s.Writer.Rules.PacedFreeing && len",
		New:  "return false && len",
		Test: "TestFreeingKeepsUpWithWrites", Package: behaviour,
	}, {
		Name: "language 6 frees rows as 7 does", File: "scripting/internal/upkeep/sweeper.go",
		Old:  "return s.Writer.Rules.PacedFreeing && len",
		New:  "return len",
		Test: "TestWhatARowOwnedIsFreedLittleByLittle", Package: behaviour,
	},
}
