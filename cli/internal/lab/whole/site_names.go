package whole

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/core"
)

// serviceName is what all nodes are given to discover.
const serviceName = "db.example.org"

// Lie is a way in which DNS differs from the addresses of the hosts.
type Lie string

// The lies.
const (
	Truthful Lie = "the truth"
	Nothing  Lie = "nothing"
	Subset   Lie = "a subset"      // another one for each lookup
	Stale    Lie = "old addresses" // those at the beginning of the lie
)

// Names is the DNS of a site, and what happens to the connections of discovery. Its methods may be
// called from several goroutines.
type Names struct {
	cluster string // of a neighbor; otherwise empty
	name    string // what its nodes discover; empty: serviceName

	mu        sync.Mutex
	rand      *rand.Rand
	addresses []string
	lie       Lie
	extra     []string             // further addresses in each answer
	blind     map[core.NodeID]bool // these hosts get no answer, and so cannot join
	losses    int                  // see LoseReplies
	delay     time.Duration        // of the lookups of nodes
}

func (w *World) newNames(cluster string) *Names {
	return &Names{cluster: cluster, rand: stream(w.Seed, "names"), blind: map[core.NodeID]bool{}}
}

// set changes the fields.
func (n *Names) set(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *Names) setBlind(id core.NodeID, is bool) { n.set(func() { n.blind[id] = is }) }

// LoseReplies breaks the connections of so many of the next joins when their replies arrive.
func (n *Names) LoseReplies(count int) { n.set(func() { n.losses = count }) }

// publish sets the addresses of the name, unless they are stale.
func (n *Names) publish(hosts []*Host) {
	n.set(func() {
		if n.lie != Stale {
			n.addresses = addressesOf(hosts)
		}
	})
}

func addressesOf(hosts []*Host) (addresses []string) {
	for _, h := range hosts {
		addresses = append(addresses, h.peerIP.String())
	}
	return addresses
}

// resolve returns the addresses for a host, in random order.
func (n *Names) resolve(asker core.NodeID) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(n.addresses), func(string) bool {
		return n.blind[asker] || n.lie == Nothing || n.lie == Subset && n.rand.IntN(3) == 0
	})
	if len(found) == 0 {
		return nil, errors.New("no such host")
	}
	found = append(found, n.extra...)
	n.rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	return found, nil
}

// lookUp is resolve after the delay.
func (n *Names) lookUp(ctx context.Context, asker core.NodeID) ([]string, error) {
	var delay time.Duration
	n.set(func() { delay = n.delay })
	if delay > 0 {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(delay):
		}
	}
	return n.resolve(asker)
}

// losesReply reports whether the reply to a request is lost. With TLS, any request may be a join.
func (n *Names) losesReply(request []byte, isEncrypted bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	isJoin := bytes.Contains(request, []byte("/join HTTP/")) || isEncrypted && n.rand.IntN(8) == 0
	if isJoin {
		n.losses--
	}
	return isJoin && n.losses >= 0
}

func (n *Names) dialer(p *memnet.Process, isEncrypted bool) DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := p.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &lossyConn{Conn: conn, names: n, isEncrypted: isEncrypted}, nil
	}
}

// lossyConn is a connection to a discovery port that may break when the reply to a join arrives.
type lossyConn struct {
	net.Conn
	names       *Names
	isEncrypted bool
	isDoomed    atomic.Bool
}

// Write implements net.Conn.
func (c *lossyConn) Write(p []byte) (int, error) {
	if c.names.losesReply(p, c.isEncrypted) {
		c.isDoomed.Store(true)
	}
	return c.Conn.Write(p)
}

// Read implements net.Conn.
func (c *lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.isDoomed.Load() {
		return 0, errors.Join(errors.New("the reply is lost"), c.Close())
	}
	return n, err
}

// Publish gives DNS the addresses of the hosts, unless it is stale.
func (s *Site) Publish() { s.Names.publish(s.Hosts) }

// Mislead makes DNS lie from now on, or tell the truth. It also returns the addresses of strangers.
func (s *Site) Mislead(l Lie, strangers ...*Host) {
	s.Note("DNS returns %s, and the strangers %v", l, addressesOf(strangers))
	s.Names.set(func() { s.Names.lie, s.Names.extra = l, addressesOf(strangers) })
	s.Publish()
}
