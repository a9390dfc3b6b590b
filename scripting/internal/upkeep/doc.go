// Package upkeep owns the work that the machine does on rows by itself, outside the commands of the
// script. Long work advances by one step with each @fire; see Machine.fire in scripting/timers.go.
//
// This code decides replicated results, including how many rows a step takes. Old logs must replay
// unchanged.
//
//	sweeper.go      Sweeper deletes expired rows, and rows without an owner; read this first
//	builder.go      Builder sorts the rows for a new index, before a push
//	conversions.go  Builder.StepConversion converts and stores rows, after a push
//	bulk.go         Bulk writes the rows of commands so simple that they need no interpreter
//
// If a script reads a row that no step has reached, package language converts that row for the one
// call, in its convert.go.
package upkeep
