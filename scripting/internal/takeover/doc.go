// Package takeover owns the rules by which one script replaces another: in a push, a rollback or an
// upgrade of the language, and in their plans and trials. It keeps no state between calls, and
// works on the state that it is given, which may be a copy. It begins conversions, and says which
// builds a script needs; package upkeep runs both in steps. TakeState sorts at once what the builds
// have left. The commands @push and @rollback are in scripting/lifecycle.go, and
// scripting/reserved.go passes their plans directly to this package.
//
// This code decides replicated results, including the reports of plans. Old logs must replay
// unchanged. Package views calls it too, so that a query predicts what the command does.
//
//	replace.go      TakeState, which arranges the rows for the next script; read this first
//	refusals.go     why a script cannot take the rows of another
//	migrate.go      calling the functions migrate, rollback and invariant
//	builds.go       Build, the record of an index that is sorted before a push
//	conversions.go  the cursors with which conversions begin
//	progress.go     the report on builds and conversions
//	plan.go         Trial, a replacement that is rolled back, and Plan, the command that runs one
//	rollback.go     the plan of a rollback, and whether a rollback leaves the data migrated
//	rowtrial.go     RowTrial, which tries convert and the row types without storing a row
//	writes.go       counting the writes of migrate
package takeover
