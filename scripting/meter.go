package scripting

import (
	"errors"
	"math/bits"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Spent returns the steps and the bytes of memory that the last command, or query outside a View,
// used.
func (m *Machine) Spent() (steps, bytes int64) { return m.spent.Steps, m.spent.Bytes }

const (
	// MaxMetered is the number of commands that a Meter counts by name.
	MaxMetered = 100
	// OtherCommands is the name for all further commands, and for those that the script lacks.
	OtherCommands = "@other"
)

// Meter counts what the commands of a script use, including those that timers call. It is not part
// of the state.
type Meter struct {
	last    *metered   // the previous command; nil: none
	changed []*metered // changed since publish

	mu     sync.Mutex // guards limits, metered.published, and changes of byName
	byName map[string]*metered
	limits script.Usage
}

// metered has the counts of a command. They are published once for each call of Apply, so that
// commands need no lock.
type metered struct{ current, published CommandUsage }

// CommandUsage is what all calls of a command have used.
type CommandUsage struct {
	Name            string
	Calls, Failures uint64
	Steps, Bytes    Histogram
}

// Histogram counts values. Counts[i] is the number of values up to Bound(i) that no earlier element
// counts.
type Histogram struct {
	Counts   [13]uint64
	Sum, Max uint64
}

// Bound returns 64 * 4^i.
func (*Histogram) Bound(i int) uint64 { return 64 << (2 * i) }

func (h *Histogram) add(v int64) {
	h.Sum, h.Max = h.Sum+uint64(v), max(h.Max, uint64(v))
	if i := (bits.Len64(uint64(max(v, 1)-1)/64) + 1) / 2; i < len(h.Counts) {
		h.Counts[i]++
	}
}

// Meter makes the machine count what its commands use. It must not be called during Apply.
func (m *Machine) Meter() *Meter {
	if m.meter == nil {
		m.meter = &Meter{byName: map[string]*metered{}, limits: m.state.Writer.Limits()}
	}
	return m.meter
}

// Commands returns the usage of the commands that were called, in no order. It may be called from
// any goroutine, as Limits may.
func (m *Meter) Commands() (all []CommandUsage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.byName {
		all = append(all, c.published)
	}
	return all
}

// Limits returns the steps and the bytes of memory that a command may use.
func (m *Meter) Limits() (steps, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.limits.Steps, m.limits.Bytes
}

// add counts a call. It does not keep name.
func (m *Meter) add(s *script.Script, name string, used script.Usage, failed bool) {
	if m.last == nil || m.last.current.Name != name {
		m.last = m.find(s, name)
	}
	u := &m.last.current
	if u.Calls == m.last.published.Calls {
		m.changed = append(m.changed, m.last)
	}
	u.Calls++
	if failed {
		u.Failures++
	}
	u.Steps.add(used.Steps)
	u.Bytes.add(used.Bytes)
}

func (m *Meter) find(s *script.Script, name string) *metered {
	if c := m.byName[name]; c != nil {
		return c
	}
	_, ok := s.Commands[name]
	if ok = ok || s.HasRoute(name); name != OtherCommands && (!ok || len(m.byName) >= MaxMetered) {
		return m.find(s, OtherCommands)
	}
	unused := CommandUsage{Name: strings.Clone(name)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byName[unused.Name] = &metered{unused, unused}
	return m.byName[name]
}

func (m *Meter) publish(limits script.Usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.changed {
		c.published = c.current
	}
	m.changed, m.limits = m.changed[:0], limits
}

// minReportedBytes is the size below which a command costs less than its request does.
const minReportedBytes = 4096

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
	if steps < requests.MinReportedSteps && bytes < minReportedBytes && !isFirst {
		return
	}
	if f := m.installed.Load().OnCost; f != nil && m.user != "" {
		f(access.AccountOf(m.user, m.claims), steps, max(bytes, 1))
	}
}

// Profile makes Apply, Query and Invariant count in p, until the script is replaced or a snapshot
// is restored. Results and prices do not change. It needs a script in a later version of the
// language than OldestLanguage.
func (m *Machine) Profile(p *lua.Profile) error {
	i := m.installed.Load()
	if i.Language == OldestLanguage {
		return errors.New("scripting: this version of the language has no profiles")
	}
	writer, err := i.LoadProfiled(p)
	if err == nil {
		m.state.Writer = writer
	}
	return err
}
