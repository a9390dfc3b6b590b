// Package reserved names the queries by which streams read a Lua machine. No script can declare a
// name that begins with @.
//
// Package scripting answers these queries, and transport/api reads the answers.
package reserved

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
