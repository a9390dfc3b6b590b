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

// apply is group.apply with two more digests: at the expected entry, and at the first entry of the
// newest second. The latter is the same on all replicas, so a group that is never idle and has few
// writes still agrees on a digest every second.
func (r *replay) apply(g *group, entries []core.Entry, out *Effects) {
	if len(entries) == 0 {
		return
	}
	for _, at := range [...]core.Index{r.expected.At.Index, r.firstOfSecond(g, entries)} {
		if len(entries) == 0 || at < entries[0].Index || at > entries[len(entries)-1].Index {
			continue
		}
		n := int(at-entries[0].Index) + 1
		g.apply(entries[:n:n], out)
		r.note(g, out)
		entries = entries[n:]
	}
	g.apply(entries, out)
}

// firstOfSecond returns the index of the entry that begins the second of the last entry, or zero if
// that began before these entries.
func (r *replay) firstOfSecond(g *group, entries []core.Entry) core.Index {
	i := len(entries) - 1
	second := entries[i].Time / 1e9
	if !g.config.KeepDigests || second == r.second {
		return 0
	}
	r.second = second
	for i > 0 && entries[i-1].Time/1e9 == second {
		i--
	}
	return entries[i].Index
}

// note requests the digest at the newest entry passed to the machine, unless it is requested
// already. Unlike addCheckpoint it takes no snapshot: nodes of earlier versions report no digest
// there, so the snapshot might get no verdict.
func (r *replay) note(g *group, out *Effects) {
	if g.lastHandedOut > max(g.audit.requested, r.noted) {
		r.noted = g.lastHandedOut
		out.Work = append(out.Work, Work{Group: g.id, Note: true})
	}
}

// noteSnapshot requests the expected digest if the replay has no entries before it.
func (r *replay) noteSnapshot(g *group, out *Effects) {
	if d := &r.expected; d.Sum != 0 && d.At.Index == g.lastHandedOut {
		r.note(g, out)
	}
}

// tick requests a digest soon after the last of a series of entries.
func (r *replay) tick(g *group, out *Effects) {
	quiet := max(g.config.DigestTicks/quietShare, 1)
	if g.config.KeepDigests && g.audit.idle == quiet && !g.halted() {
		r.note(g, out)
	}
}

// compare compares a digest with the expected one, if it is of that entry.
func (r *replay) compare(g *group, got *Digest, out *Effects) {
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
		g.refuseReads(r.refusal(g), out)
	}
}

// keep passes on this replica's digest at a checkpoint on which the replicas have agreed.
func (r *replay) keep(g *group, at core.Position, out *Effects) {
	i, found := g.audit.search(at.Index)
	if !g.config.KeepDigests || !found || at.Index < r.kept {
		return
	}
	for _, own := range g.audit.checkpoints[i].reports {
		if own.node == g.node && own.lasting.At == at {
			r.kept = at.Index
			out.Digests = append(out.Digests, own.lasting)
		}
	}
}

// discard ends the comparison and discards the kept digest, as a snapshot of the leader
// replaces the state.
func (r *replay) discard(g *group, out *Effects) {
	wasHeld := r.isHeld
	*r = replay{}
	if wasHeld {
		g.bar()
	}
	if g.config.KeepDigests {
		out.Digests = append(out.Digests, Digest{Group: g.id})
	}
}

// refusal returns the error for a request that a quarantined replica refuses.
func (r *replay) refusal(g *group) error {
	if !r.differs() {
		return core.ErrQuarantined
	}
	return replayError{g.node, r.status.Index}
}

// replayError is the core.ErrQuarantined of a replica whose replay differs.
type replayError struct {
	node  core.NodeID
	index core.Index
}

func (e replayError) Error() string {
	return fmt.Sprintf("node %d does not serve this machine: its replay gives another state at index "+
		"%d than its earlier run. A library, a machine in Go or the release has probably changed: "+
		"start the previous binary, or see tidelock cluster why", e.node, e.index)
}

func (replayError) Is(target error) bool { return target == core.ErrQuarantined }

// progress returns why a replica that waits for the comparison is not ready.
func (r *replay) progress(g *group) string {
	return fmt.Sprintf("the node is replaying its log: entry %d of %d is applied", g.readiness.applied,
		r.expected.At.Index)
}
