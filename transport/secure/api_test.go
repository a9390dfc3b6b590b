package secure_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func ok[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// greeter returns the address of a server that answers each client with its user.
func greeter(t *testing.T, a secure.API) string {
	var config port.Config
	if a.Enabled() {
		config.TLS = ok(a.Load(slog.New(slog.DiscardHandler)))
	}
	p := port.New(ok(net.Listen("tcp", "127.0.0.1:0")), config)
	t.Cleanup(func() { _ = p.Close() })
	l := p.Share(core.Protocol{First: []string{"hi"}})
	p.Start()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			answer := "plain"
			if c, isTLS := c.(interface{ ConnectionState() tls.ConnectionState }); isTLS {
				answer = "user <" + secure.User(c.ConnectionState()) + ">"
			}
			_, _ = io.WriteString(c, answer)
			_ = c.Close()
		}
	}()
	return p.Addr().String()
}

// answer returns the answer of a greeter, or the error.
func answer(c net.Conn, err error) string {
	var text []byte
	if err == nil {
		defer c.Close()
		_, _ = io.WriteString(c, "hi")
		text, err = io.ReadAll(c)
	}
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func TestUserIsVerifiedByTheCurrentAuthorities(t *testing.T) {
	first, second := ok(securetest.New(t.TempDir())), ok(securetest.New(t.TempDir()))
	node, ann, bob := ok(first.Server(1)), ok(first.Client("ann")), ok(second.Client("bob"))
	node.CA, bob.CA = bob.CA, node.CA // the node trusts the second authority, all clients the first
	address := greeter(t, secure.API{Files: node})
	want := func(f secure.Files, text string) {
		t.Helper()
		got := answer(ok(secure.NewDialer(f, "", nil)).Dial(t.Context(), address))
		if !strings.Contains(got, text) {
			t.Errorf("got %q, want %q", got, text)
		}
	}
	want(secure.Files{CA: ann.CA}, "user <>")
	want(bob, "user <bob>")
	want(ann, "unknown certificate authority")

	fromWindows := "\ufeff" + strings.ReplaceAll(string(ok(os.ReadFile(ann.CA))), "\n", "\r\n")
	if err := os.WriteFile(node.CA, []byte(fromWindows), 0o600); err != nil {
		t.Fatal(err)
	}
	want(ann, "user <ann>")
	want(bob, "unknown certificate authority")

	node.CA = ""
	address = greeter(t, secure.API{Files: node})
	want(ann, "user <>")
}

func TestDialNodeVerifiesTheServer(t *testing.T) {
	peers, users := ok(securetest.New(t.TempDir())), ok(securetest.New(t.TempDir()))
	own := ok(users.Server(1))
	peerCAs := []string{"", ok(peers.Node(1)).CA}
	for name, c := range map[string]struct {
		server secure.Files
		mode   secure.Mode
		want   string
	}{
		"names the host":    {ok(users.Server(2)), "", "user <"},
		"is a peer":         {ok(peers.Node(2)), "", "user <"},
		"not by the peers":  {ok(users.Node(2)), "", "cannot validate certificate for 127.0.0.1"},
		"names nothing":     {ok(peers.Issue(func(*x509.Certificate) {})), "", "cannot validate"},
		"foreign":           {ok(ok(securetest.New(t.TempDir())).Server(2)), secure.Optional, "unknown"},
		"plain":             {secure.Files{}, "", "does not use TLS"},
		"plain, if allowed": {secure.Files{}, secure.Optional, "plain"},
	} {
		c.server.CA = ""
		address := greeter(t, secure.API{Files: c.server})
		got := answer(secure.API{Files: own, Mode: c.mode}.DialNode(t.Context(), address, peerCAs))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDialNodeAcceptsItsOwnCertificateWithoutAnAuthority(t *testing.T) {
	authority := ok(securetest.New(t.TempDir()))
	own, other := ok(authority.Server(1)), ok(authority.Server(2))
	own.CA, other.CA = "", ""
	for server, want := range map[secure.Files]string{own: "user <", other: "unknown authority"} {
		address := greeter(t, secure.API{Files: server})
		got := answer(secure.API{Files: own}.DialNode(t.Context(), address, nil))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", server.Cert, got, want)
		}
	}
}

func TestWatchWarnsDailyFrom30DaysAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		f := ok(ok(securetest.New(t.TempDir())).Issue(func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = time.Now().Add(-325*day), time.Now().Add(40*day+time.Hour)
		}))
		f.CA = ""
		ctx, cancel := context.WithTimeout(t.Context(), 42*day+time.Hour)
		defer cancel()
		var log bytes.Buffer
		secure.Watch(ctx, slog.New(slog.NewTextHandler(&log, nil)), nil, secure.API{Files: f}.Inspect)
		for text, want := range map[string]int{"within 30 days": 30, "expired at": 2, "\n": 32} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("got %q %d times, want %d", text, got, want)
			}
		}
	})
}

func TestWarningOfExpiryIsRelativeToTheLifetime(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, c := range []struct {
		lifetime, left time.Duration
		want           bool
	}{
		{7 * day, 7 * day, false}, {7 * day, 2 * day, false}, {7 * day, day, true},
		{365 * day, 31 * day, false}, {365 * day, 29 * day, true}, {0, 29 * day, true},
	} {
		s := core.CertificateStatus{Ends: now.Add(c.left).Format(time.RFC3339)}
		if c.lifetime != 0 { // else an earlier version reports it
			s.Begins = now.Add(c.left - c.lifetime).Format(time.RFC3339)
		}
		if got := secure.ExpiresSoon(s, now); got != c.want {
			t.Errorf("%v left of %v: got %v", c.left, c.lifetime, got)
		}
	}
}
