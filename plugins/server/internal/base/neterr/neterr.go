// Package neterr says why an HTTP request has failed, without its address. The errors of net,
// crypto/tls and net/http quote host names, addresses and parts of responses, which a status must
// not have. So Reason uses only the type of an error, and never its text.
package neterr

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"
)

// Reason describes an error of http.Client.Do, or of reading the body of its response.
func Reason(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "proxyconnect" {
		return "the proxy cannot be reached: " + Reason(op.Err)
	}
	if reason := ofTLS(err); reason != "" {
		return reason
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		return "the host name does not exist"
	} else if ok {
		return "the name server gives no answer for the host name"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	late, ok := errors.AsType[net.Error](err)
	switch {
	case ok && late.Timeout() || errors.Is(err, context.DeadlineExceeded):
		return "no answer within the timeout"
	case errors.Is(err, context.Canceled):
		return "the request was cancelled"
	case errors.Is(err, net.ErrClosed): // by keepalive.Watch
		return "the server has stopped acknowledging"
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return "the connection was closed before the end of the answer"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return "no connection can be made"
	}
	return "the answer is not valid HTTP, or a proxy has refused the connection"
}

// ofTLS returns the reason for an error of TLS, or an empty string.
func ofTLS(err error) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	op, isOp := errors.AsType[*net.OpError](err)
	switch {
	case is[x509.HostnameError](err):
		return "the certificate is for another host name"
	case is[x509.UnknownAuthorityError](err):
		return "the certificate is signed by an unknown CA; see ca_file"
	case isInvalid && invalid.Reason == x509.Expired:
		return "the certificate has expired or is not valid yet"
	case is[*tls.CertificateVerificationError](err):
		return "the certificate is not valid"
	case is[tls.RecordHeaderError](err) || errors.Is(err, http.ErrSchemeMismatch):
		return "the server does not speak TLS"
	case isOp && op.Op == "remote error":
		return "the server has refused the TLS handshake"
	}
	return ""
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
