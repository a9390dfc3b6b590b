package node

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestNodeWarnsOfAWebhookForAllMachines(t *testing.T) {
	for _, c := range []struct {
		host     string
		machines []string
		warns    bool
	}{{"shop", nil, true}, {"shop", []string{"shop"}, false}, {"default", nil, false}} {
		var said strings.Builder
		config := server.Config{
			Log:      slog.New(slog.NewTextHandler(&said, nil)),
			Webhooks: map[string]server.Webhook{"pay": {Machines: c.machines}},
		}
		config.Routes.Hosts = map[string]string{"a.test": c.host}
		warnOfSharedWebhooks(config)
		if strings.Contains(said.String(), "set its option machines") != c.warns {
			t.Errorf("%+v: got %s", c, &said)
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
