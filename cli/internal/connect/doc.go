// Package connect has what the commands of a client share: flags, endpoints, requests and the
// output of results.
//
// Each command has a package with three parts. New returns the help and the flags, with an Action
// that parses the shared ones. run does the work: one call by Options.Run, or several over a
// Session. Options.Print prints a Result as text or, with --output json, as JSON.
//
// Options.Report prints an error as a line of JSON or, for a person, as a sentence. The error
// determines the exit code; package exit has the list.
package connect
