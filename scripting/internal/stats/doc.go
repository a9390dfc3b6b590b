// Package stats records what the functions of a script do: calls, refusals,
// crashes, steps, latency, errors and printed lines. None of it is replicated, all of it is
// bounded, and no argument of a call is kept.
//
// Each interpreter has a Counter, which needs no lock, and passes its counts to the Recorder of the
// replica after a batch of calls. Every replica runs every command, but a query runs on one. So
// Combine takes the commands of one replica, and adds up the queries of all.
//
// Read next: counter.go, recorder.go, and report.go.
package stats
