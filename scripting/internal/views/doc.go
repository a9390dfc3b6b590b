// Package views answers the script's queries and the reserved queries. It owns View, a frozen
// state with an interpreter, which runs beside the commands. A reserved query is a method of View,
// and has a row in scripting/reserved_table.go.
//
// Machine.Query, which runs between commands, runs the script's queries, @named and @route by
// itself. For the other reserved queries it takes a View of the live state. The node answers
// @stats, @logs and @attempts; see View.LeaveToNode.
//
// This code decides no replicated result, so it may read the clock and the node's memory. No
// command may call it, and it writes only to copies of the state.
//
//	view.go         View, and the path of a query; read this first
//	wrappers.go     @named, @route, @batch and @poll, which run functions of the script
//	follow.go       @follow and @outdated
//	events.go       @events, @changes, @mark and @news
//	subscribers.go  @receivers, @subscribers and @subscribed
//	rows.go         @collections and @rows; rows_*.go have searches and @filter
//	eval.go         @eval
//	timers.go       @timers
//	calls.go        @calls
//	script.go       @script, @progress, @describe, @files, @routes and @timezones
//	trial.go        @trial and @rehearse, which try a push
//	losses.go       @losses, the warnings before a push; leftovers.go has those after a rollback
//	invariant.go    @invariant; copies.go bounds the memory of its copies
package views
