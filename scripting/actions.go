package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowfilter"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// IsPublic reports whether a command needs no user: nodes fire timers, propose seeds and pass on
// the requests of routes by themselves.
func (m *Machine) IsPublic(command []byte) bool {
	if string(command) == calls.Resume { // below the level, older replicas demand a user
		return m.state.AllowsWaiting()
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
	name, args := script.Text(c.Name), new(requests.ArgumentsOf(&c, data))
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
		*args = requests.ArgumentsOf(&c, data)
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
	return func(*requests.Arguments, bool) core.Action { return access.Operation(name) }
}

func ofAdmin(*requests.Arguments, bool) core.Action { return access.Operation("script") }

func ofAnyUser(*requests.Arguments, bool) core.Action { return access.Operation(access.Describe) }

// ofFunction is the action of a wrapper of one function of its own kind.
func ofFunction(a *requests.Arguments, isQuery bool) core.Action {
	return actionOn(calls.Function{Name: wrappedFunction(a, isQuery), IsQuery: isQuery})
}

// ofWaiting is the action of a wrapper of one command.
func ofWaiting(a *requests.Arguments, isQuery bool) core.Action {
	return actionOn(calls.Function{Name: wrappedFunction(a, isQuery)})
}

// wrappedFunction returns the name of the function in a wrapper, or nil if that cannot be read.
func wrappedFunction(a *requests.Arguments, isQuery bool) []byte {
	for f := range calls.Functions(a.Request(), isQuery) {
		return f.Name
	}
	return nil
}

func ofTopic(a *requests.Arguments, _ bool) core.Action {
	return core.Action{Kind: access.Topic, Name: script.Text(a.Next(value.String).Bytes)}
}

func ofEvents(a *requests.Arguments, _ bool) core.Action {
	var q watch.Listing
	_ = q.Read(a.Call())               // the query fails with the same error
	if q.Topic == "" && q.Limit == 0 { // streams wait for the next entry by this query
		return access.Operation(access.Describe)
	}
	return core.Action{Kind: access.Topic, Name: q.Topic}
}

func ofChanges(a *requests.Arguments, _ bool) core.Action {
	var q watch.Listing
	_ = q.Read(a.Call()) // the query fails with the same error
	return core.Action{Kind: access.Keys, Name: q.Topic}
}

func ofMark(a *requests.Arguments, _ bool) core.Action {
	kind := access.Topic
	if a.Next(value.Bool).Bool {
		kind = access.Keys
	}
	return core.Action{Kind: kind, Name: script.Text(a.Next(value.String).Bytes)}
}

// The audit notes of reserved commands.

func noNote(string, *requests.Arguments) string { return "" }

// noteVerb describes a command that changes the script, or is a plan.
func noteVerb(name string, a *requests.Arguments) string {
	if _, ok := takeover.OpenPlan(name, *a); ok {
		return "script " + name[1:] + " --plan"
	}
	return "script " + name[1:]
}

func noteSource(name string, a *requests.Arguments) string {
	verb, isEarlier := noteVerb(name, a), requests.BringsEarlier(name, *a)
	ledger := *a
	change, _, isPlan := requests.ReadChange(name, &ledger)
	src, language := a.Source()
	switch {
	case name == names.Push && change.Assume != "" && !isPlan:
		verb += " --assume " + change.Assume
	case name == names.Push && change.Assume != "":
		verb += " --plan --assume " + change.Assume
	case isEarlier && !isPlan && ledger.End() == nil:
		verb = strings.Join(append([]string{"script rollback"}, change.Discard...), " --discard ") + " to"
	case isEarlier && language&requests.PlanMark != 0:
		verb = "script rollback --plan to"
	case isEarlier:
		verb = "script rollback, which adds to the history"
	}
	hash := sha256.Sum256(src.Text)
	return fmt.Sprintf("%s %s sha256:%x", verb, src.Name, hash[:6])
}

func noteRollback(name string, a *requests.Arguments) string {
	if a.Left() > 1 {
		return noteVerb(name, a) + " --skip-function"
	}
	return noteVerb(name, a)
}

// noteTarget describes a command whose arguments are a verb and an id.
func noteTarget(name string, a *requests.Arguments) string {
	note := fmt.Sprintf("%s %s %s", name[1:], a.Text(state.MaxName), a.Text(requests.MaxCallID))
	if name == names.Timers && a.Left() > 0 {
		note += fmt.Sprintf(" and %d more", a.Left())
	}
	return note
}

// The tests for commands that need no user; see also isSeed.

func never([]byte) bool { return false }

func isFire(command []byte) bool { return bytes.Equal(command, Fire()) }

// noteEval describes an evaluation for the audit trail, which cuts a long source short.
func noteEval(a *requests.Arguments) string {
	source := a.Text(names.MaxEvalBytes)
	hash := sha256.Sum256([]byte(source))
	return fmt.Sprintf(access.EvalNote+"sha256:%x %s", hash[:6],
		script.Clip(strings.Join(strings.Fields(source), " "), access.MaxNote))
}

// noteFilter describes a filter for the audit trail, where it counts as an evaluation.
func noteFilter(a *requests.Arguments) string {
	where, _, name := a.Text(rowfilter.MaxBytes), a.Whole(), a.Text(state.MaxName)
	return script.Clip(fmt.Sprintf(access.EvalNote+"filter of %q where %s", name,
		strings.Join(strings.Fields(where), " ")), access.MaxNote)
}
