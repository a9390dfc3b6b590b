package client_test

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// answerDNS answers one query over TCP (RFC 1035, section 4): each name has the addresses 127.0.0.2
// and 127.0.0.1.
func answerDNS(conn net.Conn) {
	const headerBytes, typeA = 12, 1
	defer conn.Close()
	var size uint16
	_ = binary.Read(conn, binary.BigEndian, &size)
	query := make([]byte, size)
	if _, err := io.ReadFull(conn, query); err != nil || size == 0 {
		return
	}
	end := headerBytes
	for query[end] != 0 {
		end += int(query[end]) + 1
	}
	reply := append([]byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0},
		query[headerBytes:end+5]...)
	for host := byte(2); host > 0 && query[end+2] == typeA; host-- {
		reply[7]++
		reply = append(reply, 0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 30, 0, 4, 127, 0, 0, host)
	}
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
}

func TestEachAddressIsVerifiedForTheName(t *testing.T) {
	system := net.DefaultResolver
	defer func() { net.DefaultResolver = system }()
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go answerDNS(far) // ends with near
			return near, nil
		},
	}
	lookupHost := func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.1"}, nil
	}
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, first := authority.Shared("db.test", "127.0.0.1")
	pair, second := files.KeyPair()
	roots, third := secure.ReadAuthorities(files.CA)
	dialer, err := secure.NewDialer(secure.Files{CA: files.CA}, "", nil)
	if err = errors.Join(first, second, third, err); err != nil {
		t.Fatal(err)
	}
	n := &node{id: 1}
	n.set(n.echo)
	n.start(t, native.Config{Open: func(network, _ string) (net.Listener, error) {
		return tls.Listen(network, "127.0.0.1:0", &tls.Config{
			GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
				if hello.ServerName == "" {
					t.Error("a handshake has no server name")
				}
				return &pair, nil
			},
		})
	}})
	_, port, _ := net.SplitHostPort(n.addr())
	for name, config := range map[string]client.Config{
		"TLS":     {TLS: &tls.Config{RootCAs: roots}, Resolve: lookupHost},
		"Resolve": {Dial: dialer.Dial, Resolve: lookupHost},
		"Dialer": {Dial: func(ctx context.Context, address string) (net.Conn, error) {
			if host, _, _ := net.SplitHostPort(address); net.ParseIP(host) != nil {
				t.Errorf("Dial got %s", address)
			}
			return dialer.Dial(ctx, address)
		}},
	} {
		config.Endpoints, config.DialTimeout = []string{"db.test:" + port}, 5*time.Second
		got, err := open(t, config).Do(t.Context(), get("x"))
		if err != nil || got.Endpoint != "db.test@127.0.0.1:"+port {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
		config.Endpoints = []string{"other.test:" + port}
		_, err = open(t, config).Status(t.Context(), "")
		if _, isRefused := errors.AsType[*tls.CertificateVerificationError](err); !isRefused {
			t.Errorf("%s: for another name: got %v", name, err)
		}
	}
}
