package gateway

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// closedText is why a closed gateway serves no client.
const closedText = "access control is off, and other hosts reach this gateway, so it serves no " +
	"client; at a node, run tidelock user add NAME --role admin, and tidelock access enable"

// markPeriod is the time between two requests with access.GatewayMark.
const markPeriod = time.Second

// accessState is what a gateway knows of access control.
type accessState uint8

const (
	accessUnknown accessState = iota
	accessOn
	accessOff
)

// after returns the state after the answer of a node. A node that is not up to date, such as one
// that loads its data, changes nothing that is known.
func (a accessState) after(s *core.NodeStatus) accessState {
	g, _ := s.Group(core.DefaultGroup)
	isCurrent := g.Leader != 0 && (g.Unready == "" || g.UnreadyCause == core.UnreadyClosed)
	switch isOn := s.Access && !s.Closed; {
	case isOn && (isCurrent || a == accessUnknown):
		return accessOn
	case isCurrent:
		return accessOff
	}
	return a
}

// RequireLogin closes the gateway until a node has said that access control is on; see
// core.NodeStatus.NeedsLogin. From then on it tells the nodes so, which then keep access control
// on. It must be called once, before any client is served.
func (g *Gateway) RequireLogin() {
	g.needsLogin.Store(true)
	ctx := core.WithCredentials(g.machines.ctx, &core.Credentials{Token: access.GatewayMark})
	g.running.Go(func() { // ends with Close
		for ok := true; ok; ok = sleep.For(ctx, markPeriod) == nil {
			_ = api.Authorize(ctx, g.client.Guard(), access.Operation(access.Describe)) // a refusal
		}
	})
}

// isClosed reports whether the gateway refuses its clients.
func (g *Gateway) isClosed() bool {
	if g.host != nil {
		return g.host.isClosed()
	}
	return g.needsLogin.Load() && g.view.Load().access != accessOn
}

// closedRefusal returns an api.ErrCutOff if the gateway is closed, because another may serve.
func (g *Gateway) closedRefusal() error {
	switch {
	case !g.isClosed():
		return nil
	case g.hostView().access == accessUnknown:
		return fmt.Errorf("%w: no node has told the gateway that access control is on",
			&core.NotLeaderError{})
	}
	return fmt.Errorf("%w: %w", &core.NotLeaderError{}, api.CutOff(closedText))
}

// addClosed makes a closed gateway not ready.
func (g *Gateway) addClosed(s *core.NodeStatus) {
	s.Closed = g.isClosed()
	if s.Closed && len(s.Groups) > 0 && g.hostView().access == accessOff {
		group := s.Groups[0]
		group.UnreadyCause, group.Unready = core.UnreadyClosed, closedText
		s.Groups = []core.GroupStatus{group}
	}
}
