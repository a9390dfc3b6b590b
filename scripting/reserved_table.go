package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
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
	run      func(m *Machine, e *core.Entry, a *arguments) (core.Result, error)
	action   action
	note     func(name string, a *arguments) string // for the audit trail; empty: none
	growth   growthRule
	isPublic func(command []byte) bool // it needs no user
}

// query describes a reserved query. Queries are not replicated, so they need no rule that enables
// them.
type query struct {
	answer handler // may run concurrently with Apply
	action action
}

// action returns what a user must be allowed to do for a reserved call.
type action func(a *arguments, isQuery bool) core.Action

// reservedCalls has a row for each reserved call.
var reservedCalls = map[string]reservedRow{
	// Wrappers.
	byname.Name: {noSubject,
		&command{hasNamedCommands, (*Machine).named, ofFunction, noNote, byFunctions, never},
		&query{(*view).named, ofFunction}},
	batch.Name: {"batches", // the action is needed besides those of PartsOf
		&command{always, (*Machine).batch, operation(access.Session), noNote, byFunctions, never},
		&query{(*view).batch, ofAnyUser}},
	waitCommand: {noSubject,
		&command{fromLanguage7, (*Machine).wait, ofWaiting, noNote, byFunctions, never}, nil},
	pollQuery:   {"commands that wait", nil, &query{(*view).poll, ofWaiting}},
	followQuery: {noSubject, nil, &query{(*view).follow, ofFunction}},
	names.Route: {noSubject,
		&command{fromLanguage8, (*Machine).route, ofAdmin, noNote, byFunctions, names.IsRoute},
		&query{(*view).route, ofAdmin}},

	// The life cycle of scripts.
	installCommand: {"script",
		&command{always, (*Machine).install, ofAdmin, noteSource, neverGrows, never}, nil},
	pushCommand: {"script",
		&command{always, (*Machine).push, ofAdmin, noteSource, neverGrows, never}, nil},
	rollbackCommand: {"script",
		&command{always, (*Machine).rollback, ofAdmin, noteRollback, neverGrows, never}, nil},
	upgradeCommand: {"script",
		&command{always, (*Machine).upgrade, ofAdmin, noteVerb, neverGrows, never}, nil},
	prepareCommand: {noSubject,
		&command{fromLanguage7, runPrepare, ofAdmin, noteVerb, bySize, never}, nil},
	cancelCommand: {noSubject,
		&command{fromLanguage7, runCancel, ofAdmin, noteVerb, neverGrows, never}, nil},
	rehearseQuery:   {"script", nil, &query{(*view).rehearse, ofAdmin}},
	trialQuery:      {noSubject, nil, &query{(*view).tryRows, ofAdmin}},
	progressQuery:   {noSubject, nil, &query{(*view).progress, ofAdmin}},
	names.Losses:    {noSubject, nil, &query{(*view).losses, ofAdmin}},
	names.Invariant: {noSubject, nil, &query{(*view).checkInvariant, ofAdmin}},
	names.TimeZones: {noSubject,
		&command{hasZoneRules, updateZones, ofAdmin, noteRelease, bySize, never},
		&query{(*view).timeZones, operation("status")}},

	// Timers, outside calls and seeds.
	fireCommand: {noSubject,
		&command{always, (*Machine).fire, ofAdmin, noNote, neverGrows, isFire}, nil},
	timersCommand: {"timers",
		&command{holdsTimers, runTimers, ofAdmin, noteTarget, bySize, never},
		&query{(*view).listTimers, operation("state")}},
	answerCommand: {noSubject,
		&command{hasOutbox, runAnswer, ofAdmin, noNote, neverGrows, never}, nil},
	callsCommand: {noSubject,
		&command{hasOutbox, runCalls, ofAdmin, noteTarget, neverGrows, never},
		&query{(*view).listCalls, ofAdmin}},
	names.Seed: {noSubject, &command{fromLanguage8, runSeed, ofAdmin, noNote, bySize, isSeed}, nil},

	// Rows.
	names.Undo: {noSubject, &command{hasUndo, (*Machine).undo, ofAdmin, noteUndo, bySize, never}, nil},

	// Streams. They send Outdated for any one of their clients, and any user who may publish gets the
	// count of Receivers.
	eventsQuery:    {"events", nil, &query{(*view).history, ofEvents}},
	changesQuery:   {"keys to watch", nil, &query{(*view).changes, ofChanges}},
	names.Outdated: {noSubject, nil, &query{(*view).outdated, ofAnyUser}},
	names.Announce: {noSubject,
		&command{fromLanguage7, runAnnounce, ofTopic, noNote, bySize, never}, nil},
	names.Receivers:   {noSubject, nil, &query{(*view).receivers, ofAnyUser}},
	names.Subscribers: {noSubject, nil, &query{(*view).countSubscribers, operation("status")}},
	names.Subscribed:  {noSubject, nil, &query{(*view).subscribed, operation("status")}},

	// Inspection.
	describeQuery:    {noSubject, nil, &query{(*view).describe, ofAnyUser}},
	names.Routes:     {noSubject, nil, &query{(*view).listRoutes, ofAnyUser}},
	scriptQuery:      {"script", nil, &query{(*view).script, operation("source")}},
	filesQuery:       {"script", nil, &query{(*view).listFiles, operation("source")}},
	collectionsQuery: {"collections", nil, &query{(*view).listCollections, operation("state")}},
	rowsQuery:        {"collections", nil, &query{(*view).listRows, operation("state")}},
	names.Filter:     {noSubject, nil, &query{(*view).filterRows, operation("state")}},
	names.Eval:       {noSubject, nil, &query{(*view).eval, operation("state")}},
	names.Stats:      {noSubject, nil, &query{(*view).leaveToNode, operation("status")}},
	names.Logs:       {noSubject, nil, &query{(*view).leaveToNode, ofAdmin}},
	names.Attempts:   {noSubject, nil, &query{(*view).leaveToNode, ofAdmin}},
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

func always(*Machine) bool          { return true }
func fromLanguage7(m *Machine) bool { return m.writer.Rules.Additions }
func fromLanguage8(m *Machine) bool { return m.writer.Rules.Additions8 }
func hasOutbox(m *Machine) bool     { return m.outside.HasOutbox() }
func holdsTimers(m *Machine) bool   { return m.effects.Holds() }

func hasNamedCommands(m *Machine) bool { return m.installed.Load().Language >= byname.CommandsFrom }

// The commands that a part of the Machine executes.

func runPrepare(m *Machine, _ *core.Entry, a *arguments) (core.Result, error) {
	return m.builder.prepare(m.installed.Load(), a), nil
}

func runCancel(m *Machine, _ *core.Entry, a *arguments) (core.Result, error) {
	return m.builder.cancel(a)
}

func runTimers(m *Machine, e *core.Entry, a *arguments) (core.Result, error) {
	result, err := m.timers.operate(e, a)
	if err != nil {
		return result, err
	}
	return result, m.reloadBroken(e.Index)
}

func runAnswer(m *Machine, e *core.Entry, a *arguments) (core.Result, error) {
	return m.outside.answer(e, a), m.reloadBroken(e.Index)
}

func runCalls(m *Machine, e *core.Entry, a *arguments) (core.Result, error) {
	return m.outside.operateCalls(e, a), m.reloadBroken(e.Index)
}

func runSeed(m *Machine, _ *core.Entry, a *arguments) (core.Result, error) {
	return reseed(m.space, a), nil
}

func runAnnounce(m *Machine, e *core.Entry, a *arguments) (core.Result, error) {
	return m.announce(e, a), nil
}
