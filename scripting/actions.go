package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// IsPublic reports whether a command needs no user: nodes fire timers, propose seeds and pass on
// the requests of routes by themselves.
func (m *Machine) IsPublic(command []byte) bool {
	if string(command) == calls.Resume { // below the level, older replicas demand a user
		return m.AllowsWaiting()
	}
	c := commandOf(calls.Name(command))
	return c != nil && c.isPublic(command)
}

// ActionOf returns what a user must be allowed to do for a command or a query, and a note if it
// belongs in the audit trail. The name of the action shares the memory of data. ActionOf may be
// called from any goroutine.
func (m *Machine) ActionOf(data []byte, isQuery bool) (a core.Action, note string) {
	c, _ := script.OpenCall(data) // a call that cannot be read is refused when it is run
	if !calls.IsReserved(c.Name) {
		return actionOn(calls.Function{Name: c.Name, IsQuery: isQuery}), ""
	}
	name, args := script.Text(c.Name), new(argumentsOf(&c, data))
	switch row := reservedCalls[name]; {
	case !isQuery && name == names.Withdraw:
		return access.Operation(access.Session), ""
	case isQuery && name == names.Eval: // only the long queries are in the audit trail
		return row.query.action(args, true), noteEval(args)
	case isQuery && name == names.Filter:
		return row.query.action(args, true), noteFilter(args)
	case isQuery && row.query != nil:
		return row.query.action(args, true), ""
	case !isQuery && row.command != nil:
		note = row.command.note(name, args)
		*args = argumentsOf(&c, data)
		return row.command.action(args, false), note
	}
	return ofAdmin(args, isQuery), ""
}

// PartsOf returns the actions of the calls in a batch, which a user needs in addition to that of
// ActionOf. For other requests it returns nil. It may be called from any goroutine.
func (m *Machine) PartsOf(data []byte) (parts []core.Action) {
	if string(calls.Name(data)) != batch.Name {
		return nil
	}
	for f := range calls.Functions(data, false) { // each item says whether it is a query
		parts = append(parts, actionOn(f))
	}
	return parts
}

// actionOn returns the action of calling a function.
func actionOn(f calls.Function) core.Action {
	if f.IsQuery {
		return core.Action{Kind: access.Query, Name: script.Text(f.Name)}
	}
	return core.Action{Kind: access.Command, Name: script.Text(f.Name)}
}

// The actions of reserved calls.

func operation(name string) action {
	return func(*arguments, bool) core.Action { return access.Operation(name) }
}

func ofAdmin(*arguments, bool) core.Action   { return access.Operation("script") }
func ofAnyUser(*arguments, bool) core.Action { return access.Operation(access.Describe) }

// ofFunction is the action of a wrapper of one function of its own kind.
func ofFunction(a *arguments, isQuery bool) core.Action {
	return actionOn(calls.Function{Name: wrappedFunction(a, isQuery), IsQuery: isQuery})
}

// ofWaiting is the action of a wrapper of one command.
func ofWaiting(a *arguments, isQuery bool) core.Action {
	return actionOn(calls.Function{Name: wrappedFunction(a, isQuery)})
}

// wrappedFunction returns the name of the function in a wrapper, or nil if that cannot be read.
func wrappedFunction(a *arguments, isQuery bool) []byte {
	for f := range calls.Functions(a.Request(), isQuery) {
		return f.Name
	}
	return nil
}

func ofTopic(a *arguments, _ bool) core.Action {
	return core.Action{Kind: access.Topic, Name: script.Text(a.next(value.String).Bytes)}
}

func ofEvents(a *arguments, _ bool) core.Action {
	var q watch.Listing
	_ = q.Read(a.Call())               // the query fails with the same error
	if q.Topic == "" && q.Limit == 0 { // streams wait for the next entry by this query
		return access.Operation(access.Describe)
	}
	return core.Action{Kind: access.Topic, Name: q.Topic}
}

func ofChanges(a *arguments, _ bool) core.Action {
	var q watch.Listing
	_ = q.Read(a.Call()) // the query fails with the same error
	return core.Action{Kind: access.Keys, Name: q.Topic}
}

// The audit notes of reserved commands.

func noNote(string, *arguments) string { return "" }

// noteVerb describes a command that changes the script, or is a plan.
func noteVerb(name string, a *arguments) string {
	if _, ok := openPlan(name, *a); ok {
		return "script " + name[1:] + " --plan"
	}
	return "script " + name[1:]
}

func noteSource(name string, a *arguments) string {
	verb, isEarlier := noteVerb(name, a), bringsEarlier(name, *a)
	src, language := a.source()
	switch {
	case isEarlier && language&planMark != 0:
		verb = "script rollback --plan to"
	case isEarlier:
		verb = "script rollback, which adds to the history"
	}
	hash := sha256.Sum256(src.Text)
	return fmt.Sprintf("%s %s sha256:%x", verb, src.Name, hash[:6])
}

func noteRollback(name string, a *arguments) string {
	if a.Left() > 1 {
		return noteVerb(name, a) + " --skip-function"
	}
	return noteVerb(name, a)
}

// noteTarget describes a command whose arguments are a verb and an id.
func noteTarget(name string, a *arguments) string {
	return fmt.Sprintf("%s %s %s", name[1:], a.text(state.MaxName), a.text(maxCallID))
}

// The tests for commands that need no user; see also isSeed.

func never([]byte) bool          { return false }
func isFire(command []byte) bool { return bytes.Equal(command, Fire()) }
