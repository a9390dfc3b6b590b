package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var _ core.ClaimsApplier = (*Machine)(nil)

// ApplyAs is Apply with a result of ctx.user() for each command; see core.UserApplier.
func (m *Machine) ApplyAs(
	dst []core.Result, entries []core.Entry, users []string,
) ([]core.Result, error) {
	return m.ApplyWithClaims(dst, entries, users, nil)
}

// ApplyWithClaims is ApplyAs with a result of ctx.claims() for each command, unless claims is nil;
// see core.ClaimsApplier.
func (m *Machine) ApplyWithClaims(
	dst []core.Result, entries []core.Entry, users, claims []string,
) ([]core.Result, error) {
	m.users, m.allClaims = users, claims
	defer func() { m.users, m.allClaims, m.user, m.claims = nil, nil, "", "" }()
	return m.Apply(dst, entries)
}

// SetLevel sets the feature level of the group for the following entries. From core.LevelShares on,
// users have shares of the timers and of the outbox. It is not in a snapshot; nodes call it.
func (m *Machine) SetLevel(level core.FeatureLevel) {
	m.effects.UseShares(level >= core.LevelShares)
}

// QueryAs is Query with a result of ctx.user().
func (m *Machine) QueryAs(request []byte, user string) core.Result {
	return m.QueryWithClaims(request, user, "")
}

// QueryWithClaims is QueryAs with a result of ctx.claims(), a JSON object; empty is nil.
func (m *Machine) QueryWithClaims(request []byte, user, claims string) core.Result {
	m.user, m.claims = user, claims
	defer func() { m.user, m.claims = "", "" }()
	return m.Query(request)
}

// caller returns who makes the current call. Timers and answers have no user, and so no claims.
func (m *Machine) caller() script.Caller {
	if m.user == "" {
		return script.Caller{}
	}
	return script.Caller{User: m.user, Claims: m.claims}
}

func callerOf(r *core.Request) script.Caller {
	return script.Caller{User: r.User, Claims: r.Claims}
}

// IsPublic reports whether a command needs no user: nodes fire timers, propose seeds and pass on
// the requests of routes by themselves.
func (m *Machine) IsPublic(command []byte) bool {
	return bytes.Equal(command, Fire()) || isSeed(command) || names.IsRoute(command)
}

// ActionOf returns what a user must be allowed to do for a command or a query, and a note if it
// belongs in the audit trail. The name of the action shares the memory of data. ActionOf may be
// called from any goroutine.
func (m *Machine) ActionOf(data []byte, isQuery bool) (a core.Action, note string) {
	c, _ := script.OpenCall(data) // a call that cannot be read is refused when it is run
	name, args, isReserved := reservedCall(&c)
	switch {
	case name == batch.Name && isQuery: // and PartsOf
		return access.Operation(access.Describe), ""
	case name == batch.Name:
		return access.Operation(access.Session), ""
	case name == pollQuery && isQuery, name == waitCommand && !isQuery: // they run no reserved call
		return core.Action{Kind: access.Command, Name: functionOf(args.next(value.String).Bytes)}, ""
	case name == byname.Name && isQuery:
		return core.Action{Kind: access.Query, Name: functionOf(data)}, ""
	case name == byname.Name:
		return core.Action{Kind: access.Command, Name: functionOf(data)}, ""
	case name == names.Announce && !isQuery:
		return core.Action{Kind: access.Topic, Name: script.Text(args.next(value.String).Bytes)}, ""
	case isReserved && isQuery:
		return reservedAction(name, args), ""
	case isReserved:
		return access.Operation("script"), noteOf(name, args)
	case isQuery:
		return core.Action{Kind: access.Query, Name: script.Text(c.Name)}, ""
	}
	return core.Action{Kind: access.Command, Name: script.Text(c.Name)}, ""
}

// PartsOf returns the actions of the calls in a batch, which a user needs in addition to that of
// ActionOf. For other requests it returns nil. It may be called from any goroutine.
func (m *Machine) PartsOf(data []byte) (parts []core.Action) {
	kinds := [...]string{script.Command: access.Command, script.Query: access.Query}
	for kind, call := range callsIn(data) {
		c, _ := script.OpenCallOf(call, batch.MaxArguments) // a batch runs no reserved call
		parts = append(parts, core.Action{Kind: kinds[kind], Name: script.Text(c.Name)})
	}
	return parts
}

// reservedAction returns the action of a reserved query. All others than these are for admins.
func reservedAction(name string, a *arguments) core.Action {
	switch name {
	case describeQuery, names.Receivers: // any user who may publish gets the count
		return access.Operation(access.Describe)
	case names.Routes:
		return access.Operation(access.Describe)
	case names.Outdated: // streams send it for any one of their clients
		return access.Operation(access.Describe)
	case names.Subscribers, names.Subscribed, names.Stats:
		return access.Operation("status")
	case followQuery: // it runs no reserved query
		return core.Action{Kind: access.Query, Name: functionOf(a.next(value.String).Bytes)}
	case collectionsQuery, rowsQuery, timersQuery:
		return access.Operation("state")
	case scriptQuery, filesQuery:
		return access.Operation("source")
	case eventsQuery, changesQuery:
		var q listing
		_ = q.read(&a.c) // the query fails with the same error
		if name == changesQuery {
			return core.Action{Kind: access.Keys, Name: q.topic}
		}
		if q.topic == "" && q.limit == 0 { // streams wait for the next entry by this query
			return access.Operation(access.Describe)
		}
		return core.Action{Kind: access.Topic, Name: q.topic}
	}
	return access.Operation("script")
}

// noteOf describes a reserved command that changes the script, or is a plan.
func noteOf(name string, a *arguments) string {
	verb := "script " + name[1:]
	if _, ok := openPlan(name, *a); ok {
		verb += " --plan"
	}
	switch name {
	case installCommand, pushCommand:
		src, _ := a.source()
		hash := sha256.Sum256(src.Text)
		return fmt.Sprintf("%s %s sha256:%x", verb, src.Name, hash[:6])
	case rollbackCommand:
		if a.left > 1 {
			verb += " --skip-function"
		}
		return verb
	case callsCommand, timersCommand:
		return fmt.Sprintf("%s %s %s", name[1:], a.text(state.MaxName), a.text(maxCallID))
	case upgradeCommand, prepareCommand, cancelCommand:
		return verb
	}
	return ""
}
