package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Engine holds the groups of one node.
//
// Invariants:
//  1. groups ascends by id, and byID finds each of them.
//  2. A group is in dirty exactly when its touched flag is set.
//  3. writes ascends by batch; an element leaves when its batch is durable.
//  4. A group in dirty has had all ticks. A group is in awake exactly when isAwake is set.
type Engine struct {
	config    Config
	groups    []*group
	byID      map[core.GroupID]*group
	dirty     []*group
	writes    []groupWrite
	batch     uint64       // number of the newest batch of writes
	now       core.Instant // of the current Step
	wall      int64        // Events.Wall
	lastTick  core.Instant // when the newest tick was due; zero: no tick yet
	tokens    uint64       // the newest token of a read or a forwarded request
	writing   int          // groups whose snapshot is being written
	short     bool         // Events.Short
	sick      bool         // Events.Sick
	reluctant bool         // Events.Reluctant
	held      bool         // Events.Held
	out       *Effects     // of the current Step
	err       error        // the error of the first group that failed
	forwards  forwards
	resuming  []core.GroupID // see Resume

	ticks    int      // since the start
	nextBeat int      // the tick of the next heartbeats
	awake    []*group // groups that need a tick before nextBeat

	budget     budget
	gathering  gathering
	wait       startWait
	levelWatch levelWatch
}

// groupWrite is a write of a group that is part of a batch.
type groupWrite struct {
	group *group
	seq   uint64
	batch uint64
}

// New returns an engine without groups.
func New(c Config) *Engine {
	c = c.withDefaults()
	return &Engine{
		config:   c,
		byID:     make(map[core.GroupID]*group),
		tokens:   uint64(c.Incarnation) << 32,
		forwards: newForwards(c.MaxForwards),
		nextBeat: c.Raft.HeartbeatTicks,
		budget:   budget{tailBytes: c.TailBytes, logBytes: times(nodeDistances, c.SnapshotBytes)},
	}
}

// Open adds a group with its state in the store. Its machine must be at st.Snapshot. Step reads
// log, on the caller's goroutine.
func (e *Engine) Open(id core.GroupID, st core.State, log raft.Log) error {
	c := e.config.Raft
	c.Incarnation, c.Disk = e.config.Incarnation, e.config.Disk
	if id == core.DefaultGroup {
		c.History, c.NewHistory = e.config.History, e.config.NewHistory
		e.watchDisk(&c)
	} else {
		c.RestoredIndex = 0 // a backup has only the default group
		c.SlowWaitTicks = 0
	}
	return e.open(id, c, st, log)
}

func (e *Engine) open(id core.GroupID, c raft.Config, st core.State, log raft.Log) error {
	if _, ok := e.byID[id]; ok {
		return fmt.Errorf("group %d is already open", id)
	}
	c.ID, c.Group = e.config.Node, id
	r, err := raft.New(c, st, log)
	if err != nil {
		return fmt.Errorf("group %d: %w", id, err)
	}
	g := &group{
		id: id, node: c.ID, incarnation: c.Incarnation, config: &e.config, raft: r,
		lastHandedOut: st.Snapshot.Index, snapshotSize: st.Snapshot.Size, newestBody: st.Snapshot.Index,
		writing: &e.writing, short: &e.short, budget: &e.budget, ticks: e.ticks, wall: &e.wall,
		duplicates: duplicates{startTerm: st.Hard.Term, senders: map[core.NodeID]*sender{}},
		levelWatch: &e.levelWatch,
	}
	g.due.group = g
	r.AlignHeartbeats(e.ticks)
	if e.reluctant {
		r.SetReluctant(true)
	}
	if g.sick = e.sick; g.sick || g.levelWatch.bars(id) {
		g.bar()
	}
	g.readiness.applied = st.Snapshot.Index
	g.audit.sinceFinding = e.config.DigestTicks
	g.turn = turn{1, 1} // its snapshot is most likely its own
	if st.Snapshot.Index == 0 {
		g.turn = turnOf(g.members(), g.node, 0)
	}
	e.byID[id] = g
	at, _ := slices.BinarySearchFunc(e.groups, id, func(g *group, id core.GroupID) int {
		return cmp.Compare(g.id, id)
	})
	e.groups = slices.Insert(e.groups, at, g)
	e.budget.limits = r.Limits()
	e.divide()
	if e.budget.period == 0 {
		e.measurePeriod()
	}
	if e.budget.isShared() {
		g.takeShare()
	}
	e.touch(g)
	return nil
}

// Step handles the events since the last call and fills out with the effects. It keeps no reference
// to in, but may keep what its elements point to.
func (e *Engine) Step(now core.Instant, in *Events, out *Effects) {
	out.reset(e.batch)
	e.now, e.wall, e.out = now, in.Wall, out
	e.setSick(in.Sick)
	e.setReluctant(in.Reluctant)
	if in.Held != e.held {
		e.held = in.Held
		e.byID[core.DefaultGroup].raft.HoldBootstrap(in.Held)
	}
	if e.config.Removed {
		e.retire()
	}
	if !e.wait.isOver {
		e.wait.step(e, in.Messages)
	}
	if !e.levelWatch.isOver {
		e.levelWatch.step(e, in.Messages)
	}
	e.short = in.Short
	wrote := e.wrote(in.Wrote)
	for i := range in.Messages {
		e.message(&in.Messages[i], in.Wall, out)
	}
	for _, a := range in.Applied {
		if g := e.touched(a.Group); g != nil && a.Restores == g.restores {
			g.raft.Applied(a.Index)
			g.readiness.applied = a.Index
			g.due.noteProgress(&a)
			e.forwards.applied(g.id, a.Index, out)
		}
	}
	for i := range in.Noted {
		if g := e.touched(in.Noted[i].Group); g != nil {
			g.recordDigest(&in.Noted[i], out)
		}
	}
	for _, s := range in.Served {
		if g := e.touched(s.Group); g != nil {
			g.served(&s)
		}
	}
	e.resume()
	e.snapshots(in, out)
	e.unreachable(in, out)
	for _, id := range in.Stalled {
		e.touched(id).redirectReads(out)
	}
	e.requests(in, out)
	e.tick(now, out)
	e.gather(wrote)
	e.collect(out)
}

// setSick stops all groups from leading while the disk hangs or is full. The heartbeats of such a
// leader would keep the others from electing one that can commit.
func (e *Engine) setSick(sick bool) {
	if sick == e.sick {
		return
	}
	e.sick = sick
	for _, g := range e.groups {
		e.touch(g)
		g.sick = sick
		g.bar()
	}
}

// setReluctant passes a change of Events.Reluctant to all groups.
func (e *Engine) setReluctant(on bool) {
	if on == e.reluctant {
		return
	}
	e.reluctant = on
	for _, g := range e.groups {
		e.touch(g)
		g.raft.SetReluctant(on)
	}
}

// Err returns why a group cannot continue, such as a log that cannot be read.
func (e *Engine) Err() error { return e.err }

// wrote tells the groups which of their writes are durable, and reports whether any has ended.
func (e *Engine) wrote(batch uint64) bool {
	n := 0
	for n < len(e.writes) && e.writes[n].batch <= batch {
		g := e.writes[n].group
		e.touch(g)
		g.raft.Wrote(e.writes[n].seq)
		if !g.raft.Writing() {
			g.delay.wrote(e.now)
		}
		n++
	}
	e.writes = slices.Delete(e.writes, 0, n)
	return n > 0
}

// message handles a peer's message. Messages of groups that this node does not have are dropped.
func (e *Engine) message(m *core.Message, wall int64, out *Effects) {
	g := e.touched(m.Group)
	if g == nil || m.To != e.config.Node {
		return
	}
	if g.replay.isHeld && g.replay.ignores(m) {
		return
	}
	if m.From == g.unreachable {
		g.unreachable = 0 // reachable again
	}
	switch m.Kind {
	case core.MsgForward:
		e.forwarded(g, m, wall, out)
	case core.MsgForwardReply:
		e.forwardReply(g, m, out)
	case core.MsgDigest:
		g.receiveReport(m, out)
	case core.MsgVerdict:
		g.receiveVerdict(m, out)
	case core.MsgResync:
		g.resyncFor(m, g.logTime(e.now, wall), out)
	case core.MsgSnapshotChunk, core.MsgSnapshotAck:
		g.resync.asked = 0 // a snapshot is being transferred
		if m.Kind == core.MsgSnapshotAck {
			g.raft.SnapshotProgress(m.From)
			g.brake.waited = 0
		}
		if m.Term >= g.raft.Term() || m.Kind == core.MsgSnapshotAck {
			out.Transfers = append(out.Transfers, *m)
			g.yieldSpace(m, out)
		}
	case core.MsgPreVote:
		g.recordAddr(m)
		g.raft.Step(*m)
	case core.MsgAppend:
		g.recordAddr(m)
		g.raft.Step(*m)
		g.recordCommit(m, e.moment())
	case core.MsgAppendReply, core.MsgVoteReply, core.MsgPreVoteReply:
		g.recordClock(m, e.now)
		g.raft.Step(*m)
	default:
		g.raft.Step(*m)
	}
}

// snapshots passes the results of snapshots and transfers to their groups.
func (e *Engine) snapshots(in *Events, out *Effects) {
	for i := range in.Saved {
		if g := e.touched(in.Saved[i].Group); g != nil {
			g.snapshotWritten(in.Saved[i], e.out)
		}
	}
	for _, l := range in.Lost {
		if g := e.touched(l.Group); g != nil {
			g.raft.SnapshotFailed(l.To)
		}
	}
	for _, d := range in.Damaged {
		if g := e.touched(d.Group); g != nil {
			g.repair.report(g, d, e.moment())
		}
	}
	for _, r := range in.Reliefs {
		if g := e.touched(r.Group); g != nil {
			g.relieve(r, e.moment(), out)
		}
	}
	for _, p := range in.Purges {
		if g := e.touched(p.Group); g != nil {
			g.aging.notePurge(g, p.Index)
		}
	}
}

// unreachable tells the groups which members cannot be reached.
func (e *Engine) unreachable(in *Events, out *Effects) {
	for _, addr := range in.Unreachable {
		for _, g := range e.groups {
			for _, member := range g.members().Members {
				if g.located(member).Addr == addr && member.ID != e.config.Node {
					e.memberUnreachable(g, member.ID, out)
				}
			}
		}
	}
}

// memberUnreachable handles the loss of messages to a member of a group.
func (e *Engine) memberUnreachable(g *group, id core.NodeID, out *Effects) {
	e.touch(g)
	g.raft.Unreachable(id)
	if id == g.raft.Leader() {
		g.unreachable = id
		e.forwards.lost(g.id, id, out)
	}
}

// collect gathers the effects of every group that was touched.
func (e *Engine) collect(out *Effects) {
	batch := e.batch + 1
	held := e.dirty[:0]
	for _, g := range e.dirty {
		g.touched = false
		if e.budget.isShared() {
			g.account()
			g.takeShare()
			g.markLog(e.moment())
			g.raft.DelayCommit(len(e.writes) > 0 && g.id != core.DefaultGroup)
		}
		e.advance(g, batch, out)
		if err := cmp.Or(g.raft.Err(), g.err); err != nil {
			e.fail(g, err, out)
		}
		if e.budget.isShared() {
			g.account()
		}
		e.schedule(g)
		if g.touched = e.gathering.keep(g); g.touched {
			held = append(held, g)
		}
	}
	e.dirty = held
	out.Batch = e.batch
}

// advance proposes a group's commands, starts its reads, and adds its effects to out. Its writes
// are part of the given batch.
func (e *Engine) advance(g *group, batch uint64, out *Effects) {
	if !e.holds(g) {
		g.propose(e.now, out)
	}
	g.finishRoll(e.moment(), out)
	e.startRead(g, out)
	g.replay.noteSnapshot(g, out)
	for g.raft.Take(&g.out) {
		if g.out.HasWrite {
			e.batch = batch
			e.writes = append(e.writes, groupWrite{g, g.out.Seq, batch})
		}
		e.effects(g, out)
	}
	if g.calls.Len() == 0 {
		g.delay.answered(e.now)
	}
	g.stampRounds(e.moment())
	g.release(out)
	g.finishChange(out)
	g.finishTransfer(out)
	e.noticeRemoval(g, out)
	g.scheduleSnapshot(out)
}

// touched returns a group and marks it for collect; nil if there is no such group.
func (e *Engine) touched(id core.GroupID) *group {
	g := e.byID[id]
	if g != nil {
		e.touch(g)
	}
	return g
}

// touch marks a group for collect. It must precede every change of the group.
func (e *Engine) touch(g *group) {
	if !g.touched {
		e.catchUp(g)
		g.touched = true
		e.dirty = append(e.dirty, g)
	}
}

func (e *Engine) token() uint64 {
	e.tokens++
	return e.tokens
}
