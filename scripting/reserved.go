package scripting

import (
	"bytes"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Calls whose names begin with @ are reserved for the machine: no script can declare such a name.
const reservedMark = '@'

// applyReserved executes a call with a reserved name. If no such command exists, the script refuses
// the call. An error stops this replica.
func (m *Machine) applyReserved(
	e *core.Entry, o *opened, name string, a *arguments,
) (core.Result, error) {
	if m.writer.Rules.Additions { // older logs may have these names as unknown commands
		switch name {
		case prepareCommand:
			return m.builder.prepare(m.installed.Load(), a), nil
		case waitCommand:
			return m.wait(e, a)
		case cancelCommand:
			return m.builder.cancel(a)
		case names.Announce:
			return m.observers.announce(e, a), nil
		}
	}
	if m.writer.Rules.Additions8 && name == names.Seed {
		return m.reseed(a), nil
	}
	if m.outside.outboxAt >= 0 { // likewise; the outbox outlives a rollback to version 6
		switch name {
		case answerCommand:
			return m.outside.answer(e, a), m.reloadBroken(e.Index)
		case callsCommand:
			return m.outside.operateCalls(e, a), m.reloadBroken(e.Index)
		}
	}
	if name == timersCommand && m.effects.Holds() { // likewise
		return m.operateTimers(e, a), m.reloadBroken(e.Index)
	}
	switch name {
	case installCommand:
		return m.install(e, a)
	case pushCommand:
		return m.push(e, a)
	case rollbackCommand:
		return m.rollback(e, a)
	case upgradeCommand:
		return m.upgrade(e, a)
	case batch.Name:
		return m.batch(e, a)
	case byname.Name:
		return m.named(e, a)
	case fireCommand:
		return m.fire(e, a)
	}
	return m.applyCall(e, o)
}

// query answers a reserved query. It may run concurrently with Apply.
type query func(v *view, a *arguments) core.Result

// queryOf returns the reserved query of this name, or nil.
func queryOf(name string) query {
	switch name {
	case scriptQuery:
		return (*view).script
	case rehearseQuery:
		return (*view).rehearse
	case callsQuery:
		return (*view).listCalls
	case trialQuery:
		return (*view).tryRows
	case progressQuery:
		return (*view).progress
	case batch.Name:
		return (*view).batch
	case eventsQuery:
		return (*view).history
	case changesQuery:
		return (*view).changes
	case collectionsQuery:
		return (*view).listCollections
	case rowsQuery:
		return (*view).listRows
	case filesQuery:
		return (*view).listFiles
	case pollQuery:
		return (*view).poll
	case timersQuery:
		return (*view).listTimers
	case names.Losses:
		return (*view).losses
	case followQuery:
		return (*view).follow
	case names.Route:
		return (*view).route
	case names.Routes:
		return (*view).listRoutes
	case names.Outdated:
		return (*view).outdated
	case describeQuery:
		return (*view).describe
	case names.Receivers:
		return (*view).receivers
	case names.Subscribers:
		return (*view).countSubscribers
	case names.Subscribed:
		return (*view).subscribed
	case names.Stats, names.Logs, names.Attempts:
		return (*view).leaveToNode
	}
	return nil
}

// reserved decodes a reserved call. The name begins after ten bytes at most, so most other calls
// are recognized without decoding.
func reserved(data []byte) (name string, a *arguments, ok bool) {
	if bytes.IndexByte(data[:min(len(data), 11)], reservedMark) < 0 {
		return "", nil, false
	}
	c, err := script.OpenCall(data)
	if err != nil {
		return "", nil, false
	}
	return reservedCall(&c)
}

func reservedCall(c *script.Call) (name string, a *arguments, ok bool) {
	if len(c.Name) == 0 || c.Name[0] != reservedMark {
		return "", nil, false
	}
	return string(c.Name), &arguments{c: *c, left: c.Arguments}, true
}

// arguments reads the arguments of a reserved call in order. Its end method returns the first
// error.
type arguments struct {
	c       script.Call
	left    int
	problem string
	links   *links // the libraries that the command lists; nil: none
}

// next reads an argument of a kind.
func (a *arguments) next(kind value.Kind) (t value.Token) {
	if a.left--; a.left < 0 && a.problem == "" {
		a.problem = "arguments are missing"
	}
	if a.problem != "" {
		return t
	}
	t, err := a.c.R.Next()
	switch {
	case err != nil:
		a.problem = err.Error()
	case t.Kind != kind:
		a.problem = fmt.Sprintf("got a %s, want a %s", t.Kind, kind)
	}
	return t
}

// text reads a string of at most so many bytes, and copies it.
func (a *arguments) text(most int) string {
	t := a.next(value.String)
	if a.problem == "" && len(t.Bytes) > most {
		a.problem = fmt.Sprintf("a string of %d bytes, at most %d are allowed", len(t.Bytes), most)
	}
	if a.problem != "" {
		return ""
	}
	return string(t.Bytes)
}

// whole reads an integer from 0 to 2^32-1.
func (a *arguments) whole() uint32 {
	t := a.next(value.Number)
	if n := uint32(max(0, min(t.Number, 1<<32-1))); a.problem == "" && float64(n) == t.Number {
		return n
	}
	if a.problem == "" {
		a.problem = "a number is not an integer from 0 on"
	}
	return 0
}

// end returns a failure if the arguments were wrong, or more than were read.
func (a *arguments) end() *core.Failure {
	if a.problem == "" && (a.left > 0 || a.c.R.More()) {
		a.problem = "there are more arguments than it takes"
	}
	if a.problem == "" {
		return nil
	}
	return script.Failed(BadArguments, script.Text(a.c.Name)+": "+a.problem).Failure
}
