package machinesim

import (
	"encoding/json"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/internal/reconcile"
)

// process is one incarnation of a node.
type process struct {
	*host
	files      vfs.FS
	store      core.RoomStore
	snapshots  core.Snapshots
	handler    *node.Handler
	reconciler *reconcile.Reconciler
	states     map[core.GroupID][]byte // the items that groups are to begin with

	events  engine.Events
	done    []func()
	isWoken bool
	busy    map[node.Worker]core.Instant // until when
	slow    core.Instant                 // until when its jobs are slow

	fuse   int     // the power is cut at this change of the disk, counted from now; zero: never
	reason counter // what set fuse
}

func (p *process) isRunning() bool { return p.host.process == p }

// after schedules a function that runs unless the process has ended.
func (p *process) after(delay core.Instant, run func()) {
	p.w.after(delay, func() {
		if p.isRunning() {
			run()
		}
	})
}

// Go implements node.Workers. A job takes effect at some time within its duration.
func (p *process) Go(worker node.Worker, job func() func()) {
	w := p.w
	takes := w.span(millisecond/100, millisecond/5)
	if worker.Kind == node.WorkerDisk {
		takes *= 10
	}
	if w.now < p.slow {
		takes += w.span(0, 300*millisecond)
	}
	start := max(w.now, p.busy[worker])
	end := start + takes
	p.busy[worker] = end
	p.after(w.span(start, end)-w.now, func() {
		if done := job(); done != nil {
			p.after(end-w.now, func() { p.post(done) })
		}
	})
}

// post schedules a function for the handler's next step.
func (p *process) post(f func()) {
	p.done = append(p.done, f)
	p.wake()
}

func (p *process) wake() {
	if !p.isWoken {
		p.isWoken = true
		p.after(0, p.step)
	}
}

func (p *process) step() {
	done := p.done
	p.isWoken, p.done = false, nil
	p.handler.Handle(done, &p.events)
	p.events.Reset()
	if err := p.handler.Err(); err != nil && p.isRunning() {
		p.w.fail(ruleRuns, "node %d: %v", p.id, err)
	}
	p.directory()
}

func (p *process) tick() {
	p.after(max(p.handler.NextTick()-p.w.now, millisecond), func() {
		p.step()
		p.tick()
	})
}

func (p *process) tickReconciler() {
	p.reconciler.Step(p.w.now)
	p.after(p.w.span(reconcile.Period/2, reconcile.Period), p.tickReconciler)
}

// operate is called before each operation of the disk.
func (p *process) operate(op vfs.Op) error {
	if p.isRunning() && p.fuse > 0 && op.Kind.Changes() {
		if p.fuse--; p.fuse == 0 && !p.w.healed {
			p.w.count(p.reason)
			p.restart(p.w.span(millisecond, 2*second))
		}
	}
	if !p.isRunning() {
		return errPowerCut
	}
	return nil
}

// endanger may schedule a power cut at one of the next changes of the disk.
func (p *process) endanger(reason counter) {
	if p.fuse == 0 && p.w.chance(p.w.crashes) {
		p.fuse, p.reason = 1+p.w.rng.IntN(6), reason
	}
}

// directory returns the copy of the node.
func (p *process) directory() *directory.Directory {
	d := p.handler.Directory()()
	if p.isRunning() {
		p.w.learn(d)
	}
	return d
}

// status returns the status of a group, if it is open.
func (p *process) status(g core.GroupID) (core.GroupStatus, bool) {
	s, ok := p.handler.GroupStatus(g)
	if s.Role == "leader" && p.isRunning() {
		p.w.ledger(g).leads(p.id, s.Term, s.CommitIndex)
	}
	if s.Quarantined != nil {
		p.w.fail(ruleEntries, "the state of group %d has diverged on node %d", g, p.id)
	}
	return s, ok
}

// policy returns the applied policy of a group, or nil if it is not open.
func (p *process) policy(g core.GroupID) *access.Policy {
	if state := p.handler.Access(g); state != nil {
		return state().Policy
	}
	return nil
}

// submit passes a request to the handler. done is not called if the process ends first.
func (p *process) submit(r core.Request, done func(core.Reply)) {
	r.Caller = caller(func(reply core.Reply) { p.after(0, func() { done(reply) }) })
	p.events.Requests = append(p.events.Requests, r)
	p.wake()
}

type caller func(core.Reply)

// Replied implements core.Caller.
func (c caller) Replied(_ uint64, r core.Reply) { c(r) }

// agent implements reconcile.Host.
type agent struct{ *process }

func (a agent) Directory() *directory.Directory                { return a.directory() }
func (a agent) History() core.HistoryID                        { return a.history.ID }
func (a agent) Status(g core.GroupID) (core.GroupStatus, bool) { return a.status(g) }
func (a agent) Random() uint64                                 { return a.w.rng.Uint64() }

func (a agent) Floor(g core.GroupID) access.Floor {
	if policy := a.policy(g); policy != nil {
		return policy.Floor
	}
	return access.Floor{}
}

// Submit delays some requests, as a busy node does between a decision and its effect.
func (a agent) Submit(r core.Request, done func(core.Reply)) {
	a.after(a.w.delay(a.w.chance(a.w.hesitation)), func() {
		a.submit(r, func(reply core.Reply) {
			done(reply)
			a.reconciler.Step(a.w.now)
		})
	})
}

// AskLeader answers late, so that the status may be outdated.
func (a agent) AskLeader(g core.GroupID, done func(core.GroupStatus)) {
	var s core.GroupStatus
	if leader := a.w.leader(g); leader != nil {
		s, _ = leader.status(g)
	}
	a.after(a.w.delay(a.w.chance(a.w.hesitation)), func() { done(s) })
}

// AskNodes knows nothing: disks have no size here, and scripts call no services.
func (a agent) AskNodes(done func(placement.Facts)) { done(placement.Facts{}) }

func (a agent) Save(records []reconcile.Record) error {
	data, err := json.Marshal(records)
	a.w.must(err)
	a.endanger(cutAtRecords)
	return vfs.WriteFile(a.files, recordsName, data)
}

func (a agent) IsStored(g core.GroupID) bool {
	_, err := a.store.State(g)
	return !errors.Is(err, core.ErrNoGroup)
}

func (a agent) Seed(g core.GroupID) (meta core.SnapshotMeta, err error) {
	items, ok := a.states[g]
	if !ok {
		return meta, errors.New("the node has restarted, and lost the state")
	}
	meta.Position = core.Position{Term: 3, Index: 40}
	state, err := session.Wrap(&list{items: items}).Snapshot()
	if err != nil {
		return meta, err
	}
	defer state.Release()
	body, err := a.snapshots.Create(g, meta.Position)
	if err != nil {
		return meta, err
	}
	if _, err = state.WriteTo(body); err != nil {
		body.Abort()
		return meta, err
	}
	meta.Size, meta.Checksum, err = body.Commit()
	return meta, err
}

func (a agent) Open(r reconcile.Record, first *core.SnapshotMeta, done func(error)) {
	a.post(func() {
		a.w.countIf(returned, a.w.ledger(r.Group).disks[a.replicas[r.Group]] == deleted)
		a.replicas[r.Group] = r.Disk
		a.endanger(cutAtCreation)
		a.handler.Open(r.Group, engine.Replica{Disk: r.Disk}, first, a.checked(done))
	})
}

func (a agent) Delete(g core.GroupID, done func(error)) {
	a.post(func() {
		a.endanger(cutAtDeletion)
		a.handler.Delete(g, a.checked(done))
	})
}

// checked returns a function that passes the outcome of an operation that must not fail to done.
func (a agent) checked(done func(error)) func(error) {
	return func(err error) {
		a.after(0, func() {
			a.w.must(err)
			done(err)
		})
	}
}
