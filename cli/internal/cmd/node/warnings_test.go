package node

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestWebhookOnAPortOfSeveralMachinesMustNameItsOwn(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		host, machines string
		isRefused      bool
	}{
		{"shop", "", true}, {"shop", "machines = shop", false}, {"shop", "machines = *", false},
		{"default", "", false},
	} {
		saved(t, fmt.Sprintf("[routes]\nlisten = 127.0.0.1:8200\nhosts = a.test=%s\n"+
			"[webhook.pay]\nscheme = stripe\nsecret_file = %s\n%s", c.host, secret, c.machines))
		_, code, said := runConfig("check c.ini --id 1")
		if (code != 0) != c.isRefused || strings.Contains(said, "set machines in") != c.isRefused {
			t.Errorf("%+v: got %d, %s", c, code, said)
		}
	}
}

func TestCheckWarnsOfAPeerCertificateThatCannotDial(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for n, want := range map[int]bool{1: true, 2: false} {
		f, err := authority.Issue(func(c *x509.Certificate) {
			c.DNSNames, c.ExtKeyUsage = []string{secure.Name(1)}, usages[:n]
		})
		if err != nil {
			t.Fatal(err)
		}
		saved(t, fmt.Sprintf("[transport.tls]\ncert = %s\nkey = %s\nca = %s", f.Cert, f.Key, f.CA))
		_, code, said := runConfig("check c.ini --id 1")
		if code != 0 || strings.Contains(said, "will not reach its peers") != want {
			t.Errorf("%d usages: got %d, %s", n, code, said)
		}
	}
}

func TestPrintWarnsOfAKeyInAURL(t *testing.T) {
	for url, want := range map[string]bool{"http://a/v1?key=k": true, "http://a/v1": false} {
		saved(t, "[service.pay]\nurl = "+url)
		_, code, said := runConfig("print c.ini --id 1")
		if code != 0 || strings.Contains(said, "[service.pay] may have a key") != want {
			t.Errorf("%s: got %d, %s", url, code, said)
		}
	}
}
