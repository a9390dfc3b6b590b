package linktest

import (
	"context"
	"net"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/link"
)

// reworded is an error with a text that suggests other causes.
type reworded struct{ error }

func (reworded) Error() string   { return "lookup x: tls: connection refused by another cluster" }
func (e reworded) Unwrap() error { return e.error }

// causes makes node 1 fail to reach node 2 in several ways, and checks the cause that it reports.
func causes(t *testing.T, open Open) {
	type config = link.Config
	a, foreign := authority(t), authority(t)
	secured := config{TLS: must(t)(a.Node(1))}
	untrusted := must(t)(foreign.Node(1))
	untrusted.CA = secured.TLS.CA
	failing := func(err error) config {
		return config{Dial: func(context.Context, string) (net.Conn, error) { return nil, reworded{err} }}
	}
	verifying := config{Verifier: &verifier{PeerIdentity: full(10)}}
	refusing := func(reason error) config {
		return config{Node: 2, Verifier: &verifier{PeerIdentity: full(20), verdict: reason}}
	}
	for _, c := range []struct {
		from, to          config
		cause, unresolved string
	}{
		{failing(context.DeadlineExceeded), config{Node: 2}, trouble.Other, ""},
		{failing(syscall.ECONNREFUSED), config{Node: 2}, trouble.ClosedPort, ""},
		{failing(&net.DNSError{Name: "kc"}), config{Node: 2}, trouble.Unresolved, "kc"},
		{secured, config{Node: 2, TLS: must(t)(foreign.Node(2))}, trouble.UnknownAuthority, ""},
		{secured, config{Node: 5, TLS: must(t)(a.Node(5))}, trouble.WrongNode, ""},
		{config{TLS: untrusted}, config{Node: 2, TLS: must(t)(a.Node(2))}, trouble.TLS, ""},
		{config{Version: 1}, config{Node: 2, Version: 2}, trouble.WrongVersion, ""},
		{config{}, config{Node: 5}, trouble.WrongNode, ""},
		{verifying, refusing(core.ErrBusy), trouble.NotVerified, ""},
		{verifying, refusing(core.ErrOtherHistory), trouble.OtherHistory, ""},
		{verifying, refusing(core.ErrSetBack), trouble.SetBack, ""},
		{verifying, refusing(core.ErrRunsTwice), trouble.RunsTwice, ""},
		{verifying, refusing(core.ErrOtherMachine), trouble.OtherMachine, ""},
	} {
		t.Run(c.cause, func(t *testing.T) {
			c.from.Node = 1
			from, to := start(t, open, c.from), start(t, open, c.to)
			from.sendUntil(t, link.Target{Addr: to.Addr(), Node: 2}, "the cause is reported", func() bool {
				got := from.Troubles()
				return len(got) == 1 && got[0].Cause == c.cause && got[0].Unresolved == c.unresolved
			})
		})
	}
}
