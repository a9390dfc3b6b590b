package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// peerCertificates returns a directory with certificates of three nodes that do not expire soon.
func peerCertificates(t *testing.T) string {
	dir := makeCertificates(t)
	runCerts(t, dir, "node 1 2 3")
	return dir
}

// peerTLS returns the flags that give a node its certificate for all transports.
func peerTLS(certs string, n *Node) []string {
	return tlsFlags("transport.tls", certs, fmt.Sprintf("node-%d", n.ID))
}

// restartWith stops a node by SIGTERM, and starts it with flags that later starts do not have.
func restartWith(t *testing.T, n *Node, flags ...string) {
	t.Helper()
	if code := n.Stop(t); code != exit.OK {
		t.Fatalf("node %d ended with code %d", n.ID, code)
	}
	n.Restart(t, flags...)
}

// awaitWhy waits until cluster why ends with a code and prints a text.
func (c *Cluster) awaitWhy(t *testing.T, code exit.Code, text string) {
	t.Helper()
	Eventually(t, "cluster why to say "+text, func() bool {
		o := c.Client(t, "cluster", "why")
		return o.Code == code && strings.Contains(o.Out, text)
	})
}

// TestPeerTLSIsTurnedOnUnderLoad takes the steps in docs/operate/tls.md while 16 clients write. No
// write may fail or be lost.
func TestPeerTLSIsTurnedOnUnderLoad(t *testing.T) {
	certs := peerCertificates(t)
	for _, transport := range []string{"tcp", "grpc", "http"} {
		t.Run(transport, func(t *testing.T) {
			c := programs.Cluster(t, 3, "--script", tallyScript(t), "--transport", transport)
			c.Leader(t)
			y := newTally(t, c)
			y.patient(t)
			stop := y.load(t, 16)
			t.Cleanup(stop)
			for _, step := range []struct {
				flags []string
				why   string
			}{
				{[]string{"--transport.tls.mode", "optional"}, "nothing is wrong"},
				{nil, "nothing is wrong"},
			} {
				for _, n := range c.Nodes() {
					y.more(t, 50)
					restartWith(t, n, slices.Concat(peerTLS(certs, n), step.flags)...)
					c.follows(t, n)
				}
				c.awaitWhy(t, exit.OK, step.why)
			}
			stop()
			c.agree(t, y)
			t.Logf("%d writes acknowledged; no write for %v at most", len(y.acked), y.longest())
			if len(y.unknown) > 0 {
				t.Errorf("%d writes have failed", len(y.unknown))
			}
		})
	}
}

// TestPeerTLSIsOnlyGivenUpOnRequest also has a node that requires TLS before the others have it.
func TestPeerTLSIsOnlyGivenUpOnRequest(t *testing.T) {
	certs := peerCertificates(t)
	c := programs.Cluster(t, 3)
	c.Leader(t)
	n := c.Node(3)
	restartWith(t, n, peerTLS(certs, n)...)
	c.awaitWhy(t, exit.Unhealthy, "TLS is required by node 3, and the others have no TLS")
	n.Stop(t)
	check(t, n.Launch(t, "--insecure"), exit.Usage, "by setting --transport.tls.mode to off")
	check(t, n.Launch(t, append(tlsFlags("transport.tcp.tls", certs, "node-3"), "--transport",
		"http")...), exit.Usage, "is for transport tcp only, and transport http would run without TLS")
	n.Restart(t, "--transport.tls.mode", "off")
	restartWith(t, n)
	c.awaitWhy(t, exit.OK, "nothing is wrong")
}
