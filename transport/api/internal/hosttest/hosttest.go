// Package hosttest has a core.Host without a cluster, for the tests of APIs. Each of its machines
// is an apitest.Node.
package hosttest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
)

// Host is a core.Host and a core.Guard. Its default machine is kv.
type Host struct {
	*machine
	t *testing.T

	// Token, if set before the first request, is the only valid credential.
	Token string

	mu       sync.Mutex
	machines map[string]*machine
	created  core.HistoryID
	fault    error
}

// New returns a host that lives as long as a test.
func New(t *testing.T) *Host {
	h := &Host{t: t, machines: map[string]*machine{}}
	h.machine = h.newMachine(scripting.Default())
	return h
}

// Create adds a machine, which replaces one of that name.
func (h *Host) Create(name string, src scripting.Source) {
	h.replace(name, h.newMachine(src))
}

// Drop removes a machine.
func (h *Host) Drop(name string) { h.replace(name, nil) }

// Doubt makes OnMachine fail with an error from now on; nil: no longer.
func (h *Host) Doubt(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fault = err
}

// OnMachine implements core.Host.
func (h *Host) OnMachine(_ context.Context, name string) (core.MachineService, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch m := h.machines[name]; {
	case h.fault != nil:
		return nil, h.fault
	case m != nil:
		return m, nil
	}
	return nil, core.ErrNoMachine
}

func (h *Host) replace(name string, next *machine) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.machines[name]; old != nil {
		close(old.dropped)
	}
	h.machines[name] = next
}

func (h *Host) newMachine(src scripting.Source) *machine {
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = m.Close() })
	h.mu.Lock()
	defer h.mu.Unlock()
	h.created++
	sessions := session.Wrap(m)
	sessions.RememberClosed(clock{})
	sessions.SetLevel(core.ServedLevel)
	return &machine{
		Node: apitest.NewNode(sessions), host: h, history: core.History{ID: h.created},
		dropped: make(chan struct{}),
	}
}

// clock is a core.Clock that follows the virtual time of a test.
type clock struct{}

// Now implements core.Clock.
func (c clock) Now() core.Instant { return core.Instant(c.Wall()) }

// Wall implements core.Clock.
func (clock) Wall() int64 { return time.Now().UnixNano() }

// machine is a core.MachineService. Queries that wait when it is dropped get no answer, so only
// Dropped can end a stream.
type machine struct {
	*apitest.Node
	host    *Host
	history core.History
	dropped chan struct{}
}

// Submit implements core.Service.
func (m *machine) Submit(requests []core.Request) {
	for _, r := range requests {
		if r.Kind == core.RequestSession {
			r.Kind = core.RequestKeyed // which apitest applies as an entry of a session
		}
		if f := m.refusal(r.Credentials); f != nil {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: f}})
		} else {
			m.Node.Submit([]core.Request{r})
		}
	}
}

// Status implements core.Service.
func (m *machine) Status() core.NodeStatus {
	s := m.Node.Status()
	s.History, s.Groups[0].FeatureLevel = &m.history, core.ServedLevel
	return s
}

// Authorize implements core.Guard.
func (m *machine) Authorize(ctx context.Context, _ core.Action) error {
	if f := m.refusal(core.CredentialsOf(ctx)); f != nil {
		return f
	}
	return nil
}

// StatusFor implements core.Guard.
func (m *machine) StatusFor(ctx context.Context) (core.NodeStatus, error) {
	return m.Status(), m.Authorize(ctx, core.Action{})
}

// History implements core.MachineService.
func (m *machine) History() core.History { return m.history }

// Dropped implements core.MachineService.
func (m *machine) Dropped() <-chan struct{} { return m.dropped }

func (m *machine) refusal(from *core.Credentials) *core.Failure {
	if m.host.Token == "" || from != nil && from.Token == m.host.Token {
		return nil
	}
	return access.Anonymous()
}
