// Package trouble names the causes for which a connection fails. Transports report them, and
// package diagnose makes findings of them, so that neither depends on the text of an error.
package trouble

import "errors"

// The values of core.Trouble.Cause. They are part of the JSON of a status, and never change.
const (
	Other      = "other"           // none of those below, such as a timeout
	ClosedPort = "closed_port"     // nothing listens at the address
	Unresolved = "unresolved_name" // the host name does not resolve

	OtherProtocol = "other_protocol" // the port is open, and breaks off every handshake

	NoTLS            = "no_tls"            // the peer answers a TLS handshake with something else
	UnknownAuthority = "unknown_authority" // no trusted authority has signed the peer's certificate
	TLS              = "tls"               // TLS fails for another reason, on either side
)

// The values of core.Trouble.Cause for a node that refuses another; see link.Status.
const (
	WrongVersion = "wrong_version"
	WrongCluster = "wrong_cluster"
	WrongNode    = "wrong_node"
	SameNode     = "same_node"
	NotVerified  = "not_verified"
	OtherHistory = "other_history"
	SetBack      = "set_back"
	RunsTwice    = "runs_twice"
	OtherMachine = "other_machine"
)

// ErrNoTLS is wrapped by the error of a client with TLS whose server has none, and ErrNeedsTLS by
// that of a client without TLS whose server requires it.
var (
	ErrNoTLS    = errors.New("secure: the server does not use TLS")
	ErrNeedsTLS = errors.New("the node requires TLS")
)

// ErrFull is wrapped by the error of a client that a node refuses for its limit of connections.
var ErrFull = errors.New("too many connections")

// HandshakeError is the error of a handshake with a peer whose port has accepted the connection.
type HandshakeError struct{ Err error }

// Error names the step.
func (e *HandshakeError) Error() string { return "handshake: " + e.Err.Error() }

// Unwrap returns Err.
func (e *HandshakeError) Unwrap() error { return e.Err }
