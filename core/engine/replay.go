package engine

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// quietShare is the fraction of Config.DigestTicks without entries after which the newest entry
// gets a Digest.
const quietShare = 10

// Digest is a digest of a replica's state that is kept for the replay of the next start.
type Digest struct {
	Group core.GroupID
	At    core.Position
	Time  int64 // Entry.Time at At; it distinguishes the entries of forked logs with equal terms
	Kind  DigestKind
	Sum   uint64 // zero: there is none
}

// DigestKind says what a Digest covers, and whether an allowed change of the program can change it.
type DigestKind uint8

// The kinds of digest. The numbers are stored.
const (
	DigestOwn   DigestKind = 1 // the machine alone, as it defines: a difference is only a warning
	DigestState DigestKind = 2 // the machine alone, without the replies that sessions and keys store
	DigestWhole DigestKind = 3 // the machine with its sessions, keys, users and directory
)

// replay is the comparison of this run's replay with an earlier run, and the choice of digests for
// the next.
//
// Invariants:
//  1. If isHeld is set, status is not nil: its state is core.ReplayPending or core.ReplayDiffers.
//  2. expected.At is an entry of the log, or the snapshot. While isHeld is set, it is committed.
type replay struct {
	expected Digest             // zero: there is nothing left to compare
	from     core.Index         // the snapshot at which the replay began
	status   *core.ReplayStatus // never modified, as a Status may refer to it
	isHeld   bool               // the replica answers no query, takes no snapshot and does not lead
	hasHeard bool               // a leader has sent a message while isHeld was set

	noted  core.Index // the newest entry for which note was called
	second int64      // of the newest entry passed to the machine, since 1970
	kept   core.Index // of the newest digest in Effects.Digests, or of expected
}

// Expect makes a group compare its state at d.At with a digest of an earlier run. It is called
// after the group was opened, before the next Step. The log or the snapshot must have d.At.
//
// If holds is set, the replica does not serve before the comparison, nor after a difference. It
// cannot lead meanwhile, so d.At must be committed in the state with which it was opened. Otherwise
// a difference is only reported.
func (e *Engine) Expect(d Digest, holds bool) {
	g := e.byID[d.Group]
	g.replay = replay{expected: d, from: g.lastHandedOut, isHeld: holds, kept: d.At.Index}
	if holds {
		g.replay.setState(core.ReplayPending)
		g.bar()
	}
}

func (r *replay) setState(state string) {
	r.status = &core.ReplayStatus{State: state, Index: r.expected.At.Index, From: r.from}
}

// isPending reports whether the replica waits for the comparison.
func (r *replay) isPending() bool { return r.isHeld && r.expected.Sum != 0 }

// differs reports whether the replica is quarantined because of the comparison.
func (r *replay) differs() bool { return r.isHeld && r.expected.Sum == 0 }

// ignores reports whether a held replica drops a message: it refuses to vote. After a change of
// the program on all nodes, its vote could elect one that has no digest, or only an older one,
// which would serve the changed state. A replica that waits for the comparison does vote once it
// has heard a leader, because the other nodes have then not all restarted with it.
func (r *replay) ignores(m *core.Message) bool {
	r.hasHeard = r.hasHeard || m.Kind == core.MsgAppend
	isRequest := m.Kind == core.MsgPreVote || m.Kind == core.MsgVote
	return isRequest && (r.differs() || !r.hasHeard)
}

// applyAndNote is apply with two more digests: at the expected entry, and at the first entry of the
// newest second. The latter is the same on all replicas, so a group that is never idle and has few
// writes still agrees on a digest every second.
func (g *group) applyAndNote(entries []core.Entry, out *Effects) {
	if len(entries) == 0 {
		return
	}
	for _, at := range [...]core.Index{g.replay.expected.At.Index, g.firstOfSecond(entries)} {
		if len(entries) == 0 || at < entries[0].Index || at > entries[len(entries)-1].Index {
			continue
		}
		n := int(at-entries[0].Index) + 1
		g.apply(entries[:n:n], out)
		g.note(out)
		entries = entries[n:]
	}
	g.apply(entries, out)
}

// firstOfSecond returns the index of the entry that begins the second of the last entry, or zero if
// that began before these entries.
func (g *group) firstOfSecond(entries []core.Entry) core.Index {
	i := len(entries) - 1
	second := entries[i].Time / 1e9
	if !g.config.KeepDigests || second == g.replay.second {
		return 0
	}
	g.replay.second = second
	for i > 0 && entries[i-1].Time/1e9 == second {
		i--
	}
	return entries[i].Index
}

// note requests the digest at the newest entry passed to the machine, unless it is requested
// already. Unlike addCheckpoint it takes no snapshot: nodes of earlier versions report no digest
// there, so the snapshot might get no verdict.
func (g *group) note(out *Effects) {
	if g.lastHandedOut > max(g.audit.requested, g.replay.noted) {
		g.replay.noted = g.lastHandedOut
		out.Work = append(out.Work, Work{Group: g.id, Note: true})
	}
}

// noteSnapshot requests the expected digest if the replay has no entries before it.
func (g *group) noteSnapshot(out *Effects) {
	if d := &g.replay.expected; d.Sum != 0 && d.At.Index == g.lastHandedOut {
		g.note(out)
	}
}

// tickReplay requests a digest soon after the last of a series of entries.
func (g *group) tickReplay(out *Effects) {
	quiet := max(g.config.DigestTicks/quietShare, 1)
	if g.config.KeepDigests && g.audit.idle == quiet && !g.halted() {
		g.note(out)
	}
}

// compareReplay compares a digest with the expected one, if it is of that entry.
func (g *group) compareReplay(got *Digest, out *Effects) {
	r := &g.replay
	want := r.expected
	if want.Sum == 0 || got.At.Index < want.At.Index {
		return
	}
	isComparable := got.At == want.At && got.Time == want.Time && got.Sum != 0
	switch {
	case !isComparable || got.Sum == want.Sum:
		r.status, r.isHeld = nil, false
	case r.isHeld:
		r.setState(core.ReplayDiffers)
		g.quarantine = &core.Quarantine{Index: want.At.Index, Collections: []string{}}
		g.addFinding(Finding{Kind: ReplayDiffers, Node: g.node, At: want.At}, out)
	default:
		r.setState(core.ReplayWarning)
		g.addFinding(Finding{Kind: OwnDigestDiffers, Node: g.node, At: want.At}, out)
	}
	r.expected = Digest{}
	g.bar()
	if r.differs() {
		g.refuseReads(g.quarantineError(), out)
	}
}

// keepDigest passes on this replica's digest at a checkpoint on which the replicas have agreed.
func (g *group) keepDigest(at core.Position, out *Effects) {
	i, found := g.audit.search(at.Index)
	if !g.config.KeepDigests || !found || at.Index < g.replay.kept {
		return
	}
	for _, r := range g.audit.checkpoints[i].reports {
		if r.node == g.node && r.lasting.At == at {
			g.replay.kept = at.Index
			out.Digests = append(out.Digests, r.lasting)
		}
	}
}

// discardDigest ends the comparison and discards the kept digest, as a snapshot of the leader
// replaces the state.
func (g *group) discardDigest(out *Effects) {
	wasHeld := g.replay.isHeld
	g.replay = replay{}
	if wasHeld {
		g.bar()
	}
	if g.config.KeepDigests {
		out.Digests = append(out.Digests, Digest{Group: g.id})
	}
}

// quarantineError returns the error for a request that a quarantined replica refuses.
func (g *group) quarantineError() error {
	if !g.replay.differs() {
		return core.ErrQuarantined
	}
	return replayError{g.node, g.replay.status.Index}
}

// replayError is the core.ErrQuarantined of a replica whose replay differs.
type replayError struct {
	node  core.NodeID
	index core.Index
}

func (e replayError) Error() string {
	return fmt.Sprintf("node %d does not serve this machine: its replay gives another state at index "+
		"%d than its earlier run. A library, a machine in Go or the release has probably changed: "+
		"start the former program, or see raft-client cluster why", e.node, e.index)
}

func (replayError) Is(target error) bool { return target == core.ErrQuarantined }

// replaying returns why a replica that waits for the comparison is not ready.
func (g *group) replaying() string {
	return fmt.Sprintf("the node is replaying its log: entry %d of %d is applied", g.readiness.applied,
		g.replay.expected.At.Index)
}
