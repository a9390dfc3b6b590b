package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/views"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// reservedRow has the properties of a reserved name. Rows are written without field names, so that
// the compiler refuses one that lacks a column. Package calls unwraps those that run functions.
type reservedRow struct {
	subject string   // what a machine that is written in Go says that it lacks, or noSubject
	command *command // nil: the name is an unknown command
	query   *query   // nil: the name is an unknown query
}

// noSubject makes a machine that is written in Go refuse a name like any unknown one. A new name
// must have it: such a machine also refuses commands with the subject, and that text is replicated.
const noSubject = "-"

// command describes a reserved command.
type command struct {
	// isEnabled reports whether the command exists. Otherwise it fails as an unknown one, as it has
	// in the logs of the releases before it.
	isEnabled func(m *Machine) bool
	// run executes the command. An error stops this replica.
	run      func(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error)
	action   action
	note     func(name string, a *requests.Arguments) string // for the audit trail; empty: none
	growth   growthRule
	isPublic func(command []byte) bool // it needs no user
}

// query describes a reserved query. Queries are not replicated, so they need no rule that enables
// them.
type query struct {
	answer views.Handler // may run concurrently with Apply
	action action
}

// action returns what a user must be allowed to do for a reserved call.
type action func(a *requests.Arguments, isQuery bool) core.Action

// reservedCalls has a row for each reserved call.
var reservedCalls = map[string]reservedRow{
	// Wrappers.
	byname.Name: {noSubject,
		&command{hasNamedCommands, (*Machine).named, ofFunction, noNote, byFunctions, never},
		&query{(*views.View).Named, ofFunction}},
	batch.Name: {"batches", // the action is needed besides those of PartsOf
		&command{always, (*Machine).batch, operation(access.Session), noNote, byFunctions, never},
		&query{(*views.View).Batch, ofAnyUser}},
	names.Wait: {noSubject,
		&command{fromLanguage7, (*Machine).wait, ofWaiting, noNote, byFunctions, never}, nil},
	names.Poll:   {"commands that wait", nil, &query{(*views.View).Poll, ofWaiting}},
	names.Follow: {noSubject, nil, &query{(*views.View).Follow, ofFunction}},
	names.Route: {noSubject,
		&command{fromLanguage8, (*Machine).route, ofAdmin, noNote, byFunctions, names.IsRoute},
		&query{(*views.View).Route, ofAdmin}},

	// The life cycle of scripts.
	names.Install: {"script",
		&command{always, (*Machine).install, ofAdmin, noteSource, neverGrows, never}, nil},
	names.Push: {"script",
		&command{always, (*Machine).push, ofAdmin, noteSource, neverGrows, never}, nil},
	names.Rollback: {"script",
		&command{always, (*Machine).rollback, ofAdmin, noteRollback, neverGrows, never}, nil},
	names.Upgrade: {"script",
		&command{always, (*Machine).upgrade, ofAdmin, noteVerb, neverGrows, never}, nil},
	names.Accept: {noSubject,
		&command{recordsMigrations, (*Machine).accept, ofAdmin, noNote, neverGrows, never}, nil},
	names.Prepare: {noSubject,
		&command{fromLanguage7, runPrepare, ofAdmin, noteVerb, bySize, never}, nil},
	requests.CancelCommand: {noSubject,
		&command{fromLanguage7, runCancel, ofAdmin, noteVerb, neverGrows, never}, nil},
	names.Rehearse:         {"script", nil, nil}, // its subject is in old results
	requests.TrialQuery:    {noSubject, nil, &query{(*views.View).Trial, ofAdmin}},
	requests.ProgressQuery: {noSubject, nil, &query{(*views.View).Progress, ofAdmin}},
	names.Losses:           {noSubject, nil, &query{(*views.View).Losses, ofAdmin}},
	names.Invariant:        {noSubject, nil, &query{(*views.View).Invariant, ofAdmin}},
	names.TimeZones: {noSubject,
		&command{hasZoneRules, updateZones, ofAdmin, noteRelease, bySize, never},
		&query{(*views.View).TimeZones, operation("status")}},

	// Timers, outside calls and seeds.
	requests.FireCommand: {noSubject,
		&command{always, (*Machine).fire, ofAdmin, noNote, neverGrows, isFire}, nil},
	names.Timers: {"timers",
		&command{holdsTimers, runTimers, ofAdmin, noteTarget, bySize, never},
		&query{(*views.View).Timers, operation("state")}},
	requests.AnswerCommand: {noSubject,
		&command{hasOutbox, runAnswer, ofAdmin, noNote, neverGrows, never}, nil},
	requests.CallsCommand: {noSubject,
		&command{hasOutbox, runCalls, ofAdmin, noteTarget, neverGrows, never},
		&query{(*views.View).Calls, ofAdmin}},
	names.Seed: {noSubject, &command{fromLanguage8, runSeed, ofAdmin, noNote, bySize, isSeed}, nil},

	// Rows.
	names.Undo: {noSubject, &command{hasUndo, (*Machine).undo, ofAdmin, noteUndo, bySize, never}, nil},

	// Streams. They send Outdated and News for any one of their clients, and any user who may publish
	// gets the count of Receivers.
	names.Events:   {"events", nil, &query{(*views.View).Events, ofEvents}},
	names.Changes:  {"keys to watch", nil, &query{(*views.View).Changes, ofChanges}},
	names.Outdated: {noSubject, nil, &query{(*views.View).Outdated, ofAnyUser}},
	names.Mark:     {noSubject, nil, &query{(*views.View).Mark, ofMark}},
	names.News:     {noSubject, nil, &query{(*views.View).News, ofAnyUser}},
	names.Announce: {noSubject,
		&command{fromLanguage7, runAnnounce, ofTopic, noNote, bySize, never}, nil},
	names.Receivers:   {noSubject, nil, &query{(*views.View).Receivers, ofAnyUser}},
	names.Subscribers: {noSubject, nil, &query{(*views.View).Subscribers, operation("status")}},
	names.Subscribed:  {noSubject, nil, &query{(*views.View).Subscribed, operation("status")}},

	// Inspection.
	names.Describe:    {noSubject, nil, &query{(*views.View).Describe, ofAnyUser}},
	names.Routes:      {noSubject, nil, &query{(*views.View).Routes, ofAnyUser}},
	names.Script:      {"script", nil, &query{(*views.View).Script, operation("source")}},
	names.Files:       {"script", nil, &query{(*views.View).Files, operation("source")}},
	names.Collections: {"collections", nil, &query{(*views.View).Collections, operation("state")}},
	names.Rows:        {"collections", nil, &query{(*views.View).Rows, operation("state")}},
	names.Filter:      {noSubject, nil, &query{(*views.View).Filter, operation("state")}},
	names.Eval:        {noSubject, nil, &query{(*views.View).Eval, operation("state")}},
	names.Stats:       {noSubject, nil, &query{(*views.View).LeaveToNode, operation("status")}},
	names.Logs:        {noSubject, nil, &query{(*views.View).LeaveToNode, ofAdmin}},
	names.Attempts:    {noSubject, nil, &query{(*views.View).LeaveToNode, ofAdmin}},
}

func init() { registerSubjects() }

func registerSubjects() {
	for name, row := range reservedCalls {
		if row.subject != noSubject {
			calls.RegisterSubject(name, row.subject)
		}
	}
}

// The rules that enable commands. The outbox and held timers outlive a rollback.

func always(*Machine) bool { return true }

func fromLanguage7(m *Machine) bool { return m.state.Writer.Rules.Additions }

func fromLanguage8(m *Machine) bool { return m.state.Writer.Rules.Additions8 }

func hasOutbox(m *Machine) bool { return m.outside.HasOutbox() }

func holdsTimers(m *Machine) bool { return m.state.Effects.Holds() }

func hasNamedCommands(m *Machine) bool { return m.installed.Load().Language >= byname.CommandsFrom }

// The commands that a part of the Machine executes.

func runPrepare(m *Machine, _ *core.Entry, a *requests.Arguments) (core.Result, error) {
	return m.builder.Prepare(m.installed.Load(), a), nil
}

func runCancel(m *Machine, _ *core.Entry, a *requests.Arguments) (core.Result, error) {
	return m.builder.Cancel(a)
}

func runTimers(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error) {
	result, err := m.timers.Operate(e, a)
	if err != nil {
		return result, err
	}
	return result, m.reloadBroken(e.Index)
}

func runAnswer(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error) {
	return m.outside.Answer(e, a), m.reloadBroken(e.Index)
}

func runCalls(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error) {
	return m.outside.OperateCalls(e, a), m.reloadBroken(e.Index)
}

func runSeed(m *Machine, _ *core.Entry, a *requests.Arguments) (core.Result, error) {
	return reseed(m.state.Space, a), nil
}

func runAnnounce(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error) {
	result := m.announce(e, a)
	return result, m.reloadBroken(e.Index)
}
