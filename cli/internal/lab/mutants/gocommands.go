package main

// goCommands break the enabling of the commands of a machine in Go.
var goCommands = []Mutant{
	{
		Name:  "go commands: a command is enabled while a voter lacks it",
		File:  "plugins/server/internal/groups/commands/decide.go",
		Parts: "go-upgrades",
		Old:   "case len(missing) == 0, goesOn:",
		New:   "case t.isReported, goesOn:",
	}, {
		Name: "go commands: a node skips a command that it lacks", File: "core/session/commands.go",
		Test: "TestOlderVersionAgreesUntilItLacksACommand", Package: "core/session",
		Old: "case !m.runnable[name]:",
		New: "case m.runnable == nil:",
	},
}
