package connect

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// serveTLS completes handshakes at 127.0.0.1 with a certificate for some hosts. It returns its port
// and the file of the authority.
func serveTLS(t *testing.T, hosts []string) (port, ca string) {
	t.Helper()
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Issue(func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = nil, nil
		for _, host := range hosts {
			if ip, err := netip.ParseAddr(host); err == nil {
				c.IPAddresses = append(c.IPAddresses, ip.AsSlice())
			} else {
				c.DNSNames = append(c.DNSNames, host)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() { // ends when l is closed
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.(*tls.Conn).Handshake() // the client reports a failure
			_ = conn.Close()
		}
	}()
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return port, files.CA
}

func TestEndpointInJSONIsCoveredByTheCertificate(t *testing.T) {
	const name, own, ip = "db", "localhost", "127.0.0.1"
	for _, c := range []struct {
		what      string
		certified []string // nil: no TLS
		flags     string
		atOwn     core.NodeID // answers at the address that node 1 advertises
		isSilent  bool
		want      string
	}{
		{what: "no TLS", atOwn: 1, want: own},
		{what: "no TLS, and another node at its address", atOwn: 2, want: ip},
		{what: "no TLS, and no answer", isSilent: true, want: ip},
		{what: "its own name", certified: []string{name, own, ip}, atOwn: 1, want: own},
		{what: "its IP address", certified: []string{name, ip}, atOwn: 1, want: ip},
		{what: "only the common name", certified: []string{name}, atOwn: 1, want: name},
		{what: "--tls.name", certified: []string{name}, flags: " --tls.name db", atOwn: 1, want: own},
		{what: "another node", certified: []string{name, own}, atOwn: 2, want: name},
		{what: "no answer", certified: []string{name, own, ip}, isSilent: true, want: name},
	} {
		port, ca := serveTLS(t, c.certified)
		at := func(host string) string { return host + ":" + port }
		if c.certified != nil {
			c.flags += " --tls.ca " + ca
		}
		status := core.NodeStatus{Node: 1, API: at(own)}
		h := hosts{statuses: map[string]core.NodeStatus{
			at(ip): status, at(own): {Node: c.atOwn, API: at(own)},
		}}
		dial := at(name + "@" + ip)
		nodes := []diagnose.Node{{Endpoint: dial, ID: 1, Status: &status}, {Endpoint: "h:1"}}
		if c.isSilent {
			nodes[0].Status = nil
		}
		runWith(t, h.env(), "--endpoints "+at(name)+c.flags, func(o Options) {
			got := PlainNodes(t.Context(), o, nodes)
			if got[0].Endpoint != at(c.want) || got[0].Dial != dial {
				t.Errorf("%s: got %s and %s, want %s and %s", c.what, got[0].Endpoint, got[0].Dial,
					at(c.want), dial)
			}
			if got[1].Endpoint != "h:1" || got[1].Dial != "" {
				t.Errorf("%s: h:1 has become %s and %s", c.what, got[1].Endpoint, got[1].Dial)
			}
			rows := PlainOverview(t.Context(), o, diagnose.NewView(nodes)).Nodes
			if rows[0].Endpoint != at(c.want) || rows[0].Dial != dial {
				t.Errorf("%s: got the row %+v, want %s and %s", c.what, rows[0], at(c.want), dial)
			}
		})
	}
}
