package engine

import (
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// maxResyncs bounds how many callers may wait for one resync.
const maxResyncs = 64

// onlyCheckpoint is the index in a core.MsgResync that requests a checkpoint, and no snapshot.
const onlyCheckpoint core.Index = math.MaxUint64

// resync is the replacement of this replica's state by a snapshot of the leader, until the new
// state is known to be right.
type resync struct {
	callers []Call
	wanted  bool       // a snapshot has been requested from the leader
	proving bool       // the new state is in place, but not confirmed by a checkpoint from until on
	until   core.Index // the commit index when the new state was restored
	suspect core.Index // the snapshot must be newer: the entries up to here may be the wrong ones
	asked   int        // ticks since the last request, or message of the transfer
}

// halted reports whether the machine applies nothing, because its state has diverged.
func (g *group) halted() bool { return g.quarantine != nil && !g.quarantine.Restored }

// bar tells raft whether this replica must not lead, because its state has diverged or is not
// compared yet, it lacks room, or it awaits its level; and whether it must not apply entries,
// because its state has diverged or it is braked.
func (g *group) bar() {
	isHeld := g.replayBars() || g.awaitsPeers || g.levelWatch.bars(g.id)
	reliefBars := g.relief.isBarred && !g.leads() // a leader first hands over: see tickRelief
	lacksRoom := g.sick || reliefBars || g.brakeBars()
	g.raft.Bar(g.quarantine != nil || isHeld || lacksRoom, g.halted() || g.brake.isOn)
}

// stateTrusted reports whether this replica may take snapshots of its state.
func (g *group) stateTrusted() bool {
	return g.quarantine == nil && !g.resync.wanted && !g.replay.isHeld
}

// diverged quarantines this replica, because its state at a checkpoint differs from the majority's.
// It applies no entries, answers no queries and does not lead. It still stores entries and votes,
// because its log is right; without its disk the group would survive one failure fewer. The
// quarantine is not stored: a restart rebuilds the state from snapshot and log, and if that is
// wrong as well, it is found again.
func (g *group) diverged(at core.Position, parts []string, out *Effects) {
	if g.halted() {
		return
	}
	g.quarantine = &core.Quarantine{Index: at.Index, Collections: append([]string{}, parts...)}
	g.saving.wanted = false
	g.bar()
	g.failCalls(out) // other replicas may still apply them
	g.refuseReads(core.ErrQuarantined, out)
	g.addFinding(Finding{Kind: Quarantined, Node: g.node, At: at, Collections: parts}, out)
	g.resync.until = 0 // no later checkpoint can confirm this state
	g.resyncFailed(at, out)
}

// failCalls answers the commands that wait to be applied: their outcome is unknown.
func (g *group) failCalls(out *Effects) {
	for g.calls.Len() > 0 {
		g.answerUnknown(g.calls.First(), out)
		g.calls.Pop()
	}
}

// refuseReads answers all waiting queries with err.
func (g *group) refuseReads(err error, out *Effects) {
	for g.asked.Len() > 0 {
		g.ready = append(g.ready, *g.asked.First())
		g.asked.Pop()
	}
	for _, r := range g.ready {
		for i := range r.requests {
			g.answer(r.requests[i].Caller, r.requests[i].Token, err, out)
		}
	}
	for i := range g.gathered {
		g.answer(g.gathered[i].Caller, g.gathered[i].Token, err, out)
	}
	g.ready, g.gathered, g.gatheredBytes = nil, nil, 0
}

// restored resets the audit when the machine's state is replaced.
func (g *group) restored() {
	g.restores++
	g.raft.Rebuild(false) // tickResync may have asked again in the step that brought the snapshot
	a := &g.audit
	a.checkpoints, a.lastReport, a.lastVerdict, a.requested, a.idle = nil, 0, 0, g.lastHandedOut, 0
	a.tail = tail{}
	if g.stateTrusted() {
		return
	}
	g.resync.wanted, g.resync.proving, g.resync.until = false, true, g.raft.Commit()
	g.resync.asked = g.config.DigestTicks
	if q := g.quarantine; q != nil {
		g.quarantine = &core.Quarantine{Index: q.Index, Collections: q.Collections, Restored: true}
		g.bar()
	}
}

// resyncSucceeded ends resync and quarantine once the new state has caught up and agrees with the
// majority.
func (g *group) resyncSucceeded(at core.Position, out *Effects) {
	if !g.resync.proving || at.Index < g.resync.until {
		return
	}
	if g.quarantine != nil {
		g.quarantine = nil
		g.bar()
		g.addFinding(Finding{Kind: Recovered, Node: g.node, At: at}, out)
	}
	g.endResync(core.Reply{Index: at.Index, Leader: g.raft.Leader()}, out)
}

// resyncFailed ends a resync whose new state does not agree with a majority.
func (g *group) resyncFailed(at core.Position, out *Effects) {
	if g.resync.proving && at.Index >= g.resync.until {
		g.failResync("diverged", fmt.Sprintf("the states still differ at index %d", at.Index), out)
	}
}

// startResync handles a client's request to replace this replica's state.
func (g *group) startResync(q *core.Request, out *Effects) {
	if len(g.resync.callers) >= maxResyncs {
		g.answer(q.Caller, q.Token, core.ErrBusy, out)
		return
	}
	g.resync.callers = append(g.resync.callers, Call{Token: q.Token, Caller: q.Caller})
	if g.leads() {
		g.failResync("leader", "the leader has no node to fetch a correct state from", out)
		return
	}
	if !g.resync.wanted && !g.resync.proving {
		g.resync.wanted, g.resync.asked = true, g.config.DigestTicks
		if g.quarantine != nil { // after a fork, its log may differ although the terms are equal
			g.resync.suspect = g.raft.Commit()
		}
		g.saving.wanted = false
		g.finishSnapshot(out)
	}
}

// roleChanged ends a resync if this replica now leads, and drops what it knew as the leader:
// requests for snapshots, and the times of confirmed rounds.
func (g *group) roleChanged(out *Effects) {
	g.saving.trusted = false
	g.fresh = freshness{heard: g.fresh.heard, commit: g.fresh.commit}
	if g.leads() && g.resync.wanted {
		g.raft.Rebuild(false)
		g.failResync("leader", "the node has become the leader", out)
	}
}

func (g *group) failResync(code, message string, out *Effects) {
	failure := &core.Failure{Code: code, Message: message}
	g.endResync(core.Reply{Result: core.Result{Failure: failure}, Leader: g.raft.Leader()}, out)
}

func (g *group) endResync(r core.Reply, out *Effects) {
	for _, c := range g.resync.callers {
		out.Answers = append(out.Answers, Answer{Token: c.Token, Caller: c.Caller, Reply: r})
	}
	g.resync = resync{}
}

// tickResync requests a snapshot from the leader, and repeats the request if none arrives. It first
// waits until a snapshot that this replica is writing is done, because both may have the same name.
//
// Once the new state has caught up, it requests a checkpoint to confirm it. A group with few
// writes, but no pause in them, would not reach one for a long time.
func (g *group) tickResync(out *Effects) {
	s := &g.resync
	s.asked++
	leader := g.raft.Leader()
	if s.asked < g.config.DigestTicks || leader == 0 || g.leads() {
		return
	}
	var newer core.Index
	switch {
	case s.wanted && g.saving.at == 0:
		g.raft.Rebuild(true)
		newer = max(g.newestBody, g.raft.Snapshot().Index, s.suspect)
	case s.proving && g.lastHandedOut >= s.until && g.lastHandedOut > g.audit.requested:
		newer = onlyCheckpoint
	default:
		return
	}
	s.asked = 0
	g.send(out, core.Message{Kind: core.MsgResync, To: leader, Log: core.Position{Index: newer}})
}

// resyncFor sends a member a snapshot newer than the one that it names. If there is none, the
// leader proposes an empty entry, which is a checkpoint, and takes a snapshot there.
func (g *group) resyncFor(m *core.Message, wall int64, out *Effects) {
	_, member := g.members().Find(m.From)
	if !member || !g.leads() || m.Term != g.raft.Term() {
		return
	}
	if s := g.raft.Snapshot(); s.Index > m.Log.Index && s.Size > 0 {
		snapshot := core.Message{
			Kind: core.MsgSnapshot, Group: g.id, From: g.node, To: m.From, Term: m.Term, Snapshot: s,
		}
		snapshot.SetHistory(g.raft.History().ID)
		out.Transfers = append(out.Transfers, snapshot)
		return
	}
	if m.Log.Index != onlyCheckpoint {
		g.saving.wanted, g.saving.trusted = true, true
	}
	if g.saving.at == 0 || m.Log.Index == onlyCheckpoint {
		// On an error there is no room, and other entries will bring the next checkpoint.
		_ = g.raft.Propose([]core.Entry{{Kind: core.EntryNoop, Time: wall}})
	}
}
