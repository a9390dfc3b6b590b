package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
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
// users have shares of the timers and of the outbox; see also core.LevelBounds and
// core.LevelAccounts. It is not in a snapshot; nodes call it.
func (m *Machine) SetLevel(level core.FeatureLevel) {
	m.level = level
	m.active.SetLevel(level)
	if m.outside.PublishWaiting() {
		m.timers.changed()
	}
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
