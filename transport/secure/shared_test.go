package secure_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// meet makes a handshake, and returns the state of the server and the errors of both sides.
func meet(client, server *tls.Config) (tls.ConnectionState, error) {
	near, far := net.Pipe()
	done := make(chan error)
	go func() { // ends when far is closed
		err := tls.Client(eager(near), client).Handshake()
		done <- err
	}()
	accepted := tls.Server(far, server)
	err := accepted.Handshake()
	_ = far.Close()
	return accepted.ConnectionState(), errors.Join(<-done, err)
}

// eager returns a connection that keeps reading, so that the other side never blocks in a write.
func eager(conn net.Conn) net.Conn {
	c := &eagerConn{Conn: conn, chunks: make(chan []byte, 64)}
	go func() { // ends when the other side is closed
		defer close(c.chunks)
		for {
			buf := make([]byte, 1<<14)
			n, err := conn.Read(buf)
			if err != nil {
				return
			}
			c.chunks <- buf[:n]
		}
	}()
	return c
}

type eagerConn struct {
	net.Conn
	chunks chan []byte
	unread []byte
}

func (c *eagerConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		if c.unread = <-c.chunks; c.unread == nil {
			return 0, io.EOF
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func valid[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestSharedCertificateIsThatOfEveryNode(t *testing.T) {
	a, log := authority(t), slog.New(slog.DiscardHandler)
	shared := valid(secure.Load(valid(a.Shared()), 7, log))
	own := valid(secure.Load(valid(a.Node(2)), 2, log))
	foreign := valid(secure.Load(valid(authority(t).Shared()), 2, log))
	for name, c := range map[string]struct {
		client, server *tls.Config
		want           string
	}{
		"shared to shared":  {shared.Client(2), shared.Server(), ""},
		"shared to own":     {shared.Client(2), own.Server(), ""},
		"own to shared":     {own.Client(9), shared.Server(), ""},
		"another node":      {shared.Client(3), own.Server(), "is valid for node-2, not node-3"},
		"another authority": {shared.Client(2), foreign.Server(), "unknown authority"},
	} {
		_, err := meet(c.client, c.server)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
	if !shared.IsShared() || own.IsShared() {
		t.Errorf("IsShared: got %v and %v", shared.IsShared(), own.IsShared())
	}
}

func TestTransportMayReplaceEitherCallbackOfTheClient(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	own := valid(secure.Load(valid(authority(t).Node(1)), 1, log))
	foreign := valid(secure.Load(valid(authority(t).Node(2)), 2, log))
	first, second := own.Client(2), own.Client(2)
	first.VerifyConnection, second.VerifyPeerCertificate = nil, nil
	for _, client := range []*tls.Config{first, second} {
		_, err := meet(client, foreign.Server())
		if _, is := errors.AsType[*tls.CertificateVerificationError](err); !is ||
			!strings.Contains(err.Error(), "remote error") {
			t.Errorf("got %v", err)
		}
	}
}

func TestSharedAdmitsOnlyTheSharedCertificate(t *testing.T) {
	a, log := authority(t), slog.New(slog.DiscardHandler)
	shared := valid(secure.LoadShared(valid(a.Shared()), log))
	if _, err := meet(shared.Client(), shared.Server()); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*x509.Certificate){
		"of one node": func(c *x509.Certificate) { c.DNSNames = []string{"node-1"} },
		"wildcard":    func(c *x509.Certificate) { c.DNSNames = []string{"*.tidelock.invalid"} },
		"common name": func(c *x509.Certificate) { c.Subject.CommonName = secure.SharedName },
		"clients only": func(c *x509.Certificate) {
			c.DNSNames, c.ExtKeyUsage = []string{secure.SharedName}, c.ExtKeyUsage[:1]
		},
		"servers only": func(c *x509.Certificate) {
			c.DNSNames, c.ExtKeyUsage = []string{secure.SharedName}, c.ExtKeyUsage[1:]
		},
	} {
		files := valid(a.Issue(change))
		other := &tls.Config{
			Certificates: []tls.Certificate{valid(files.KeyPair())}, InsecureSkipVerify: true,
		}
		_, asNode := secure.LoadShared(files, log)
		_, asClient := meet(other, shared.Server())
		_, asServer := meet(shared.Client(), other)
		if asNode == nil || asClient == nil || asServer == nil {
			t.Errorf("%s: got %v, %v and %v", name, asNode, asClient, asServer)
		}
	}
}

func TestSharedCertificateNamesNoUser(t *testing.T) {
	files, log := valid(authority(t).Shared()), slog.New(slog.DiscardHandler)
	server := valid(secure.API{Files: files, Mode: secure.Mutual}.Load(log))
	state, err := meet(valid(secure.NewDialer(files, "127.0.0.1", log)).Config(), server.Config())
	if user := secure.User(state); err != nil || user != "" {
		t.Errorf("got %q, %v", user, err)
	}
}
