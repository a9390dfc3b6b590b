// Package reserved names the calls of a Lua machine that other packages make or recognize. No
// script can declare a name that begins with @.
//
// Package scripting answers these calls.
package reserved

// The queries by which streams read a machine.
const (
	// Events reads the events that the machine has kept: @events(topic, index, limit, number). It
	// answers {first, events, next}. The events, each {index, number, topic, value}, begin at that
	// entry and number; a nil topic matches all. The next call continues at next, which is {index,
	// number}. No event has been dropped from the index first on.
	Events = "@events"

	// Changes reads the newest changes of keys: @changes(prefix, index, limit, number). The answer is
	// like that of Events; a nil prefix matches all keys. Each change is {index, number, collection,
	// key, op, value}: op is put, or del without a value. Changes are not replicated. If the answer
	// has no first, this node has kept nothing yet, and begins to.
	Changes = "@changes"

	// Follow runs a query of the script unless nothing that it read has changed: @follow(call, tag).
	// call is the encoded query; tag is that of its last answer, or empty. It answers [tag, answer],
	// or nil if the tag still holds.
	Follow = "@follow"
)

// The queries that read any machine without running its script.
const (
	// Describe has no arguments. It answers the core.Description as a string of JSON.
	Describe = "@describe"

	// Collections has no arguments. It answers {name, rows} for each collection.
	Collections = "@collections"

	// Rows is @rows(collection, prefix, cursor, limit). It answers {next, rows}: pairs of key and
	// value by ascending key, and the cursor of the next page if there is one. An empty prefix matches
	// all keys, another only strings. The first page has an empty cursor.
	Rows = "@rows"
)

// The calls that install, replace and describe scripts. Package scripting has their encoders.
const (
	Install  = "@install"  // command: file, text, language
	Push     = "@push"     // command: file, text, language, hash of the running script
	Rollback = "@rollback" // command: hash of the running script; true skips its function
	Upgrade  = "@upgrade"  // command: language, hash of the running script
	Script   = "@script"   // query without arguments
	Rehearse = "@rehearse" // query: file, text, language
)

// Expiry is no call. In reports of long commands it names the deletion of expired rows before an
// entry.
const Expiry = "@expiry"
