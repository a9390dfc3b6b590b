package link

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Nodes with a Config.Verifier send their core.PeerIdentity in the hello and the answer. A dialler
// may be a copy of a node that still runs. To detect that, the verifier can probe the address at
// which the node is expected: this side dials it and reads the identity from the answer.

// probeTimeout bounds a probe, because the address may not answer.
const probeTimeout = time.Second

// identityFor returns the identity that this node sends to another.
func (t *Transport) identityFor(to core.NodeID) core.PeerIdentity {
	if t.config.Verifier == nil {
		return core.PeerIdentity{}
	}
	return t.config.Verifier.Identity(to)
}

// verifyIdentity verifies the identity in the hello of an accepted connection.
func (t *Transport) verifyIdentity(h Hello) (Status, error) {
	if t.config.Verifier == nil || h.Identity == (core.PeerIdentity{}) {
		return Accepted, nil
	}
	probe := func(at core.Addr) (core.PeerIdentity, error) { return t.probe(h, at) }
	if err := t.config.Verifier.VerifyPeer(h.From, h.Identity, probe); err != nil {
		return statusOf(err), err
	}
	return Accepted, nil
}

// errNoAddress is returned by probe if the address is unknown or of an unknown transport.
var errNoAddress = errors.New("link: the node has no known address for this transport")

// probe returns the identity with which the node of a hello answers at an address. It connects by a
// temporary transport, which does not listen. The answer of any other node is an error. So is that
// of another process which the identity does not tell from the sender: core.ErrRunsTwice.
func (t *Transport) probe(h Hello, at core.Addr) (core.PeerIdentity, error) {
	name, addr := at.Split()
	if addr == "" || name != "" && name != t.protocol.Name && t.config.Spares[name] == nil {
		return core.PeerIdentity{}, errNoAddress
	}
	ctx, cancel := context.WithTimeout(t.ctx, min(probeTimeout, t.config.HandshakeTimeout/2))
	defer cancel()
	var a Answer
	prober := &Transport{
		protocol: t.protocol, config: t.config, identity: t.identity, incarnation: t.incarnation,
		dialled: map[*Conn]struct{}{}, ctx: ctx, probed: &a, dialers: t.dialers,
	}
	to := Target{Addr: addr, Node: h.From}
	session, _, err := prober.connect(ctx, to, t.dialerFor(to), func(err error) error { return err })
	if err == nil {
		err = session.Close()
	}
	prober.closeConns()
	switch is := a.Identity; {
	case is == core.PeerIdentity{}:
		return is, err
	case is.Disk == h.Identity.Disk && is.Run == h.Identity.Run && a.Incarnation != h.Incarnation:
		return is, fmt.Errorf("%w: two copies of the directory of node %d were started at the same time",
			core.ErrRunsTwice, h.From)
	}
	return a.Identity, nil
}

// dialerFor returns the dialer with which the transport reaches a node, or will try to.
func (t *Transport) dialerFor(to Target) int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[to]; p != nil {
		return int(p.dialer.Load())
	}
	return 0
}

// closeConns closes the connections of a temporary transport.
func (t *Transport) closeConns() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for c := range t.dialled {
		c.abort()
	}
}
