package linktest

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// sharedCertificate connects nodes with the shared certificate and a node with its own, each way.
// The hello still tells them apart.
func sharedCertificate(t *testing.T, open Open) {
	a := authority(t)
	shared := must(t)(a.Shared())
	one := start(t, open, link.Config{Node: 1, TLS: shared})
	two := start(t, open, link.Config{Node: 2, TLS: shared})
	three := start(t, open, link.Config{Node: 3, TLS: must(t)(a.Node(3))})
	one.sendUntil(t, link.Target{Addr: two.Addr(), Node: 4}, "the cause is reported", func() bool {
		got := one.Troubles()
		return len(got) == 1 && got[0].Cause == trouble.WrongNode
	})
	two.nothingDelivered(t)
	for _, way := range [][2]*node{{one, two}, {two, three}, {three, one}} {
		way[0].sendUntil(t, way[1].target(), "it is received", func() bool {
			got, _ := way[1].count()
			return got > 0
		})
	}
}

// sharedRefused shows the shared certificate to both sides of TLS as version 0.6 has them.
func sharedRefused(t *testing.T, open Open) {
	a := authority(t)
	n := start(t, open, link.Config{Node: 1, TLS: must(t)(a.Shared())})
	files := must(t)(a.Node(2))
	old := client(t, files, func(c *tls.Config) {
		c.ClientAuth = tls.RequireAnyClientCert
		c.VerifyConnection = func(tls.ConnectionState) error { return secure.ErrStranger }
	})
	if tls.Client(dial(t, n.Addr()), old).Handshake() == nil {
		t.Fatal("the certificate was accepted")
	}
	n.logged(t, "version 0.6")

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() { // ended by closing l
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = tls.Server(conn, old).Handshake()
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	to := link.Target{Addr: core.Addr(l.Addr().String()), Node: 2}
	n.sendUntil(t, to, "the version is reported", func() bool {
		got := n.Troubles()
		return len(got) == 1 && got[0].Cause == trouble.TLS &&
			strings.Contains(got[0].Error, "version 0.6")
	})
}
