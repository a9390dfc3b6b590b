package credentials

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// certificate runs a subcommand and returns the first certificate that it has written.
func certificate(t *testing.T, run func() ([]issued, error)) *x509.Certificate {
	t.Helper()
	list, err := run()
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(list[0].Cert, list[0].Key)
	if err != nil {
		t.Fatal(err)
	}
	return pair.Leaf
}

func TestRenewalKeepsKeyAndHosts(t *testing.T) {
	dir, ids := t.TempDir(), []string{"1"}
	authority := certificate(t, options{dir: dir, days: 100}.authority)
	first := certificate(t, options{dir, 1, "A.test,10.0.0.1", ids, false}.nodes)
	second := certificate(t, options{dir, 365, "", ids, false}.nodes)
	for _, host := range []string{"node-1", "localhost", "::1", "a.test", "10.0.0.1"} {
		if err := second.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	if !bytes.Equal(first.RawSubjectPublicKeyInfo, second.RawSubjectPublicKeyInfo) {
		t.Error("the key has changed")
	}
	if !second.NotAfter.Equal(authority.NotAfter) {
		t.Errorf("expires at %v, want %v, with its authority", second.NotAfter, authority.NotAfter)
	}
	if certificate(t, options{dir, 1, "b.test", ids, false}.nodes).VerifyHostname("a.test") == nil {
		t.Error("--hosts has not replaced the hosts")
	}
}

func TestClientsAndGatewaysAreNoPeers(t *testing.T) {
	o := options{dir: t.TempDir(), days: 1, args: []string{"node-1"}}
	certificate(t, o.authority)
	for _, c := range []*x509.Certificate{certificate(t, o.clients), certificate(t, o.gateway)} {
		err := secure.Verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{c}}, 1)
		if !errors.Is(err, secure.ErrStranger) {
			t.Errorf("%s: got %v", c.Subject, err)
		}
	}
}

func TestSharedCertificateIsThatOfEveryNode(t *testing.T) {
	o := options{dir: t.TempDir(), days: 1, hosts: "db.test,*.db.test,node-1", isShared: true}
	certificate(t, o.authority)
	certificate(t, o.nodes)
	o.hosts = "" // a renewal
	c := certificate(t, o.nodes)
	files := o.files("node")
	files.CA = o.files("ca").Cert
	if _, err := secure.LoadShared(files, nil); err != nil {
		t.Error(err)
	}
	if err := errors.Join(c.VerifyHostname("db.test"), c.VerifyHostname("a.db.test")); err != nil {
		t.Error(err)
	}
	if c.Subject.CommonName != "" {
		t.Errorf("it names the user %s", c.Subject.CommonName)
	}
	o.args = []string{"1"}
	if _, err := o.nodes(); err == nil {
		t.Error("--shared has taken an id")
	}
}

func TestSharedNameIsReserved(t *testing.T) {
	dir := t.TempDir()
	certificate(t, options{dir: dir, days: 1}.authority)
	for _, name := range []string{secure.SharedName, strings.ToUpper(secure.SharedName)} {
		asHost := options{dir: dir, days: 1, hosts: "a.test," + name, args: []string{"1"}}
		asUser := options{dir: dir, days: 1, args: []string{name}}
		for _, run := range []func() ([]issued, error){asHost.nodes, asHost.gateway, asUser.clients} {
			if _, err := run(); err == nil || !strings.Contains(err.Error(), "reserved") {
				t.Errorf("%s: got %v", name, err)
			}
		}
	}
}
