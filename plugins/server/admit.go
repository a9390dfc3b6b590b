package server

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// admitter is a machine that refuses some commands before they are appended to the log. The result
// of Admit depends only on the command and on the running script.
type admitter interface {
	Admit(command []byte) *core.Failure
}

// earlierAdmitter is a machine that refuses commands which need more than core.FeatureLevel1.
type earlierAdmitter interface {
	AdmitBesideEarlier(command []byte) *core.Failure
}

// levelAdmitter is a machine that refuses commands which need more than a given feature level.
type levelAdmitter interface {
	AdmitAt(level core.FeatureLevel, command []byte) *core.Failure
}

// admit returns why the leader of a group at this feature level must keep a command out of the log,
// with or without a session, or nil.
func (p *parts) admit(
	r *replica, level core.FeatureLevel, kind core.RequestKind, data []byte,
) *core.Failure {
	if level < core.LevelKeys && kind == core.RequestKeyed {
		return &core.Failure{Code: session.CodeNoKeys, Message: "a command with a key is not possible " +
			"while the cluster may have nodes of earlier versions; run raft-client cluster upgrade"}
	}
	if kind == core.RequestChange && r == p.first { // other groups have no addresses
		return admitChange(data)
	}
	command, ok, f := commandIn(kind, data)
	if !ok {
		return f
	}
	if f = r.admitAnswer(command); f == nil {
		f = r.admitServices(p.ID, command)
	}
	if m, ok := r.made.(admitter); ok && f == nil {
		f = m.Admit(command)
	}
	if m, ok := r.made.(earlierAdmitter); ok && f == nil && level < core.LevelKeys {
		f = m.AdmitBesideEarlier(command)
	}
	if m, ok := r.made.(levelAdmitter); ok && f == nil {
		f = m.AdmitAt(level, command)
	}
	return f
}

// admitChange refuses a change of the membership that brings an invalid address.
func admitChange(data []byte) *core.Failure {
	change, _ := core.DecodeChange(data) // the engine refuses what cannot be decoded
	for _, step := range change.Steps {
		if step.Op != core.ChangeAdd && step.Op != core.ChangeAddress {
			continue
		}
		if err := step.Addr.Check(); err != nil {
			return &core.Failure{Code: "invalid",
				Message: fmt.Sprintf("the address of node %d, %.300q, %v", step.Node, step.Addr, err)}
		}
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
				Message: "a request must have a key if and only if it is a RequestKeyed"}
		}
		return command, err == nil, nil
	}
	return nil, false, nil
}

// admitFor implements engine.Config.AdmitFor: it checks the user, and then the request.
func (p *parts) admitFor(
	g core.GroupID, level core.FeatureLevel, kind core.RequestKind, data []byte,
) *core.Failure {
	r, state := p.first, p.first.access
	if g != core.DefaultGroup {
		if r = p.replicas.get(g); r.isOpen.Load() {
			state = r.access
		} else { // the node has opened the group, and the replica is not connected yet
			state = p.node.Access(g)
		}
	}
	if f := p.guard.AdmitFor(g, state(), r.made, level, kind, data); f != nil {
		return f
	}
	if kind == core.RequestChange && g == core.DefaultGroup {
		if f := admitRemoval(p.cluster.Directory(), data); f != nil {
			return f
		}
	}
	kind, data = p.guard.Unstamped(kind, data)
	return p.admit(r, level, kind, data)
}
