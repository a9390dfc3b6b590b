package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// admitter is a machine that refuses some commands before they are appended to the log. The result
// of Admit depends only on the command and on the running script.
type admitter interface {
	Admit(command []byte) *core.Failure
}

// earlierAdmitter is a machine that refuses commands which earlier versions cannot apply.
type earlierAdmitter interface {
	AdmitBesideEarlier(command []byte) *core.Failure
}

// admit returns why a leader must keep a command out of the log, with or without a session, or nil.
func (p *parts) admit(kind core.RequestKind, data []byte) *core.Failure {
	command, ok, f := commandIn(kind, data)
	if !ok {
		return f
	}
	return p.admitCommand(command)
}

// admitBesideEarlier is admit for a group that can have nodes of earlier versions.
func (p *parts) admitBesideEarlier(kind core.RequestKind, data []byte) *core.Failure {
	if kind == core.RequestKeyed {
		return &core.Failure{Code: session.CodeNoKeys, Message: "a command with a key is not possible " +
			"beside nodes of earlier versions, which the cluster can have until raft-client cluster " +
			"upgrade has run"}
	}
	command, ok, f := commandIn(kind, data)
	if !ok {
		return f
	}
	if f := p.admitCommand(command); f != nil {
		return f
	}
	if m, ok := p.made.(earlierAdmitter); ok {
		return m.AdmitBesideEarlier(command)
	}
	return nil
}

func (p *parts) admitCommand(command []byte) *core.Failure {
	if m, ok := p.made.(admitter); ok {
		return m.Admit(command)
	}
	return nil
}

// commandIn returns the machine's command in a request, and whether there is one. It refuses a key
// in a RequestSession, which leaders of earlier versions would append to the log.
func commandIn(kind core.RequestKind, data []byte) (command []byte, ok bool, f *core.Failure) {
	switch kind {
	case core.RequestCommand:
		return data, true, nil
	case core.RequestSession, core.RequestKeyed:
		h, command, err := session.Decode(data)
		if err == nil && (h.Op == session.OpKeyed) != (kind == core.RequestKeyed) {
			return nil, false, &core.Failure{Code: "invalid",
				Message: "a request has a key if, and only if, it is a RequestKeyed"}
		}
		return command, err == nil, nil
	}
	return nil, false, nil
}

// admitUser is admit, after the check of the user.
func (p *parts) admitUser(kind core.RequestKind, data []byte) *core.Failure {
	if f := p.guard.Admit(kind, data); f != nil {
		return f
	}
	return p.admit(p.guard.Unstamped(kind, data))
}

// admitUserBesideEarlier is admitBesideEarlier, after the check of the user.
func (p *parts) admitUserBesideEarlier(kind core.RequestKind, data []byte) *core.Failure {
	if f := p.guard.AdmitBesideEarlier(kind, data); f != nil {
		return f
	}
	return p.admitBesideEarlier(p.guard.Unstamped(kind, data))
}
