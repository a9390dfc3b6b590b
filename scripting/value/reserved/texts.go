package reserved

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file has the code that decides by the wording of a machine's texts. The failures of commands
// and the reasons in the state are replicated, so they can get neither a code of their own nor
// another wording: old logs must replay to equal digests.

// LacksCommand reports whether err says that a script has no command of this name. For a reserved
// name it means that the script runs in a version of the language without that command.
func LacksCommand(err error, name string) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == "unknown_command" && strings.Contains(f.Message, "'"+name+"'")
}

// NeedsScript reports whether err is the refusal of a reserved call by a machine that is written
// in Go.
func NeedsScript(err error) bool {
	return strings.Contains(unknownCall(err), " is written in Go,")
}

// NeedsNewerKV reports whether err says that the script kv lacks a command or a query.
func NeedsNewerKV(err error) bool { return strings.HasPrefix(unknownCall(err), "kv has no ") }

// unknownCall returns the message of a failure for an unknown command or query, and else "".
func unknownCall(err error) string {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok || f.Code != "unknown_command" && f.Code != "unknown_query" {
		return ""
	}
	return f.Message
}

var miscounted = quote.Pattern(
	`^[\w-]+ (takes|needs) \d+ arguments, got \d+$|^got \d+ arguments, want at most \d+; usage: `)

// IsMiscounted reports whether the machine has refused a call for its number of arguments. The code
// does not tell, because scripts may use it too.
func IsMiscounted(f *core.Failure) bool {
	return f.Code == "bad_arguments" && miscounted().MatchString(f.Message)
}

// ExceedsMemory reports whether a call has ended at its limit of memory, and not at another limit.
func ExceedsMemory(f *core.Failure) bool {
	return f.Code == "limit" && strings.HasSuffix(f.Message, " of memory")
}

var refusedOption = quote.Pattern(`^([\w.]+) has no option '(\w+)'`)

// RefusedOption returns the function and the option of a message which says that the one lacks the
// other.
func RefusedOption(message string) (function, option string, ok bool) {
	found := refusedOption().FindStringSubmatch(message)
	if found == nil {
		return "", "", false
	}
	return found[1], found[2], true
}

// PlaceOf returns the "file:line" of a Lua error, from its message or else from its traceback. It
// returns "" if neither has one.
func PlaceOf(message string, traceback []string) string {
	place, _, _ := strings.Cut(message, ": ")
	if file := strings.TrimRight(place, "0123456789"); file != place &&
		strings.HasSuffix(file, ".lua:") {
		return place
	}
	if len(traceback) == 0 {
		return ""
	}
	place, _, _ = strings.Cut(traceback[0], " in ")
	return place
}

var located = quote.Pattern(`^([^\s:]+\.lua:\d+):? ((?s:.*))$`)

// CutPlace splits the message of a Lua error into "file:line" and the rest. The name of the file
// has no blanks, unless it is path.
func CutPlace(message, path string) (place, rest string, ok bool) {
	const stand = "_.lua" // for path
	after, hasPath := strings.CutPrefix(message, path)
	if parts := located().FindStringSubmatch(stand + after); hasPath && parts != nil {
		return path + strings.TrimPrefix(parts[1], stand), parts[2], true
	}
	if parts := located().FindStringSubmatch(message); parts != nil {
		return parts[1], parts[2], true
	}
	return "", message, false
}

var lineNumbers = quote.Pattern(
	`(\.lua:|function of line )\d+|(?:local|upvalue) '\w+'( \(an? \w+ value\))`)

// EqualButForLines reports whether two texts are equal except for the line numbers and the names of
// variables that the interpreter puts into messages.
func EqualButForLines(a, b string) bool {
	const rest = "$1$2"
	return a == b || lineNumbers().ReplaceAllString(a, rest) == lineNumbers().ReplaceAllString(b, rest)
}

// rewordings replace unclear messages of the Lua machine where they are shown. The machine cannot
// change them, because sessions store its failures, and all nodes must store the same.
var rewordings = []struct {
	code   string
	stored func() *regexp.Regexp
	shown  string
}{
	{"version", quote.Pattern(`: version (\d+), want one above (\d+), which runs`),
		" has version $1, but the cluster runs version $2; a push needs a higher version"},
	{"version", quote.Pattern(` runs in version (\d+) of the language, want one above`),
		" already runs in version $1 of the language; an upgrade needs a higher version"},
}

// Shown returns the message of a failure as users read it.
func Shown(f *core.Failure) string {
	message := f.Message
	for _, r := range rewordings {
		if r.code == f.Code {
			message = r.stored().ReplaceAllString(message, r.shown)
		}
	}
	return message
}

// ParseCondition reads what a command waits for, from the message of the failure Wait.
func ParseCondition(text string) (limitMS int64, marks string) {
	ms, marks, _ := strings.Cut(text, " ")
	limitMS, _ = strconv.ParseInt(ms, 10, 64)
	return limitMS, marks
}

// IsWithdrawal reports whether a failure, which may be nil, is what a machine answers to Withdraw.
func IsWithdrawal(f *core.Failure) bool {
	return f != nil && f.Code == "unknown_command" && strings.Contains(f.Message, Withdraw)
}

// These begin the stored reason of an outside call that is held.
const (
	// HeldAsForbidden is for a request that the configuration of a node does not allow.
	HeldAsForbidden = "forbidden: "
	// HeldForRoom is for a call whose answer runs again once there is room.
	HeldForRoom = "waiting-for-room: "
)

// IsHeldAsForbidden reports whether a reason begins with HeldAsForbidden.
func IsHeldAsForbidden(reason string) bool { return strings.HasPrefix(reason, HeldAsForbidden) }

// IsHeldForRoom reports whether a reason begins with HeldForRoom.
func IsHeldForRoom(reason string) bool { return strings.HasPrefix(reason, HeldForRoom) }

// HeldFailure returns the failure in the reason of a call that is held because its answer failed.
func HeldFailure(reason string) *core.Failure {
	code, message, _ := strings.Cut(reason, ": ")
	return &core.Failure{Code: code, Message: message}
}

// The failures of a conversion that has met the memory bound.
const (
	noMemoryForRows = core.CodeMemoryFull + ": a node has no memory for the converted rows. " +
		"Delete rows, or give the nodes more memory; "
	// StoredLackOfMemory is the one in the state.
	StoredLackOfMemory = noMemoryForRows + "machine set --max-size then continues the conversion"
	// ShownLackOfMemory replaces it in the answers to queries.
	ShownLackOfMemory = noMemoryForRows + "the conversion then continues by itself"
)

// WaitsForMemory reports whether the stored failure of a conversion is StoredLackOfMemory.
func WaitsForMemory(failure string) bool { return failure == StoredLackOfMemory }

// The warnings and notes of the query Losses are sentences without a code. Clients of 0.10 know two
// of them by these words, which therefore stay, also the name raft-client. The machine builds its
// sentences from them.
const (
	// NoteListTimers ends the warning that timers will be held.
	NoteListTimers = "raft-client timers list"
	// NoteListCalls ends the warning that outside calls will be held.
	NoteListCalls = "raft-client calls list"
)

// EndsWithCommand reports whether a sentence of Losses ends with a command for the machine.
func EndsWithCommand(note string) bool {
	return strings.HasSuffix(note, NoteListTimers) || strings.HasSuffix(note, NoteListCalls)
}
