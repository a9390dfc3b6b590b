package link_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/grpc"
	"github.com/tidelock-raft/tidelock/transport/http"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

var builtIn = map[string]func(link.Config, core.Inbox) (*link.Transport, error){
	"tcp": tcp.Open, "grpc": grpc.Open, "http": http.Open,
}

// swapper is a node whose transport has spares.
type swapper struct {
	*link.Transport
	recorder
	warnings atomic.Int32
}

// Write counts a line of the log.
func (s *swapper) Write(line []byte) (int, error) {
	s.warnings.Add(1)
	return len(line), nil
}

// openSwapper opens a transport. Unless c has spares, they are the other built-in transports.
func openSwapper(t *testing.T, name string, c link.Config) *swapper {
	t.Helper()
	s := &swapper{recorder: recorder{make(chan struct{}, 1), make(chan struct{}, 1)}}
	if c.Spares == nil && !c.DialOnly {
		c.Spares = map[string]core.Transport{}
		for other := range builtIn {
			if other != name {
				c.Spares[other] = openSwapper(t, other, link.Config{Node: c.Node, DialOnly: true}).Transport
			}
		}
	}
	c.Cluster, c.Listen = 7, "127.0.0.1:0"
	if c.HandshakeTimeout == 0 {
		c.HandshakeTimeout = time.Hour // no wrong guess may wait for it
	}
	c.Logger = slog.New(slog.NewTextHandler(s, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var err error
	if s.Transport, err = builtIn[name](c, s.recorder); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// reaches sends one message to a node, and reports whether it has arrived rather than been lost.
func (s *swapper) reaches(t *testing.T, to *swapper) bool {
	t.Helper()
	from := s.Config().Node
	s.Send(to.Addr(), []core.Message{
		{Kind: core.MsgTimeoutNow, Group: 1, From: from, To: to.Config().Node, Term: 3},
	})
	select {
	case <-to.came:
		return true
	case <-s.lost:
	case <-time.After(time.Minute):
		t.Fatal("the message has neither arrived nor been lost")
	}
	return false
}

// inEachDirection runs a test for each pair of different built-in transports.
func inEachDirection(t *testing.T, test func(t *testing.T, ours, theirs string)) {
	for ours := range builtIn {
		for theirs := range builtIn {
			if ours != theirs {
				t.Run(ours+" to "+theirs, func(t *testing.T) { test(t, ours, theirs) })
			}
		}
	}
}

// certificates returns the files of nodes 1 and 2, from a new authority.
func certificates(t *testing.T) (one, two secure.Files) {
	t.Helper()
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	one, first := authority.Node(1)
	two, second := authority.Node(2)
	if err := errors.Join(first, second); err != nil {
		t.Fatal(err)
	}
	return one, two
}

func TestWrongGuessLosesNoMessageAndLogsNoWarning(t *testing.T) {
	one, two := certificates(t)
	inEachDirection(t, func(t *testing.T, ours, theirs string) {
		for _, files := range [][2]secure.Files{{}, {one, two}} {
			a := openSwapper(t, ours, link.Config{Node: 1, TLS: files[0]})
			b := openSwapper(t, theirs, link.Config{Node: 2, TLS: files[1]})
			if !a.reaches(t, b) || a.warnings.Load()+b.warnings.Load() > 0 {
				t.Errorf("TLS %t: got the troubles %v, and %d and %d warnings", files[0].Enabled(),
					a.Troubles(), a.warnings.Load(), b.warnings.Load())
			}
		}
	})
}

// The spares have no TLS of their own, and the peers without TLS would accept them as they are.
func TestNoSpareIsAWayAroundTLS(t *testing.T) {
	one, two := certificates(t)
	_, foreign := certificates(t)
	foreign.CA = two.CA
	inEachDirection(t, func(t *testing.T, ours, theirs string) {
		for name, files := range map[string][2]secure.Files{
			"to a node without TLS":   {one, {}},
			"from a node without TLS": {{}, two},
			"to another authority":    {one, foreign},
		} {
			a := openSwapper(t, ours, link.Config{Node: 1, TLS: files[0], HandshakeTimeout: time.Second})
			b := openSwapper(t, theirs, link.Config{Node: 2, TLS: files[1]})
			if a.reaches(t, b) {
				t.Errorf("%s: a message has arrived", name)
			}
		}
	})
}

func TestSpareDoesNotListen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	spare := openSwapper(t, "tcp", link.Config{Node: 1, DialOnly: true, Listener: l})
	if err := l.Close(); !errors.Is(err, net.ErrClosed) || spare.Addr() != "" {
		t.Errorf("got the address %q, and %v from closing the listener again", spare.Addr(), err)
	}
}

func TestTroubleWithAnUnknownTransportAsksForTheFlag(t *testing.T) {
	inEachDirection(t, func(t *testing.T, ours, theirs string) {
		a := openSwapper(t, ours, link.Config{Node: 1, Spares: map[string]core.Transport{}})
		want := "node 2 closed the connection. Does it use --transport " + ours + " too"
		if a.reaches(t, openSwapper(t, theirs, link.Config{Node: 2})) {
			t.Fatal("a message has arrived")
		}
		got := a.Troubles()[0]
		if got.Cause != trouble.OtherProtocol || !strings.Contains(got.Error, want) {
			t.Errorf("got %v, want %q", got, want)
		}
	})
}

// A Dial of its own may be what protects a transport, so its failure must not lead to plain TCP.
func TestOnlyAnotherNetworkIsTriedAfterAFailedDial(t *testing.T) {
	closed := func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	for network, want := range map[string]bool{"": false, "udp": true} {
		a := openSwapper(t, "tcp", link.Config{Node: 1, Dial: closed, Network: network})
		if got := a.reaches(t, openSwapper(t, "http", link.Config{Node: 2})); got != want {
			t.Errorf("network %q: got %t, want %t", network, got, want)
		}
	}
}

// The port of another transport may leave the hello unanswered.
func TestNextTransportIsTriedAfterSilence(t *testing.T) {
	silent := func(context.Context, string) (net.Conn, error) {
		near, _ := net.Pipe()
		return near, nil
	}
	a := openSwapper(t, "tcp", link.Config{Node: 1, Dial: silent, HandshakeTimeout: time.Second})
	b := openSwapper(t, "http", link.Config{Node: 2})
	if first, second := a.reaches(t, b), a.reaches(t, b); first || !second {
		t.Errorf("got %t and %t, want that only the second message arrives", first, second)
	}
}

// prober is a verifier that probes an address whenever a peer connects.
type prober struct {
	at     atomic.Value // core.Addr
	result chan error
}

func (*prober) Identity(core.NodeID) core.PeerIdentity { return core.PeerIdentity{Disk: 5, Run: 1} }

func (*prober) Refused(core.NodeID, core.PeerIdentity, error) {}

func (p *prober) VerifyPeer(
	_ core.NodeID, is core.PeerIdentity, ask func(core.Addr) (core.PeerIdentity, error),
) error {
	if ask != nil {
		there, err := ask(p.at.Load().(core.Addr))
		if err == nil && there != is {
			err = fmt.Errorf("got %+v, want %+v", there, is)
		}
		p.result <- err
	}
	return nil
}

func TestProbeSeesATwinWithAnotherTransport(t *testing.T) {
	inEachDirection(t, func(t *testing.T, ours, theirs string) {
		for _, want := range []error{nil, core.ErrRunsTwice} {
			p := &prober{result: make(chan error, 1)}
			b := openSwapper(t, theirs, link.Config{Node: 2, Verifier: p})
			a := openSwapper(t, ours, link.Config{Node: 1, Verifier: new(prober)})
			atAddress := a
			if want != nil {
				atAddress = openSwapper(t, ours, link.Config{Node: 1, Verifier: new(prober)})
			}
			p.at.Store(atAddress.Addr())
			if !a.reaches(t, b) {
				t.Fatal(a.Troubles())
			}
			if got := <-p.result; !errors.Is(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	})
}
