package node

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// machine runs a group's state machine: one batch of tasks at a time, in order, on the apply
// worker.
//
// The handler owns the first part of the fields, the apply worker the second. While busy is set,
// the worker owns running as well.
type machine struct {
	handler     *Handler
	group       core.GroupID
	name        string
	busy        bool
	freezing    int          // jobs of Freeze and compact on the worker
	since       core.Instant // when the batch in running began
	gathering   []engine.Work
	running     []engine.Work
	published   [2]published          // after the newest finished batch, and the one before
	sessions    int                   // after the newest finished batch
	commandKeys int                   // after the same batch
	pace        *pace                 // of the newest snapshot; nil: there was none
	failure     *core.SnapshotFailure // never modified, as a status may refer to it
	saving      core.Position         // of the newest snapshot that was begun, unless it is discarded
	recorded    core.Position         // of the newest snapshot that the store has durably recorded
	leadership  leadership
	queries     queryLoad
	slow        slowUsers
	long        longQueries
	upkeep      upkeep
	isBraked    bool         // the engine may wait for resume
	drained     func()       // see closeGroup; nil: the group is open
	relieving   unanswered   // see relieve
	expireAt    core.Instant // see expireResults
	unsent      logLimit     // of snapshots that cannot be read for a peer
	unsaved     logLimit     // of failures to replace the recorded snapshot

	comparison comparison // read-only once the group is open

	held atomic.Int64 // the part of Handler.held that is this machine's

	failed       bool              // an error occurred within a task: the state is undefined
	sm           *session.Machine  // wraps the user's machine
	contract     *session.Contract // of the machine in sm
	reader       core.Reader       // the user's machine if it implements core.Reader, else nil
	at           core.Position     // of the newest entry applied
	time         int64             // Entry.Time of that entry
	restores     uint64            // number of tasks that replaced the state
	queryWorker  uint64            // the query worker that got the last view
	answered     int               // queries answered in the batch in running
	unapplied    *engine.Work      // the rest of a task that has found no memory
	results      []core.Result
	commands     []core.Entry
	parts        []core.NamedDigest
	replies      engine.Outbox
	noted        []engine.Noted
	frozenStates []frozenState
	usage        usage
}

func newMachine(h *Handler, g core.GroupID, sm core.StateMachine) *machine {
	m := &machine{handler: h, group: g, sm: session.Wrap(sm), contract: session.ContractOf(sm)}
	m.sm.Shrink(max(1, h.config.ShrinkTables))
	m.sm.RememberClosed(h.config.Clock)
	m.leadership = leadership{group: g, since: h.config.Clock.Now()}
	m.expireAt = h.config.Clock.Now() + expireEvery
	m.reader = m.contract.Reader
	m.usage.stateBytes = stateBytesOf(m.contract)
	if keeper := h.config.Digests; keeper != nil {
		m.comparison.kind = keeper.KindOf(sm)
	}
	m.refreshName()
	return m
}

func (m *machine) close() {
	m.handler.held.Add(-m.held.Swap(0))
	if err := m.sm.Close(); err != nil {
		m.handler.config.Log.Warn("closing machine", "group", m.group, "err", err)
	}
}

// published is what the status says of the state at an index.
type published struct {
	index  core.Index
	digest uint64
	time   int64 // of the log
}

// describe adds what the engine does not know to the status of the group. The engine learns of a
// finished batch only in its next step, so the digest is that of the engine's applied index. There
// is none while a snapshot replaces the state.
func (m *machine) describe(s *core.GroupStatus) {
	s.Machine, s.AppliedTime, s.SnapshotFailure = m.name, m.published[0].time, m.failure
	s.Keys = m.handler.keeper.KeysStatus(m.sm, m.handler.config.Clock.Wall())
	for _, p := range m.published {
		if p.index == s.AppliedIndex {
			s.Digest, s.AppliedTime = p.digest, p.time
			return
		}
	}
}

// refreshName asks the machine for its name, which entries can change.
func (m *machine) refreshName() {
	if s := m.contract.Stringer; s != nil {
		m.name = s.String()
	}
}

// add enqueues a task. Queries beyond the limit are answered with ErrBusy.
func (m *machine) add(t engine.Work) {
	if len(t.Queries) > 0 {
		room := m.admit(t.Queries)
		for _, q := range t.Queries[room:] {
			q.Caller.Replied(q.Token, core.Reply{Leader: t.Leader, Err: core.ErrBusy})
		}
		m.reportServed(engine.Waited(t.Queries[room:]), nil)
		clear(t.Queries[room:]) // the slice is reused, and may not grow up to here again
		t.Queries = t.Queries[:room]
	}
	if len(m.gathering) == 0 {
		m.handler.due = append(m.handler.due, m)
	}
	if n := len(m.gathering); n == 0 || !m.gathering[n-1].Join(&t) {
		m.gathering = append(m.gathering, t)
	}
}

// restoring returns the snapshots from which the machine has yet to be restored.
func (m *machine) restoring() (at []core.Position) {
	for _, tasks := range [...][]engine.Work{m.running, m.gathering} {
		for i := range tasks {
			if tasks[i].Restore != nil {
				at = append(at, tasks[i].Restore.Position)
			}
		}
	}
	return at
}

// start passes the gathered tasks to the apply worker, unless it is busy. Tasks that only need
// views run here, because making a view takes less time than waking the worker.
func (m *machine) start() {
	if m.busy || len(m.gathering) == 0 {
		return
	}
	if m.failed { // its group is closed as damaged
		m.failGathered()
		return
	}
	brief := m.freezing == 0 && m.onlyViews()
	m.since = m.handler.now
	m.handler.engine.SaveEarly(m.group, m.gathering)
	m.gathering, m.running = m.running[:0], m.gathering
	if brief {
		m.check(m.run())
		clear(m.running)
		return
	}
	m.busy = true
	m.handler.observeWork(StageApplyWait, m.running, m.since)
	m.handler.workers.Go(Worker{Kind: WorkerApply, Group: m.group}, func() func() {
		n, err := m.runSlice()
		return func() {
			m.postpone(n)
			m.done(err)
		}
	})
}

// applyDelayer is a clock of a test that lets the work of a machine take time.
type applyDelayer interface{ DelayApply() }

// onlyViews reports whether all gathered tasks are queries that views answer.
func (m *machine) onlyViews() bool {
	for i := range m.gathering {
		if t := &m.gathering[i]; m.reader == nil || t.Queries == nil || t.Note || t.Save {
			return false
		}
	}
	return true
}

// done finishes a batch: it reports the progress to the engine, and starts writing the snapshots.
func (m *machine) done(err error) {
	h := m.handler
	m.busy = false
	m.count()
	restored := m.restoring()
	clear(m.running)
	m.check(err)
	if h.err != nil || m.failed {
		m.failGathered()
		return
	}
	for _, at := range restored {
		h.remover.released(m.group, at.Index)
	}
	for _, t := range m.frozenStates {
		h.save(m, t)
	}
	m.frozenStates = m.frozenStates[:0]
	h.completed.Noted = append(h.completed.Noted, m.noted...)
	m.noted = m.noted[:0]
	m.reportServed(m.answered, nil)
	m.answered = 0
	m.publish()
	if m.unapplied != nil {
		m.unapplied = nil
		m.brake()
	}
	m.leadership.applied = m.at.Term
	m.reportLeading()
	if h.keeper.IsShort() {
		m.relieve(h.config.Clock.Wall(), &h.completed.Requests)
	}
	m.expireResults(&h.completed.Requests)
	m.compact()
}

// check stops the node, or closes the group, after an error of the machine.
func (m *machine) check(err error) {
	if err != nil {
		m.handler.failGroup(m.group, err)
	}
}

// count adds the entries of the batch in running to the statistics.
func (m *machine) count() {
	entries := 0
	for i := range m.running {
		entries += len(m.running[i].Entries)
		if m.running[i].Restore != nil {
			m.handler.stats.SnapshotsRestored++
			m.failure = nil // the leader's snapshot has replaced the log
		}
	}
	if w := &m.handler.work; entries > 0 {
		w.Applies, w.AppliedEntries = w.Applies+1, w.AppliedEntries+uint64(entries)
		now := m.handler.config.Clock.Now()
		w.ApplyNS += int64(now - m.since)
		m.handler.observeWork(StageApply, m.running, now)
	}
}

// publish reports the applied index to the engine, and updates the digest for the status.
func (m *machine) publish() {
	m.refreshName()
	newest := published{index: m.at.Index, time: m.time}
	if d := m.contract.CostlyDigester; d == nil || !d.IsDigestCostly() {
		newest.digest = m.sm.Digest()
	}
	m.published = [...]published{newest, m.published[0]}
	m.sessions, m.commandKeys = m.sm.Len(), m.sm.Keys()
	m.handler.keeper.Note(m.sm)
	u := &m.usage
	m.handler.completed.Applied = append(m.handler.completed.Applied, engine.Applied{
		Group: m.group, Restores: m.restores, Index: m.at.Index,
		Spent: u.spent, Size: u.size, Peak: u.peak,
	})
	u.peak = u.size
}

// run runs the tasks in start.
func (m *machine) run() error {
	for i := range m.running {
		if err := m.runTask(i); err != nil {
			return err
		}
	}
	return nil
}

// runTask runs one task of the batch. After an error it answers the callers of the rest.
func (m *machine) runTask(i int) error {
	err := m.do(&m.running[i])
	if err != nil {
		m.failed = true
		m.failTasks(m.running[i:])
	}
	return err
}

func (m *machine) do(t *engine.Work) (err error) {
	switch {
	case t.Restore != nil:
		m.restores++
		err = m.restore(t.Restore)
	case t.Entries != nil:
		err = m.apply(t)
	case t.Queries != nil:
		err = m.query(t)
	}
	if err == nil && t.Note {
		m.recordDigest()
		m.usage.measureSize() // a machine in Go encodes its state for the digest
	}
	if t.Entries != nil {
		m.usage.spent += m.usage.lap(m.handler.config.Clock)
	}
	if err == nil && t.Save {
		err = m.freeze()
	}
	return err
}

// recordDigest records the digest of the current state, which is compared with that of other
// replicas.
func (m *machine) recordDigest() {
	n := engine.Noted{Group: m.group, Restores: m.restores, At: m.at}
	if n.Digest = m.sm.Digest(); n.Digest != 0 {
		m.parts = m.sm.Digests(m.parts[:0])
		n.Parts = engine.AppendParts(nil, m.parts)
	}
	n.Lasting = m.comparison.lastingDigest(m, n.Digest)
	m.noted = append(m.noted, n)
}

// restore replaces the state by that of a snapshot.
func (m *machine) restore(meta *core.SnapshotMeta) error {
	r, err := m.handler.openSnapshot(m.group, meta)
	if err != nil {
		return err
	}
	defer r.Close()
	if d := m.contract.Discarder; d != nil {
		d.Discard()
	}
	if err := m.sm.Restore(m.handler.counted(r)); err != nil {
		return fmt.Errorf("restore snapshot %v: %w", meta.Position, err)
	}
	if err := m.checkLister(); err != nil {
		return err
	}
	m.sm.SetLevel(meta.Membership.FeatureLevel())
	m.at, m.time = meta.Position, meta.Time
	if p := m.contract.Placed; p != nil {
		p.Place(m.at)
	}
	if t := m.contract.Timed; t != nil {
		t.Resume(m.time)
	}
	m.usage.restart()
	m.countMemory()
	return nil
}

func isCommand(e *core.Entry) bool {
	return e.Kind == core.EntryCommand || e.Kind == core.EntrySession
}

func (m *machine) onlyCommands(entries []core.Entry) []core.Entry {
	m.commands = m.commands[:0]
	for i := range entries {
		if isCommand(&entries[i]) {
			m.commands = append(m.commands, entries[i])
		}
	}
	return m.commands
}

// reply sends results to clients of this node and to nodes that forwarded commands. Calls and
// entries ascend by index; an entry that is not a command has an empty result.
func (m *machine) reply(entries []core.Entry, calls []engine.Call) {
	at, commands := 0, 0 // commands are those before entries[at]
	for i := range calls {
		c := &calls[i]
		for at < len(entries) && entries[at].Index < c.Index {
			if isCommand(&entries[at]) {
				commands++
			}
			at++
		}
		found := at < len(entries) && entries[at].Position == c.Position
		var result core.Result
		if found && isCommand(&entries[at]) {
			result = m.results[commands]
		}
		switch {
		case c.Caller != nil && found:
			reply := core.Reply{Result: result, Index: c.Index, Leader: m.handler.config.Engine.Node}
			c.Caller.Replied(c.Token, reply)
		case c.Caller != nil:
			c.Caller.Replied(c.Token, core.Reply{Err: core.ErrUnknownOutcome})
		case found:
			if o := m.handler.config.Observer; c.Traced != nil && o != nil {
				o.Forwarded(c.Traced.Trace, c.Traced.Arrived, core.Reply{Result: result, Index: c.Index})
			}
			m.replies.Add(c.Addr, core.Message{
				Kind: core.MsgForwardReply, Group: m.group, From: m.handler.config.Engine.Node,
				To: c.From, Term: c.Term, Token: c.Token,
				Data: forwardedReply(c, result),
			})
		}
	}
	m.handler.send(&m.replies)
	m.replies.Reset()
}

// failWork answers the calls and queries of tasks that will not run.
func failWork(tasks []engine.Work) {
	for i := range tasks {
		failCalls(tasks[i].Calls)
		for _, q := range tasks[i].Queries {
			q.Caller.Replied(q.Token, core.Reply{Err: core.ErrClosed})
		}
	}
}

// failGathered answers the callers of tasks that were not started, and releases frozen states.
func (m *machine) failGathered() {
	m.failTasks(m.gathering)
	m.gathering = nil
	for _, t := range m.frozenStates {
		t.snapshot.Release()
	}
	m.frozenStates = nil
}
