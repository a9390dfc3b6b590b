package diagnose

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// hide removes the answers of running nodes, which their leader hears.
func hide(w []Node, ids ...core.NodeID) {
	for _, id := range ids {
		w[id-1] = Node{Endpoint: "e", ID: id, Err: errors.New("gone"), Error: "gone"}
	}
}

// cut makes two nodes report that they do not hear each other, with the errors of their transports.
func cut(w []Node, a, b core.NodeID, there, back string) {
	for _, way := range []struct {
		from, to core.NodeID
		text     string
	}{{a, b, there}, {b, a, back}} {
		for i := range w[way.from-1].Status.Peers {
			if p := &w[way.from-1].Status.Peers[i]; p.Node == way.to {
				p.HeardMS, p.Error = 9000, way.text
			}
		}
	}
}

// electing makes all nodes candidates without a leader.
func electing(w []Node) {
	for i := range w {
		groupOf(&w[i]).Role, groupOf(&w[i]).Leader = "pre-candidate", 0
	}
}

// withCertificates makes nodes report a certificate that ends after this time.
func withCertificates(w []Node, ends time.Duration, ids ...core.NodeID) {
	for i := range w {
		w[i].Status.Flags = map[string]string{}
	}
	for _, id := range ids {
		s := w[id-1].Status
		s.Certificates = []core.CertificateStatus{{
			File: fmt.Sprintf("/c/node-%d.pem", id),
			Ends: time.Unix(0, s.Time).Add(ends).UTC().Format(time.RFC3339),
		}}
	}
}

// listening makes nodes report a port for peers.
func listening(w []Node, tls string, exposed bool, ids ...core.NodeID) {
	for i := range w {
		w[i].Status.Transport = "tcp"
	}
	for _, id := range ids {
		s := w[id-1].Status
		s.PeerPorts = []core.PeerPort{
			{Transport: "tcp", Addr: core.Addr(fmt.Sprint("h:", id)), TLS: tls, Exposed: exposed},
		}
	}
}

const (
	notTLS  = "handshake: no answer in TLS: tls: first record does not look like a TLS handshake"
	foreign = "handshake: tls: failed to verify certificate: x509: certificate signed by unknown " +
		"authority"
	unknown = "dial: dial tcp: lookup kc on 127.0.0.1:53: no such host"
	year    = 365 * 24 * time.Hour
)

// linkCase is a fault with all its findings but no_leader, as cause[nodes], and a part of their
// text.
type linkCase struct {
	wrong       func(w []Node)
	found, text string
}

func TestWhyTellsStatesOfTLSApart(t *testing.T) {
	checkLinks(t, map[string]linkCase{
		"no certificate": {func(w []Node) {
			electing(w)
			withCertificates(w, year, 1, 2)
			cut(w, 1, 3, "handshake: connection reset by peer", "handshake: EOF")
			cut(w, 2, 3, "", "handshake: EOF")
		}, "tls_mismatch[3]", "there is no TLS on node 3, and the others require it"},
		"the others have no TLS": {func(w []Node) {
			withCertificates(w, year, 3)
			cut(w, 1, 3, "handshake: EOF", notTLS)
		}, "tls_mismatch[3]", "restart node 3 with: --transport.tls.mode optional"},
		"the others have no TLS, and no leader": {func(w []Node) {
			electing(w)
			withCertificates(w, year, 3)
			cut(w, 1, 3, "handshake: EOF", notTLS)
			cut(w, 2, 3, "handshake: EOF", notTLS)
		}, "tls_mismatch[3]", "TLS is required by node 3, and the others have no TLS"},
		"no TLS on one that does not answer": {func(w []Node) {
			withCertificates(w, year, 1, 2)
			silent(w, 3)
			w[0].Status.Peers[1].Error = notTLS
		}, "tls_mismatch[3]", "there is no TLS on node 3"},
		"optional TLS is not the cause of a partition": {func(w []Node) {
			withCertificates(w, year, 3)
			listening(w, "optional", false, 3)
			cut(w, 1, 3, "dial: i/o timeout", "dial: i/o timeout")
		}, "partition[1 3]", ""},
		"foreign certificate in the mode optional": {func(w []Node) {
			withCertificates(w, year, 1, 3)
			listening(w, "optional", false, 1, 3)
			cut(w, 1, 3, foreign, foreign)
		}, "wrong_certificate[3]", "refuse each other's certificates"},
		"ports with TLS": {func(w []Node) { listening(w, "required", true, 1, 2, 3) }, "", ""},
	})
}

func TestWhyNodesDoNotHearEachOther(t *testing.T) {
	checkLinks(t, map[string]linkCase{
		"foreign certificate": {func(w []Node) {
			electing(w)
			withCertificates(w, year, 1, 2, 3)
			cut(w, 1, 3, foreign, foreign)
			cut(w, 2, 3, foreign, foreign)
		}, "wrong_certificate[3]", "signed by the CA of the other nodes, into /c/node-3.pem"},
		"foreign certificate of a follower, among earlier versions": {func(w []Node) {
			cut(w, 1, 2, foreign, foreign)
		}, "wrong_certificate[2]", "put a certificate for the name node-2"},
		"authorities of their own": {func(w []Node) {
			electing(w)
			cut(w, 1, 2, foreign, foreign)
			cut(w, 1, 3, foreign, foreign)
			cut(w, 2, 3, foreign, foreign)
		}, "wrong_certificate[1 2 3]", "nodes 1, 2 and 3 and others refuse"},
		"expired, and still connected": {func(w []Node) {
			withCertificates(w, year, 1, 2, 3)
			w[1].Status.Certificates[0].Error = "has expired at noon"
		}, "wrong_certificate[2]", "/c/node-2.pem: has expired at noon"},
		"expired": {func(w []Node) {
			withCertificates(w, year, 1, 2, 3)
			w[1].Status.Certificates[0].Error = "has expired at noon"
			cut(w, 1, 2, "x509: certificate has expired", "tls: expired certificate")
		}, "wrong_certificate[2]", "node 1 cannot send to node 2: x509: certificate has expired"},
		"ends in a month": {func(w []Node) { withCertificates(w, 29*24*time.Hour, 2) },
			"certificate_ends[2]", "put a new certificate into /c/node-2.pem"},
		"for clients, ends in a month": {func(w []Node) {
			withCertificates(w, 29*24*time.Hour, 2)
			w[1].Status.Certificates[0].Clients = true
		}, "certificate_ends[2]", "put a new certificate into /c/node-2.pem"},
		"ends later": {func(w []Node) { withCertificates(w, 31*24*time.Hour, 1, 2, 3) }, "", ""},
		"no name": {func(w []Node) {
			electing(w)
			cut(w, 1, 3, unknown, "")
			cut(w, 2, 3, unknown, "")
		}, "unresolved_name[3]", "on the host of node 1: getent hosts kc"},
		"no name of one that is away": {func(w []Node) {
			silent(w, 3)
			w[0].Status.Peers[1].Error = unknown
		}, "down[3] unresolved_name[3]", "start node 3 as before"},
		"a name that is a command": {func(w []Node) {
			cut(w, 1, 3, "lookup a;b\x1b: no such host", "")
		}, "unresolved_name[3]", `getent hosts $'a\073b\033'`},
		"a host that is an option": {func(w []Node) {
			groupOf(&w[0]).Members[2].Addr = "-e$(a):1"
			cut(w, 1, 3, "", "")
		}, "partition[1 3]", `nc -vz -- '-e$(a)' 1`},
		"another version": {func(w []Node) {
			cut(w, 1, 2, "refused: another protocol version", "")
		}, "version_skew[2]", "update the binary"},
	})
}

func TestWhyNamesTheWrongFileOfTLS(t *testing.T) {
	const required = "handshake: remote error: tls: certificate required"
	unsigned := func(there, back string) func([]Node) {
		return func(w []Node) {
			withCertificates(w, year, 1, 2, 3)
			w[2].Status.Certificates[0].Error = "none of the authorities in /c/ca.pem has signed it"
			w[2].Status.Certificates[0].UnsignedBy = "/c/ca.pem"
			if there != "" {
				cut(w, 1, 3, there, back)
			}
		}
	}
	const (
		authority = "on the host of node 3: put the CA certificate of the other nodes into /c/ca.pem; " +
			"it is read without a restart"
		certificate = "on the host of node 3: put a certificate signed by the CA of the other nodes " +
			"into /c/node-3.pem; it is read without a restart"
		found = "wrong_certificate[3]"
	)
	checkLinks(t, map[string]linkCase{
		"authority":   {unsigned(required, foreign), found, "[" + authority + "]"},
		"certificate": {unsigned(foreign, required), found, "[" + certificate + "]"},
		"both":        {unsigned(foreign, foreign), found, "[" + authority + " " + certificate + "]"},
		"still connected": {unsigned("", ""), found, "if /c/ca.pem lacks the CA of the other nodes, " +
			authority + " on the host of node 3: put a new certificate into /c/node-3.pem"},
	})
}

func checkLinks(t *testing.T, cases map[string]linkCase) {
	t.Helper()
	for name, c := range cases {
		w := healthyNodes()
		c.wrong(w)
		var found []string
		text := ""
		for _, f := range NewView(w).checkedFindings() {
			text += fmt.Sprintln(f.Text, f.Evidence, f.Next)
			if f.Cause != "no_leader" {
				found = append(found, fmt.Sprint(f.Cause, f.Nodes))
			}
		}
		if got := strings.Join(found, " "); got != c.found || !strings.Contains(text, c.text) {
			t.Errorf("%s: got %s\n%s\nwant %s: %s", name, got, text, c.found, c.text)
		}
	}
}

// TestNodesOutOfReachAreNotDead has a client that reaches only followers. Those know that the
// leader works, but not whether another follower does.
func TestNodesOutOfReachAreNotDead(t *testing.T) {
	for _, hidden := range [][]core.NodeID{{1}, {1, 2}} {
		w := healthyNodes()
		hide(w, hidden...)
		v := NewView(w)
		if got := v.Summary(); got != "3 voters, led by node 1, which is unreachable from here" {
			t.Errorf("without %v: got %s", hidden, got)
		}
		findings := v.checkedFindings()
		isKnown := len(hidden) == 1
		if Healthy(findings) != isKnown || len(findings) != len(hidden) || v.Tolerance() < 0 {
			t.Errorf("without %v: got %d to spare, %+v", hidden, v.Tolerance(), findings)
		}
		for _, f := range findings {
			if f.Cause != "api_unreachable" || strings.Contains(fmt.Sprint(f), "recover") {
				t.Errorf("without %v: got %+v", hidden, f)
			}
		}
	}
}
