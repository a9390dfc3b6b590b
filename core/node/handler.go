package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Handler is a node without goroutines: it passes events to the engine and carries out the effects.
//
// Only one goroutine may use it at a time. Once Err returns an error, the handler does nothing.
type Handler struct {
	config    Config
	workers   Workers
	transport core.Transport
	engine    *engine.Engine
	out       engine.Effects
	completed engine.Events // results of jobs since the last Handle
	deferred  deferred
	disk      disk
	remover   remover
	machines  []*machine      // ascending by group
	states    sync.Map        // *session.Machine by core.GroupID, for other goroutines
	due       []*machine      // those with gathered tasks
	draining  []*machine      // of groups that are being closed, with tasks left
	changing  []core.GroupID  // the groups for which Open or Delete is in progress
	broken    []engine.Broken // for closeBroken
	sending   []*sending
	receiving []*receiving
	received  bool         // a transfer in receiving may have bytes to write
	expireAt  core.Instant // when to look for transfers in receiving that have expired
	contacts  []contact
	greeted   []contact    // the voters that greet has kept in touch with, and since when
	started   core.Instant // when announce was called
	greetAt   core.Instant // when to greet next; zero: never
	oldWarnAt core.Instant // when warnOfOldVoter may log again
	roleCheck core.Instant // when to check for groups without a leader next
	roleLines roleLines
	reach     reach
	queries   queryLoad    // of all groups
	held      atomic.Int64 // the bytes of all machines that know their memory
	large     largeResults
	keeper    *session.Keeper
	relieveAt core.Instant // when to ask the keeper next

	expireResultsAt core.Instant // when to look for expired results next
	compactAt       core.Instant // when to look for machines that need a compaction next
	work            core.WorkStatus
	stats           Stats // only the counters
	now             core.Instant
	closing         chan struct{} // closed when the node stops, which aborts snapshots being written
	err             error
}

// NewHandler opens every group in the store and in c.Groups, and restores its machine from its
// newest snapshot. Errors of store, snapshots and machines are wrapped. After an error the machines
// are closed, and the caller closes the store.
func NewHandler(c Config, workers Workers) (*Handler, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	if c.Clock == nil {
		return nil, fmt.Errorf("%w: no clock", ErrConfig)
	}
	return newHandler(c, workers)
}

// newHandler is NewHandler for a configuration with defaults filled in.
func newHandler(c Config, workers Workers) (*Handler, error) {
	h := &Handler{
		config: c, workers: workers, keeper: session.NewKeeper(cmp.Or(c.MaxKeptBytes, math.MaxInt>>8)),
		closing: make(chan struct{}),
	}
	h.engine = engine.New(h.engineConfig())
	h.disk.handler, h.remover.handler = h, h
	h.disk.room, _ = core.As[core.RoomStore](c.Store)
	if err := h.open(); err != nil {
		h.closeMachines()
		return nil, err
	}
	return h, nil
}

// Connect sets the transport. Without one the handler sends nothing.
func (h *Handler) Connect(t core.Transport) { h.transport = t }

// Err returns the error that stopped the handler: a failed write, an error of a machine, or damaged
// data. The node must be opened again to continue.
func (h *Handler) Err() error { return h.err }

// NextTick returns when Handle must be called next, even without events.
func (h *Handler) NextTick() core.Instant { return h.engine.NextTick() }

// Gathers reports whether new commands would only wait for the write in progress, and new
// linearizable queries for the confirmation round in progress.
func (h *Handler) Gathers() (commands, queries bool) {
	return h.disk.busy && h.engine.Holds(), h.engine.Asks()
}

// Handle calls the functions in done, which jobs returned, and then passes events and the results
// of the jobs to the engine.
func (h *Handler) Handle(done []func(), events *engine.Events) {
	for _, f := range done {
		f()
	}
	if h.err != nil {
		h.refuse(events)
		return
	}
	h.now = h.config.Clock.Now()
	h.recordContacts(events.Messages)
	events.Sick, events.Short = !h.disk.check(), h.disk.short()
	events.Reluctant = h.config.IsReluctant != nil && h.config.IsReluctant()
	events.Held = h.config.HoldsBootstrap != nil && h.config.HoldsBootstrap()
	events.Wall = h.config.Clock.Wall()
	events.Wrote = h.completed.Wrote
	events.Messages = append(events.Messages, h.completed.Messages...)
	events.Applied = append(events.Applied, h.completed.Applied...)
	events.Served = append(events.Served, h.completed.Served...)
	events.Noted = append(events.Noted, h.completed.Noted...)
	events.Saved = append(events.Saved, h.completed.Saved...)
	events.Lost = append(events.Lost, h.completed.Lost...)
	events.Damaged = append(events.Damaged, h.completed.Damaged...)
	events.Reliefs = append(events.Reliefs, h.completed.Reliefs...)
	events.Purges = append(events.Purges, h.completed.Purges...)
	events.Stalled = append(events.Stalled, h.completed.Stalled...)
	events.Requests = append(events.Requests, h.completed.Requests...)
	h.relieve(events)
	h.expireResults(events)
	wrote := h.completed.Wrote
	h.completed.Reset()
	h.completed.Wrote = wrote

	h.engine.Step(h.now, events, &h.out)
	if err := cmp.Or(h.engine.Err(), h.keepHistory(h.out.History)); err != nil {
		h.fail(err)
		failWork(h.out.Work)
		h.answer()
		return
	}
	h.keepRemoval(h.out.Findings)
	reportCopies(&h.config, &h.out)
	h.carryOut(&h.out)
	h.closeBroken()
}

// keepHistory persists a history before any message names it. It blocks the handler, but a history
// begins only when a cluster is created, restored or recovered.
func (h *Handler) keepHistory(history core.History) error {
	if history == (core.History{}) || h.config.OnHistory == nil {
		return nil
	}
	if err := h.config.OnHistory(history); err != nil {
		return fmt.Errorf("save the cluster's history: %w", err)
	}
	return nil
}

// keepRemoval reports the removal of this node from the cluster, if that is among the findings.
func (h *Handler) keepRemoval(findings []engine.Finding) {
	for i := range findings {
		f := &findings[i]
		if f.Kind == engine.Removed && f.Group == core.DefaultGroup && h.config.OnRemoved != nil {
			h.config.OnRemoved()
		}
	}
}

func (h *Handler) carryOut(out *engine.Effects) {
	h.deferred.send(h.transport, &out.Send)
	h.deferred.expire(h.transport, h.engine.NextTick())
	h.observeUpdates(StageQueue, out.Write, h.now)
	h.disk.add(out)
	h.observeWork(StageCommit, out.Work, h.now)
	for i := range out.Work {
		h.machine(out.Work[i].Group).add(out.Work[i])
	}
	h.due = slices.DeleteFunc(h.due, func(m *machine) bool {
		m.start()
		return len(m.gathering) == 0
	})
	h.large.expire(h.now)
	h.compact()
	for _, d := range out.Discarded {
		h.remover.discarded(d)
	}
	for _, g := range out.Hurry {
		if p := h.machine(g).pace; p != nil {
			p.hurry()
		}
	}
	for i := range out.Transfers {
		h.transfer(&out.Transfers[i])
	}
	h.pumpTransfers()
	h.drain()
	h.answer()
	for _, r := range out.Roles {
		h.logRoleChange(r)
		h.machine(r.Group).reportLeading()
	}
	h.warnLeaderless()
	h.greet()
	h.compareClocks()
	h.updateReach()
	for i := range out.Findings {
		h.logFinding(&out.Findings[i])
	}
	for _, d := range out.Digests {
		h.config.Digests.Keep(d)
	}
}

// answer passes the engine's answers to their callers.
func (h *Handler) answer() {
	for i := range h.out.Answers {
		a := &h.out.Answers[i]
		if own, ok := a.Reply.Err.(engine.OwnResult); ok {
			a.Caller.Replied(a.Token, h.large.complete(own.Group, a.Reply))
			continue
		}
		a.Caller.Replied(a.Token, a.Reply)
	}
}

// send hands messages to the transport at once, one call for each peer. Workers may call it.
func (h *Handler) send(o *engine.Outbox) {
	if h.transport == nil {
		return
	}
	for _, box := range o.Boxes() {
		h.transport.Send(box.To, box.Messages)
	}
}

func (h *Handler) machine(g core.GroupID) *machine {
	i, _ := h.machineAt(g)
	return h.machines[i]
}

func (h *Handler) machineAt(g core.GroupID) (int, bool) {
	return slices.BinarySearchFunc(h.machines, g, func(m *machine, g core.GroupID) int {
		return cmp.Compare(m.group, g)
	})
}

// fail stops the handler. Stop answers the callers that still wait.
func (h *Handler) fail(err error) {
	if h.err == nil {
		h.err = err
		h.config.Log.Error("node stops", "err", err)
		h.endLeading()
	}
}

// refuse answers the requests among events with ErrClosed.
func (h *Handler) refuse(events *engine.Events) {
	for i := range events.Requests {
		q := &events.Requests[i]
		q.Caller.Replied(q.Token, core.Reply{Err: core.ErrClosed})
	}
}

// Stop answers the callers that still wait, and closes machines and store. The workers must be idle
// and stay so; done are the functions that their jobs have returned since the last Handle.
func (h *Handler) Stop(done ...func()) error {
	if h.err == nil {
		h.err = core.ErrClosed
	}
	h.endLeading()
	for _, f := range done {
		f()
	}
	h.engine.Abandon(&h.out)
	for _, m := range h.machines {
		m.failGathered()
	}
	h.answer()
	h.closeTransfers()
	h.closeMachines()
	return h.config.Store.Close()
}

func (h *Handler) closeMachines() {
	for _, m := range h.machines {
		m.close()
	}
}

// Status returns a description of the node.
func (h *Handler) Status() core.NodeStatus { return h.status(h.engine.Status()) }

// StatusOf is Status with only one group, or none if that is not open.
func (h *Handler) StatusOf(g core.GroupID) core.NodeStatus {
	if !h.engine.IsOpen(g) {
		return h.status(nil)
	}
	return h.status([]core.GroupStatus{h.engine.StatusOf(g)})
}

// GroupStatus returns the status of a group, and whether it is open.
func (h *Handler) GroupStatus(g core.GroupID) (core.GroupStatus, bool) {
	if !h.engine.IsOpen(g) {
		return core.GroupStatus{}, false
	}
	s := h.engine.StatusOf(g)
	h.machine(g).describe(&s)
	return s, true
}

func (h *Handler) status(groups []core.GroupStatus) core.NodeStatus {
	status := core.NodeStatus{
		Node: h.config.Engine.Node, Cluster: h.config.Cluster, Version: h.config.Version,
		Groups: groups, Time: h.config.Clock.Wall(), DiskID: h.config.Engine.Disk,
	}
	if c := h.config.Agreed; c != nil {
		status.AgreedTime = c.Wall()
	}
	if history := h.engine.History(); history.ID != 0 {
		status.History = &history
	}
	work := h.work
	status.Work = &work
	now := h.config.Clock.Now()
	status.UptimeMS = max(1, int64(now-h.started)/1e6)
	status.Disk, status.Peers = h.disk.status(now), h.peers(status.Groups, now)
	for i := range status.Groups {
		h.machine(groups[i].Group).describe(&groups[i])
	}
	return status
}

// findings are the log messages for findings of the engine.
var findings = [...]string{
	engine.FoundDiverged:  "the state of a node has diverged",
	engine.FoundUndecided: "states have diverged, and none has a majority",
	engine.Quarantined:    "quarantined: the state of this node has diverged",
	engine.Recovered:      "quarantine ends: the state matches the majority's again",
	engine.Removed:        "this node was removed from the group; it may be stopped",

	engine.ReplayDiffers: "this machine is not served: its replay gives another state than the run " +
		"before it. A library, a machine in Go or the release has probably changed. Start the previous " +
		"binary, or accept the new state with tidelock accept-replay: the data stays, but " +
		"acknowledged writes may come out differently",
	engine.OwnDigestDiffers: "the replay gives another digest than the run before it: the machine " +
		"has changed its digest, or what its commands do",
}

func (h *Handler) logFinding(f *engine.Finding) {
	if f.Kind == engine.SlowLeader {
		h.logYielding(f)
		return
	}
	level := slog.LevelError
	if f.Kind == engine.Recovered || f.Kind == engine.Removed {
		level = slog.LevelInfo
	} else if f.Kind == engine.OwnDigestDiffers {
		level = slog.LevelWarn
	}
	h.config.Log.Log(context.Background(), level, findings[f.Kind], "group", f.Group,
		"state_of", f.Node, "index", f.At.Index, "collections", f.Collections)
}
