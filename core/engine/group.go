package engine

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/ring"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// group is this node's replica of one group.
//
// Invariants:
//  1. batch and batchCalls have the same length, and batchBytes is the size of batch. Between
//     Steps they hold the commands that the leader has yet to propose.
//  2. calls ascends by index, and all of it is above lastHandedOut.
//  3. asked ascends by token. ready holds reads whose index is above lastHandedOut.
type group struct {
	id          core.GroupID
	node        core.NodeID // this node
	incarnation uint32      // raft.Config.Incarnation
	self        []byte      // its address
	config      *Config
	raft        *raft.Raft
	err         error // why this replica cannot continue, apart from errors of raft
	out         raft.Output
	touched     bool

	ticks   int    // ticks received, as counted by Engine.ticks
	wall    *int64 // Engine.wall
	wakeAt  int    // the next tick that must not be delayed
	isAwake bool

	budget *budget
	used   usage
	marked core.Index // the newest entry of markLog

	isWaiting bool // see gathering
	pending   int  // the length of calls at the end of the last Step

	root   *group // core.DefaultGroup, if this is a group of the directory; else nil
	hasLed bool   // since it was opened, if it has a root

	unreachable core.NodeID // the leader, while messages to it are known to be lost
	stranger    core.Member // the latest node that sent an address which the log does not have
	outdated    core.Addr   // the address of stranger in the log at that time, if any

	roll           *rollCall        // a membership change that has yet to be decided, or nil
	change         *pendingChange   // a membership change that a caller waits for, or nil
	leaderTransfer *pendingTransfer // a leadership transfer that a caller waits for, or nil
	removed        bool             // this node was removed, and a Finding has reported it
	sick           bool             // the disk hangs or is full
	awaitsPeers    bool             // see startWait
	levelWatch     *levelWatch      // Engine.levelWatch

	clock         logClock
	majority      majorityClock
	batch         []core.Entry // to be proposed
	batchCalls    []Call
	batchBytes    int
	standing      standing
	delay         batchDelay
	calls         ring.Ring[Call]
	lastHandedOut core.Index // the newest entry passed to the machine
	duplicates    duplicates // filters requests forwarded by other members

	gathered      []core.Request // queries for the next read of raft
	gatheredBytes int
	reusable      []core.Request // empty slice for the next gathered; may be nil
	overdue       bool           // queries have been in gathered since the last tick
	lastReadSize  int            // the number of queries in the newest read
	serving       int            // linearizable queries that the machine is answering
	overlap       overlap
	asked         ring.Ring[read]
	ready         []read
	parked        map[string]int64 // the reads in ready by user, during one tick; nil: not counted

	fresh     freshness
	readiness readiness

	saving       saving
	writing      *int  // groups of this node whose snapshot is being written
	short        *bool // see Events
	turn         turn
	newestBody   core.Index // index of the newest snapshot written, recorded or not
	snapshotSize int64      // of the newest recorded snapshot, in bytes
	sinceEntries int        // passed to the machine since the newest snapshot
	sinceBytes   int64
	unsavedBytes int64 // before sinceBytes: their snapshot is not recorded
	relief       relief
	brake        brake
	due          due
	aging        aging
	needed       needed
	repair       repair

	audit      audit
	quarantine *core.Quarantine // nil: none; never modified, as a Status may refer to it
	resync     resync
	replay     replay
	restores   uint64 // number of times the machine's state was replaced
}

// read is a set of queries with one read index.
type read struct {
	token    uint64
	began    core.Instant // when raft was asked
	index    core.Index
	requests []core.Request
	age      int // ticks since it got its index
}

// members returns the newest membership, committed or not.
func (g *group) members() core.Membership { return g.raft.MembershipAt(math.MaxUint64) }

func (g *group) leads() bool { return g.raft.Role() == raft.Leader }

const (
	// proposeChunk is the maximum number of entries in one call of raft.Propose.
	proposeChunk = 256
	// MaxHeld and maxHeldBytes limit the commands that wait for the write in progress.
	MaxHeld      = 512
	maxHeldBytes = 256 << 10
)

// hold reports whether commands wait: for the leader's own write in progress, or for batchDelay.
// Sending them to the followers meanwhile would not commit them earlier, because the leader writes
// them after the current write in any case. Together they need one message and one write on each
// node.
func (g *group) hold(now core.Instant) bool {
	return g.mayHold() &&
		(g.raft.Writing() || g.delay.waits(now, len(g.batch)) && g.raft.Replicating())
}

// mayHold reports whether the commands in batch may wait.
func (g *group) mayHold() bool {
	return g.leads() && len(g.batch) < MaxHeld && g.batchBytes < maxHeldBytes
}

// propose passes the gathered commands to raft.
func (g *group) propose(now core.Instant, out *Effects) {
	if n := len(g.batch); n > 0 {
		g.delay.proposed(now, n, g.calls.Len()+n)
	}
	g.offerBatch(out)
}

// offerBatch proposes the whole batch, and empties it.
func (g *group) offerBatch(out *Effects) {
	for lo := 0; lo < len(g.batch); lo += proposeChunk {
		g.offer(lo, min(lo+proposeChunk, len(g.batch)), out)
	}
	clear(g.batch)
	clear(g.batchCalls)
	g.batch, g.batchCalls, g.batchBytes = g.batch[:0], g.batchCalls[:0], 0
}

// offer proposes a part of the batch. If raft refuses it because of its size, offer proposes each
// half separately, so that as many commands are accepted as there is room for.
func (g *group) offer(lo, hi int, out *Effects) {
	entries, calls := g.batch[lo:hi], g.batchCalls[lo:hi]
	err := g.raft.Propose(entries)
	switch {
	case err == nil:
		for i := range calls {
			calls[i].Position = entries[i].Position
			g.calls.Push(calls[i])
		}
	case hi-lo > 1 && (errors.Is(err, core.ErrTooLarge) || errors.Is(err, core.ErrBusy)):
		middle := (lo + hi) / 2
		g.offer(lo, middle, out)
		g.offer(middle, hi, out)
	default:
		for i := range calls {
			g.refuse(&calls[i], err, out)
		}
	}
}

// refuse answers a command that was not applied and never will be.
func (g *group) refuse(c *Call, err error, out *Effects) {
	if c.Caller != nil {
		g.answer(c.Caller, c.Token, err, out)
		return
	}
	g.send(out, core.Message{
		Kind: core.MsgForwardReply, Reject: true, To: c.From, Token: c.Token,
		Data: appendRefusal(nil, err),
	})
}

// answerUnknown answers a command whose outcome this node cannot know. If another node forwarded
// it, the answer is an empty reply.
func (g *group) answerUnknown(c *Call, out *Effects) {
	if c.Caller != nil {
		g.answer(c.Caller, c.Token, core.ErrUnknownOutcome, out)
		return
	}
	g.send(out, core.Message{Kind: core.MsgForwardReply, To: c.From, Token: c.Token})
}

func (g *group) answer(caller core.Caller, token uint64, err error, out *Effects) {
	reply := core.Reply{Leader: g.raft.Leader(), Err: g.withReason(err)}
	out.Answers = append(out.Answers, Answer{Token: token, Caller: caller, Reply: reply})
}

// send sends a message of the engine, not of raft, to a member.
func (g *group) send(out *Effects, m core.Message) {
	addr, ok := g.addr(m.To)
	if !ok {
		return
	}
	m.Group, m.From, m.Term = g.id, g.node, g.raft.Term()
	out.Send.Add(addr, m)
}

// effects adds the output of one raft.Take to out.
func (e *Engine) effects(g *group, out *Effects) {
	o := &g.out
	if o.RoleChanged {
		g.roleChanged(out)
		g.noteLeading()
		g.updateBrake()
		g.startClock(e.now)
		out.Roles = append(out.Roles, RoleChange{g.id, o.Role.String(), o.Term, o.Leader})
	}
	if o.History != (core.History{}) && g.id == core.DefaultGroup {
		out.History = o.History
	}
	out.OlderCopies = append(out.OlderCopies, o.OlderCopies...)
	if o.YieldsTo != 0 {
		out.Findings = append(out.Findings, Finding{Group: g.id, Kind: SlowLeader, Node: o.YieldsTo})
	}
	if o.DroppedFrom != 0 {
		g.dropped(o.DroppedFrom, out)
	}
	if o.HasWrite {
		out.Write = append(out.Write, o.Write)
		if at := recorded(&o.Write); at != nil {
			out.Installed = append(out.Installed, Installed{g.id, at.Position})
		}
	}
	g.route(o.Send, e.wall, &out.Send, out)
	g.route(o.AfterWrite, e.wall, &out.AfterWrite, out)
	if o.Restore != nil {
		g.restore(o.Restore, out)
	}
	g.replay.apply(g, o.Apply, out)
	g.readsEnded(o, e.now, out)
}

// recorded returns the snapshot that an update records, or nil.
func recorded(u *core.Update) *core.SnapshotMeta {
	if u.Snapshot != nil {
		return u.Snapshot
	}
	return u.Install
}

// route adds raft's messages to the outbox. MsgSnapshot becomes a transfer: the node has to send
// the body first.
func (g *group) route(messages []core.Message, wall int64, box *Outbox, out *Effects) {
	for i := range messages {
		m := &messages[i]
		addr, ok := g.addr(m.To)
		switch {
		case m.Kind == core.MsgSnapshot:
			out.Transfers = append(out.Transfers, *m)
			continue
		case m.Kind == core.MsgPreVote, m.Kind == core.MsgAppend:
			m.Data = g.ownAddr()
		default:
			m.SetWall(wall)
		}
		if ok {
			box.Add(addr, *m)
		}
	}
}

// addr returns the address of a node: a current or former member, or the newest stranger. The
// address that the leader states counts until the log has another one for it than it had then.
func (g *group) addr(id core.NodeID) (core.Addr, bool) {
	if addr := g.roll.addr(id); addr != "" {
		return addr, true
	}
	addr, ok := g.addresses().Addr(id)
	if id == g.stranger.ID && id != 0 && (!ok || addr == g.outdated && id == g.raft.Leader()) {
		return g.stranger.Addr, true
	}
	return addr, ok
}

// ownAddr returns this node's address, for peers whose log does not have it yet.
func (g *group) ownAddr() []byte {
	addr, _ := g.addresses().Addr(g.node)
	if addr = cmp.Or(g.roll.addr(g.node), addr); string(addr) != string(g.self) {
		g.self = []byte(addr)
	}
	return g.self
}

// recordAddr records the address of a node that requests votes or leads, but is not a member
// according to this log. Either it was removed and does not know it, or it joined while this node
// was down. It also records that of a leader which has moved: unless the leader gets an answer,
// this log never reaches the change.
func (g *group) recordAddr(m *core.Message) {
	if len(m.Data) == 0 {
		return
	}
	addr, known := g.addresses().Addr(m.From)
	switch {
	case known && (m.Kind != core.MsgAppend || m.Term < g.raft.Term()):
	case string(addr) != string(m.Data) && len(m.Data) <= core.MaxAddrBytes:
		g.stranger, g.outdated = core.Member{ID: m.From, Addr: core.Addr(m.Data)}, addr
	case m.From == g.stranger.ID:
		g.stranger = core.Member{}
	}
}

// noticeRemoval reports that this node was removed. It answers the commands whose outcome the node
// will never learn: those that are not committed, and those that it has forwarded.
func (e *Engine) noticeRemoval(g *group, out *Effects) {
	if g.removed || !g.raft.Removed() {
		return
	}
	g.removed, e.config.Removed = true, e.config.Removed || g.id == core.DefaultGroup
	g.dropped(g.raft.Commit()+1, out)
	e.forwards.lost(g.id, 0, out)
	at := core.Position{Term: g.raft.Term(), Index: g.raft.Commit()}
	g.addFinding(Finding{Kind: Removed, Node: g.node, At: at}, out)
}

// dropped answers the calls whose entries were replaced in this log. Their outcome is unknown,
// because another log may still have the entries.
func (g *group) dropped(from core.Index, out *Effects) {
	for g.calls.Len() > 0 && g.calls.Last().Index >= from {
		g.answerUnknown(g.calls.Last(), out)
		g.calls.PopLast()
	}
}

// restore replaces the machine's state. The results of calls up to the index of the snapshot are
// lost.
func (g *group) restore(meta *core.SnapshotMeta, out *Effects) {
	for g.calls.Len() > 0 && g.calls.First().Index <= meta.Index {
		g.answerUnknown(g.calls.First(), out)
		g.calls.Pop()
	}
	g.lastHandedOut, g.readiness.applied = meta.Index, min(g.readiness.applied, meta.Index)
	g.snapshotSize, g.sinceEntries, g.sinceBytes = meta.Size, 0, 0
	g.unsavedBytes, g.turn = 0, turnOf(g.members(), g.node, g.raft.Leader())
	g.due.resetTimes()
	g.aging.noteRestored(g, meta.Index)
	g.replay.discard(g, out)
	g.restored()
	g.releaseBrake()
	out.Work = append(out.Work, Work{Group: g.id, Restore: meta, Note: true})
}

// apply passes committed entries to the machine, split at checkpoints.
func (g *group) apply(entries []core.Entry, out *Effects) {
	for len(entries) > 0 {
		n, checkpoint := g.untilCheckpoint(entries)
		work := g.workFor(entries[:n:n])
		if checkpoint {
			work = g.addCheckpoint(work)
		}
		out.Work = append(out.Work, work)
		entries = entries[n:]
	}
}

// workFor returns the work of applying committed entries, with the calls that wait for them.
func (g *group) workFor(entries []core.Entry) Work {
	g.lastHandedOut = entries[len(entries)-1].Index
	g.audit.idle = 0
	g.aging.noteEntries(g, entries)
	var calls []Call
	if n := g.calls.CountWhile(func(c *Call) bool { return c.Index <= g.lastHandedOut }); n > 0 {
		calls = make([]Call, n)
		for i := range calls {
			calls[i] = *g.calls.First()
			g.calls.Pop()
		}
	}
	g.sinceEntries += len(entries)
	g.sinceBytes += sizeOf(entries)
	return Work{Group: g.id, Entries: entries, Calls: calls, MayWait: g.mayWait(entries)}
}

// readsEnded handles the reads that raft has confirmed or failed.
func (g *group) readsEnded(o *raft.Output, now core.Instant, out *Effects) {
	for _, lost := range o.LostReads {
		g.readiness.readEnded(lost, 0)
		if r, ok := g.takeRead(lost); ok {
			for i := range r.requests {
				err := &core.NotLeaderError{Leader: g.raft.Leader()}
				g.answer(r.requests[i].Caller, r.requests[i].Token, err, out)
			}
		}
	}
	for _, state := range o.Reads {
		g.readiness.readEnded(state.Token, state.Index)
		if r, ok := g.takeRead(state.Token); ok {
			g.overlap.confirmed(now-r.began, len(r.requests)+g.unconfirmedQueries())
			r.index = state.Index
			if r.index <= g.lastHandedOut {
				g.ready = append(g.ready, r) // passed on by release in this Step
			} else {
				g.waitForIndex(r, out)
			}
		}
	}
}

// takeRead removes the read with this token. Reads end in nearly the order in which they began.
func (g *group) takeRead(token uint64) (read, bool) {
	for i := range g.asked.Len() {
		if g.asked.At(i).token == token {
			r := *g.asked.At(i)
			g.asked.RemoveAt(i)
			return r, true
		}
	}
	return read{}, false
}

// release passes queries to the machine once it has been given the entries up to their index. The
// machine works in order, so the answers reflect these entries.
func (g *group) release(out *Effects) {
	if g.replay.isHeld {
		return
	}
	kept := g.ready[:0]
	var early []core.Request // queries whose AtLeast lies beyond the index of their read
	for _, r := range g.ready {
		if r.index > g.lastHandedOut {
			kept = append(kept, r)
			continue
		}
		due := r.requests
		if slices.ContainsFunc(due, g.early) {
			early = append(early, slices.DeleteFunc(slices.Clone(due), func(q core.Request) bool {
				return !g.early(q)
			})...)
			due = slices.DeleteFunc(due, g.early)
		}
		g.ask(due, out)
	}
	clear(g.ready[len(kept):])
	g.ready = kept
	for _, q := range early {
		g.waitForIndex(read{index: q.AtLeast, requests: []core.Request{q}}, out)
	}
}

// early reports whether a query requires an entry that the machine has not been given yet.
func (g *group) early(q core.Request) bool { return q.AtLeast > g.lastHandedOut }

// ask passes queries to the machine, together with the queries before them if there is no other
// work between. The machine then owns the slice.
func (g *group) ask(queries []core.Request, out *Effects) {
	if len(queries) == 0 || g.join(queries, out) {
		return
	}
	g.serving += Waited(queries)
	out.Work = append(out.Work, Work{Group: g.id, Queries: queries, Leader: g.raft.Leader()})
}

// join adds queries to the last work of this step, and reports whether that was possible.
func (g *group) join(queries []core.Request, out *Effects) bool {
	next, n := Work{Group: g.id, Queries: queries, Leader: g.raft.Leader()}, len(out.Work)
	if n == 0 || !out.Work[n-1].Join(&next) {
		return false
	}
	g.serving += Waited(queries)
	return true
}
