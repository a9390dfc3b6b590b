package main

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"
)

func TestRelayDelaysBothWaysAndLosesNothing(t *testing.T) {
	const delay = 20 * time.Millisecond
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer server.Close()
	r, err := startRelay(delay)
	check(err)
	defer func() { check(r.close()) }()
	address, err := r.frontAt("127.0.0.1:0", server.Addr().String())
	check(err)
	near, err := net.Dial("tcp", address)
	check(err)
	defer near.Close()
	far, err := server.Accept()
	check(err)
	defer far.Close()

	for from, to := range map[net.Conn]net.Conn{near: far, far: near} {
		want := make([]byte, 10*maxPieceBytes)
		rand.Read(want)
		begin := time.Now()
		go func() { // the reader notices an error
			_, _ = from.Write(want)
			_ = from.(*net.TCPConn).CloseWrite()
		}()
		got, err := io.ReadAll(to)
		check(err)
		if !bytes.Equal(got, want) {
			t.Errorf("got %d bytes that differ from the %d sent", len(got), len(want))
		}
		if took, held := time.Since(begin), r.takeHeld().mean(); held < delay || held > took {
			t.Errorf("pieces were held for %v, want %v to %v", held, delay, took)
		}
	}
}
