package secure_test

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

func forServers(c *x509.Certificate) {
	c.DNSNames, c.ExtKeyUsage = []string{"node-1"}, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}

func TestCertificateForServersDoesNotReplaceThatOfAPeer(t *testing.T) {
	a := authority(t)
	good, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	bad, err := a.Issue(forServers)
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	if _, err := secure.Load(bad, 1, log); err != nil {
		t.Errorf("at the start: %v", err)
	}
	d, err := secure.Load(good, 1, log)
	err = errors.Join(err, os.Rename(bad.Cert, good.Cert), os.Rename(bad.Key, good.Key))
	if err != nil {
		t.Fatal(err)
	}
	if err := secure.CheckClient(d.Client(2).Certificates[0].Leaf); err != nil {
		t.Errorf("the node dials with the new certificate: %v", err)
	}
}

func TestInspectNamesTheFileAndItsFault(t *testing.T) {
	a, other := authority(t), authority(t)
	good, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := other.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	foreign.CA = good.CA
	short, err := a.Issue(func(c *x509.Certificate) {
		c.DNSNames, c.NotAfter = []string{"node-1"}, time.Now().Add(time.Minute)
	})
	if err != nil {
		t.Fatal(err)
	}
	serverOnly, err := a.Issue(forServers)
	if err != nil {
		t.Fatal(err)
	}
	missing := good
	missing.Key = good.Key + ".gone"
	now := time.Now()
	for name, c := range map[string]struct {
		files       secure.Files
		node        core.NodeID
		now         time.Time
		file, fault string
	}{
		"good":                 {good, 1, now, good.Cert, ""},
		"expired":              {short, 1, now.Add(2 * time.Minute), short.Cert, "expired at 20"},
		"not yet valid":        {good, 1, now.Add(-3 * time.Hour), good.Cert, "is not valid before 20"},
		"another node's":       {good, 2, now, good.Cert, `got ["node-1"], want node-2`},
		"of another authority": {foreign, 1, now, foreign.Cert, "none of the authorities in " + good.CA},
		"for servers only":     {serverOnly, 1, now, serverOnly.Cert, "its key usage lacks clientAuth"},
		"without its key":      {missing, 1, now, good.Cert, "option tls.key: stat " + missing.Key},
	} {
		got := c.files.Inspect(c.node, c.now)
		if len(got) == 0 || got[0].File != c.file || (got[0].Error == "") != (c.fault == "") ||
			!strings.Contains(got[0].Error, c.fault) {
			t.Errorf("%s: got %+v, want %s: %s", name, got, c.file, c.fault)
		}
	}
	if got := (secure.Files{}).Inspect(1, now); got != nil {
		t.Errorf("without TLS: got %+v", got)
	}
}

// TestInspectTellsOfTheAuthorityThatSigned reads a file of two authorities, of which the other
// expires later.
func TestInspectTellsOfTheAuthorityThatSigned(t *testing.T) {
	a, other := authority(t), authority(t)
	f, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	second, err := other.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	both := ""
	for _, path := range []string{second.CA, f.CA} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		both += string(text)
	}
	if err := os.WriteFile(f.CA, []byte(both), 0o600); err != nil {
		t.Fatal(err)
	}
	got := f.Inspect(1, time.Now())
	if len(got) != 2 || got[0].Error != "" || got[1].Error != "" || got[1].File != f.CA ||
		got[0].Ends == "" || got[1].Ends == "" {
		t.Errorf("got %+v, want both files without a fault", got)
	}
	if got = f.Inspect(1, time.Now().Add(2*time.Hour)); got[1].Error == "" {
		t.Errorf("got %+v, want an authority that has expired", got)
	}
}

func TestInspectNamesTheAuthoritiesThatHaveNotSigned(t *testing.T) {
	good, err := authority(t).Node(1)
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := authority(t).Node(1)
	if err != nil {
		t.Fatal(err)
	}
	foreign.CA = good.CA
	if got := foreign.Inspect(1, time.Now())[0].UnsignedBy; got != good.CA {
		t.Errorf("got %q, want %q", got, good.CA)
	}
	if got := good.Inspect(1, time.Time{})[0]; got.Error == "" || got.UnsignedBy != "" {
		t.Errorf("before it is valid: got %+v", got)
	}
}
