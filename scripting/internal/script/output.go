package script

import "github.com/tidelock-raft/tidelock/core"

// Output is a line that a script has printed, or the traceback of an error. It is not replicated.
type Output struct {
	Entry    core.Position // the command's entry; zero: a query
	Function string        // the command or query, or migrate, rollback or invariant
	Place    string        // "file:line" of the call of print; empty for a traceback
	Text     string        // at most 1 KiB. For a traceback, the message of the error
	Warning  string        // the name of a warning about the script; empty for other output

	Traceback []string // the calls that were running, the innermost first
}

// Printer receives the output of a script. Queries call it from several goroutines.
type Printer interface {
	// Accepts reports whether to format the next output of a command or query, and pass it to Print.
	// A script may ask 200,000 times in one call.
	Accepts(isQuery bool) bool
	// Print must not block. It may keep the output.
	Print(Output)
}
