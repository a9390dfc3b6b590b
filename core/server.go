package core

import (
	"context"
	"net"
)

// Server serves the clients of a node in one protocol. It handles the connections of clients, as a
// Transport handles those of peers.
type Server interface {
	// Protocol describes which connections belong to the server. Its result never changes.
	Protocol() Protocol

	// Serve accepts connections from l and passes their requests to s. It returns nil after Drain,
	// and an error if it cannot continue. It is called at most once.
	Serve(l net.Listener, s Service) error

	// Drain closes the listener, ends streams, and waits for the requests in flight until ctx ends.
	// Then it closes what is left. It may be called while Serve begins, or in its place.
	Drain(ctx context.Context) error
}

// Protocol describes how the connections of a Server begin. All servers of a node share one
// address: the server with the longest match in First serves a connection.
type Protocol struct {
	Name    string   // for people, such as HTTP/1.1
	First   []string // the possible first bytes of its connections; empty: any
	Full    []byte   // sent to a connection that exceeds the limit
	Address string   // host:port of a dedicated listener; empty: the shared one

	// Probes passes connections beyond the limit to the server too, so that it can answer liveness
	// probes. Below TLS, they have a method IsExcess that returns true; they are closed after a few
	// seconds. The server refuses all other requests on them.
	Probes bool
	// Plain is sent to a plaintext connection if TLS is required; default: a line of text.
	Plain []byte
	// ALPN lists the names of the protocol in a TLS handshake, the preferred one first. A client
	// that offers all of them gets this server, whatever its first bytes. The longest such list
	// wins.
	ALPN []string
}
