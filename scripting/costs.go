package scripting

import "github.com/tidelock-raft/tidelock/core/access"

// Below these, the steps and the bytes of a call cost less than its request does.
const (
	minReportedSteps = 8192
	minReportedBytes = 4096
)

// ReportCosts has f called for each call of a user that takes at least 8,192 steps, and for each
// command that has at least 4 KiB with its result. commandBytes is that size, or zero for a query.
// f is also called for the first command of each ApplyAs, so that it learns which users are active.
// For a route, user is the account of its visitor or webhook.
//
// f is called from several goroutines, before the call is answered, and must not block. ReportCosts
// is called before the machine is used.
func (m *Machine) ReportCosts(f func(user string, steps int64, commandBytes int)) {
	m.installed.Load().OnCost = f
}

// reportCommand reports the entry that was just applied for m.user.
func (m *Machine) reportCommand(bytes int, isFirst bool) {
	steps := max(m.spent.Steps, m.batches.TakeSteps())
	if steps < minReportedSteps && bytes < minReportedBytes && !isFirst {
		return
	}
	if f := m.installed.Load().OnCost; f != nil && m.user != "" {
		f(access.AccountOf(m.user, m.claims), steps, max(bytes, 1))
	}
}

// reportQuery reports the query that was just answered.
func (v *view) reportQuery() {
	steps := max(v.steps, v.batches.TakeSteps())
	v.steps = 0
	if steps < minReportedSteps {
		return
	}
	if f := v.installed.OnCost; f != nil && v.request.User != "" {
		f(access.AccountOf(v.request.User, v.request.Claims), steps, 0)
	}
}
