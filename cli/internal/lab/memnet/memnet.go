// Package memnet is a network of hosts in memory, whose connections behave as those of TCP. It
// blocks only on channels and timers, so it works in the virtual time of testing/synctest.
//
// Data is delayed, and held while a link is cut, but never lost or reordered within a connection.
// A write blocks only if Network.LimitBuffers was called. There are no names: a host is an IP
// address.
//
// Read next: conn.go, and package whole.
package memnet

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// Network connects hosts. All methods of this package may be called from several goroutines.
type Network struct {
	latency time.Duration

	mu        sync.Mutex // guards all values of this package
	random    *rand.Rand
	maxUnread int // see LimitBuffers
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]bool // open connections
	port      uint16         // the port of the last connection
	cuts      map[[2]netip.Addr]bool
	unplugged map[netip.Addr]bool
	delays    map[[2]netip.Addr]time.Duration
	aliases   map[netip.Addr]netip.Addr // see Alias
	changed   chan struct{}             // closed and replaced when a fault ends
}

// New returns a network on which data takes from latency to twice as long.
func New(seed uint64, latency time.Duration) *Network {
	return &Network{
		latency: latency, random: rand.New(rand.NewPCG(seed, 0)),
		listeners: map[netip.AddrPort]*listener{}, conns: map[*conn]bool{},
		cuts: map[[2]netip.Addr]bool{}, unplugged: map[netip.Addr]bool{},
		delays: map[[2]netip.Addr]time.Duration{}, changed: make(chan struct{}),
		aliases: map[netip.Addr]netip.Addr{},
	}
}

// LimitBuffers bounds the bytes that were written to a connection and not read, in each direction.
// Zero is no limit. It is called before the first connection.
func (n *Network) LimitBuffers(bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.maxUnread = bytes
}

// Cut stalls the connections that one host opens to another, also those that are open. Connections
// in the other direction work.
func (n *Network) Cut(from, to netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[[2]netip.Addr{from, to}] = true
}

// Unplug stalls all connections of a host.
func (n *Network) Unplug(host netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unplugged[host] = true
}

// Delay sets the additional time that data takes from now on from one host to another.
func (n *Network) Delay(from, to netip.Addr, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays[[2]netip.Addr{from, to}] = d
}

// Alias lets the faults of a host also strike a second address. See Process.TakeOver.
func (n *Network) Alias(address, host netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.aliases[address] = host
}

func (n *Network) hostOf(address netip.Addr) netip.Addr {
	return cmp.Or(n.aliases[address], address)
}

// Heal ends all faults. The data of stalled connections arrives.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	clear(n.unplugged)
	clear(n.delays)
	n.announce()
}

func (n *Network) announce() {
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *Network) isStalled(from, to netip.Addr) bool {
	to = n.hostOf(to)
	return n.cuts[[2]netip.Addr{from, to}] || n.unplugged[from] || n.unplugged[to]
}

// travel draws the time that data takes.
func (n *Network) travel(from, to netip.Addr) time.Duration {
	jitter := time.Duration(n.random.Int64N(int64(n.latency) + 1))
	return n.latency + jitter + n.delays[[2]netip.Addr{n.hostOf(from), n.hostOf(to)}]
}

// Process owns listeners and connections on a host.
type Process struct {
	second  netip.Addr // see TakeOver
	network *Network
	host    netip.Addr
	isDead  bool
}

// Start returns a new process.
func (n *Network) Start(host netip.Addr) *Process { return &Process{network: n, host: host} }

// Kill closes the listeners and connections of the process, and makes further ones fail.
func (p *Process) Kill() {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.isDead = true
	for _, l := range n.listeners {
		if l.owner == p {
			l.close()
		}
	}
	for c := range n.conns {
		if c.owner == p {
			c.close()
		}
	}
	n.announce()
}

// TakeOver lets the process listen at a second address. Call it before Listen.
func (p *Process) TakeOver(address netip.Addr) { p.second = address }

// Listen is like net.Listen, for an address of the host.
func (p *Process) Listen(_, address string) (net.Listener, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := netip.ParseAddrPort(address)
	switch {
	case err != nil:
	case p.isDead || at.Addr() != p.host && at.Addr() != p.second:
		err = syscall.EADDRNOTAVAIL
	case n.listeners[at] != nil:
		err = syscall.EADDRINUSE
	default:
		n.listeners[at] = &listener{owner: p, at: at, wake: make(chan struct{}, 1)}
		return n.listeners[at], nil
	}
	return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
}

// Dial connects to IP:port. While the link is cut, it waits.
func (p *Process) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	for err == nil {
		var c *conn
		var changed <-chan struct{}
		if c, changed, err = p.connect(to); c != nil {
			return c, nil
		}
		if err == nil {
			select {
			case <-changed:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
}

// connect returns a connection, an error, or what to wait for before another attempt.
func (p *Process) connect(to netip.AddrPort) (*conn, <-chan struct{}, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	switch {
	case p.isDead:
		return nil, nil, syscall.ENETUNREACH
	case n.isStalled(p.host, to.Addr()):
		return nil, n.changed, nil
	case l == nil:
		return nil, nil, syscall.ECONNREFUSED
	}
	n.port++
	near, far := newConn(p, netip.AddrPortFrom(p.host, n.port)), newConn(l.owner, to)
	near.peer, far.peer, near.hasDialed = far, near, true
	l.backlog = append(l.backlog, far)
	signal(l.wake)
	return near, nil, nil
}

// listener implements net.Listener, for one goroutine that accepts.
type listener struct {
	owner    *Process
	at       netip.AddrPort
	wake     chan struct{}
	backlog  []*conn
	isClosed bool
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	mu := &l.owner.network.mu
	mu.Lock()
	defer mu.Unlock()
	for len(l.backlog) == 0 {
		if l.isClosed {
			return nil, net.ErrClosed
		}
		mu.Unlock()
		<-l.wake
		mu.Lock()
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.owner.network.mu.Lock()
	defer l.owner.network.mu.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if l.isClosed {
		return
	}
	for _, c := range l.backlog {
		c.close()
	}
	l.isClosed, l.backlog = true, nil
	delete(l.owner.network.listeners, l.at)
	signal(l.wake)
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
