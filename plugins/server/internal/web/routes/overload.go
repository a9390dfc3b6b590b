package routes

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// calmTime is the time without a refusal that ends a series of them.
const calmTime = core.Instant(10 * time.Second)

// errNoSlot is the cause of the refusal of a request on a connection beyond the limit of the port.
var errNoSlot = errors.New("the port has too many connections")

// overload records the requests that the port refuses because there are too many.
type overload struct {
	mu          sync.Mutex
	total       core.RouteRefusals
	recent      core.RouteRefusals // since first
	first, last core.Instant
	host        string // the address or the webhook of the last one

	forwarded int        // those of recent for a rate or a share whose host has forwarded them
	proxy     netip.Addr // that host, for the last of them
}

// recordOverload counts the refusal of a request, if it is for a rate, a share or a connection. A
// webhook records the refusals by its own rate.
func (x *exchange) recordOverload(f *refusal) {
	var one core.RouteRefusals
	_, isVisitor := access.NetworkOf(x.account.User)
	switch {
	case f.reason == tooMany && isVisitor:
		one.Rate = 1
	case f.cause == errNoSlot:
		one.Connections = 1
	case errors.Is(f.cause, access.ErrQuota), errors.Is(f.cause, x.hold.Budget.Refusal()):
		one.Share = 1
	default:
		return
	}
	o, now := &x.server.overload, x.server.node.Clock.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.host == "" || now-o.last >= calmTime {
		o.recent, o.first, o.forwarded = core.RouteRefusals{}, now, 0
	}
	o.last, o.host = now, x.account.User
	if isVisitor {
		o.host = hostText(x.host)
	}
	if isVisitor && x.hasForwarded && one.Connections == 0 {
		o.forwarded, o.proxy = o.forwarded+1, x.host
	}
	for _, r := range [...]*core.RouteRefusals{&o.total, &o.recent} {
		r.Rate, r.Share = r.Rate+one.Rate, r.Share+one.Share
		r.Connections += one.Connections
	}
}

// hostText returns a result of proxies.hostOf as the option proxies would list it.
func hostText(host netip.Addr) string {
	if host.Is6() {
		return netip.PrefixFrom(host, 64).String()
	}
	return host.String()
}

// status returns the refusals as of an instant.
func (o *overload) status(now core.Instant) (s core.RoutePortStatus) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s.Refused = o.total
	if o.host != "" && now-o.last < calmTime {
		s.Recent, s.LastRefused = o.recent, o.host
		s.RefusingMS = time.Duration(o.last - o.first).Milliseconds()
		if 2*o.forwarded > o.recent.Rate+o.recent.Share {
			s.UnlistedProxy = hostText(o.proxy)
		}
	}
	return s
}

// Status describes the port of a server that was started.
func (s *Server) Status() *core.RoutePortStatus {
	status := s.overload.status(s.node.Clock.Now())
	status.Connections, status.MaxConnections = s.port.Connections()
	return &status
}
