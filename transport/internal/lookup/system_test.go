package lookup

import (
	"context"
	"errors"
	"net"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// serveDNS makes a mock the name server of the process. It answers each question with "no such
// name" at first, and from then on with a code.
func serveDNS(t *testing.T, code dnsmessage.RCode) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system; conn.Close() })
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("udp", conn.LocalAddr().String())
		},
	}
	go func() { // ends with conn
		seen := map[dnsmessage.Question]bool{}
		for buf := make([]byte, 1500); ; {
			var m dnsmessage.Message
			n, from, err := conn.ReadFrom(buf)
			if err != nil || m.Unpack(buf[:n]) != nil {
				return
			}
			m.Response, m.RCode = true, dnsmessage.RCodeNameError
			if seen[m.Questions[0]] {
				m.RCode = code
			}
			seen[m.Questions[0]] = true
			reply, _ := m.Pack()
			_, _ = conn.WriteTo(reply, from)
		}
	}()
}

// TestNoSuchHostNeedsAStrictLookup has a first lookup that hides a failure, as package net does for
// a search domain, which a test cannot set. Only a temporary error ends a strict lookup.
func TestNoSuchHostNeedsAStrictLookup(t *testing.T) {
	for code, isGone := range map[dnsmessage.RCode]bool{
		dnsmessage.RCodeServerFailure: false, dnsmessage.RCodeRefused: false,
		dnsmessage.RCodeNameError: true,
	} {
		t.Run(code.String(), func(t *testing.T) {
			serveDNS(t, code)
			_, err := askSystem(t.Context(), "db.test")
			dns, ok := errors.AsType[*net.DNSError](err)
			if !ok || dns.IsNotFound != isGone || dns.IsTemporary == isGone {
				t.Errorf("got %#v, want not found: %t, or else a temporary error", err, isGone)
			}
		})
	}
}
