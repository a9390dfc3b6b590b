package port_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// unused is the listener of a port whose connections come through Route.
type unused struct{ net.Listener }

func (unused) Close() error   { return nil }
func (unused) Addr() net.Addr { return nil }

// inBubble runs a test in virtual time, with a port whose one protocol answers "served" and closes.
// Each call of connect takes a second.
func inBubble(t *testing.T, c port.Config, test func(t *testing.T, connect func() net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		p := port.New(unused{}, c)
		defer p.Close()
		share := p.Share(native)
		go func() { // ends with the port
			for link, err := share.Accept(); err == nil; link, err = share.Accept() {
				_, _ = io.WriteString(link, "served")
				_ = link.Close()
			}
		}()
		test(t, func() net.Conn {
			ours, theirs := net.Pipe()
			p.Route(theirs)
			<-time.After(time.Second)
			return ours
		})
	})
}

func wantAnswer(t *testing.T, what string, link net.Conn, want string) {
	t.Helper()
	_, _ = io.WriteString(link, "TLK")
	if got, _ := io.ReadAll(link); string(got) != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func wantClosed(t *testing.T, what string, link net.Conn) {
	t.Helper()
	_ = link.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(link); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s is still open", what)
	}
}

func TestSilentConnectionStaysOpen(t *testing.T) {
	inBubble(t, port.Config{}, func(t *testing.T, connect func() net.Conn) {
		link := connect()
		connect() // Close ends it
		<-time.After(24 * time.Hour)
		wantAnswer(t, "after a day", link, "served")
	})
}

func TestConnectionsCountInTheBudgetUntilTheyEnd(t *testing.T) {
	former := debug.SetMemoryLimit(128 << 10) // one connection is free
	b := core.NewBudget(0)
	debug.SetMemoryLimit(former)
	inBubble(t, port.Config{Budget: b}, func(t *testing.T, connect func() net.Conn) {
		links := []net.Conn{connect(), connect(), connect()}
		if got := b.Used(); got != 64<<10 {
			t.Errorf("%d bytes are in use, want those of two connections", got)
		}
		for _, link := range links {
			_ = link.Close()
		}
		synctest.Wait()
		if b.Used() != 0 {
			t.Errorf("%d bytes are in use without a connection", b.Used())
		}
	})
}

func TestOldestSilentConnectionMakesRoom(t *testing.T) {
	inBubble(t, port.Config{MaxConns: 2}, func(t *testing.T, connect func() net.Conn) {
		oldest, second := connect(), connect()
		wantAnswer(t, "while the others are new", connect(), "TLfull")
		<-time.After(time.Hour)
		wantAnswer(t, "in place of the oldest", connect(), "served")
		wantClosed(t, "the oldest", oldest)
		wantAnswer(t, "the second", second, "served")
	})
}

func TestConnectionThatStallsOrHasNoSlotIsClosed(t *testing.T) {
	inBubble(t, port.Config{MaxConns: 2, TLS: selfSigned(t)},
		func(t *testing.T, connect func() net.Conn) {
			oneByte, handshake, excess := connect(), connect(), connect()
			_, _ = io.WriteString(oneByte, "T")
			_, _ = io.WriteString(handshake, "\x16\x03")
			wantClosed(t, "a connection with one byte", oneByte)
			wantClosed(t, "an unfinished handshake", handshake)
			wantClosed(t, "a silent connection without a slot", excess)
		})
}

func TestSilenceMayFollowTheHandshake(t *testing.T) {
	inBubble(t, port.Config{MaxConns: 2, TLS: selfSigned(t)},
		func(t *testing.T, connect func() net.Conn) {
			encrypted := func() net.Conn {
				link := tls.Client(connect(), &tls.Config{InsecureSkipVerify: true})
				if err := link.Handshake(); err != nil {
					t.Fatal(err)
				}
				return link
			}
			oldest, second := encrypted(), encrypted()
			<-time.After(time.Hour)
			wantAnswer(t, "in place of the oldest", encrypted(), "served")
			wantClosed(t, "the oldest", oldest)
			wantAnswer(t, "the second", second, "served")
		})
}

type credentials struct{ certificate tls.Certificate }

func (credentials) AllowsPlain() bool { return true }

func (c credentials) Config() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{c.certificate}, SessionTicketsDisabled: true}
}

func selfSigned(t *testing.T) credentials {
	key, template := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), new(x509.Certificate)
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return credentials{tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}}
}
