package replicas

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Admit returns why the leader of a group at this feature level must keep a command out of the log,
// with or without a session, or nil.
func (r *Replica) Admit(level core.FeatureLevel, kind core.RequestKind, data []byte) *core.Failure {
	if kind == core.RequestChange && r.id == core.DefaultGroup { // other groups have no addresses
		return admitChange(data)
	}
	command, ok, f := commandIn(kind, data)
	if !ok {
		return f
	}
	if f = r.admitAnswer(command); f == nil {
		f = r.admitServices(command)
	}
	c := r.Contract()
	if m := c.Admitter; m != nil && f == nil {
		f = m.Admit(command)
	}
	if m := c.LevelAdmitter; m != nil && f == nil {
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

// CommandIn returns the machine's command in a request that Admit has admitted, and whether it is a
// command. The opening and the end of a session have an empty one.
func CommandIn(kind core.RequestKind, data []byte) (command []byte, ok bool) {
	command, ok, _ = commandIn(kind, data)
	return command, ok
}

// commandIn returns the machine's command in a request, and whether there is one. It refuses a key
// in a RequestSession.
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

// admitAnswer refuses an answer of a service that this node has not received itself. It is a part
// of the leader's check, which every command passes, whatever its API.
func (r *Replica) admitAnswer(command []byte) *core.Failure {
	if r.calls == nil || !scripting.IsAnswer(command) || r.calls.Owns(command) {
		return nil
	}
	return &core.Failure{Code: scripting.UnknownCommand,
		Message: "only a node may propose the answer of a service"}
}

// admitServices refuses a push or a rollback to a script with a service that this node could not
// call. It does not know the configuration of the other members; tidelock asks them.
func (r *Replica) admitServices(command []byte) *core.Failure {
	if r.calls == nil {
		return nil
	}
	if name := r.calls.Lacks(command); name != "" {
		return LacksService(r.node, name, r.calls.Excludes(name))
	}
	return nil
}

// LacksService returns the refusal of a script that calls a service which a node does not have,
// or has only for other machines.
func LacksService(node core.NodeID, name string, isExcluded bool) *core.Failure {
	if isExcluded {
		return answer.Refusal(scripting.Refused, "the script calls the service %s, and machines in "+
			"[service.%[1]s] of node %d does not list this machine", name, node)
	}
	return answer.Refusal(scripting.Refused,
		"the script calls the service %s, and the configuration of "+
			"node %d has no [service.%[1]s]", name, node)
}
