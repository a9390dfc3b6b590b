package discovered

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// serviceName is what all nodes are given to discover.
const serviceName = "db.example.org"

// lie is a way in which DNS differs from the addresses of the hosts.
type lie string

// The lies.
const (
	truthful lie = ""
	nothing  lie = "nothing"
	subset   lie = "a subset"      // another one for each lookup
	stale    lie = "old addresses" // those at the beginning of the lie
)

// names is the DNS of a site, and what it does to discovery's connections. Its methods may be
// called from several goroutines.
type names struct {
	mu        sync.Mutex
	rand      *rand.Rand
	addresses []string
	lie       lie
	extra     []string // further addresses in each answer
	losses    int      // so many of the next replies to a join are lost
}

// set changes the fields.
func (n *names) set(change func(*names)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(n)
}

func (n *names) resolve(context.Context, string) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(n.addresses), func(string) bool {
		return n.lie == nothing || n.lie == subset && n.rand.IntN(3) == 0
	})
	if len(found) == 0 {
		return nil, errors.New("no such host")
	}
	return append(found, n.extra...), nil
}

func (n *names) losesReply() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.losses--
	return n.losses >= 0
}

func (n *names) dialer(p *memnet.Process) whole.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := p.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &lossyConn{Conn: conn, names: n}, nil
	}
}

// lossyConn is a connection to a discovery port that may break when the reply to a join arrives.
type lossyConn struct {
	net.Conn
	names    *names
	isDoomed atomic.Bool
}

// Write implements net.Conn.
func (c *lossyConn) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("/join HTTP/")) && c.names.losesReply() {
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

// publish gives DNS the addresses of the hosts, unless it is stale.
func (s *site) publish() {
	var addresses []string
	for _, h := range s.hosts {
		addresses = append(addresses, h.ip.String())
	}
	s.names.set(func(n *names) {
		if n.lie != stale {
			n.addresses = addresses
		}
	})
}

// mislead makes DNS lie from now on, or tell the truth.
func (s *site) mislead(l lie) {
	if l != truthful {
		s.note("DNS returns %s", l)
		s.count("DNS returns " + string(l))
	}
	s.names.set(func(n *names) { n.lie, n.extra = l, nil })
	s.publish()
}
