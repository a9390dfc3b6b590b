package log

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The reserved commands whose names package scripting does not export.
const fireName, answerName, callsName, cancelName = "@fire", "@answer", "@calls", "@cancel"

// reservedWords says what each command of the machine itself is. Anybody may have sent such a name,
// so the arguments may be of any number and type.
var reservedWords = map[string]func(a arguments) string{
	byname.Name:    fixed("command with named arguments"),
	batch.Name:     fixed("batch that cannot be read"), // see kindOf
	reserved.Wait:  fixed("command that may wait"),
	reserved.Route: fixed("HTTP request to a route"),

	fireName:        fixed("timers, expiry or other work that was due"),
	reserved.Timers: timerWords,
	answerName:      func(a arguments) string { return answerWords(a.text(0), a.text(1)) },
	callsName:       requestWords,

	reserved.Install: func(a arguments) string { return "installation of " + a.text(0) },
	reserved.Push:    pushWords,
	reserved.Upgrade: func(a arguments) string {
		return a.plan(0) + "upgrade of the script's language"
	},
	reserved.Rollback: fixed("rollback of the script"),
	reserved.Prepare:  fixed("start of building the indexes for a push or a rollback"),
	cancelName:        fixed("cancellation of the indexes that were being built"),

	reserved.Accept:    fixed("end of the checks of data that a rollback has left migrated"),
	reserved.Seed:      fixed("new secret for random numbers"),
	reserved.TimeZones: func(a arguments) string { return "update of time zones to " + a.text(0) },
	reserved.Announce:  fixed("count of the subscribers of a server"),
	reserved.Withdraw:  fixed("withdrawal of a command by its client"),
	reserved.Undo:      undoWords,
}

func fixed(words string) func(arguments) string { return func(arguments) string { return words } }

func pushWords(a arguments) string {
	const earlierMark = 1 << 17 // see scripting.Change
	switch language, _ := a.at(2).(int64); {
	case language&earlierMark == 0:
		return a.plan(2) + "push of " + a.text(0)
	case a.plan(2) == "" && len(a) <= 5: // of release 0.9; a rollback ends with its discards
		return "addition of an earlier version to the script's history"
	}
	return a.plan(2) + "rollback of the script"
}

func answerWords(id, status string) string { return "answer " + status + " to " + id }

func timerWords(a arguments) string {
	if a.text(0) == "skip" {
		return "skip of the due times of the schedule " + a.text(1)
	}
	if a.at(2) != nil {
		return a.text(0) + " of the timer " + a.text(1) + " and further ones"
	}
	return a.text(0) + " of the held timer " + a.text(1)
}

func requestWords(a arguments) string {
	switch a.text(0) {
	case "answer":
		return "operator's " + answerWords(a.text(1), a.text(2))
	case "resume":
		return "start of sending outgoing requests"
	case "forbid":
		return "refusal of the outgoing request " + a.text(1) + " by the node"
	}
	return a.text(0) + " of the outgoing request " + a.text(1)
}

func undoWords(a arguments) string {
	const rowFields = 5 // see package undo of scripting
	switch {
	case a.at(0) == "guard" && a.at(1) == "":
		return "step of log undo that ends its watch for other writes"
	case a.at(0) != "restore":
		return "step of log undo that watches rows for other writes"
	}
	rows, _ := a.at(4).([]any)
	return fmt.Sprintf("undo of %s, for %s", a.text(1), counted(len(rows)/rowFields, "row"))
}

// arguments are the decoded arguments of a call.
type arguments []any

// open returns the name and the arguments of a request. ok is false if it is no call.
func open(request []byte) (name string, _ arguments, ok bool) {
	decoded, _ := scripting.DecodeValue(request) // nil after an error
	if call, _ := decoded.([]any); len(call) > 0 {
		name, ok = call[0].(string)
		return name, call[1:], ok
	}
	return "", nil, false
}

// nameOf returns the name of a request without decoding the rest. It is empty if there is none.
func nameOf(request []byte) string {
	name, _ := afterName(request)
	return name
}

func afterName(request []byte) (name string, rest value.Reader) {
	rest = value.NewReader(request)
	if head, _ := rest.Next(); head.Kind == value.Array && head.Len > 0 {
		t, _ := rest.Next() // only a string has bytes
		name = string(t.Bytes)
	}
	return name, rest
}

func (a arguments) at(i int) any {
	if i >= len(a) {
		return nil
	}
	return a[i]
}

// text formats an argument as one short word.
func (a arguments) text(i int) string {
	if raw, ok := a.at(i).([]byte); ok {
		return shorten(string(raw))
	}
	return shorten(connect.Text(a.at(i)))
}

// plan returns the words that precede those of a plan, if the argument with the language marks one.
func (a arguments) plan(i int) string {
	const planMark = 1 << 16 // see scripting.EncodePlan
	if language, _ := a.at(i).(int64); language&planMark != 0 {
		return "planned "
	}
	return ""
}

// kindOf says what a reserved command is. It returns "" for any other request.
func kindOf(request []byte) string {
	if calls, kind, ok := callsOfBatch(request); ok {
		return kind + " of " + counted(len(calls), "call")
	}
	words := reservedWords[nameOf(request)]
	if words == nil {
		return ""
	}
	request, _ = reserved.CutLibraries(request)
	_, a, _ := open(request)
	return words(a)
}

// callsOfBatch returns the calls of a request if that is a batch, without the checks of its keys.
func callsOfBatch(request []byte) (calls []batch.Item, kind string, ok bool) {
	name, rest := afterName(request)
	b := batch.Batch{Scopes: batch.MaxScopes}
	if name != batch.Name || b.Decode(rest) != nil {
		return nil, "", false
	}
	kind = "batch"
	if b.IsTransaction {
		kind = "transaction"
	}
	return slices.DeleteFunc(b.Items, func(i batch.Item) bool {
		return i.Kind == batch.Check || i.Kind == batch.Want
	}), kind, true
}

// wordsOf formats a request for people, as far as it tells by itself what has run. Calls are as on
// a command line, and all else is in parentheses. It returns "" if describe has done so already.
func wordsOf(request []byte) string {
	request = reserved.CallIn(request)
	if calls, kind, ok := callsOfBatch(request); ok {
		var list callList
		for _, c := range calls {
			list.add(scopeWords(c.Scope), c.Data, 0)
		}
		if len(calls) == 1 && kind == "batch" { // a command of a Redis client
			return list.String()
		}
		return labelled(kindOf(request), list.String())
	}
	if _, ok := byname.FunctionOf(request); ok {
		return ""
	}
	if text, ok := describeRoute(request); ok {
		return labelled("route", text)
	}
	return labelled(kindOf(request), "")
}

func scopeWords(scope uint8) string {
	if scope == 0 {
		return ""
	}
	return fmt.Sprint("scope ", scope)
}

// labelled returns a text after a label in parentheses. Either may be empty.
func labelled(label, text string) string {
	if label == "" {
		return text
	}
	return strings.TrimSuffix("("+label+") "+text, " ")
}
