// Package requests reads the requests that the machine itself answers: the reserved calls, whose
// names begin with @. It owns their arguments and the loop of a batch, which commands and queries
// share. It has no state of the machine.
//
// This code decides replicated results, including the text of each failure. Old logs must replay
// unchanged.
//
//	arguments.go  Arguments, which reads a reserved call; read this first
//	names.go      names, failure codes and limits of reserved calls
//	scripts.go    the script in a @push, and whether the call is a plan or about a rollback
//	change.go     Change, the arguments of a push or a rollback
//	batch.go      BatchRun, the loop of @batch
//	run.go        a call's random seed, its reported cost and its reply; the query @route
//	wait.go       the condition of a command that waits
package requests
