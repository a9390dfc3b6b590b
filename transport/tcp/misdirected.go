package tcp

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/transport/link"
)

// errHTTP is returned for a peer that begins with an HTTP request. It gets an answer.
var errHTTP = fmt.Errorf("%w but HTTP", errMagic)

// errTransport is returned for a node that tries the transport grpc or http first. It is not
// logged, because the node tries this one next, or reports the failure itself.
var errTransport = fmt.Errorf("%w but that of another transport", errMagic)

// errTLS is returned for a peer that begins a TLS handshake where none is expected.
var errTLS = fmt.Errorf("%w but TLS, which this node does not use", errMagic)

const (
	tlsHandshake = "\x16\x03" // the first bytes of a TLS connection

	// noTLS is the answer to them. The other side sees that it is not a TLS record, whereas it could
	// not tell a closed connection from a node that stops.
	noTLS = "this port has no TLS\n"
)

// isHTTP reports whether a connection with these first bytes is one of HTTP/1.
func isHTTP(begin string) bool {
	methods := []string{"GET ", "HEAD ", "POST ", "PUT ", "DELETE ", "OPTIONS ", "PATCH "}
	return slices.ContainsFunc(methods, func(m string) bool { return strings.HasPrefix(begin, m) })
}

const (
	lingerTime  = 100 * time.Millisecond
	lingerBytes = 64 << 10
)

// answerHTTP responds with link.Transport.ClientHint.
func answerHTTP(t *Transport, conn *link.Conn) error {
	hint := t.ClientHint() + "\n"
	return answerStranger(conn, fmt.Sprintf("HTTP/1.1 421 Misdirected Request\r\n"+
		"Content-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", len(hint), hint))
}

// answerStranger answers in another protocol. It reads the rest of the request, because closing a
// connection with unread data would discard the answer.
func answerStranger(conn *link.Conn, answer string) error {
	if err := conn.SetDeadline(time.Now().Add(lingerTime)); err != nil {
		return err
	}
	_, err := io.WriteString(conn, answer)
	if err == nil {
		_, _ = io.CopyN(io.Discard, conn, lingerBytes) // until the client closes or the time is up
	}
	return err
}
