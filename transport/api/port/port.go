// Package port (not meant for users) lets several protocols share one address. The first two bytes
// of a connection say which protocol it speaks, and no two protocols begin alike:
//
//	TL     the native protocol (TLK\xa1)
//	PR     HTTP/2 without TLS (PRI * HTTP/2.0), for gRPC or HTTP: see http2.go
//	16 03  TLS
//	GE PO… HTTP/1.1, by the methods of HTTP
//
// Each protocol takes its connections from a net.Listener of its own, which Share returns. A
// connection that begins with other bytes receives a list of the protocols, and is closed.
//
// A connection that has sent nothing stays open, because pools connect ahead of use. After 5 s it
// gives its slot to a new connection that finds the port full. Otherwise the user or host with the
// most connections does: see holders.go. A port may also close idle connections: see idle.go.
//
// With Config.TLS the port does the handshake. Then the names that the client has offered in it
// (ALPN) select the protocol, or else the first decrypted bytes. TLSOf returns the state of such
// a connection.
package port

import (
	"cmp"
	"container/list"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/keepalive"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

const (
	// DefaultMaxConns is the default of Config.MaxConns.
	DefaultMaxConns = 1024
	// firstTime is the time from the first byte of a connection until its protocol is known, a TLS
	// handshake included. While slots are short, it is also the time for the first byte.
	firstTime = 5 * time.Second
	// maxRefused bounds the connections beyond MaxConns that are told why they are refused.
	// A large port keeps 1/excessShare of MaxConns, because they may still get a slot: see awaitSlot.
	maxRefused, excessShare = 64, 16
	// probeTime is how long a connection beyond MaxConns is served: see core.Protocol.Probes.
	probeTime = 5 * time.Second
	// linger is how long a client that was refused may take to read that and to hang up.
	linger = time.Second
	// After an error of Accept the port pauses, from firstPause doubling up to lastPause.
	firstPause = 5 * time.Millisecond
	lastPause  = time.Second
)

// Config configures a Port. A zero field means its default.
type Config struct {
	MaxConns int          // limit for all protocols together; default 1024
	Logger   *slog.Logger // logs errors of Accept; default: none
	TLS      TLS          // default: none

	// Owners makes the tokens of one end user count together; default: each has a share.
	Owners core.TokenOwners
	// Budget counts the memory of the open connections; default: none does.
	Budget *core.Budget

	// MaxInProcess lowers MaxConns so that all ports of Budget together have at most so many
	// connections; default: it does not. See Trim.
	MaxInProcess int
	// HasPhases says that the protocols report to each connection's Activity, so that idle and stalled
	// connections can give way to new ones; default: only silent ones do.
	HasPhases bool
}

// Port distributes the connections of a listener.
type Port struct {
	config   Config
	listener net.Listener
	running  sync.WaitGroup // accept, and one goroutine per connection until its protocol is known

	mu     sync.Mutex
	shares []*share
	conns  map[*conn]bool // open connections; true: the protocol is not known yet
	excess []*conn        // the conns beyond MaxConns, oldest first; they use no slot
	silent list.List      // the conns with a slot that have sent nothing, oldest first
	closed bool

	holders map[core.Credentials]*holder // of the conns with a slot
	large   map[*holder]bool             // those for which holdsMany is true
	unknown list.List                    // the holders with a JWT whose owner is not known

	hasUsers bool // a connection has sent credentials

	began                      time.Time
	ring                       list.List // the conns with a slot, if Config.HasPhases
	evictedIdle, evictedOthers uint64
}

// New returns a port that owns a listener. It accepts connections from Start on.
func New(l net.Listener, c Config) *Port {
	c.MaxConns = cmp.Or(max(c.MaxConns, 0), DefaultMaxConns)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return &Port{
		config: c, listener: l, conns: make(map[*conn]bool),
		holders: map[core.Credentials]*holder{}, large: map[*holder]bool{}, began: time.Now(),
	}
}

// Share returns the listener of a protocol. Close of that listener ends this share only.
func (p *Port) Share(protocol core.Protocol) net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &share{
		protocol: protocol, port: p, conns: make(chan net.Conn), done: make(chan struct{}),
	}
	p.shares = append(p.shares, s)
	return s
}

// Start begins to accept connections.
func (p *Port) Start() { p.running.Go(p.accept) } // ends with Close

// Addr returns the address of the port.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// Connections returns the number of open connections, and its limit.
func (p *Port) Connections() (open, limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns) - len(p.excess), p.limit()
}

// Close closes the listener, and the connections that have no protocol yet. Others stay open. After
// it no goroutine of the port runs.
func (p *Port) Close() error {
	p.mu.Lock()
	p.closed = true
	for c, isNew := range p.conns {
		if isNew {
			_ = c.Conn.SetDeadline(time.Unix(1, 0))
		}
	}
	shares := slices.Clone(p.shares)
	p.mu.Unlock()
	err := p.listener.Close()
	for _, s := range shares {
		_ = s.Close()
	}
	p.running.Wait()
	return err
}

func (p *Port) accept() {
	var pause time.Duration
	for {
		link, err := p.listener.Accept()
		if err == nil {
			pause = 0
			p.Route(socket.Wrap(link))
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if pause == 0 {
			p.config.Logger.Warn("accept client", "err", err)
		}
		pause = min(max(2*pause, firstPause), lastPause) // such as out of file descriptors
		time.Sleep(pause)
	}
}

// Route gives a connection to the protocol that it begins with. It does not block.
func (p *Port) Route(link net.Conn) {
	c := &conn{Conn: link, port: p, from: link.RemoteAddr().String()}
	c.activity.conn = c
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = link.Close()
		return
	}
	p.findOwners(ownersPerAccept)
	c.isExcess = len(p.conns)-len(p.excess) >= p.limit() && !p.evictByPhase() && !p.evict() &&
		!p.displace(c)
	if !c.isExcess {
		p.hold(c, hostOf(c))
		p.watch(c)
	} else {
		// Silent ones must not keep a probe out.
		if len(p.excess) >= max(maxRefused, p.config.MaxConns/excessShare) {
			p.expel(p.excess[0], false)
		}
		p.excess = append(p.excess, c)
	}
	p.conns[c] = true
	p.count(1)
	p.running.Go(func() { p.route(c) }) // ends after the first bytes, or with evict or Close
}

// route reads the first bytes of a connection.
func (p *Port) route(c *conn) {
	if err := keepalive.Watch(c.Conn); err != nil {
		p.config.Logger.Debug("set the timeout of a client", "from", c.from, "err", err)
	}
	link, s, err := p.open(c)
	speaksHTTP2 := err == nil && isHTTP2(link, s)
	lacksTLS := link == net.Conn(c) && p.config.TLS != nil && !p.config.TLS.AllowsPlain()
	if speaksHTTP2 && !lacksTLS {
		link, s, err = p.openHTTP2(c, link, s)
	}
	if err == nil && s != nil && c.isExcess {
		p.awaitSlot(c)
	}
	switch {
	case err != nil: // it has said nothing, or its handshake has failed
		_ = c.Close()
	case lacksTLS && speaksHTTP2:
		refuse(link, GoAway("the node requires TLS"))
	case lacksTLS:
		refuse(link, plainRefusal(s))
	case s == nil:
		refuse(link, []byte(p.greeting()))
	case speaksHTTP2 && s.isClosed(): // so the client knows that its first request was not served
		refuse(link, GoAway("the node is stopping"))
	case c.isExcess && s.protocol.Probes && p.settle(c):
		time.AfterFunc(probeTime, func() { _ = c.Close() })
		s.take(link)
	case c.isExcess && s.protocol.Probes: // the port is closing; a 503 would end an EventSource
		_ = c.Close()
	case c.isExcess && speaksHTTP2:
		refuse(link, GoAway("too many connections: see --api-connections"))
	case c.isExcess:
		refuse(link, s.protocol.Full)
	case !p.settle(c):
		_ = c.Close()
	default:
		s.take(link)
	}
}

// open reads the first bytes of a connection. It returns the connection to use, which is c without
// TLS, and its share, which is nil if no protocol fits.
func (p *Port) open(c *conn) (link net.Conn, s *share, err error) {
	if c.head, err = p.readHead(c, c.Conn); err != nil {
		return nil, nil, err
	}
	if p.config.TLS != nil && string(c.head[:2]) == firstOfTLS {
		return p.handshake(c)
	}
	s, err = p.recognize(&c.head, c.Conn)
	return c, s, err
}

// settle ends the part of the port in a connection.
func (p *Port) settle(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, isOpen := p.conns[c]; !isOpen {
		return false // it has made room for another
	}
	p.conns[c] = false
	return !p.closed && c.SetDeadline(time.Time{}) == nil
}

// forget removes a connection that is being closed. The caller holds mu.
func (p *Port) forget(c *conn) {
	if _, isOpen := p.conns[c]; !isOpen {
		return
	}
	delete(p.conns, c)
	p.count(-1)
	p.endSilence(c)
	p.release(c)
	if place := c.activity.place; place != nil {
		p.ring.Remove(place)
	}
	if c.isExcess {
		p.excess = slices.DeleteFunc(p.excess, func(o *conn) bool { return o == c })
	}
}

// count counts n more connections in the budget.
func (p *Port) count(n int) {
	if b := p.config.Budget; b != nil {
		b.AddConnections(n)
	}
}

// greeting is for clients that speak none of the protocols.
func (p *Port) greeting() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var names []string
	for _, s := range p.shares {
		names = append(names, s.protocol.Name)
	}
	return "this port speaks: " + strings.Join(names, ", ") + "\r\n"
}
