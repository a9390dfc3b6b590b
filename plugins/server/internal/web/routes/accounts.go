package routes

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// maxSenders bounds each of the two generations of senders.
const maxSenders = 1024

// link is a connection. In HTTP/2 it has several requests at a time.
type link struct {
	activity *port.Activity       // nil: it is not from the port
	tls      *tls.ConnectionState // nil: none
	requests atomic.Int32         // under way

	mu      sync.Mutex
	working int // the requests that the machine has
	// The host of the last request, and its account as the User. Only a proxy has several hosts.
	host    netip.Addr
	account *core.Credentials
}

type linkKey struct{}

// withLink implements http.Server.ConnContext.
func withLink(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, linkKey{}, &link{activity: port.ActivityOf(c), tls: port.TLSOf(c)})
}

// noteIdle implements http.Server.ConnState.
func noteIdle(c net.Conn, state http.ConnState) {
	if state == http.StateIdle {
		port.ActivityOf(c).Enter(port.Idle)
	}
}

// addWorking counts n more requests that the machine has, or fewer. The connection keeps its slot
// while there are any. It returns false if the connection has given way to another.
func (l *link) addWorking(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	phase := port.Waiting
	if l.working += n; l.working > 0 {
		phase = port.Working
	}
	return l.activity == nil || l.activity.Enter(phase)
}

// accountOf returns the account of a visitor.
func (l *link) accountOf(host netip.Addr) *core.Credentials {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.account == nil || l.host != host {
		l.host, l.account = host, &core.Credentials{User: access.VisitorAccount(host)}
	}
	return l.account
}

// isExcess reports whether the port had no slot for the connection. It then serves only webhooks.
func (l *link) isExcess() bool { return l.activity != nil && l.activity.IsExcess() }

// begin makes the request count for its host, among the visitors.
func (x *exchange) begin() {
	if x.link, _ = x.request.Context().Value(linkKey{}).(*link); x.link == nil {
		x.link = new(link)
	}
	l := x.link
	l.addWorking(0)
	x.isCounted = l.requests.Add(1) == 1
	if x.request.ProtoMajor > 1 {
		x.request.TLS = l.tls // see port.TLSOf
	}
	if l.isExcess() {
		x.w.Header().Set("Connection", "close")
	}
	x.visitor = l.accountOf(x.host)
	x.chargeTo(x.server.visitors, x.visitor)
}

// countStream counts the stack and the headers of a request, unless it has. The only request of a
// connection, as in HTTP/1.1, is a part of that.
func (x *exchange) countStream() error {
	if x.isCounted {
		return nil
	}
	size := len(x.request.RequestURI)
	for name, values := range x.request.Header {
		for _, v := range values {
			size += len(name) + len(v)
		}
	}
	err := x.hold.Take(api.StreamBytes+size, size)
	x.isCounted = err == nil
	return err
}

// chargeTo moves what the request holds to a budget and an account.
func (x *exchange) chargeTo(b *core.Budget, account *core.Credentials) {
	n := x.hold.Bytes()
	x.hold.Release()
	x.hold.Budget, x.account = b, account
	_ = x.hold.ChargeTo(account) // it holds nothing
	x.hold.Set(n)
}

// chargeUnverified is called before the body for a webhook is read. Anybody can send one, so it
// counts in a part of the budget, unless a verified delivery has come from its host.
func (x *exchange) chargeUnverified() {
	if x.server.senders.has(x.host) {
		x.chargeTo(x.server.node.Budget, x.visitor)
	} else {
		x.chargeTo(x.server.unverified, x.visitor)
	}
}

// chargeVerified makes a delivery count for its webhook.
func (x *exchange) chargeVerified(webhook string) {
	x.server.senders.add(x.host)
	x.chargeTo(x.server.node.Budget, x.server.accounts[webhook])
}

// senders are the hosts from which verified deliveries have come most recently.
type senders struct {
	mu             sync.Mutex
	hosts, earlier map[netip.Addr]bool
}

func (s *senders) has(host netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hosts[host] || s.earlier[host]
}

func (s *senders) add(host netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hosts == nil || len(s.hosts) >= maxSenders && !s.hosts[host] {
		s.hosts, s.earlier = map[netip.Addr]bool{}, s.hosts
	}
	s.hosts[host] = true
}
