package scripting

import (
	"bytes"
	"cmp"
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/views"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Only a whole command or query can be @route. Within a batch, @wait, @follow or a timer, it is a
// name that the script lacks.

// route executes the command @route.
func (m *Machine) route(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	routed, f := m.state.Writer.OpenRoute(script.Command, a.Call())
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	user := m.user
	m.user, m.wrapped = "", opened{Call: *a.Call(), data: e.Data, route: routed}
	m.state.Effects.ChargeRoute(access.AccountOf("", m.claims))
	result := m.execute(e, &m.wrapped, 0)
	m.state.Effects.EndCharge()
	m.user, m.wrapped = user, opened{}
	return result, nil
}

// HasRoutes reports whether the running script has routes. It may be called from any goroutine.
func (m *Machine) HasRoutes() bool {
	i := m.installed.Load()
	return i != nil && i.Routes != nil && len(i.Routes.All()) > 0
}

// HasPublicCommands reports whether a route of the script that m runs is a command without a
// webhook. It may be called from any goroutine.
func (m *Machine) HasPublicCommands() bool {
	if i := m.installed.Load(); i != nil && i.Routes != nil {
		for _, r := range i.Routes.All() {
			if !r.IsQuery() && r.Webhook == "" {
				return true
			}
		}
	}
	return false
}

// Webhooks returns the webhooks that the routes of the running script name, in ascending order. It
// may be called from any goroutine.
func (m *Machine) Webhooks() []string { return m.installed.Load().Webhooks() }

// TrialOfWebhooks returns a query of EncodeTrial that tries no rows, if a command is a push, a
// rollback or their preparation, and its script may have webhooks. It also returns the hash of the
// script that the command replaces; zero stands for any. For other commands, query is nil.
func TrialOfWebhooks(command []byte) (query []byte, from [sha256.Size]byte) {
	name, a, _ := requests.OpenReserved(command)
	src, language := Source{}, uint32(NewestLanguage)
	switch name {
	case names.Push:
		src, language = requests.ReadTarget(a)
		from = a.Hash()
	case names.Prepare:
		src, from = a.File(), a.Hash()
		language = cmp.Or(requests.ReadPreparedLanguage(a), language)
	case names.Rollback:
		from = a.Hash()
	default:
		return nil, from
	}
	mayHaveWebhooks := len(src.Text) == 0 || bytes.Contains(src.Text, []byte("webhook"))
	if a.IsValid() && mayHaveWebhooks {
		query, _ = EncodeTrial(src, language, views.NoRows) // the command had the same strings
	}
	return query, from
}
