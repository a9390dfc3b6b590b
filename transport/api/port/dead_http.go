package port

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/transport/internal/keepalive"
	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// watchedTransport is the result of WatchHTTP.
type watchedTransport struct {
	template *http.Transport // it sends nothing
	current  atomic.Pointer[http.Transport]
	resolver *lookup.Resolver
	turn     atomic.Uint64 // how often current was replaced
}

// WatchHTTP returns a transport with the settings of template, which ends dead connections as a
// Port does. After a request has timed out, later ones get new connections, because a NAT or a
// proxy may have dropped the old ones. Requests in progress keep theirs. It switches no protocols:
// a 101 has no body, and ends its connection. template must have an IdleConnTimeout or
// DisableKeepAlives.
//
// Without a DialContext, names are dialed by the Resolver of the process. If a name has several
// addresses, the new connections begin with the next one, also after a 502, 503 or 504.
func WatchHTTP(template *http.Transport) http.RoundTripper {
	return watchHTTP(template, lookup.New(nil))
}

func watchHTTP(template *http.Transport, resolver *lookup.Resolver) http.RoundTripper {
	t := &watchedTransport{template: template.Clone(), resolver: resolver}
	dial := template.DialContext
	if dial == nil {
		dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			route := lookup.Route{Name: address, Turn: t.turn.Load()}
			return resolver.Dial(lookup.WithRoute(ctx, route), address, nil)
		}
	}
	t.template.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err == nil {
			_ = keepalive.Watch(c) // a system without these options keeps its own timeouts
		}
		return c, err
	}
	t.current.Store(t.template.Clone())
	return t
}

// RoundTrip implements http.RoundTripper.
func (t *watchedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	used := t.current.Load()
	response, err := used.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusSwitchingProtocols {
		_ = response.Body.Close() // it is the connection, whose reads no context or timeout ends
		response.Body = http.NoBody
	}
	if needsNewConnection(response, err) || err == nil && t.hasOtherAddress(r, response) {
		if t.current.CompareAndSwap(used, t.template.Clone()) {
			t.turn.Add(1)
		}
		used.CloseIdleConnections() // IdleConnTimeout closes the others
	}
	return response, err
}

// hasOtherAddress reports whether a server cannot serve a request now, and its name has another
// address. A node that is cut off from its peers, or removed, goes on accepting connections.
func (t *watchedTransport) hasOtherAddress(r *http.Request, response *http.Response) bool {
	switch response.StatusCode {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return lookup.AreSeveral(t.resolver.Last(r.URL.Hostname()))
	}
	return false
}

// CloseIdleConnections is for the method of that name of http.Client.
func (t *watchedTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }

// needsNewConnection reports whether the next request should avoid the open connections: after a
// timeout, after the end of a dead one, and after a 421 (RFC 9110, section 15.5.20).
func needsNewConnection(response *http.Response, err error) bool {
	if err == nil {
		return response.StatusCode == http.StatusMisdirectedRequest
	}
	late, ok := errors.AsType[net.Error](err)
	return ok && late.Timeout() || errors.Is(err, net.ErrClosed)
}
