package lookup

import (
	"context"
	"errors"
	"net"
)

// The response code of a DNS message is in the low bits of its fourth byte (RFC 1035 §4.1.1).
const (
	codeAt, codeMask                    = 3, 0x0f
	codeOK, codeFailure, codeNoSuchName = 0, 2, 3
)

// askSystem looks a host up by the resolver of the system. It reports "no such host" only if the
// name servers have said so for every search domain.
//
// Package net reports the error of the bare name, which hides that a search domain has failed. A
// strict lookup shows that. It comes second, because it also fails if only one of the queries does.
func askSystem(ctx context.Context, host string) ([]string, error) {
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	if !isNotFound(err) {
		return found, err
	}
	strict := net.Resolver{PreferGo: true, StrictErrors: true, Dial: dialNameServer}
	return strict.LookupHost(ctx, host)
}

func isNotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// dialNameServer connects as net.DefaultResolver does.
func dialNameServer(ctx context.Context, network, address string) (net.Conn, error) {
	dial := net.DefaultResolver.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	if udp, ok := conn.(*net.UDPConn); ok {
		return failures{udp}, nil
	}
	return conn, err
}

// failures turns REFUSED and the other errors of a name server into SERVFAIL, the only one at which
// a strict lookup stops.
type failures struct{ *net.UDPConn }

// Read reads one message.
func (f failures) Read(buf []byte) (int, error) {
	n, err := f.UDPConn.Read(buf)
	if n > codeAt {
		if code := buf[codeAt] & codeMask; code != codeOK && code != codeNoSuchName {
			buf[codeAt] = buf[codeAt]&^codeMask | codeFailure
		}
	}
	return n, err
}
