package diagnose

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// closeNode makes a node answer as a closed one does to a stranger.
func closeNode(n *Node) {
	n.Status.Closed, n.Status.Access = true, true
	n.Status.Groups[0].UnreadyCause, n.Status.Groups[0].Unready = core.UnreadyClosed, "closed"
	n.Status, n.public, n.Err = nil, n.Status, access.Anonymous()
}

func TestNodesWithFixedIDsThatAwaitInit(t *testing.T) {
	checkLinks(t, map[string]linkCase{"all empty": {func(w []Node) {
		for i := range w {
			g := &w[i].Status.Groups[0]
			g.Role, g.Leader, g.UnreadyCause, g.Unready = "follower", 0, core.UnreadyAwaitsInit, "empty"
			for j := range w[i].Status.Peers {
				w[i].Status.Peers[j].HeardMS = -1
			}
		}
	}, "waiting[1 2 3]", "tidelock node init"}})
}

func TestAccessControlThatIsOff(t *testing.T) {
	checkLinks(t, map[string]linkCase{
		"one closed node": {func(w []Node) { closeNode(&w[2]) },
			"access_off[3]", "tidelock access enable"},
		"all closed": {func(w []Node) {
			for i := range w {
				closeNode(&w[i])
			}
		}, "access_off[1 2 3]", "tidelock access recover DIR"},
		"an issuer": {func(w []Node) {
			for i := range w {
				w[i].Status.Issuers = []core.IssuerStatus{{Name: "app"}}
			}
		}, "access_off[1 2 3]", "commands, queries and watches fail"},
	})
}
