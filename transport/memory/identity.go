package memory

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// accepted returns the messages of accepted senders. An accepted sender is verified once, a refused
// one again for each batch.
func (t *Transport) accepted(
	msgs []core.Message, senders map[core.NodeID]*Transport,
) []core.Message {
	refused := map[core.NodeID]bool{}
	return slices.DeleteFunc(msgs, func(m core.Message) bool {
		from := senders[m.From]
		if t.verified[m.From] == from || refused[m.From] {
			return refused[m.From]
		}
		if refused[m.From] = !t.verify(from); refused[m.From] {
			from.reportUnreachable(t.config.Addr)
		} else {
			t.verified[m.From] = from
		}
		return refused[m.From]
	})
}

// verify reports whether two nodes accept the identity of each other.
func (t *Transport) verify(from *Transport) bool {
	to, other := t.config.Verifier, from.config.Verifier
	if other == nil || t == from {
		return true
	}
	is, own := other.Identity(t.config.Node), to.Identity(from.config.Node)
	err := to.VerifyPeer(from.config.Node, is, func(core.Addr) (core.PeerIdentity, error) {
		return t.network.probe(from), nil
	})
	if err != nil {
		other.Refused(t.config.Node, own, err)
		return false
	}
	return other.VerifyPeer(t.config.Node, own, nil) == nil
}

// probe returns the identity of another node with the same id, or else that of the node itself.
func (n *Network) probe(as *Transport) core.PeerIdentity {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, t := range n.nodes {
		if t != as && t.config.Node == as.config.Node && t.config.Cluster == as.config.Cluster &&
			t.config.Verifier != nil {
			return t.config.Verifier.Identity(as.config.Node)
		}
	}
	return as.config.Verifier.Identity(as.config.Node)
}
