package guard

import (
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Admit returns why a leader must keep a request out of the log, or nil. The node that has
// forwarded it may have an older policy.
func (g *Guard) Admit(kind core.RequestKind, data []byte) *core.Failure {
	p := g.config.State().Policy
	switch {
	case kind != core.RequestCommand && access.IsStamped(data) != (kind == core.RequestStamped):
		return &core.Failure{Code: access.CodeInvalid, Message: "only nodes name the user of an entry"}
	case !p.Enabled:
	case kind == core.RequestStamped:
		if s, _, _ := p.DecodeStamp(data); s.Checked < p.Index && !p.Upholds(s.User, s.Checked) {
			return access.Outdated()
		}
	case kind.IsCommand():
		if m, ok := g.config.Machine.(session.Public); !ok || !m.IsPublic(data) {
			return access.Anonymous()
		}
	case kind == core.RequestChange, kind == core.RequestTransfer:
		_, user, ok := decodeForwarded(kind, data)
		if !ok || access.IsBuiltIn(*user) { // the engine refuses what is malformed
			return nil
		}
		if u := p.User(*user); u == nil || !u.May(access.Operation(operations[kind])) {
			return access.Outdated()
		}
	}
	return nil
}

// AdmitBesideEarlier is Admit for a group that can have nodes of earlier versions. A group with
// users has none, even if a restore or a recovery has made its votes belong to nodes again.
func (g *Guard) AdmitBesideEarlier(kind core.RequestKind, data []byte) *core.Failure {
	if kind == core.RequestStamped && g.policy().Index == 0 {
		return access.NotUpgraded()
	}
	return g.Admit(kind, data)
}

// AdmitAt is Admit or AdmitBesideEarlier, by the feature level of the group. It also refuses a
// change of access that a node has made for another level; that node catches up and makes it again.
func (g *Guard) AdmitAt(level core.FeatureLevel, kind core.RequestKind, data []byte) *core.Failure {
	admit := g.Admit
	if level == core.FeatureLevel1 {
		admit = g.AdmitBesideEarlier
	}
	if f := admit(kind, data); f != nil || kind != core.RequestStamped {
		return f
	}
	s, content, _ := g.config.State().Policy.DecodeStamp(data)
	if s.Claims != "" && level < core.FeatureLevel3 {
		return &core.Failure{Code: access.CodeNotUpgraded, Message: endUsersNeedUpgrade}
	}
	if s.Content != access.OfChange {
		return nil
	}
	var c access.Change
	if json.Unmarshal(content, &c) == nil && c.Level != levelOfChanges(level) {
		return access.Outdated()
	}
	return nil
}

// levelOfChanges returns access.Change.Level for a group at a feature level.
func levelOfChanges(level core.FeatureLevel) core.FeatureLevel {
	if level < core.FeatureLevel3 {
		return 0
	}
	return level
}

// Unstamped returns a request as the client has sent it. The kind is zero if it has no command.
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
	if _, _, ok := core.DecodeCommandKey(content); ok {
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

// userIn returns the user that an operation names, if it does.
func userIn(kind core.RequestKind, data []byte) string {
	if _, user, ok := decodeForwarded(kind, data); ok {
		return *user
	}
	return ""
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
