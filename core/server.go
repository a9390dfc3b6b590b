package core

import (
	"context"
	"net"
)

// Server serves the clients of a node in one protocol. It is to a client's connection what a
// Transport is to a peer's.
type Server interface {
	// Protocol says which connections are for the server. It is always the same.
	Protocol() Protocol

	// Serve accepts connections from l and carries their requests out by s. It returns nil after
	// Drain, and an error if it cannot go on. It is called once at most.
	Serve(l net.Listener, s Service) error

	// Drain closes the listener, ends streams, and waits for the requests in flight until ctx ends.
	// Then it closes what is left. It may be called while Serve begins.
	Drain(ctx context.Context) error
}

// Protocol says how the connections of a Server begin. All servers of a node share one address: the
// first two bytes of a connection decide which of them serves it.
type Protocol struct {
	Name    string   // for people, such as HTTP/1.1
	First   []string // the first two bytes of its connections, any of these; none: all connections
	Full    []byte   // what a connection is sent when there are too many
	Address string   // host:port of a listener for this server alone; empty: it shares

	// Probes says that the server also gets connections beyond the limit, so that it can answer
	// probes of liveness. They have a method IsExcess that returns true, below TLS, and are closed
	// after a few seconds. The server refuses all other requests on them.
	Probes bool
	// Plain is what a connection without TLS is sent if TLS is required; default: a line of text.
	Plain []byte
	// ALPN has the names of the protocol in a TLS handshake, the preferred one first. A client that
	// offers all of them gets this server, whatever its first bytes. The longest such list wins.
	ALPN []string
}
