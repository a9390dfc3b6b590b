package prose

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func failed(port int, errno syscall.Errno) error {
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
	return &net.OpError{Op: "dial", Net: "tcp", Addr: address, Err: os.NewSyscallError("c", errno)}
}

func unavailable(causes ...error) error {
	return errors.Join(append([]error{client.ErrUnavailable}, causes...)...)
}

func TestErrorsBecomeSentences(t *testing.T) {
	const repeat = "The command may have been applied, so check that before you repeat it."
	refused := failed(8101, syscall.ECONNREFUSED)
	for want, err := range map[string]error{
		"no node answers at 127.0.0.1:8101 (connection refused). " +
			"Is the cluster running?": unavailable(refused),
		"wait for node 4: no node answers at db:8101 (connection refused, timeout); it stays " +
			"added. " +
			askWhy: fmt.Errorf("wait for node 4: %w; it stays added",
			unavailable(refused, os.ErrDeadlineExceeded)),
		"no node answers at db (the name does not resolve). Is the cluster " +
			"running?": unavailable(&net.OpError{Err: &net.DNSError{Name: "db"}}),
		"no node answers at 127.0.0.1:9002 (connection reset by peer). 9002 is usually the port for " +
			"peers. Clients use 8102.": unavailable(failed(9002, syscall.ECONNRESET)),
		"no leader: only 1 of 3 nodes is reachable. " + askWhy: unavailable(
			&client.NotLeader{Endpoint: "a:1"}, refused, failed(8103, syscall.ECONNREFUSED)),
		"no node could serve the request: a:1: the node is busy. " + askWhy: unavailable(
			fmt.Errorf("a:1: %w", core.ErrBusy)),
		"the request was interrupted": unavailable(context.Canceled, refused),

		"the node at a:1 did not confirm the command; key k7. " + repeat: fmt.Errorf("%w; key k7",
			&client.UnknownOutcome{Endpoint: "a:1", Err: unavailable(io.EOF)}),
		"outcome unknown. " + repeat: core.ErrUnknownOutcome,
		"a:1: outcome unknown: no token (unauthenticated). " + repeat: &client.UnknownOutcome{
			Endpoint: "a:1", Err: &core.Failure{Code: core.CodeUnauthenticated, Message: "no token"}},

		"the node at a:1 is not the leader. Node 2 is.": &client.NotLeader{Leader: 2, Endpoint: "a:1"},
		"put: too large": fmt.Errorf("put: %w", core.ErrTooLarge),
		"node 9 is no voter (invalid)": &core.Failure{
			Code: "invalid", Message: "raft: node 9 is no voter"},
		"kv has no 'x' (unknown_query). " + askDescribe: &core.Failure{
			Code: "unknown_query", Message: "kv has no 'x'"},
		"machine raft-client is full: tidelock machine set raft-client (machine-full)": &core.Failure{
			Code:    "machine-full",
			Message: "machine raft-client is full: raft-client machine set raft-client"},
		"there is no admin; tidelock user add NAME adds one (no_admin)": &core.Failure{
			Code: "no_admin", Message: "there is no admin; raft-client user add NAME adds one"},
	} {
		if got := Of(err, Context{Endpoints: []string{"db:8101"}}); got != "error: "+want+"\n" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNodeThatTookTheRequestIsNotCalledSilent(t *testing.T) {
	const late = "a node was reached, but gave no result in time. " + askWhy
	refused := failed(8101, syscall.ECONNREFUSED)
	for _, c := range []struct {
		causes []error
		want   string
	}{
		{[]error{context.DeadlineExceeded}, late},
		{[]error{refused, os.ErrDeadlineExceeded}, late},
		{[]error{refused}, "no node answers at 127.0.0.1:8101 (connection refused). " +
			"Is the cluster running?"}, // it has died since
	} {
		err := fmt.Errorf("%w (%w)", unavailable(c.causes...), client.ErrNoAnswer)
		if got := Of(err, Context{}); got != "error: "+c.want+"\n" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestSharedReasonIsSaidOnce(t *testing.T) {
	const none = "no node could serve the request: "
	at := func(format string, err error) error {
		return unavailable(fmt.Errorf(format, "db@a:1", err), fmt.Errorf(format, "db@b:1", err))
	}
	const handshake = "TLS handshake with %s: %w"
	unverified := func(err error) error { return &tls.CertificateVerificationError{Err: err} }
	leaderless := func(endpoint, reason string) error {
		return fmt.Errorf("%w: %s", &client.NotLeader{Endpoint: endpoint}, reason)
	}
	for want, err := range map[string]error{
		none + "the node requires TLS. " + askAuthority: at("%s: %w",
			fmt.Errorf("%w: %w", client.ErrRefused, client.ErrNeedsTLS)),
		none + "the node does not use TLS. Connect without --tls and the --tls.* settings.": at(
			handshake, client.ErrNoTLS),
		none + "the node's certificate is signed by an unknown authority. " + askAuthority: at(
			handshake, unverified(x509.UnknownAuthorityError{})),
		none + "the node's certificate is not valid for db. Give a name of the certificate with " +
			"--tls.name.": at(handshake,
			unverified(x509.HostnameError{Certificate: new(x509.Certificate), Host: "db"})),
		none + "the node is busy. " + askWhy: at("%s: %w", core.ErrBusy),

		"no leader: x. " + askWhy: unavailable(leaderless("a:1", "x"), leaderless("b:1", "x")),
		"no leader: a:1: x; b:1: y; c:1: x. " + askWhy: unavailable(
			leaderless("a:1", "x"), leaderless("b:1", "y"), leaderless("c:1", "x")),
		"no leader: only 2 of 3 nodes are reachable; x. " + askWhy: unavailable(
			leaderless("a:1", "x"), leaderless("b:1", "x"), failed(8101, syscall.ECONNREFUSED)),
	} {
		if got := Of(err, Context{}); got != "error: "+want+"\n" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTextOfAScriptStaysText(t *testing.T) {
	err := &core.Failure{Code: "busy", Message: "client: \x1b[2J\rgone"}
	const want = `error: line 3: client: \u001b[2J\rgone (busy)` + "\n"
	if got := Of(err, Context{Line: 3, IsOfScript: true}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNameThatIsAlsoThatOfAPackageStays(t *testing.T) {
	err := fmt.Errorf("%s: %w", "api", core.ErrTooLarge) // a machine or a file
	if got, want := Of(err, Context{}), "error: api: too large\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
