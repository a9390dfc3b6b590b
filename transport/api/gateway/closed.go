package gateway

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// closedText is why a closed gateway serves no client.
const closedText = "access control is off, and other hosts reach this gateway, so it serves no " +
	"client; at a node, run tidelock user add NAME --role admin, and tidelock access enable"

// RequireLogin closes the gateway until a node has said that access control is on; see
// core.NodeStatus.NeedsLogin. It must be called before any client is served.
func (g *Gateway) RequireLogin() { g.needsLogin.Store(true) }

// isClosed reports whether the gateway refuses its clients.
func (g *Gateway) isClosed() bool {
	if g.host != nil {
		return g.host.isClosed()
	}
	return g.needsLogin.Load() && !g.view.Load().hasAccess
}

// closedRefusal returns an api.ErrCutOff if the gateway is closed, because another may serve.
func (g *Gateway) closedRefusal() error {
	switch {
	case !g.isClosed():
		return nil
	case len(g.hostView().ids) == 0:
		return fmt.Errorf("%w: %w", &core.NotLeaderError{}, api.CutOff("the gateway reaches no node"))
	}
	return fmt.Errorf("%w: %w", &core.NotLeaderError{}, api.CutOff(closedText))
}

// addClosed makes a closed gateway not ready.
func (g *Gateway) addClosed(s *core.NodeStatus) {
	if s.Closed = g.isClosed(); s.Closed && len(s.Groups) > 0 {
		group := s.Groups[0]
		group.UnreadyCause, group.Unready = core.UnreadyClosed, closedText
		s.Groups = []core.GroupStatus{group}
	}
}

// wouldClose returns the refusal of a request that turns off the access control which the gateway
// needs, or nil.
func (g *Gateway) wouldClose(r *core.Request) *core.Failure {
	if r.Kind != core.RequestAccess || !g.needsLogin.Load() {
		return nil
	}
	if q, _ := access.DecodeRequest(r.Data); q.Change == nil || q.Change.Op != access.Disable {
		return nil
	}
	return &core.Failure{Code: access.CodeInvalid, Message: "other hosts reach this gateway, so " +
		"without access control it would serve no client; to let any host read and change all data, " +
		"first restart it with --insecure"}
}
