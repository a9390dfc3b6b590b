package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestLearnedAddressMayShowTheCertificateOfAnEndpoint(t *testing.T) {
	ours, first := securetest.New(t.TempDir())
	theirs, second := securetest.New(t.TempDir())
	if err := errors.Join(first, second); err != nil {
		t.Fatal(err)
	}
	files, first := ours.Shared("db")
	foreign, second := theirs.Shared("db")
	pair, third := files.KeyPair()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err = errors.Join(first, second, third, err); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // ended by closing l
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.(*tls.Conn).Handshake()
			_ = conn.Close()
		}
	}()
	for name, c := range map[string]struct {
		endpoints      []string
		ca, serverName string
		isAccepted     bool
	}{
		"learned":           {[]string{"other:1", "db:1"}, files.CA, "", true},
		"given":             {[]string{"c0ffee:1", "db:1"}, files.CA, "", false},
		"another host":      {[]string{"other:1"}, files.CA, "", false},
		"another authority": {[]string{"db:1"}, foreign.CA, "", false},
		"a name is set":     {[]string{"db:1"}, files.CA, "other", false},
	} {
		roots, err := secure.ReadAuthorities(c.ca)
		if err != nil {
			t.Fatal(err)
		}
		isAccepted := false
		config, _ := Config{
			Endpoints: c.endpoints,
			Dial: func(context.Context, string) (net.Conn, error) {
				return net.Dial("tcp", l.Addr().String())
			},
			TLS: &tls.Config{
				RootCAs: roots, ServerName: c.serverName,
				VerifyPeerCertificate: func(_ [][]byte, chains [][]*x509.Certificate) error {
					isAccepted = len(chains) > 0
					return nil
				},
			},
		}.withDefaults()
		_, err = dial(t.Context(), &config, "c0ffee:1", 1)
		_, isRefused := errors.AsType[*tls.CertificateVerificationError](err)
		if isAccepted != c.isAccepted || isRefused == c.isAccepted {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
