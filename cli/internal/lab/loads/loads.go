// Package loads has the parts of a seed that use a cluster of package whole. Each starts clients of
// package rules, which has their checkers, and may bring strikes that only it can judge.
//
// Read next: whole.Part, and writes.go.
package loads

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// Parts returns new loads, and the faults and commands that need one of them.
func Parts() []whole.Part {
	return slices.Concat(
		apis(),
		writes(),
		fills(),
		conversions(),
		drift(),
		named(),
		deliveries(),
		tasks(),
		functions(),
		secrets(),
		backlog(),
		deadlines(),
		slowCommands(),
		schedules(),
		documents(),
		ordered(),
		signUps(),

		settings(),
		upgrade(),
		savings(),
		moments(),
		undos(),
		libraries(),
		libraryMoves(),
		replays(),
		goUpgrades(),
		timeZones(),

		web(),
		greedy(), // its last steps leave tables full, and clocks ahead
	)
}
