package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// makeCertificates returns a directory with certificates. Those of the nodes expire in 10 days.
func makeCertificates(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "certs")
	for _, line := range []string{"init", "node 1 2 3 --days 10", "client ann", "gateway"} {
		runCerts(t, dir, line)
	}
	wantPrivate(t, dir)
	return dir
}

func runCerts(t *testing.T, dir, line string) {
	t.Helper()
	words := append(strings.Fields("certs "+line), "--dir", dir)
	check(t, programs.Start(t, "", "tidelock", words...), exit.OK, "OK cert=")
}

// backdate signs a certificate again, as one that was made 90 days ago and has the same end.
func backdate(t *testing.T, dir, name string) {
	t.Helper()
	files, authority := tlsFiles(dir, name), tlsFiles(dir, "ca")
	own, ownErr := tls.LoadX509KeyPair(files.Cert, files.Key)
	ca, err := tls.LoadX509KeyPair(authority.Cert, authority.Key)
	if err := errors.Join(ownErr, err); err != nil {
		t.Fatal(err)
	}
	own.Leaf.NotBefore = own.Leaf.NotBefore.AddDate(0, 0, -90)
	der, err := x509.CreateCertificate(nil, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err == nil {
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		err = os.WriteFile(files.Cert, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func tlsFiles(dir, name string) secure.Files {
	path := filepath.Join(dir, name)
	return secure.Files{Cert: path + ".pem", Key: path + ".key", CA: filepath.Join(dir, "ca.pem")}
}

func tlsFlags(prefix, dir, name string) []string {
	f, flag := tlsFiles(dir, name), "--"+prefix
	return []string{flag + ".cert", f.Cert, flag + ".key", f.Key, flag + ".ca", f.CA}
}

// getByTLS returns the answer to a GET as the user ann, or the error.
func getByTLS(t *testing.T, certs, url string) string {
	t.Helper()
	dialer, err := secure.NewDialer(tlsFiles(certs, "client-ann"), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: dialer.Config(), ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	r, err := (&http.Client{Transport: transport, Timeout: Patience}).Get("https://" + url)
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return fmt.Sprint(string(body), err)
}

// TestTLSEverywhere renews the certificates of three nodes while clients write.
func TestTLSEverywhere(t *testing.T) {
	certs, c := makeCertificates(t), programs.newCluster(t, 3)
	for _, n := range c.nodes {
		backdate(t, certs, secure.Name(n.ID))
		n.args = slices.Concat(n.flags(), tlsFlags("transport.tcp.tls", certs, secure.Name(n.ID)),
			tlsFlags("api.tls", certs, secure.Name(n.ID)), []string{"--api.tls.mode", "mutual"})
		n.Restart(t)
		n.WaitFor(t, "certificate expires within 30 days")
	}
	says := func(text string, words ...string) func() bool {
		return func() bool {
			o := c.Client(t, words...)
			return strings.Contains(o.Out+o.Err, text)
		}
	}
	Eventually(t, "a plain client to be told", says("the node requires TLS", "status"))
	ann := tlsFiles(certs, "client-ann")
	t.Setenv("RAFT_TLS_CA", ann.CA)
	Eventually(t, "an anonymous client to be told", says("certificate required", "status"))
	t.Setenv("RAFT_TLS_CERT", ann.Cert)
	t.Setenv("RAFT_TLS_KEY", ann.Key)
	c.Leader(t)
	Eventually(t, "cluster why to name the expiry", says("node-2.pem expires at", "cluster", "why"))
	Eventually(t, "a node to ask the others", func() bool {
		return strings.Count(getByTLS(t, certs, c.Node(1).API+"/v1/cluster/why"), ".pem expires at") == 3
	})

	stop := writeWithoutFailure(t, c)
	defer stop()
	runCerts(t, certs, "node 1 2 3")
	for _, n := range c.nodes {
		n.Signal(t, syscall.SIGHUP)
		n.WaitFor(t, "new TLS credentials")
		n.WaitFor(t, `msg="certificate was read"`)
	}
	if says("expires at", "cluster", "why")() {
		t.Error("cluster why names an expiry after the renewal")
	}
	c.Client(t, "cluster", "snapshot", "save", filepath.Join(c.Dir, "x.snap")).Want(t, exit.OK, "")
}

// writeWithoutFailure writes until stop is called. It returns after the first writes.
func writeWithoutFailure(t *testing.T, c *Cluster) (stop func()) {
	again := make(chan bool)
	go func() { // ended by stop
		for goOn := true; goOn; {
			c.ClientWithInput(t, strings.Repeat("put k v\n", 50), "batch", "-").Want(t, exit.OK, "OK")
			select {
			case goOn = <-again:
			default:
			}
		}
	}()
	again <- true
	return func() { again <- false }
}

func TestPeerTLSAloneServesPlainClients(t *testing.T) {
	c := programs.Cluster(t, 1, tlsFlags("transport.tcp.tls", makeCertificates(t), "node-1")...)
	c.Client(t, "put", "k", "v").Want(t, exit.OK, "OK")
}

func TestGatewayUsesTLSOnBothSides(t *testing.T) {
	certs := makeCertificates(t)
	c := programs.Cluster(t, 1,
		append(tlsFlags("api.tls", certs, "node-1"), "--api.tls.mode", "mutual")...)
	user := tlsFlags("tls", certs, "client-ann")
	c.Client(t, append([]string{"put", "colour", "teal"}, user...)...).Want(t, exit.OK, "OK")
	gateway := programs.Start(t, c.Dir, "tidelock", slices.Concat(
		[]string{"gateway", "--listen", "127.0.0.1:0", "--nodes", c.Endpoints()},
		tlsFlags("api.tls", certs, "gateway"), user)...)
	gateway.WaitFor(t, "gateway is running")
	port := regexp.MustCompile(`clients=\S*(:\d+)`).FindStringSubmatch(gateway.Output())[1]
	runCerts(t, certs, "gateway")
	runCerts(t, certs, "client ann --days 1")
	backdate(t, certs, "client-ann")
	gateway.Signal(t, syscall.SIGHUP)
	gateway.WaitFor(t, "new TLS credentials")
	gateway.WaitFor(t, "certificate expires within 30 days")
	Eventually(t, "the value", func() bool {
		return strings.Contains(getByTLS(t, certs, "127.0.0.1"+port+"/get?key=colour"), "teal")
	})
	if code := gateway.Stop(t); code != exit.OK {
		t.Errorf("got code %d", code)
	}
}
