// Package reserved (not meant for users) names the calls of a Lua machine that other packages make
// or recognize. No script can declare a name that begins with @. texts.go recognizes the replicated
// failures that differ only in their wording.
//
// Package scripting answers these calls.
package reserved

import "github.com/tidelock-raft/tidelock/scripting/value"

// The queries by which streams read a machine.
const (
	// Events reads the events that the machine has kept: @events(topic, index, limit, number). It
	// answers {first, events, next}. The events, each {index, number, topic, value}, begin at that
	// entry and number; a nil topic matches all. The next call continues at next, which is {index,
	// number}. No event has been dropped from the index first on.
	Events = "@events"

	// Changes reads the newest changes of keys: @changes(prefix, index, limit, number). The answer is
	// like that of Events; a nil prefix matches all keys. Each change is {index, number, collection,
	// key, op, owner, value}: op is put, or del without a value; only rows within rows have an owner.
	// The put of an owner may have cleared or from; see scripting.Write.
	// Changes are not replicated. If the answer has no first, this node has kept nothing yet, and
	// begins to.
	Changes = "@changes"

	// Follow runs a query of the script unless nothing that it read has changed: @follow(call, tag).
	// call is the encoded query; tag is that of its last answer, or empty. It answers [tag, answer],
	// or nil if the tag still holds.
	Follow = "@follow"

	// Outdated says which tags of Follow no longer hold: @outdated(tags). tags is a string that has up
	// to MaxTags encoded strings. It answers [policy, flags]: the index of the policy that allowed the
	// query, and a string with a byte for each tag, which is zero if it holds.
	Outdated = "@outdated"

	// Mark returns what stands for a topic or a prefix of keys in News: @mark(is keys, name). It needs
	// the right to watch that. It answers [epoch, mark], or nil if there is none. A mark holds on one
	// replica, until its script or the policy changes. The epoch changes then too.
	Mark = "@mark"

	// News says which marks have news after an entry: @news(index, marks). marks is a string that has
	// up to MaxMarks of them, in ascending order. It answers [epoch, news]. For each such mark, news
	// has its place in marks, and the index and number of its newest event or change. news is false
	// if the replica cannot tell.
	News = "@news"
)

// The limits of the queries of streams.
const (
	MaxTags   = 512  // the number of tags that Outdated takes
	MaxMarks  = 5400 // the number of marks that News takes; the query stays within core.SmallBytes
	MarkBytes = 12   // the length of a mark
)

// The calls of clients that wait, from version 7 of the language on. A condition is a text: the
// milliseconds of a wait, or 0 without a limit; a blank; and marks that stand for its topics.
const (
	// Wait is the command @wait(call). It runs an encoded command that may wait. If that does, it
	// fails with the code "@wait" and a condition as its message.
	Wait = "@wait"

	// Poll is the query @poll(call, may wait, index, marks). It answers nil if the index is not 0, and
	// no later entry has replaced the script or has an event with one of the marks. Otherwise it runs
	// an encoded command without an entry, and answers a condition if that waits; [result], or its
	// failure, if the time is up and it neither writes nor crashes; and true in every other case.
	Poll = "@poll"
)

// CallIn returns the command within a request of Wait or Poll, and any other request as it is.
func CallIn(request []byte) []byte {
	r := value.NewReader(request)
	r.Array()
	if name, _ := r.Text(); string(name) == Wait || string(name) == Poll {
		if t, _ := r.Next(); t.Kind == value.String {
			return t.Bytes
		}
	}
	return request
}

// The calls by which servers count their subscribers together, from version 7 of the language on.
// The counts are not replicated: no script, snapshot, digest or result of a command has them.
const (
	// Announce is the command @announce(topic, holder, sequence, is pattern, name, count, …), in which
	// all that follows sequence is one array. It reports the subscriptions that one stream serves;
	// holder is a random number for that stream. An empty topic is that of a stream of all topics,
	// another is the only name allowed. A count holds for AnnounceSeconds, or until one comes with
	// a higher sequence. The result is nil.
	Announce = "@announce"

	// Receivers is the query @receivers(topic, index). It answers the number of subscriptions, by
	// name or by a pattern that Matches, that an event of that entry has had.
	Receivers = "@receivers"

	// Subscribers is the query @subscribers(topics). It answers the subscriptions by name of each.
	Subscribers = "@subscribers"

	// Subscribed is the query @subscribed(are patterns, pattern). It answers, in ascending order, the
	// names or the patterns that have subscribers and match the pattern.
	Subscribed = "@subscribed"
)

// AnnounceSeconds is how long a count of Announce holds.
const AnnounceSeconds = 15

// The queries that read any machine without running its script.
const (
	// Describe has no arguments. It answers the core.Description as a string of JSON.
	Describe = "@describe"

	// Collections has no arguments. It answers {name, rows} for each collection.
	Collections = "@collections"

	// Rows is @rows(collection, prefix, cursor, limit). It answers {next, rows}: pairs of key and
	// value by ascending key, and the cursor of the next page if there is one. An empty prefix matches
	// all keys, another only strings. The first page has an empty cursor. For a map within rows, the
	// answer also has owners, one key for each row; rows are by owner first, and the prefix is the
	// owner's. A fifth argument is a separator: keys that have it after the prefix are then left out,
	// and folders has their distinct beginnings up to it.
	//
	// The further arguments by, reverse, skip, owner, from, to and equal... make it a search. by names
	// an order, equal fixes the first fields of an index, and from and to bound the next one, or the
	// key. These values, the owner and the prefix are text as a person types it: JSON if the rows have
	// that type, else a string; empty is none. So the prefix 7 finds the integer 7 too. The answer
	// has about, with the orders of the collection, and expires, a time or false for each row. Unless
	// it has folders or several owners, it has count in place of next, and skip replaces the cursor.
	// For a map with the option changes, changed has the index of an entry or false for each row. For
	// rows with a declared type, about has declared, a list of {path, type, time} in its order. If
	// the search names an owner, about has its key as owner.
	Rows = "@rows"

	// Filter is @filter(where, scan, ...), followed by the arguments of Rows. It answers as a search
	// does, with the rows that meet all conditions in where, and always with next in place of count.
	// It has the rights, the workers and the audit records of Eval. Nodes that know it have filters
	// in about.
	//
	// where is a JSON list of [field, operator, text]. A condition may have a fourth element,
	// [first, last]: numbers are then compared with that range in place of the text. scan bounds the
	// rows that are read; zero: only time does. The answer has filter, {read, left, index, stopped}:
	// the rows that it has read, those after them if that is known, the index that it has chosen if
	// any, and whether a limit has ended it before the page was full.
	Filter = "@filter"

	// Files has no arguments. It answers {files, hash, index, language, name, version} of the script;
	// each file is {name, text}, the main one first.
	Files = "@files"

	// Timers is @timers(limit). It answers {count, timers}: the number of timers, and the first of
	// them as {id, due, call}, with the command and its arguments as a list; that of a schedule also
	// has schedule. If timers are held, it also has held_count and held, whose elements also have
	// code, message, failures, and retry unless all retries have failed. With two more arguments,
	// "pending", "held" or "skipped" and an id or "", it lists only that kind, after that id. The
	// kind "schedules" lists the next timer of each schedule.
	//
	// From version 9 of the language on, the timer of a schedule may have catch_up. A held run of a
	// schedule has run, and refused if it waits for an operator. If times were skipped, the answer
	// has skipped_count and skipped, a list of {id, command, reason, message, first, last, count}.
	// These have more if count is a lower bound, and gaps if not all times between were skipped.
	//
	// The command @timers(verb, id) has the verbs "retry" and "drop". From version 9 on,
	// @timers("skip", name) skips the times of a schedule that are due.
	Timers = "@timers"
)

// The queries for what is not replicated. Each has one string as its argument. The machine answers
// nil; its node replaces that by a string of JSON, for which it asks the other replicas.
const (
	// Stats is @stats(function). It answers a scripting.Statistics, whose timeline has the calls of
	// that function, or of all if it is empty.
	Stats = "@stats"

	// Logs is @logs(cursor). It answers a scripting.Lines. The first cursor is empty.
	Logs = "@logs"

	// Attempts is @attempts(ids), with blanks between the ids of outside calls. It answers the
	// core.FailingCall of those that have failed, by id.
	Attempts = "@attempts"
)

// The calls that install, replace and describe scripts. Package scripting has their encoders.
const (
	Install  = "@install"  // command: file, text, language, and perhaps a seed
	Push     = "@push"     // command: file, text, language, hash of the running script, likewise
	Rollback = "@rollback" // command: hash of the running script; true skips its function
	Upgrade  = "@upgrade"  // command: language, hash of the running script
	Prepare  = "@prepare"  // command: file, text, hash of the running script; no text: a rollback
	Script   = "@script"   // query: nothing, or the hash of a script whose source it has kept
	Rehearse = "@rehearse" // a query of release 0.1, which no machine answers

	// Losses is the query of scripting.Change.Warnings. It answers deploy.Warnings.
	Losses = "@losses"
)

// Accept is the command @accept(hash of the running script), from core.LevelLeftMigrations on. A
// client of 0.9 has sent it after a push that went on although a rollback had left the data
// migrated. It stays for the replay of such entries.
const Accept = "@accept"

// Seed is the command @seed(seed), from version 8 of the language on; see scripting.EncodeSeed.
const Seed = "@seed"

// SeedAt returns the position, from 1, of the argument of a command that is a seed, or zero. It is
// a secret.
func SeedAt(name string) int {
	switch name {
	case Seed:
		return 1
	case Upgrade:
		return 3
	case Install:
		return 4
	case Push:
		return 5
	}
	return 0
}

// Undo is the command by which tidelock log undo gives rows their earlier values, from
// core.LevelUndo on. Package replay makes it.
const Undo = "@undo"

// Withdraw is the name of a command that no machine may ever have. Sent in a session in place of
// another command, it uses up that command's number, so that no copy of it is applied later; or it
// gets the result of a copy that was. Whoever may have a session may send it.
const Withdraw = "@withdraw"

// Withdrawal is the encoded call of Withdraw: an array of one short string.
const Withdrawal = "\x91\xa9" + Withdraw

// Expiry is no call. In reports of long commands it names the deletion of expired rows before an
// entry.
const Expiry = "@expiry"
