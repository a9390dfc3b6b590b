package server

import "github.com/tidelock-raft/tidelock/scripting"

// Development has settings for a throwaway cluster, such as that of tidelock dev. The zero value
// changes nothing.
type Development struct {
	// Language is the newest version of the language in which the first script is installed; default
	// the newest that all nodes know.
	Language uint32
	// Printer receives the output of the script instead of the log; see scripting.Machine.UsePrinter.
	Printer scripting.Printer
	// UserOf returns the results of ctx.user() and ctx.claims() for the token of a call while
	// access control is off, or empty strings. It is called from several goroutines; default no
	// user.
	UserOf func(token string) (user, claims string)
}
