package server

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/internal/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Service describes an outside service that the script may call; see docs/services.md. Only URL is
// required. Its other fields are Method, Encoding, HeadersFile, SecretFile, CAFile and Timeout.
type Service = outbox.Config

// openServices checks the services and reads their files.
func (c Config) openServices() (map[string]*outbox.Service, error) {
	all := map[string]*outbox.Service{}
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		s, err := outbox.NewService(c.Services[name])
		if err != nil {
			return nil, mismatch("Services", "service %s: %w", name, err)
		}
		all[name] = s
	}
	return all, nil
}

// watchOutbox prepares the sending of calls, if the machine is a Lua machine.
func (p *parts) watchOutbox(g core.GroupID, m core.StateMachine) error {
	machine, ok := m.(*scripting.Machine)
	if !ok {
		return nil
	}
	services, err := p.openServices()
	p.calls = outbox.NewRunner(g, machine, services)
	return err
}

// sendCalls sends the calls of the script until stop is called.
func (p *parts) sendCalls(n, trusted core.Service) (stop func()) {
	if p.calls == nil {
		return func() {}
	}
	return p.calls.Start(trusted, p.clock(), func() (core.GroupStatus, core.History) {
		g, _ := n.Status().Group(core.DefaultGroup)
		return g, p.records.history()
	})
}

// admitAnswer refuses an answer of a service that this node has not received itself. It is a part
// of the leader's check, which every command passes, whatever its API.
func (p *parts) admitAnswer(command []byte) *core.Failure {
	if p.calls == nil || !scripting.IsAnswer(command) || p.calls.Owns(command) {
		return nil
	}
	return &core.Failure{Code: scripting.UnknownCommand,
		Message: "only a node may propose the answer of a service"}
}

// admitServices refuses a push or a rollback to a script with a service that this node could not
// call. Of the other members, it knows no configuration; raft-client asks them.
func (p *parts) admitServices(command []byte) *core.Failure {
	if p.calls == nil {
		return nil
	}
	if name := p.calls.Lacks(command); name != "" {
		return &core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the script calls the "+
			"service %s, and the configuration of node %d has no [service.%[1]s]", name, p.ID)}
	}
	return nil
}
