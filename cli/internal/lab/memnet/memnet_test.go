package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var a, b = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

// connect returns both ends of a connection, and leaves no listener.
func connect(t *testing.T, from, to *Process) (near, far net.Conn) {
	l, err := to.Listen("tcp", to.host.String()+":1")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = from.Dial(t.Context(), l.Addr().String()); err == nil {
		far, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return near, far
}

// arrives reports whether a byte arrives within a second.
func arrives(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(time.Second))
	_, err := c.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func TestCutHoldsTheConnectionsOfOneHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1, time.Millisecond)
		p, q := n.Start(a), n.Start(b)
		cutNear, cutFar := connect(t, p, q)
		near, far := connect(t, q, p)
		n.Cut(a, b)
		for _, c := range []net.Conn{cutNear, cutFar, near, far} {
			_, _ = io.WriteString(c, "x")
		}
		if arrives(cutNear) || arrives(cutFar) || !arrives(near) || !arrives(far) {
			t.Error("want data only on the connection that the other host has opened")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.Dial(ctx, "127.0.0.2:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial: got %v, want a timeout", err)
		}
		n.Heal()
		if !arrives(cutNear) || !arrives(cutFar) {
			t.Error("the data that was held is lost")
		}
	})
}

func TestDataKeepsItsOrderAndEndsWithTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1, time.Millisecond)
		p, q := n.Start(a), n.Start(b)
		near, far := connect(t, p, q)
		began := time.Now()
		n.Delay(a, b, time.Minute)
		_, _ = io.WriteString(near, "slow ")
		n.Heal()
		_, _ = io.WriteString(near, "fast")
		p.Kill()
		if got, err := io.ReadAll(far); string(got) != "slow fast" || time.Since(began) < time.Minute {
			t.Errorf("got %q, %v after %v", got, err, time.Since(began))
		}
		if _, err := io.WriteString(far, "x"); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("write: got %v, want EPIPE", err)
		}
		if _, err := q.Dial(t.Context(), "127.0.0.1:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial: got %v, want ECONNREFUSED", err)
		}
	})
}

func TestWriteWaitsForRoomInALimitedBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1, time.Millisecond)
		n.LimitBuffers(4)
		near, far := connect(t, n.Start(a), n.Start(b))
		_ = near.SetWriteDeadline(time.Now().Add(time.Second))
		if got, err := io.WriteString(near, "abcdef"); got != 4 || !os.IsTimeout(err) {
			t.Errorf("without a reader: got %d, %v; want 4 and a timeout", got, err)
		}
		_ = near.SetWriteDeadline(time.Time{})
		done := make(chan error)
		go func() { // ends when far is closed
			_, err := io.WriteString(near, "efghijklmnopqrstuvwxyz")
			done <- err
		}()
		got := make([]byte, 12)
		if _, err := io.ReadFull(far, got); err != nil || string(got) != "abcdefghijkl" {
			t.Errorf("got %q, %v", got, err)
		}
		_ = far.Close()
		if err := <-done; !errors.Is(err, syscall.EPIPE) {
			t.Errorf("after the reader has left: got %v, want EPIPE", err)
		}
	})
}
