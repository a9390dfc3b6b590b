package scripting

import (
	"bytes"
	"cmp"
	"crypto/sha256"
)

// noRows is the cursor of a trial in a map that no script has.
const noRows = "@"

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
	name, a, _ := reserved(command)
	src, language := Source{}, uint32(NewestLanguage)
	switch name {
	case pushCommand:
		src, language = readTarget(a)
		from = a.hash()
	case prepareCommand:
		src, from = a.file(), a.hash()
		language = cmp.Or(readPreparedLanguage(a), language)
	case rollbackCommand:
		from = a.hash()
	default:
		return nil, from
	}
	if a.IsValid() && (len(src.Text) == 0 || bytes.Contains(src.Text, []byte("webhook"))) {
		query, _ = EncodeTrial(src, language, noRows) // the command had the same strings
	}
	return query, from
}
