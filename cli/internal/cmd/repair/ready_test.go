package repair

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// serve returns the address of a server with this answer. With status 0 it closes the connection.
func serve(t *testing.T, status int, body string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status == 0 || r.URL.Path != "/readyz" {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func expect(t *testing.T, want exit.Code, text string, words ...string) {
	t.Helper()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	got := program.Run(t.Context(), s, NewReady(s), append([]string{"ready", "--timeout=1m"},
		words...))
	if got != want || !strings.Contains(out.String(), text) {
		t.Errorf("%v: got %d, %q, want %d, %q", words, got, &out, want, text)
	}
}

func TestExitCodeSaysWhetherTheServerIsReady(t *testing.T) {
	expect(t, exit.OK, "is ready", serve(t, 200, ""))
	expect(t, exit.Unhealthy, "is not ready: a; b",
		serve(t, 503, `{"checks":[{"message":"a"},{"ok":true},{"message":"b"}]}`))
	expect(t, exit.Unhealthy, "502 Bad Gateway", serve(t, 502, "<html>"))
	expect(t, exit.Unhealthy, "if the server has TLS", serve(t, 400, ""))
	expect(t, exit.Unavailable, "does not answer", serve(t, 0, ""))
	expect(t, exit.Usage, "is not host:port", "localhost")
	expect(t, exit.Usage, "wrong number", "a", "b")
}

func TestNodeWithoutHTTPIsToldApart(t *testing.T) {
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		APIs: []server.Plugin{{Name: "native"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	expect(t, exit.Unavailable, "that runs the API http", n.Addr())
}

func TestLiveServerNeedNotBeReady(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer s.Close()
	expect(t, exit.Unhealthy, "is not ready", s.Listener.Addr().String())
	expect(t, exit.OK, "is live", "--live", s.Listener.Addr().String())
}

func TestReadyNodeNeedNotBeSafe(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/safez" {
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, `{"checks":[{"message":"a"}]}`)
		}
	}))
	defer s.Close()
	expect(t, exit.OK, "is ready", s.Listener.Addr().String())
	expect(t, exit.Unhealthy, "is not safe: a", "--safe", s.Listener.Addr().String())
	expect(t, exit.Usage, "exclude each other", "--safe", "--live")
}

func TestAddressIsThatOfTheNode(t *testing.T) {
	address, file := serve(t, 200, ""), filepath.Join(t.TempDir(), "config.ini")
	text := "api-listen = " + strings.Replace(address, "127.0.0.1", "0.0.0.0", 1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exit.OK, address, "--config", file)
	own := serve(t, 200, "")
	expect(t, exit.OK, own, "--config", file, "--api.http.listen", own)
}

// TestMissingSecretFilesDoNotMatter uses the id whose default address is that of the server.
func TestMissingSecretFilesDoNotMatter(t *testing.T) {
	address, file := serve(t, 200, ""), filepath.Join(t.TempDir(), "config.ini")
	text := fmt.Sprintf("id = %d\n[webhook.pay]\nscheme = stripe\nsecret_file = none\n"+
		"[service.pay]\nurl = https://pay.test\nca_file = none\n",
		netip.MustParseAddrPort(address).Port()-8100)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exit.OK, address+" is ready", "--config", file)
}

func TestOnlyTheCertificateOfTheNodeIsTrusted(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	own, ownErr := authority.Node(1)
	other, otherErr := authority.Node(2)
	pair, err := tls.LoadX509KeyPair(own.Cert, own.Key)
	if ownErr != nil || otherErr != nil || err != nil {
		t.Fatal(ownErr, otherErr, err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	defer s.Close()
	address := s.Listener.Addr().String()
	expect(t, exit.OK, "https://", address, "--api.tls.cert", own.Cert, "--api.tls.key", own.Key)
	expect(t, exit.Unavailable, "x509", address, "--api.tls.cert", other.Cert, "--api.tls.key",
		other.Key)
}

// TestServerWithoutAClientCertificate uses a certificate like that of a gateway, saved with a byte
// order mark.
func TestServerWithoutAClientCertificate(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	own, ownErr := authority.Issue(func(c *x509.Certificate) {
		c.DNSNames, c.ExtKeyUsage = []string{"front"}, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	})
	user, userErr := authority.Client("ann")
	pair, pairErr := own.KeyPair()
	text, textErr := os.ReadFile(own.Cert)
	ca, caErr := os.ReadFile(own.CA)
	err = os.WriteFile(own.Cert, append([]byte("\ufeff"), text...), 0o600)
	if err = errors.Join(ownErr, userErr, pairErr, textErr, caErr, err); err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	for mode, want := range map[tls.ClientAuthType]exit.Code{
		tls.VerifyClientCertIfGiven: exit.OK, tls.RequireAndVerifyClientCert: exit.Unavailable,
	} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: mode, ClientCAs: pool}
		s.StartTLS()
		defer s.Close()
		words := []string{
			s.Listener.Addr().String(), "--api.tls.cert", own.Cert, "--api.tls.key", own.Key,
		}
		expect(t, want, "https://", words...)
		expect(t, exit.OK, "is ready", append(words, "--tls.cert", user.Cert, "--tls.key", user.Key)...)
	}
}
