package engine

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// maxCheckpoints limits the checkpoints that are kept. A replica that lags further behind is not
// compared until it has caught up.
const maxCheckpoints = 256

// maxPartsBytes limits the data of a report.
const maxPartsBytes = 2 + maxParts*(1+maxPartBytes+8)

// audit holds the digests of states at checkpoints: those of this replica and, on the leader, those
// that the other members report.
//
// Invariants:
//  1. checkpoints ascends by index and has at most maxCheckpoints elements, each with at most one
//     report of a member.
//  2. Reports of others, and rulings, are from the leader's term.
type audit struct {
	checkpoints  []checkpoint
	term         core.Term
	requested    core.Index // the newest checkpoint requested from the machine
	lastReport   core.Index // the newest checkpoint with a digest of this replica
	lastVerdict  core.Index // the newest checkpoint with a verdict
	sinceReport  int        // ticks since this replica sent a report
	sinceVerdict int        // ticks since the last verdict
	idle         int        // ticks since the machine was given entries
	sinceFinding int        // ticks since a difference was reported as a Finding
	tail         tail
}

// checkpoint is an index at which all replicas record the digest of their state.
type checkpoint struct {
	at      core.Position
	reports []report
	ruling  ruling // agreed: a majority has digest; zero: not decided yet
	digest  uint64
	age     int // ticks since it was created, while it is not decided
}

// report is the digest of one replica.
type report struct {
	node   core.NodeID
	life   uint64 // see group.life
	digest uint64
	parts  []byte

	lasting Digest // only in this replica's own report
}

// search returns the position of the checkpoint at index i, and whether there is one.
func (a *audit) search(i core.Index) (int, bool) {
	return slices.BinarySearchFunc(a.checkpoints, i,
		func(c checkpoint, i core.Index) int { return cmp.Compare(c.at.Index, i) })
}

// open returns the checkpoint at a position, and creates it if needed. It returns nil if the
// position is too old, or if there is a checkpoint of another term at this index.
func (a *audit) open(at core.Position) *checkpoint {
	i, found := a.search(at.Index)
	switch {
	case found && a.checkpoints[i].at != at:
		return nil
	case found:
		return &a.checkpoints[i]
	case len(a.checkpoints) == maxCheckpoints && i == 0:
		return nil
	case len(a.checkpoints) == maxCheckpoints:
		a.checkpoints = slices.Delete(a.checkpoints, 0, 1)
		i--
	}
	a.checkpoints = slices.Insert(a.checkpoints, i, checkpoint{at: at})
	return &a.checkpoints[i]
}

// startTerm drops the reports of others and all rulings when this replica leads in a new term.
func (a *audit) startTerm(term core.Term, self core.NodeID) {
	if a.term == term {
		return
	}
	a.term = term
	for i := range a.checkpoints {
		c := &a.checkpoints[i]
		c.reports = slices.DeleteFunc(c.reports, func(r report) bool { return r.node != self })
		*c = checkpoint{at: c.at, reports: c.reports}
	}
}

// put adds a report, or replaces the earlier one of the same replica.
func (c *checkpoint) put(r report) {
	i := slices.IndexFunc(c.reports, func(old report) bool { return old.node == r.node })
	if i < 0 {
		c.reports = append(c.reports, r)
		return
	}
	c.reports[i] = r
}

// decide looks for the digest that more than half of some members report or, after the time limit
// for reports, more than half of those that have reported. A majority, once found, is final.
func (c *checkpoint) decide(members int, over bool) {
	if c.ruling == agreed {
		return
	}
	for i := range c.reports {
		votes := 0
		for k := range c.reports {
			if c.reports[k].digest == c.reports[i].digest {
				votes++
			}
		}
		if 2*votes > members || over && votes > 1 && 2*votes > len(c.reports) {
			c.ruling, c.digest = agreed, c.reports[i].digest
			return
		}
	}
	if over && len(c.reports) > 1 {
		c.ruling = undecided
	}
}

// verdict returns the verdict about a report.
func (c *checkpoint) verdict(r *report) verdict {
	if c.ruling == agreed && r.digest == c.digest {
		return verdict{ruling: agreed}
	}
	v := verdict{ruling: differs}
	if c.ruling == undecided {
		v.ruling = undecided
	}
	for i := range c.reports {
		other := &c.reports[i]
		if other.digest != r.digest && (v.ruling == undecided || other.digest == c.digest) {
			v.parts = differing(other.parts, r.parts)
			break
		}
	}
	return v
}

// differing returns the names of the parts whose digests differ, including those that only one side
// has.
func differing(a, b []byte) []string {
	x, errX := decodeParts(a)
	y, errY := decodeParts(b)
	if errX != nil || errY != nil {
		return nil
	}
	var names []string
	for _, p := range x {
		if !slices.Contains(y, p) {
			names = append(names, p.Name)
		}
	}
	for _, p := range y {
		if !slices.Contains(x, p) && !slices.Contains(names, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// life identifies the current state of this replica's machine. It changes when the state is
// restored or the node restarts. Verdicts about an earlier life do not apply.
func (g *group) life() uint64 { return uint64(g.incarnation)<<32 | g.restores&(1<<32-1) }

// untilCheckpoint returns the number of entries up to and including the next checkpoint, and
// whether they reach it. The first entry of a leader is a checkpoint as well, so that states are
// compared after each change of leadership.
func (g *group) untilCheckpoint(entries []core.Entry) (int, bool) {
	every := core.Index(g.config.DigestEvery)
	next := (entries[0].Index + every - 1) / every * every
	for i := range entries {
		if entries[i].Index == next || entries[i].Kind == core.EntryNoop {
			return i + 1, true
		}
	}
	return len(entries), false
}

// recordDigest handles the digest of this replica at a checkpoint.
func (g *group) recordDigest(n *Noted, out *Effects) {
	if n.Restores != g.restores {
		return // the state has been replaced since
	}
	g.replay.compare(g, &n.Lasting, out)
	if g.replay.isHeld {
		return // a verdict about an unconfirmed state would hide the comparison
	}
	if n.Digest == 0 {
		g.applyVerdict(n.At, verdict{ruling: agreed}, out) // the machine has no digest
		return
	}
	r := report{node: g.node, life: g.life(), digest: n.Digest, parts: n.Parts, lasting: n.Lasting}
	g.audit.lastReport = n.At.Index
	if g.leads() {
		g.addReport(n.At, r, out)
		return
	}
	if c := g.audit.open(n.At); c != nil {
		c.put(r)
		g.report(n.At.Index, out)
	}
}

// report sends the digest of this replica at a checkpoint to the leader.
func (g *group) report(at core.Index, out *Effects) {
	i, found := g.audit.search(at)
	g.audit.sinceReport = 0
	if !found || g.raft.Leader() == 0 {
		return
	}
	c := &g.audit.checkpoints[i]
	for i := range c.reports {
		if r := &c.reports[i]; r.node == g.node {
			g.send(out, core.Message{
				Kind: core.MsgDigest, To: g.raft.Leader(), Log: c.at,
				Token: r.digest, Round: r.life, Data: r.parts,
			})
		}
	}
}

// receiveReport handles a member's report, on the leader.
func (g *group) receiveReport(m *core.Message, out *Effects) {
	_, member := g.members().Find(m.From)
	if !member || !g.leads() || m.Term != g.raft.Term() || m.Log.Index > g.raft.Commit() ||
		m.Log.Index == 0 || len(m.Data) > maxPartsBytes {
		return
	}
	parts := slices.Clone(m.Data) // the message's buffer is much larger
	g.addReport(m.Log, report{node: m.From, life: m.Round, digest: m.Token, parts: parts}, out)
}

// addReport adds a report to its checkpoint. When a ruling is found, all replicas that have
// reported get their verdict; those that report later get it at once.
func (g *group) addReport(at core.Position, r report, out *Effects) {
	g.audit.startTerm(g.raft.Term(), g.node)
	if c := g.audit.open(at); c != nil {
		c.put(r)
		g.judge(c, r.node, out)
	}
}

// judge sends the verdicts about a checkpoint: to all replicas if there is a new ruling, otherwise
// only to the one that has just reported. This replica's own verdict is applied last, because it
// may have to step down.
func (g *group) judge(c *checkpoint, news core.NodeID, out *Effects) {
	before := c.ruling
	c.decide(g.countJudges(c), c.age >= g.config.DigestTicks)
	if c.ruling == 0 {
		return
	}
	var own *report
	for i := range c.reports {
		switch r := &c.reports[i]; {
		case c.ruling == before && r.node != news:
		case r.node == g.node:
			own = r
		default:
			g.sendVerdict(c, r, out)
		}
	}
	if own != nil {
		g.applyVerdict(c.at, c.verdict(own), out)
	}
}

// countJudges returns the number of members of which a majority decides a checkpoint at once. It
// leaves out silent learners without a report: replaced hosts may outnumber the others, and every
// verdict would wait for the time limit. A single report never decides for several members.
func (g *group) countJudges(c *checkpoint) int {
	members := g.members().Members
	isLearner := func(m core.Member) bool { return m.Role == core.Learner }
	if !slices.ContainsFunc(members, isLearner) {
		return len(members)
	}
	judges := 0
	for _, p := range g.raft.Status().Peers {
		hasReported := slices.ContainsFunc(c.reports, func(r report) bool { return r.node == p.ID })
		if !isLearner(p.Member) || p.Active || hasReported {
			judges++
		}
	}
	return max(judges, 2)
}

// sendVerdict answers a report.
func (g *group) sendVerdict(c *checkpoint, r *report, out *Effects) {
	v := c.verdict(r)
	g.send(out, core.Message{
		Kind: core.MsgVerdict, To: r.node, Log: c.at, Token: r.digest, Round: r.life,
		Data: v.append(nil),
	})
	if v.ruling == differs {
		g.addFinding(Finding{Kind: FoundDiverged, Node: r.node, At: c.at, Collections: v.parts}, out)
	}
}

// receiveVerdict handles a verdict of the leader. It ignores those of earlier leaders, and those
// about an earlier life.
func (g *group) receiveVerdict(m *core.Message, out *Effects) {
	if m.Term != g.raft.Term() || m.From != g.raft.Leader() || m.Round != g.life() {
		return
	}
	if v, err := decodeVerdict(m.Data); err == nil {
		g.applyVerdict(m.Log, v, out)
	}
}

// applyVerdict handles the verdict about this replica's state at a checkpoint.
func (g *group) applyVerdict(at core.Position, v verdict, out *Effects) {
	g.audit.lastVerdict, g.audit.sinceVerdict = max(g.audit.lastVerdict, at.Index), 0
	if at.Index == g.saving.at {
		g.saving.ruling = v.ruling
	}
	switch v.ruling {
	case agreed:
		g.replay.keep(g, at, out)
		g.resyncSucceeded(at, out)
	case differs:
		g.diverged(at, v.parts, out)
	case undecided:
		g.addFinding(Finding{Kind: FoundUndecided, Node: g.node, At: at, Collections: v.parts}, out)
		g.resyncFailed(at, out)
	}
	g.finishSnapshot(out)
}

// addFinding reports a finding to the operator. Differences between states are reported at most
// once in DigestTicks, because all later checkpoints differ as well.
func (g *group) addFinding(f Finding, out *Effects) {
	again := f.Kind == FoundDiverged || f.Kind == FoundUndecided
	if again && g.audit.sinceFinding < g.config.DigestTicks {
		return
	}
	if again {
		g.audit.sinceFinding = 0
	}
	f.Group = g.id
	out.Findings = append(out.Findings, f)
}

// tickAudit handles one tick. The leader decides checkpoints whose reports are late. Other replicas
// repeat reports that were not answered. In a group without new entries the newest entry becomes a
// checkpoint.
func (g *group) tickAudit(out *Effects) {
	a, limit := &g.audit, g.config.DigestTicks
	a.sinceVerdict++
	a.sinceFinding++
	a.sinceReport++
	a.idle++
	news := a.idle == limit && a.requested < g.lastHandedOut
	// A snapshot that had to wait for other groups is due.
	late := a.idle > limit && (g.lastHandedOut > g.newestBody || g.due.isDue()) &&
		g.mayTakeSnapshot()
	if (news || late) && !g.halted() {
		out.Work = append(out.Work, g.addCheckpoint(Work{Group: g.id}))
	}
	if g.leads() {
		a.startTerm(g.raft.Term(), g.node)
		g.tickRulings(out)
	} else if a.sinceReport >= limit {
		g.repeat(out)
	}
}

// repeat repeats the reports that have no verdict: of the newest checkpoint, and of the one at
// which a snapshot was taken.
func (g *group) repeat(out *Effects) {
	if g.audit.lastVerdict < g.audit.lastReport {
		g.report(g.audit.lastReport, out)
	}
	if g.saving.at != 0 && g.saving.ruling == 0 && g.saving.at != g.audit.lastReport {
		g.report(g.saving.at, out)
	}
}

// tickRulings decides checkpoints whose time limit for reports has passed.
func (g *group) tickRulings(out *Effects) {
	for i := range g.audit.checkpoints {
		c := &g.audit.checkpoints[i]
		if c.ruling != 0 || c.age >= g.config.DigestTicks {
			continue
		}
		if c.age++; c.age == g.config.DigestTicks {
			g.judge(c, 0, out)
		}
		if !g.leads() {
			return
		}
	}
}
