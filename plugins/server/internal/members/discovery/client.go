package discovery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core/quote"
	ports "github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// idleTime is how long a connection stays open without a request. It is longer than calmPeriod.
const idleTime = 30 * time.Second

// redialPeriod is how long a client uses its connections. A name may move to another host while
// the former one still answers, and surveys would keep the connection to that one open for ever.
const redialPeriod = idleTime / 2

// lookupTime is enough for the last of three name servers: package net waits 5 s for each.
const lookupTime = 15 * time.Second

// Network is how discovery reaches other nodes. A nil function is that of package net.
type Network struct {
	Listen  func(network, address string) (net.Listener, error)
	Dial    func(ctx context.Context, address string) (net.Conn, error)
	Resolve func(ctx context.Context, host string) ([]string, error)

	TLS     *secure.Shared // nil: none
	Timeout time.Duration  // of the wait for a lookup, and of one request for a description
}

// client sends the requests of discovery. Its methods may be called from several goroutines.
type client struct {
	Network
	transport *http.Transport
	resolver  *ports.Resolver

	mu       sync.Mutex
	redialAt time.Time
}

func newClient(n Network) *client {
	c := &client{Network: n, resolver: ports.NewResolver(n.Resolve)}
	c.Resolve = c.resolver.LookupHost
	if n.Dial == nil {
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return c.resolver.Dial(ctx, address, nil)
		}
	}
	c.transport = &http.Transport{DialContext: c.connect, IdleConnTimeout: redialPeriod}
	return c
}

// connect dials a discovery port. Package http goes on dialling after a request has ended, so the
// time limit is set here.
func (c *client) connect(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	conn, err := c.Dial(ctx, address)
	if err != nil || c.TLS == nil {
		return conn, err
	}
	if conn, err = secure.Handshake(ctx, conn, address, c.TLS.Client()); err != nil {
		return nil, handshakeError{err}
	}
	return conn, nil
}

// closeOldConnections closes the idle connections once in each redialPeriod.
func (c *client) closeOldConnections() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); !now.Before(c.redialAt) {
		c.redialAt = now.Add(redialPeriod)
		c.transport.CloseIdleConnections()
	}
}

func (c *client) close() {
	c.transport.CloseIdleConnections()
	c.resolver.Close()
}

// awaitNames waits for the lookups of names, host:port, for at most lookupTime. It is for a caller
// that makes too few surveys to get a late answer. The survey reports a name that does not resolve.
func (c *client) awaitNames(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for _, name := range names {
		if host, _, _ := net.SplitHostPort(name); net.ParseIP(host) == nil && host != "localhost" {
			_, _ = c.Resolve(ctx, host)
		}
	}
}

// describe returns the description of the node at an address.
func (c *client) describe(
	ctx context.Context, address string, q describeRequest,
) (*description, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	d := new(description)
	if err := c.post(ctx, address, pathDescribe, q, d); err != nil {
		return nil, err
	}
	if d.Process == 0 || d.State == "" {
		return nil, errNoDiscovery
	}
	return d, nil
}

var (
	errNoDiscovery = errors.New("this is not the discovery port of a node")
	errNoAnswer    = errors.New("no answer in time")
)

// refusal is the answer of a node that has not carried out a request.
type refusal struct {
	text  string
	cause error // one of refusalCodes, or nil
}

// Error returns the text of the node.
func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.cause }

// tlsError is an error that a missing or wrong shared certificate explains.
type tlsError struct{ error }

// Error implements error.
func (e tlsError) Error() string { return "TLS failed: " + e.error.Error() }
func (e tlsError) Unwrap() error { return e.error }

// post sends a request, and decodes the answer.
func (c *client) post(ctx context.Context, address, path string, body, answer any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	to := url.URL{Scheme: "http", Host: address, Path: path} // connect adds TLS
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(),
		bytes.NewReader(data))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", contentType)
	if path == pathDescribe {
		request.Header["Idempotency-Key"] = nil // package http repeats it if a connection was stale
	}
	c.closeOldConnections()
	response, err := c.transport.RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		data, err = io.ReadAll(io.LimitReader(response.Body, maxBodyBytes+1))
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return errNoAnswer
	case isOfTLS(err):
		return tlsError{err}
	case err != nil:
		return err
	case len(data) > maxBodyBytes:
		return fmt.Errorf("the answer is longer than %d bytes; is this the discovery port of a node?",
			maxBodyBytes)
	case response.StatusCode == http.StatusConflict:
		return refusal{clip(string(data)), refusalCodes[response.Header.Get(headerRefusal)]}
	case c.TLS == nil && asksForTLS(data):
		return tlsError{errors.New("the port requires the shared certificate of the nodes")}
	case response.StatusCode != http.StatusOK || json.Unmarshal(data, answer) != nil:
		return errNoDiscovery
	}
	return nil
}

// clip makes a text of another host fit for one line of a message.
func clip(text string) string {
	return quote.Terminal(strings.TrimSpace(text[:min(len(text), maxTextBytes)]))
}

// handshakeError marks the error of a TLS handshake, because most have no type.
type handshakeError struct{ error }

func (e handshakeError) Unwrap() error { return e.error }
