package guard

import (
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Admit returns why a leader must keep a request out of the log of its group, or nil. state and
// machine are those of that group. The node that forwarded the request may have an older policy.
func Admit(q *engine.Proposal, state *access.State, machine *session.Contract) *core.Failure {
	isStamped := q.Kind == core.RequestStamped
	switch p := state.Policy; {
	case q.Kind != core.RequestCommand && access.IsStamped(q.Data) != isStamped:
		return forged()
	case isStamped && isOther(q.Group):
		return admitToOther(p, q.Data)
	case isStamped:
		return admitToDefault(p, q.Level, q.Data)
	case !p.Enabled:
	case q.Kind.IsCommand():
		return admitAnonymous(machine, q.Data)
	case !isOther(q.Group): // in other groups, only nodes ask for a change or a transfer
		return admitOperation(p, q.Kind, q.Data)
	}
	return nil
}

// admitToDefault checks a stamped entry of the default group. It refuses a change of access that a
// node has made for another feature level; that node catches up and makes it again.
func admitToDefault(p *access.Policy, level core.FeatureLevel, data []byte) *core.Failure {
	s, content, _ := p.DecodeStamp(data)
	switch {
	case p.Enabled && s.Checked < p.Index && !p.Upholds(s.User, s.Checked):
		return access.Outdated()
	case s.Content == access.OfFloor || s.Born != 0:
		return misdirected()
	case s.Content != access.OfChange:
		return nil
	}
	var c access.Change
	if json.Unmarshal(content, &c) == nil && c.Level != level {
		return access.Outdated()
	}
	return nil
}

// admitToOther checks a stamped entry of a group other than the default one.
func admitToOther(p *access.Policy, data []byte) *core.Failure {
	s, _, _ := p.DecodeStamp(data)
	if s.Content != access.OfCommand && s.Content != access.OfSession &&
		s.Content != access.OfSizeLimit && (s.Content != access.OfFloor || s.User != access.NodeUser) {
		return misdirected()
	}
	return p.Refuses(s.User, s.Checked)
}

// admitOperation refuses a change or a transfer whose user may no longer ask for it.
func admitOperation(p *access.Policy, kind core.RequestKind, data []byte) *core.Failure {
	_, user, ok := decodeForwarded(kind, data)
	if !ok || access.IsBuiltIn(*user) { // the engine refuses what is malformed
		return nil
	}
	if u := p.User(*user); u == nil || !u.May(access.Operation(operations[kind].name)) {
		return access.Outdated()
	}
	return nil
}

func forged() *core.Failure {
	return &core.Failure{Code: access.CodeInvalid, Message: "only nodes may set the user of an entry"}
}

// admitAnonymous refuses a command without a stamp, unless it needs no user.
func admitAnonymous(machine *session.Contract, command []byte) *core.Failure {
	if m := machine.Public; m == nil || !m.IsPublic(command) {
		return access.Anonymous()
	}
	return nil
}

func misdirected() *core.Failure {
	return &core.Failure{Code: access.CodeInvalid, Message: "internal error: a node has sent this " +
		"machine an entry that is meant for another"}
}

// Unstamped returns a request as the client sent it. The kind is zero if it has no command.
func (g *Guard) Unstamped(kind core.RequestKind, data []byte) (core.RequestKind, []byte) {
	if kind != core.RequestStamped {
		return kind, data
	}
	s, content, _ := g.config.State().Policy.DecodeStamp(data)
	if s.Content == access.OfCommand {
		return core.RequestCommand, content
	}
	if s.Content != access.OfSession {
		return 0, nil
	}
	if _, _, ok := session.DecodeKey(content); ok {
		return core.RequestKeyed, content
	}
	return core.RequestSession, content
}

// decodeForwarded decodes an operation that the leader carries out, and returns its field User.
func decodeForwarded(kind core.RequestKind, data []byte) (operation any, user *string, ok bool) {
	switch kind {
	case core.RequestChange:
		c, err := core.DecodeChange(data)
		return &c, &c.User, err == nil
	case core.RequestTransfer:
		t, err := core.DecodeTransfer(data)
		return &t, &t.User, err == nil
	}
	return nil, nil, false
}

// withUser names the user in an operation that the leader carries out.
func withUser(kind core.RequestKind, data []byte, name string) []byte {
	operation, user, ok := decodeForwarded(kind, data)
	if !ok {
		return data
	}
	*user = name
	return access.Encode(operation)
}
