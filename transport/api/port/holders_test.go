package port

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
)

// isOpen reports whether the port still has a connection.
func (c *conn) isOpen() bool {
	c.port.mu.Lock()
	defer c.port.mu.Unlock()
	_, ok := c.port.conns[c]
	return ok
}

// remote is a connection from an address.
type remote struct {
	net.Conn
	from string
}

func (r remote) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(r.from))
}

type noListener struct{ net.Listener }

func (noListener) Close() error { return nil }

// genuine knows the owners of tokens such as bob.1.genuine.
type genuine struct{}

func (genuine) OwnerOf(token string) string {
	if parts := strings.Split(token, "."); parts[2] == "genuine" {
		return parts[0]
	}
	return ""
}

func TestWhoHoldsMostConnectionsGivesOneUp(t *testing.T) {
	const limit = 16
	for _, c := range []struct {
		name, user, host string // the user of the first connections; the host of the last
		want             bool
	}{
		{"a user", "bob", "10.0.0.1", true},
		{"a host, to another", "", "10.0.0.2", true},
		{"a host, to itself", "", "10.0.0.1", false},
		{"shared by a user, to the host", "shared", "10.0.0.1", false},
		{"shared by a user, to another host", "shared", "10.0.0.2", true},
		{"many users", "user %d", "10.0.0.2", false},
		{"a user with many tokens", "bob.%d.genuine", "10.0.0.1", true},
		{"forged tokens of a user", "bob.%d.forged", "10.0.0.2", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := New(noListener{}, Config{MaxConns: limit, Owners: genuine{}})
			defer p.Close()
			served := p.Share(core.Protocol{}).(*share).conns
			connect := func(host string, n int) *conn {
				ours, theirs := net.Pipe()
				p.Route(remote{theirs, fmt.Sprint(host, ":", 1+n)})
				_, _ = ours.Write([]byte("TLK"))
				synctest.Wait()
				select {
				case link := <-served:
					return link.(*conn)
				default:
					_ = ours.Close()
					return nil
				}
			}
			var links []*conn
			for n := range limit {
				links = append(links, connect("10.0.0.1", n))
				if c.user == "bob" {
					links[n].Claim(&core.Credentials{Token: c.user, Address: links[n].from})
				} else if c.user == "shared" {
					links[n].Claim(&core.Credentials{Token: "bob"})
					links[n].Share()
				} else if c.user != "" {
					links[n].Claim(&core.Credentials{Token: fmt.Sprintf(c.user, n)})
				}
			}
			last := connect(c.host, limit)
			if got := last != nil; got != c.want || links[limit-1].isOpen() == c.want {
				t.Errorf("%s: the new connection is served: %v, want %v", c.name, got, c.want)
			}
			for _, link := range append(links, last) {
				if link != nil {
					_ = link.Close()
				}
			}
			if n := len(p.holders) + len(p.large) + p.unknown.Len(); n > 0 {
				t.Errorf("%s: %d holders are left", c.name, n)
			}
		})
	}
}
