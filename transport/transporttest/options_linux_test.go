package transporttest_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/tcp"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// overTCP opens nodes of transport tcp, after a defect has changed their configuration.
func overTCP(defect func(*link.Config)) transporttest.Open {
	return func(n transporttest.Node, in core.Inbox) (core.Transport, core.Addr, error) {
		c := link.Config{
			Node: n.ID, Cluster: n.Cluster, Listen: "127.0.0.1:0", Verifier: n.Verifier, TLS: n.TLS,
			HandshakeTimeout: n.Timeouts.Handshake, WriteTimeout: n.Timeouts.Write,
			IdleTimeout: n.Timeouts.Idle,
		}
		defect(&c)
		transport, err := tcp.Open(c, in)
		if err != nil {
			return nil, "", err
		}
		return transport, transport.Addr(), nil
	}
}

// lenient accepts every peer, and forgetful drops a field of its identity.
type (
	lenient   struct{ core.PeerVerifier }
	forgetful struct{ core.PeerVerifier }
)

func (l lenient) VerifyPeer(
	id core.NodeID, is core.PeerIdentity, ask func(core.Addr) (core.PeerIdentity, error),
) error {
	if l.PeerVerifier != nil {
		_ = l.PeerVerifier.VerifyPeer(id, is, ask)
	}
	return nil
}

func (f forgetful) Identity(to core.NodeID) core.PeerIdentity {
	is := f.PeerVerifier.Identity(to)
	is.Machine = 0
	return is
}

// uninformed never learns that a peer refuses it.
type uninformed struct{ core.PeerVerifier }

func (uninformed) Refused(core.NodeID, core.PeerIdentity, error) {}

// timeless is a connection that ignores the deadlines of reads or of writes.
type timeless struct {
	net.Conn
	reads bool
}

func (c timeless) SetReadDeadline(t time.Time) error {
	if c.reads {
		t = time.Time{}
	}
	return c.Conn.SetReadDeadline(t)
}

func (c timeless) SetWriteDeadline(t time.Time) error {
	if !c.reads {
		t = time.Time{}
	}
	return c.Conn.SetWriteDeadline(t)
}

func ignoreDeadlines(reads bool) func(*link.Config) {
	return func(c *link.Config) {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			return timeless{conn, reads}, err
		}
	}
}

func ignoreContext(c *link.Config) {
	c.Dial = func(_ context.Context, addr string) (net.Conn, error) { return net.Dial("tcp", addr) }
}

func TestEveryOptionCheckSeesItsDefect(t *testing.T) {
	type defect struct {
		apply func(*link.Config)
		want  string
	}
	defects := map[string][]defect{
		"Identities": {
			{func(c *link.Config) { c.Verifier = nil }, "without a call of VerifyPeer"},
			{func(c *link.Config) { c.Verifier = forgetful{c.Verifier} }, "VerifyPeer got"},
		},
		"RefusedPeer": {{func(c *link.Config) {
			if c.Verifier != nil {
				c.Verifier = lenient{c.Verifier}
			}
		}, "received a message"}, {func(c *link.Config) {
			if c.Verifier != nil {
				c.Verifier = uninformed{c.Verifier}
			}
		}, "no call of Refused"}},
		"TLS":        {{func(c *link.Config) { c.TLS = secure.Files{} }, "node 3 has no certificate"}},
		"SilentPeer": {{ignoreContext, "never accepts a connection"}},
		"SilentNetwork": {
			{ignoreDeadlines(true), "an idle connection"}, {ignoreDeadlines(false), "a blocked write"},
		},
		"CloseInterrupts": {{ignoreContext, "Close still runs"}},
	}
	var running sync.WaitGroup // the checks mostly wait
	for _, c := range transporttest.OptionChecks() {
		running.Go(func() {
			if err := (transporttest.Suite{Open: overTCP(func(*link.Config) {})}).Verify(c); err != nil {
				t.Errorf("%s: a sound transport does not pass: %v", c.Name, err)
			}
		})
		if len(defects[c.Name]) == 0 {
			t.Errorf("nothing proves %s", c.Name)
		}
		for _, d := range defects[c.Name] {
			running.Go(func() {
				err := transporttest.Suite{Open: overTCP(d.apply), Patience: 6 * time.Second}.Verify(c)
				if err == nil || !strings.Contains(err.Error(), d.want) {
					t.Errorf("%s: got %v, want %q", c.Name, err, d.want)
				}
			})
		}
	}
	running.Wait()
}

func TestTimeoutsAreNotCheckedWithoutANetwork(t *testing.T) {
	for _, c := range transporttest.OptionChecks()[3:] {
		err := transporttest.Suite{Open: opener(nil)}.Verify(c)
		if !errors.Is(err, transporttest.ErrNotApplicable) {
			t.Errorf("%s: got %v", c.Name, err)
		}
	}
}
