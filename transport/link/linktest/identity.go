package linktest

import (
	"errors"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// verifier is a core.PeerVerifier that records its calls.
type verifier struct {
	core.PeerIdentity
	verdict error     // the result of every VerifyPeer
	asks    core.Addr // the address to probe; another incarnation there refuses the peer

	mu      sync.Mutex
	met     map[core.NodeID]core.PeerIdentity
	refused []error
}

// Identity implements core.PeerVerifier.
func (v *verifier) Identity(to core.NodeID) core.PeerIdentity {
	is := v.PeerIdentity
	is.HeardRun = uint32(to)
	return is
}

// VerifyPeer implements core.PeerVerifier.
func (v *verifier) VerifyPeer(
	peer core.NodeID, is core.PeerIdentity, ask func(core.Addr) (core.PeerIdentity, error),
) error {
	if v.asks != "" && ask != nil {
		if there, err := ask(v.asks); err == nil && there.Run != is.Run ||
			errors.Is(err, core.ErrRunsTwice) {
			return core.ErrRunsTwice
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.met == nil {
		v.met = map[core.NodeID]core.PeerIdentity{}
	}
	v.met[peer] = is
	return v.verdict
}

// Refused implements core.PeerVerifier.
func (v *verifier) Refused(_ core.NodeID, _ core.PeerIdentity, reason error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refused = append(v.refused, reason)
}

// has reports whether a peer was verified with this identity.
func (v *verifier) has(peer core.NodeID, is core.PeerIdentity) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.met[peer] == is
}

// refusedFor reports whether this node was refused for a reason.
func (v *verifier) refusedFor(reason error) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, err := range v.refused {
		if errors.Is(err, reason) {
			return true
		}
	}
	return false
}

// full returns an identity without a zero field.
func full(n uint64) core.PeerIdentity {
	return core.PeerIdentity{
		History: core.HistoryID(n), After: core.HistoryID(n + 1), Disk: core.DiskID(n + 2),
		Run: uint32(n + 3), Before: uint32(n + 4), HeardDisk: core.DiskID(n + 5),
		Machine: core.MachineID(n + 6),
	}
}

// identities checks that both sides have verified each other before a message is delivered.
func identities(t *testing.T, open Open) {
	one, two := &verifier{PeerIdentity: full(10)}, &verifier{PeerIdentity: full(20)}
	from := start(t, open, link.Config{Node: 1, Verifier: one})
	to := start(t, open, link.Config{Node: 2, Verifier: two})
	from.sendUntil(t, to.target(), "it is received", func() bool {
		got, _ := to.count()
		return got > 0
	})
	if !two.has(1, one.Identity(2)) || !one.has(2, two.Identity(1)) {
		t.Errorf("node 1 has met %+v, node 2 %+v", one.met, two.met)
	}
}

// refusals checks that a refused node receives the reason and that nothing is delivered.
func refusals(t *testing.T, open Open) {
	for _, reason := range []error{
		core.ErrOtherHistory, core.ErrSetBack, core.ErrRunsTwice, core.ErrOtherMachine,
	} {
		one := &verifier{PeerIdentity: full(10)}
		two := &verifier{PeerIdentity: full(20), verdict: reason}
		from := start(t, open, link.Config{Node: 1, Verifier: one})
		to := start(t, open, link.Config{Node: 2, Verifier: two})
		from.sendUntil(t, to.target(), "the dialler receives the reason", func() bool {
			return one.refusedFor(reason)
		})
		from.logged(t, "peer lost")
		to.logged(t, "peer refused")
		to.nothingDelivered(t)
		// Node 2 does not send to a node that it refuses either.
		to.sendUntil(t, from.target(), "it is closed", func() bool {
			_, lost := to.count()
			return lost > 0
		})
		from.nothingDelivered(t)
	}
}

// missingIdentity checks that a node without an identity is accepted by one with a verifier.
func missingIdentity(t *testing.T, open Open) {
	strict := &verifier{PeerIdentity: full(10), verdict: core.ErrOtherHistory}
	plain := start(t, open, link.Config{Node: 1})
	verifying := start(t, open, link.Config{Node: 2, Verifier: strict})
	for _, way := range [][2]*node{{plain, verifying}, {verifying, plain}} {
		way[0].sendUntil(t, way[1].target(), "it is received", func() bool {
			got, _ := way[1].count()
			return got > 0
		})
	}
	if len(strict.met) > 0 {
		t.Errorf("met %+v", strict.met)
	}
}

// copies checks that a probe of the address of a running node detects its copy.
func copies(t *testing.T, open Open) {
	for _, ofCopy := range []core.PeerIdentity{full(20), full(10)} { // even with the same identity
		findCopy(t, open, &verifier{PeerIdentity: ofCopy})
	}
}

func findCopy(t *testing.T, open Open, other *verifier) {
	original := &verifier{PeerIdentity: full(10)}
	one := start(t, open, link.Config{Node: 1, Verifier: original})
	strict := &verifier{PeerIdentity: full(30), asks: one.target().Addr}
	two := start(t, open, link.Config{Node: 2, Verifier: strict})
	received := func(n *node) func() bool {
		return func() bool {
			got, _ := n.count()
			return got > 0
		}
	}
	one.sendUntil(t, two.target(), "node 1 is received", received(two))
	again := start(t, open, link.Config{Node: 1, Verifier: other})
	again.sendUntil(t, two.target(), "its copy is refused", func() bool {
		return other.refusedFor(core.ErrRunsTwice)
	})
	if !strict.has(1, original.Identity(2)) {
		t.Error("the copy was accepted")
	}
	if _, lost := one.count(); lost > 0 {
		t.Error("node 1 has lost its connection")
	}
}

// successor checks that a node is not taken for a copy when another node has its address.
func successor(t *testing.T, open Open) {
	shared := must(t)(authority(t).Shared())
	for _, files := range []secure.Files{{}, shared} {
		three := start(t, open, link.Config{
			Node: 3, TLS: files, Verifier: &verifier{PeerIdentity: full(20)},
		})
		two := start(t, open, link.Config{
			Node: 2, TLS: files, Verifier: &verifier{PeerIdentity: full(30), asks: three.Addr()},
		})
		moved := &verifier{PeerIdentity: full(10)}
		one := start(t, open, link.Config{Node: 1, TLS: files, Verifier: moved})
		one.sendUntil(t, two.target(), "node 1 is received", func() bool {
			got, _ := two.count()
			return got > 0 || moved.refusedFor(core.ErrRunsTwice)
		})
		if moved.refusedFor(core.ErrRunsTwice) {
			t.Error("the answer of node 3 was taken for that of node 1")
		}
	}
}
