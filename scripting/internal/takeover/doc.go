// Package takeover owns the rules by which one script replaces another: in a push, a rollback or an
// upgrade of the language, and in their plans and trials. It keeps no state between calls, and
// works on the state that it is given, which may be a copy. It begins conversions, and says which
// builds a script needs; package upkeep runs both in steps. The commands are in
// scripting/lifecycle.go.
//
// This code decides replicated results, including the reports of plans. Old logs must replay
// unchanged. Package views calls it too, so that a query predicts what the command does.
//
//	change.go       Change, a push or a rollback; read this first
//	lists.go        comparing the two lists of migrations
//	migrations.go   calling migrate and rollback
//	conversions.go  convert and revert, and changes during a conversion
//	changes.go      the rows that a function has written
//	losses.go       refusing what a function and its reverse do not restore
//	dropped.go      collections that the next script lacks
//	replace.go      arranging the collections for the next script
//	refusals.go     why a script cannot take the rows of another
//	types.go        the checks of row types and of the invariant
//	plan.go         a change that is rolled back
//	trial.go        trying convert and the row types without storing a row
//	builds.go       Build, the record of an index that is sorted before a push
//	progress.go     the report on builds and conversions
//	old_*.go        the rules of release 0.9, for its entries
package takeover
