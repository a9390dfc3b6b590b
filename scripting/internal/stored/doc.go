// Package stored interprets records in the state of a machine, for both commands and queries. It
// owns no state, and writes none.
//
// This code decides replicated results, because commands use it. Old logs must replay unchanged.
//
//	zones.go      ZoneRules, the time zone rules of a machine; read this first
//	timers.go     the call of a schedule's timer, and the description of skipped times
//	callbacks.go  the call by which a script gets the answer of a service
//	unused.go     whether a state is still as its installation has made it
//	versions.go   IsRollback, and the name of the collection of migrated versions
package stored
