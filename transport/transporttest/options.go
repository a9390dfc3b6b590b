package transporttest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// ErrNotApplicable matches the error of a check that has exercised nothing. Suite.Open returns it
// for a Node with TLS if the transport has none.
var ErrNotApplicable = errors.New("transporttest: the check does not apply to this transport")

// unchecked is an ErrNotApplicable with its reason.
type unchecked string

func (u unchecked) Error() string      { return string(u) }
func (unchecked) Is(target error) bool { return target == ErrNotApplicable }

// OptionChecks returns the checks for a Suite whose Open also applies the Verifier, TLS and
// Timeouts of a Node. Those of timeouts need addresses of TCP or UDP on this host, or the broker of
// a Plugin.
func OptionChecks() []Check {
	return []Check{
		{"Identities", "A Transport that has a PeerVerifier exchanges identities before any message.",
			checkIdentities},
		{"RefusedPeer", "VerifyPeer decides whether to accept messages from a peer.", checkRefusedPeer},
		{"TLS", "It never accepts a message from a host that it has not authenticated.", checkTLS},
		{"SilentPeer", "Unreachable tells that a connection could not be made, even if nobody answers.",
			orAtBroker(checkSilentPeer, checkSilentSubscriber)},
		{"SilentNetwork", "Unreachable tells that messages were lost, even if no connection is seen to " +
			"break.", orAtBroker(checkSilentNetwork, checkSilentBroker)},
		{"CloseInterrupts", "Close stops the transport, whatever it waits for.",
			orAtBroker(checkCloseInterrupts, checkCloseAtSilentBroker)},
	}
}

// verifier is a core.PeerVerifier that records the identity of its peer.
type verifier struct {
	own     core.PeerIdentity
	verdict error

	mu      sync.Mutex
	met     *core.PeerIdentity
	refusal error // the last reason given to Refused
}

// newVerifier returns a verifier whose identity has no zero field.
func newVerifier(n uint32, verdict error) *verifier {
	wide := uint64(n)<<40 + 1
	return &verifier{verdict: verdict, own: core.PeerIdentity{
		History: core.HistoryID(wide), After: core.HistoryID(wide + 1), Disk: core.DiskID(wide + 2),
		Run: n + 3, Before: n + 4, HeardDisk: core.DiskID(wide + 5), HeardRun: n + 6,
		Machine: core.MachineID(n + 7),
	}}
}

// Identity implements core.PeerVerifier.
func (v *verifier) Identity(core.NodeID) core.PeerIdentity { return v.own }

// VerifyPeer implements core.PeerVerifier.
func (v *verifier) VerifyPeer(
	_ core.NodeID, is core.PeerIdentity, _ func(core.Addr) (core.PeerIdentity, error),
) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.met = &is
	return v.verdict
}

// Refused implements core.PeerVerifier.
func (v *verifier) Refused(_ core.NodeID, _ core.PeerIdentity, reason error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refusal = reason
}

// wasRefused checks that Refused was called with a reason.
func (v *verifier) wasRefused(reason error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !errors.Is(v.refusal, reason) {
		return fmt.Errorf("the Verifier of the refused node got no call of Refused with that reason; "+
			"the last reason was %v", v.refusal)
	}
	return nil
}

// hasMet checks that v has verified the identity of other.
func (v *verifier) hasMet(other *verifier) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.met == nil:
		return errors.New("a message was delivered without a call of VerifyPeer")
	case *v.met != other.own:
		return fmt.Errorf("VerifyPeer got %+v, want %+v", *v.met, other.own)
	}
	return nil
}

// pairOf opens nodes 1 and 2 with the options of one and two.
func (w *world) pairOf(one, two Node) (a, b *node, err error) {
	one.ID, one.Cluster, two.ID, two.Cluster = 1, cluster, 2, cluster
	if a, err = w.open(one); err == nil {
		b, err = w.open(two)
	}
	return a, b, err
}

func checkIdentities(w *world) error {
	one, two := newVerifier(10, nil), newVerifier(20, nil)
	a, b, err := w.pairOf(Node{Verifier: one}, Node{Verifier: two})
	if err == nil {
		err = w.connect(a, b)
	}
	if err == nil {
		err = two.hasMet(one)
	}
	if err == nil {
		err = w.connect(b, a)
	}
	if err == nil {
		err = one.hasMet(two)
	}
	return err
}

func checkRefusedPeer(w *world) error {
	if _, _, err := w.pair(); err != nil { // else silence proves nothing
		return err
	}
	for _, reason := range []error{
		core.ErrOtherHistory, core.ErrSetBack, core.ErrRunsTwice, core.ErrOtherMachine, os.ErrClosed,
	} {
		refused := newVerifier(10, nil)
		a, b, err := w.pairOf(Node{Verifier: refused}, Node{Verifier: newVerifier(20, reason)})
		if err == nil {
			err = w.unheard(a, b)
		}
		if err == nil && !errors.Is(reason, os.ErrClosed) { // only the reasons of core are passed on
			err = refused.wasRefused(reason)
		}
		if err != nil {
			return fmt.Errorf("VerifyPeer returned %q: %w", reason, err)
		}
	}
	return nil
}

// unheardTries bounds the messages that unheard sends.
const unheardTries = 20

// unheard sends messages until the sender reports them lost, and checks that none has arrived.
func (w *world) unheard(from, to *node) error {
	for try, lost := 0, false; try < unheardTries && !lost; try++ {
		from.mu.Lock()
		lost = from.unreachable[to.addr] > 0
		from.mu.Unlock()
		burst(from, to, 1, 1)
		w.quiet()
		if got := to.delivered(); len(got) > 0 {
			return fmt.Errorf("node %d received a message of node %d", to.id, from.id)
		}
	}
	return nil
}

// checkTLS connects two nodes of one authority, and then strangers that trust this authority.
func checkTLS(w *world) error {
	dir, err := os.MkdirTemp("", "transporttest-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	one, two, shared, foreign, err := certificates(dir)
	if err != nil {
		return err
	}
	a, b, err := w.pairOf(Node{TLS: one}, Node{TLS: two})
	if err == nil {
		err = w.connect(a, b)
	}
	if err != nil {
		return err
	}
	for _, c := range []struct {
		what  string
		files secure.Files
	}{
		{"no certificate", secure.Files{}}, {"a certificate from another CA", foreign},
		{"the certificate of node 1", one},
	} {
		stranger, err := w.open(Node{ID: 3, Cluster: cluster, TLS: c.files})
		if err != nil && c.files != foreign {
			continue // a transport may refuse to run so
		}
		if err == nil {
			err = errors.Join(w.unheard(stranger, b), w.unheard(b, stranger))
		}
		if err != nil {
			return fmt.Errorf("node 3 has %s: %w", c.what, err)
		}
	}
	return w.connectShared(a, shared)
}

// connectShared connects two nodes with the shared certificate to each other, and to a node that
// has its own.
func (w *world) connectShared(own *node, shared secure.Files) error {
	c, first := w.open(Node{ID: 4, Cluster: cluster, TLS: shared})
	d, second := w.open(Node{ID: 5, Cluster: cluster, TLS: shared})
	err := errors.Join(first, second)
	for _, way := range [][2]*node{{c, d}, {d, own}, {own, c}} {
		if err == nil {
			err = w.connect(way[0], way[1])
		}
	}
	if err != nil {
		return fmt.Errorf("nodes 4 and 5 have the shared certificate: %w", err)
	}
	return nil
}

// certificates issues those of nodes 1 and 2 and the shared one by one authority, and that of node
// 3 by another. Node 3 trusts both.
func certificates(dir string) (one, two, shared, foreign secure.Files, err error) {
	elsewhere := filepath.Join(dir, "other")
	err = os.Mkdir(elsewhere, 0o700)
	ours, first := securetest.New(dir)
	theirs, second := securetest.New(elsewhere)
	if err = errors.Join(err, first, second); err != nil {
		return one, two, shared, foreign, err
	}
	one, first = ours.Node(1)
	two, second = ours.Node(2)
	shared, third := ours.Shared()
	foreign, err = theirs.Node(3)
	if err = errors.Join(err, first, second, third); err != nil {
		return one, two, shared, foreign, err
	}
	own, first := os.ReadFile(foreign.CA)
	trusted, second := os.ReadFile(one.CA)
	err = os.WriteFile(foreign.CA, append(own, trusted...), 0o600)
	return one, two, shared, foreign, errors.Join(first, second, err)
}
