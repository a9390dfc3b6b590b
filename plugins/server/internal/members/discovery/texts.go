package discovery

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
)

// This file reads what net/http and crypto/tls report only as text.

// asksForTLS reports whether a body is the answer of net/http to plain HTTP on a port with TLS.
func asksForTLS(body []byte) bool { return bytes.Contains(body, []byte("HTTPS server")) }

// isOfTLS reports whether either side of a connection has refused the other's TLS.
func isOfTLS(err error) bool {
	op, _ := errors.AsType[*net.OpError](err)
	isAlert := op != nil && op.Op == "remote error"
	_, isHandshake := errors.AsType[handshakeError](err)
	isBroken := op != nil || errors.Is(err, io.EOF) || errors.Is(err, context.Canceled)
	isRefusedHere := isHandshake && !isBroken
	return isAlert || isRefusedHere
}
