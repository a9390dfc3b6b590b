package e2e

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// The addresses of a site besides those of its hosts.
const (
	deskIP           = "10.9.0.200"
	firstNameServer  = "10.9.0.253"
	secondNameServer = "10.9.0.254"
)

// nameServer answers DNS queries at the two addresses of a site's name servers. It never rotates
// its answers, so a job decides which host a client tries first.
type nameServer struct {
	isFirstDown atomic.Bool // the first address answers nothing

	mu     sync.Mutex
	ips    map[string][]string
	public map[string]bool // the addresses of computers that resolve only names with a domain
}

func startNameServer(t *testing.T) *nameServer {
	n := &nameServer{ips: map[string][]string{}, public: map[string]bool{}}
	for _, ip := range []string{firstNameServer, secondNameServer} {
		conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(ip+":53")))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		go n.serve(conn, ip == firstNameServer) // ends when conn is closed
	}
	return n
}

// set gives a name the addresses of some computers, in this order.
func (n *nameServer) set(name string, computers ...*computer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.ips, name)
	for _, c := range computers {
		n.ips[name] = append(n.ips[name], c.ip)
	}
}

// add appends the address of a computer to those of a name.
func (n *nameServer) add(name string, c *computer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ips[name] = append(n.ips[name], c.ip)
}

// hideHostsFrom keeps a computer from resolving the hosts' own names.
func (n *nameServer) hideHostsFrom(c *computer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.public[c.ip] = true
}

func (n *nameServer) serve(conn *net.UDPConn, isFirst bool) {
	const maxQuery = 1500
	buf := make([]byte, maxQuery)
	for {
		size, from, err := conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if isFirst && n.isFirstDown.Load() || query.Unpack(buf[:size]) != nil {
			continue
		}
		if answer, err := n.answer(query, from.Addr().String()).Pack(); err == nil {
			_, _ = conn.WriteToUDPAddrPort(answer, from) // the resolver asks again
		}
	}
}

func (n *nameServer) answer(query dnsmessage.Message, from string) *dnsmessage.Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := &dnsmessage.Message{Questions: query.Questions, Header: dnsmessage.Header{
		ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true,
	}}
	for _, q := range query.Questions {
		name := strings.TrimSuffix(q.Name.String(), ".")
		isHidden := n.public[from] && !strings.Contains(name, ".")
		if isHidden || n.ips[name] == nil {
			m.RCode = dnsmessage.RCodeNameError
		} else if q.Type == dnsmessage.TypeA {
			for _, ip := range n.ips[name] {
				m.Answers = append(m.Answers, dnsmessage.Resource{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
					Body:   &dnsmessage.AResource{A: netip.MustParseAddr(ip).As4()},
				})
			}
		}
	}
	return m
}
