package node

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// DigestKeeper keeps a digest of each group from one run of a node to the next, whose replay is
// compared with it. Its methods must not block, and may be called from several goroutines.
type DigestKeeper interface {
	// KindOf returns the kind of the digests of a new, empty machine.
	KindOf(core.StateMachine) engine.DigestKind
	// Keep replaces the digest of a group by one that its replicas have agreed on. One without a Sum
	// discards it.
	Keep(engine.Digest)
	// Kept returns the newest digest of a group; its Sum is zero if there is none.
	Kept(core.GroupID) engine.Digest
}

// comparison is what a machine needs to compare its replay with an earlier run. It is set before
// the group is opened.
type comparison struct {
	kind    engine.DigestKind // zero: no digests are kept
	earlier engine.Digest     // that the replay is compared with; zero: none
}

// earlierDigest returns the kept digest if the replay passes its entry, or else zero.
func (h *Handler) earlierDigest(g core.GroupID, state *core.State) (none engine.Digest, _ error) {
	if h.config.Digests == nil {
		return none, nil
	}
	d := h.config.Digests.Kept(g)
	if d.Sum == 0 || d.At.Index < state.Snapshot.Index || d.At.Index > state.Last.Index {
		return none, nil
	}
	at, time := state.Snapshot.Position, state.Snapshot.Time
	if d.At.Index > at.Index {
		found, err := h.config.Store.Entries(nil, g, d.At.Index, d.At.Index+1, 1)
		if errors.Is(err, core.ErrCorrupt) {
			return none, nil // the engine reports it when it reads the log
		} else if err != nil {
			return none, fmt.Errorf("read the log: %w", err)
		}
		at, time = found[0].Position, found[0].Time
	}
	if d.At != at || d.Time != time {
		return none, nil
	}
	return d, nil
}

// expect sets the digest that the replay of a loaded machine is compared with. A replica that waits
// for the comparison cannot lead, and the stored commit index may be behind. So expect advances it
// to the entry of the digest, which was applied, and thus committed.
func (c *comparison) expect(h *Handler, g core.GroupID, state *core.State) (err error) {
	c.earlier, err = h.earlierDigest(g, state)
	if c.holds() {
		state.Hard.Commit = max(state.Hard.Commit, c.earlier.At.Index)
	}
	return err
}

// holds reports whether the machine is served only after its replay has matched.
func (c *comparison) holds() bool {
	return c.earlier.Sum != 0 && c.earlier.Kind == c.kind && c.kind != engine.DigestOwn
}

// lastingDigest returns the digest that is kept of the current state. whole is that of m.sm.
func (c *comparison) lastingDigest(m *machine, whole uint64) engine.Digest {
	d := engine.Digest{Group: m.group, At: m.at, Time: m.time, Kind: c.kind}
	if c.kind == engine.DigestWhole {
		d.Sum = whole
	} else if inner := m.contract.Digester; inner != nil && c.kind != 0 {
		d.Sum = inner.Digest()
	}
	return d
}
