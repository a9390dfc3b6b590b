package neterr

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"
)

func TestReasonHasNoAddress(t *testing.T) {
	const host = "secret.test"
	dial := func(err error) error {
		return &net.OpError{Op: "dial", Addr: &net.UnixAddr{Name: host}, Err: err}
	}
	verify := func(err error) error { return &tls.CertificateVerificationError{Err: err} }
	proxy := &net.OpError{Op: "proxyconnect", Err: dial(syscall.ECONNREFUSED)}
	for want, err := range map[string]error{
		syscall.ECONNREFUSED.Error(): dial(syscall.ECONNREFUSED),

		"does not exist":      dial(&net.DNSError{Name: host, IsNotFound: true}),
		"name server":         dial(&net.DNSError{Name: host, IsTimeout: true}),
		"within the timeout":  dial(context.DeadlineExceeded),
		"cancelled":           dial(context.Canceled),
		"no connection":       dial(errors.New(host)),
		"the proxy cannot":    proxy,
		"another host name":   verify(x509.HostnameError{Host: host, Certificate: &x509.Certificate{}}),
		"unknown CA":          verify(x509.UnknownAuthorityError{}),
		"has expired":         verify(x509.CertificateInvalidError{Reason: x509.Expired, Detail: host}),
		"certificate is not":  verify(errors.New(host)),
		"does not speak TLS":  http.ErrSchemeMismatch,
		"refused the TLS":     &net.OpError{Op: "remote error", Err: errors.New(host)},
		"closed before":       io.ErrUnexpectedEOF,
		"not valid HTTP, or ": errors.New("failed to parse Location header " + host),
	} {
		got := Reason(&url.Error{Op: "Post", URL: "https://" + host, Err: err})
		if !strings.Contains(got, want) || strings.Contains(got, host) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
