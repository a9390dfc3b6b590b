// Package deferred owns the commands that run later: when a timer fires, or when an outside service
// answers. It decides which command runs, and what follows if the command fails. Package effects
// stores the timers, and the machine runs each command through an Executor. Nothing here reads a
// clock or sends a request: the leader proposes @fire and @answer.
//
// This code decides replicated results. Old logs must replay unchanged.
//
//	timers.go     Timers.FireDue fires the timers that are due; read this first
//	held.go       timers whose command has failed, and the command @timers
//	schedules.go  skipped times and stalled schedules
//	outside.go    Outside, the part for calls to services, and the summary that the node reads
//	answers.go    the commands @answer and @calls
//	deadlines.go  the timeouts of outside calls
//	waiting.go    timers and answers that wait for room
package deferred
