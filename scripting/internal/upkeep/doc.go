// Package upkeep owns the work that the machine itself does on rows: it expires, frees, sorts and
// converts them, and writes the rows of commands that need no interpreter. All expired rows are
// deleted before each entry. Each @fire frees some rows, and takes one step of a conversion or else
// of a build; see Machine.fire in scripting/timers.go.
//
// This code decides replicated results, including how many rows a step takes. Old logs must replay
// unchanged.
//
//	sweeper.go      Sweeper deletes expired rows, and the rows of deleted owners; read this first
//	builder.go      Builder sorts the rows for a new index, before a push
//	conversions.go  Builder.StepConversion converts and stores rows, after a push
//	bulk.go         Bulk writes the rows of commands that only store; see scripting/store.go
//
// The script's function convert is called by package language, in its convert.go: for each row of a
// step, and whenever the script reads a row that no step has reached.
package upkeep
