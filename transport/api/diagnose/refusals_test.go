package diagnose

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

type statusFunc func(endpoint string) (core.NodeStatus, error)

func (f statusFunc) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	return f(endpoint)
}

func TestNodeThatRefusesIsNotCalledDown(t *testing.T) {
	verify := func(err error) error { return &tls.CertificateVerificationError{Err: err} }
	for _, c := range []struct {
		err      error
		isPublic bool
		cause    string
	}{
		{&core.Failure{Code: core.CodeUnauthenticated}, true, "denied"},
		{&core.Failure{Code: core.CodeForbidden}, true, "denied"},
		{core.ErrBusy, true, "denied"},
		{verify(x509.CertificateInvalidError{Reason: x509.Expired}), false, "wrong_certificate"},
		{verify(x509.UnknownAuthorityError{}), false, "wrong_certificate"},
		{&net.OpError{Op: "remote error", Err: tls.AlertError(42)}, false, "wrong_certificate"},
		{trouble.ErrNeedsTLS, false, "tls_mismatch"},
		{trouble.ErrNoTLS, false, "tls_mismatch"},
		{trouble.ErrFull, false, "api_unreachable"},
	} {
		client := statusFunc(func(string) (core.NodeStatus, error) {
			return core.NodeStatus{Access: c.isPublic}, fmt.Errorf("ask: %w", c.err)
		})
		for _, refusing := range []int{2, 3} {
			w := healthyNodes()
			electing(w)
			for i := range refusing {
				w[i] = Ask(t.Context(), client, []Node{{Endpoint: w[i].Endpoint, ID: w[i].ID}})[0]
			}
			r := NewView(w).checkedReport()
			if len(r.Findings) != 1 || r.Findings[0].Cause != c.cause || r.Healthy ||
				len(r.Findings[0].Nodes) != refusing || !strings.HasSuffix(r.Headline, "state unknown") {
				t.Errorf("%v from %d nodes: got %+v", c.err, refusing, r)
			}
		}
	}
}

func TestExpiredCertificateAtAGuessedAddressCountsIfItNamesTheMember(t *testing.T) {
	expired := x509.CertificateInvalidError{Reason: x509.Expired}
	for _, c := range []struct {
		name string
		err  error
		want bool
	}{
		{"node-2", expired, true},
		{"node-7", expired, false},
		{"node-2", x509.UnknownAuthorityError{}, false}, // of another cluster on that host
	} {
		client := statusFunc(func(string) (core.NodeStatus, error) {
			return core.NodeStatus{}, &tls.CertificateVerificationError{
				Err: c.err, UnverifiedCertificates: []*x509.Certificate{{DNSNames: []string{c.name}}},
			}
		})
		nodes := Search(t.Context(), client, []Node{answered(1, -900, 1, 2)})
		if got := len(nodes) == 2 && nodes[1].ID == 2 && nodes[1].refuses(); got != c.want {
			t.Errorf("%s, %T: got %+v", c.name, c.err, nodes)
		}
	}
}

func TestNothingIsGivenUpWhileANodeRefuses(t *testing.T) {
	h := newHosting()
	h.only(0, 3)
	h.kill(3)
	for _, refuses := range []bool{false, true} {
		if refuses {
			h.nodes[1].Status, h.nodes[1].Err = nil, trouble.ErrNeedsTLS
		}
		findings := h.view().checkedFindings()
		if refuses == slices.ContainsFunc(findings, func(f Finding) bool {
			return slices.ContainsFunc(f.Remedies, Remedy.destroys)
		}) {
			t.Errorf("refuses %t: got %+v", refuses, findings)
		}
	}
}

func TestEmptyNodeIsNoSurvivor(t *testing.T) {
	w := healthyNodes()
	silent(w, 1)
	silent(w, 2)
	groupOf(&w[2]).LastIndex = 0
	if got := fmt.Sprint(NewView(w).checkedFindings()); strings.Contains(got, "tidelock recover") {
		t.Errorf("got %s", got)
	}
}

// TestNewLeaderDoesNotVouchForALearnerThatItNeverHeard has a leader that counts on all members for
// the first second of its term.
func TestNewLeaderDoesNotVouchForALearnerThatItNeverHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		elected := time.Now()
		client := statusFunc(func(endpoint string) (core.NodeStatus, error) {
			w := healthyNodes()
			groupOf(&w[0]).Members = append(groupOf(&w[0]).Members,
				core.MemberStatus{ID: 4, Role: "learner", Alive: time.Since(elected) < time.Second})
			return *w[slices.IndexFunc(w, func(n Node) bool { return n.Endpoint == endpoint })].Status, nil
		})
		nodes := Ask(t.Context(), client, []Node{{Endpoint: "e:1"}, {Endpoint: "e:2"}, {Endpoint: "e:3"}})
		found := NewView(Confirm(t.Context(), client, nodes)).checkedFindings()
		if len(found) != 1 || found[0].Cause != "down" {
			t.Errorf("got %+v", found)
		}
	})
}

// Counts lists the declared severities of a cause even if nothing is found.
func TestRefusalThatTheLeaderOutweighsIsADeclaredWarning(t *testing.T) {
	for _, err := range []error{
		&core.Failure{Code: core.CodeForbidden},
		&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}},
		trouble.ErrNeedsTLS,
		trouble.ErrFull,
	} {
		client := statusFunc(func(string) (core.NodeStatus, error) { return core.NodeStatus{}, err })
		w := healthyNodes()
		w[2] = Ask(t.Context(), client, []Node{{Endpoint: w[2].Endpoint, ID: w[2].ID}})[0]
		found := NewView(w).checkedFindings()
		if len(found) != 1 || found[0].Severity != Warning {
			t.Errorf("%v: got %+v, want one warning", err, found)
		} else if !slices.Contains(Counts(nil, nil), Count{found[0].Cause, Warning, 0}) {
			t.Errorf("%s is a warning, but is not declared as one", found[0].Cause)
		}
	}
}

func TestPortForPeersIsNamed(t *testing.T) {
	alert := &net.OpError{Op: "remote error", Err: tls.AlertError(116)}
	for _, err := range []error{alert, trouble.ErrNeedsTLS, net.ErrClosed} {
		for endpoint, want := range map[string]bool{"db@h:9000": true, "h:9002": true, "h:8101": false} {
			f := NewView([]Node{{Endpoint: endpoint, Err: err, Error: err.Error()}}).checkedFindings()[0]
			isFirst := strings.Contains(f.Next[0], "--api-listen")
			if strings.Contains(f.Text, "port for peers") != want || want && !isFirst {
				t.Errorf("%s, %v: got %+v", endpoint, err, f)
			}
		}
	}
}
