package linktest

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

func versionMismatch(t *testing.T, open Open) {
	old := start(t, open, link.Config{Node: 1, Version: 1})
	young := start(t, open, link.Config{Node: 2, Version: 2})
	old.sendUntil(t, young.target(), "Unreachable is called", func() bool {
		_, lost := old.count()
		return lost > 0
	})
	old.logged(t, "another protocol version: got 2, want 1 (it is node 2")
	young.logged(t, "another protocol version: got 1, want 2 (it is node 1")
	old.nothingDelivered(t)
	young.nothingDelivered(t)
}

// badCertificates connects with invalid certificates and sends data.
func badCertificates(t *testing.T, open Open) {
	a := authority(t)
	other, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	expired := func(c *x509.Certificate) {
		c.DNSNames, c.NotAfter = []string{"node-1"}, time.Now().Add(-time.Minute)
	}
	nameless := func(c *x509.Certificate) { c.DNSNames = []string{"localhost"} }
	server := func(c *x509.Certificate) {
		c.DNSNames = []string{"node-1"}
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	user := func(c *x509.Certificate) {
		c.DNSNames = []string{"node-1"}
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	for name, c := range map[string]struct {
		files secure.Files
		edit  func(*tls.Config)
		why   string // expected in the log
	}{
		"other authority": {must(t)(other.Node(1)), nil, "unknown authority"},
		"expired":         {must(t)(a.Issue(expired)), nil, "expired"},
		"names no node":   {must(t)(a.Issue(nameless)), nil, "want node-N"},
		"servers only":    {must(t)(a.Issue(server)), nil, "incompatible key usage"},
		"clients only":    {must(t)(a.Issue(user)), nil, "lacks serverAuth"},
		"none": {must(t)(a.Node(1)), func(c *tls.Config) { c.Certificates = nil },
			"didn't provide a certificate"},
		"old TLS": {must(t)(a.Node(1)), func(c *tls.Config) {
			c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
		}, "unsupported versions"},
		"plaintext": {why: "first record does not look like a TLS handshake"},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, open, link.Config{Node: 2, TLS: must(t)(a.Node(2))})
			conn := dial(t, n.Addr())
			if c.files.Enabled() {
				conn = tls.Client(conn, client(t, c.files, c.edit))
			}
			for range 100 { // a write may fail only some time after the refusal
				if _, err := conn.Write(make([]byte, 4096)); err != nil {
					break
				}
			}
			if said := awaitClose(t, conn); c.files.Enabled() && len(said) > 0 {
				t.Errorf("received %.100q", said)
			}
			n.logged(t, c.why)
			n.nothingDelivered(t)
			await(t, "the connection is forgotten", func() bool { return n.Stats().Inbound == 0 })
		})
	}
}

// client returns a configuration that accepts every server.
func client(t *testing.T, f secure.Files, edit func(*tls.Config)) *tls.Config {
	t.Helper()
	certificate, err := tls.LoadX509KeyPair(f.Cert, f.Key)
	if err != nil {
		t.Fatal(err)
	}
	c := &tls.Config{
		Certificates: []tls.Certificate{certificate}, InsecureSkipVerify: true,
		NextProtos: []string{"h2", "http/1.1"},
	}
	// Send the certificate even if the server asks for another authority.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if len(c.Certificates) == 0 {
			return new(tls.Certificate), nil
		}
		return &certificate, nil
	}
	if edit != nil {
		edit(c)
	}
	return c
}

// impostors connects node 3 with the certificate of node 1. A tunnel makes the TLS connection,
// because secure.Load refuses the certificate of another node.
func impostors(t *testing.T, open Open) {
	a := authority(t)
	n := start(t, open, link.Config{Node: 2, TLS: must(t)(a.Node(2))})
	one := must(t)(a.Issue(func(c *x509.Certificate) { c.DNSNames = []string{"node-1"} }))
	liar := start(t, open, link.Config{Node: 3})
	third := link.Config{Node: 3, Cluster: 7, Listen: "127.0.0.1:0", TLS: one}
	if _, err := open(third, n); err == nil {
		t.Error("a node opened with the certificate of another")
	}
	// The tunnel presents node 1's certificate for node 3.
	tunnel := tunnelTo(t, n.Addr(), client(t, one, nil))
	to := link.Target{Addr: tunnel, Node: 2}
	liar.sendUntil(t, to, "Unreachable is called", func() bool {
		_, lost := liar.count()
		return lost > 0
	})
	liar.logged(t, "identity not verified")
	n.logged(t, "identity not verified", "want node-3")
	n.nothingDelivered(t)
	honest := start(t, open, link.Config{Node: 1})
	honest.sendUntil(t, to, "node 1 is received through the tunnel", func() bool {
		got, _ := n.count()
		return got > 0
	})
}

// tunnelTo returns the address of a proxy that connects to a node by TLS.
func tunnelTo(t *testing.T, to core.Addr, c *tls.Config) core.Addr {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() { // ended by closing l, and what it starts by closing the connections
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			far, err := tls.Dial("tcp", string(to), c)
			if err != nil {
				_ = from.Close()
				continue
			}
			pass := func(to, from net.Conn) {
				_, _ = io.Copy(to, from)
				_ = to.Close()
			}
			go pass(far, from)
			go pass(from, far)
		}
	}()
	return core.Addr(l.Addr().String())
}

// wrongServer dials node 2 at the address of a server that is not node 2.
func wrongServer(t *testing.T, open Open) {
	a := authority(t)
	n := start(t, open, link.Config{Node: 1, TLS: must(t)(a.Node(1))})
	other, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for why, c := range map[string]link.Config{
		"not node-2":        {Node: 5, TLS: must(t)(a.Node(5))},
		"unknown authority": {Node: 2, TLS: must(t)(other.Node(2))},
		"handshake: ":       {Node: 2}, // in plaintext
	} {
		server := start(t, open, c)
		_, before := n.count()
		n.sendUntil(t, link.Target{Addr: server.Addr(), Node: 2}, "Unreachable is called", func() bool {
			_, lost := n.count()
			return lost > before
		})
		n.logged(t, why)
		server.nothingDelivered(t)
	}
}

// reload replaces the TLS files of a running node: first by a certificate without its key, then by
// the files of another authority.
func reload(t *testing.T, open Open) {
	first, second := authority(t), authority(t)
	files := must(t)(first.Node(2))
	n := start(t, open, link.Config{Node: 2, TLS: files})
	received := func(from *node) func() bool {
		return func() bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			for _, m := range n.msgs {
				if m.From == from.Config().Node {
					return true
				}
			}
			return false
		}
	}
	one := start(t, open, link.Config{Node: 1, TLS: must(t)(first.Node(1))})
	one.sendUntil(t, n.target(), "a node of the first authority is received", received(one))

	next := must(t)(second.Node(2))
	replace(t, files.Cert, next.Cert)
	three := start(t, open, link.Config{Node: 3, TLS: must(t)(first.Node(3))})
	three.sendUntil(t, n.target(), "a new certificate with an old key is ignored", received(three))
	n.logged(t, "keeping the old ones")

	replace(t, files.Key, next.Key)
	replace(t, files.CA, next.CA)
	four := start(t, open, link.Config{Node: 4, TLS: must(t)(second.Node(4))})
	four.sendUntil(t, n.target(), "a node of the second authority is received", received(four))
	n.logged(t, "new TLS credentials\" expire")
	five := start(t, open, link.Config{Node: 5, TLS: must(t)(first.Node(5))})
	five.sendUntil(t, n.target(), "a node of the first authority is refused", func() bool {
		_, lost := five.count()
		return lost > 0
	})
	if _, lost := one.count(); lost > 0 {
		t.Error("an existing connection was lost")
	}
}

// replace replaces a file atomically by a copy of another.
func replace(t *testing.T, path, with string) {
	t.Helper()
	text, err := os.ReadFile(with)
	if err == nil {
		err = os.WriteFile(path+".new", text, 0o600)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// silentStrangers opens connections that send no hello.
func silentStrangers(t *testing.T, open Open) {
	for name, files := range map[string]secure.Files{
		"plain": {}, "TLS": must(t)(authority(t).Node(2)),
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, open, link.Config{
				Node: 2, TLS: files, MaxPending: 3, HandshakeTimeout: 5 * time.Second,
			})
			var idle []net.Conn
			for range 3 {
				idle = append(idle, dial(t, n.Addr()))
			}
			await(t, "three connections are accepted", func() bool { return n.Stats().Inbound == 3 })
			for range 5 {
				awaitClose(t, dial(t, n.Addr()))
			}
			n.logged(t, "too many connections")
			for _, conn := range idle {
				awaitClose(t, conn)
			}
			n.logged(t, "handshake took too long")
			await(t, "all are forgotten", func() bool { return n.Stats().Inbound == 0 })
		})
	}
}

// unresponsivePeer dials a peer that accepts connections and never answers.
func unresponsivePeer(t *testing.T, open Open) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, files := range []secure.Files{{}, must(t)(authority(t).Node(1))} {
		n := start(t, open, link.Config{Node: 1, TLS: files, HandshakeTimeout: time.Second})
		to := link.Target{Addr: core.Addr(l.Addr().String()), Node: 2}
		n.sendUntil(t, to, "Unreachable is called", func() bool {
			_, lost := n.count()
			return lost > 0
		})
		n.logged(t, "peer lost")
	}
}

// frozenSender stops a sender without closing its connection.
func frozenSender(t *testing.T, open Open) {
	n := start(t, open, link.Config{Node: 2, IdleTimeout: time.Second})
	relay, err := transporttest.NewRelay(n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	from := start(t, open, link.Config{Node: 1, IdleTimeout: time.Second})
	from.sendUntil(t, link.Target{Addr: relay.Addr(), Node: 2}, "it is received", func() bool {
		got, _ := n.count()
		return got > 0
	})
	relay.Freeze()
	await(t, "the connection is closed", func() bool { return n.Stats().Inbound == 0 })
}

// quietConnection sends no messages for longer than IdleTimeout.
func quietConnection(t *testing.T, open Open) {
	n := start(t, open, link.Config{Node: 2, IdleTimeout: 5 * time.Second})
	from := start(t, open, link.Config{Node: 1, IdleTimeout: 5 * time.Second})
	from.sendUntil(t, n.target(), "it is received", func() bool {
		got, _ := n.count()
		return got > 0
	})
	<-time.After(8 * time.Second)
	if _, lost := from.count(); lost > 0 || n.Stats().Inbound != 1 {
		t.Errorf("Unreachable was called %d times, and %d connections are left, want 1",
			lost, n.Stats().Inbound)
	}
}
