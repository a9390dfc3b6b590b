package diagnose

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// TestRewordingChangesNoFinding compares the findings for an error of release 0.3, which has no
// cause, with those for its cause beside any other text.
func TestRewordingChangesNoFinding(t *testing.T) {
	const it = " (it is node 3 of cluster 9, version 1)"
	cases := []struct{ cause, text, found string }{
		{trouble.Other, "dial: i/o timeout", "partition"},
		{trouble.ClosedPort, "dial: dial tcp h:3: connect: connection refused", "wrong_address"},
		{trouble.Unresolved, unknown, "unresolved_name"},
		{trouble.NoTLS, notTLS, "tls_mismatch"},
		{trouble.UnknownAuthority, foreign, "wrong_certificate"},
		{trouble.TLS, "handshake: remote error: tls: certificate required", "wrong_certificate"},
		{trouble.TLS, "handshake: secure: certificate is for another node", "wrong_certificate"},
		{trouble.WrongVersion, "refused: another protocol version: got 2, want 1" + it, "version_skew"},
		{trouble.WrongCluster, "refused: another cluster" + it, "wrong_cluster"},
		{trouble.WrongNode, "refused: another node has this address" + it, "wrong_address"},
		{trouble.SameNode, "refused: both have the same node id" + it, "wrong_address"},
		{trouble.NotVerified, "refused: identity not verified" + it, "wrong_certificate"},
		{trouble.OtherHistory, "refused: the logs have different histories" + it, "other_history"},
		{trouble.SetBack, "refused: the disk was set back to an older state" + it, "set_back"},
		{trouble.RunsTwice, "refused: another process runs as the same node" + it, "runs_twice"},
		{trouble.OtherMachine, "refused: the nodes run different machines" + it, "other_machine"},
	}
	for _, c := range cases {
		want := findingsFor(core.PeerStatus{Error: c.text}, nil)
		if !strings.HasPrefix(want, c.found+" ") || strings.Count(want, "\n") != 1 {
			t.Errorf("%s: got %s, want only %s", c.text, want, c.found)
		}
		reworded := core.PeerStatus{Cause: c.cause}
		if c.cause == trouble.Unresolved {
			reworded.Unresolved = "kc"
		}
		for _, other := range cases {
			for _, reworded.Error = range []string{other.text, strings.ToUpper(other.text)} {
				if got := findingsFor(reworded, nil); got != want {
					t.Errorf("%+v:\ngot  %swant %s", reworded, got, want)
				}
			}
		}
	}
}

func TestRewordingChangesNoAdviceOnAuthorities(t *testing.T) {
	own := &core.CertificateStatus{Error: "none has signed it", UnsignedBy: "/c/ca.pem"}
	want := findingsFor(core.PeerStatus{Error: foreign}, own)
	got := findingsFor(core.PeerStatus{Error: "who?", Cause: trouble.UnknownAuthority},
		&core.CertificateStatus{Error: "a stranger's", UnsignedBy: "/c/ca.pem"})
	if got != want || !strings.Contains(got, "put a certificate signed by the CA of the other nodes") {
		t.Errorf("got  %swant %s", got, want)
	}
}

// findingsFor returns the findings, without the texts of the errors, for a leader that cannot send
// to node 3. That node listens on another port, and has this certificate unless it is nil.
func findingsFor(p core.PeerStatus, c *core.CertificateStatus) (text string) {
	w := healthyNodes()
	cut(w, 1, 3, "", "")
	p.Node, p.HeardMS = 3, 9000
	w[0].Status.Peers[1] = p
	w[2].Status.PeerPorts = []core.PeerPort{{Addr: "h:9003"}}
	hide := strings.NewReplacer(p.Error, "…")
	if c != nil {
		withCertificates(w, year, 1, 2, 3)
		w[2].Status.Certificates[0] = *c
		hide = strings.NewReplacer(p.Error, "…", c.Error, "…")
	}
	for _, f := range NewView(w).checkedFindings() {
		text += fmt.Sprintln(f.Cause, f.Nodes, f.Text, hide.Replace(fmt.Sprint(f.Evidence)), f.Next)
	}
	return text
}

// TestFullNodeIsToldByTheErrorOfAClient uses a real client, and a server that refuses it.
func TestFullNodeIsToldByTheErrorOfAClient(t *testing.T) {
	c, err := client.New(client.Config{
		Endpoints: []string{"e:3"},
		Dial: func(context.Context, string) (net.Conn, error) {
			here, there := net.Pipe()
			go func() { // ends when the client has read the refusal, or has closed
				defer there.Close()
				_, _ = io.ReadFull(there, make([]byte, wire.HelloBytes))
				_, _ = there.Write(wire.Welcome{Refusal: wire.RefusedFull}.Append(nil))
			}()
			return here, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	full := Ask(t.Context(), c, []Node{{Endpoint: "e:3", ID: 3}})[0]
	if want := "e:3: " + client.ErrRefused.Error() + ": too many connections"; full.Error != want {
		t.Errorf("got %q, want %q", full.Error, want)
	}
	full.Error = "reworded"
	checkLinks(t, map[string]linkCase{
		"full": {func(w []Node) { w[2] = full }, "api_unreachable[3]", "a higher --api-connections"},
	})
}
