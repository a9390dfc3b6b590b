package machinesim

import (
	"encoding/json"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// process is one incarnation of a node.
type process struct {
	*host
	*virtual.Process
	files      vfs.FS
	store      core.RoomStore
	snapshots  core.Snapshots
	reconciler *reconcile.Reconciler
	states     map[core.GroupID][]byte // the items that groups are to begin with

	observed

	fuse   int     // the power is cut at this change of the disk, counted from now; zero: never
	reason counter // what set fuse
}

// stepped follows each step of the handler.
func (p *process) stepped() {
	if err := p.Handler.Err(); err != nil && p.IsRunning() {
		p.w.Fail(virtual.RuleRuns, "node %d: %v", p.id, err)
	}
	p.directory()
}

func (p *process) tickReconciler() {
	p.reconciler.Step(p.w.Now())
	p.After(p.w.Span(reconcile.Period/2, reconcile.Period), p.tickReconciler)
}

// operate is called before each operation of the disk.
func (p *process) operate(op vfs.Op) error {
	if p.IsRunning() && p.fuse > 0 && op.Kind.Changes() {
		if p.fuse--; p.fuse == 0 && !p.w.healed {
			p.w.count(p.reason)
			p.restart(p.w.Span(millisecond, 2*second))
		}
	}
	if !p.IsRunning() {
		return errPowerCut
	}
	return nil
}

// endanger may schedule a power cut at one of the next changes of the disk.
func (p *process) endanger(reason counter) {
	if p.fuse == 0 && p.w.Chance(p.w.crashes) {
		p.fuse, p.reason = 1+p.w.Rand.IntN(6), reason
	}
}

// directory returns the copy of the node.
func (p *process) directory() *directory.Directory {
	d := p.Handler.Directory()()
	if p.IsRunning() {
		p.w.learn(d)
	}
	return d
}

// status returns the status of a group, if it is open.
func (p *process) status(g core.GroupID) (core.GroupStatus, bool) {
	s, ok := p.Handler.GroupStatus(g)
	if s.Role == "leader" && p.IsRunning() {
		p.w.ledger(g).leads(p.id, s.Term, s.CommitIndex)
		if g == core.DefaultGroup && s.Term != p.term {
			p.term, p.leadsSince = s.Term, p.w.Now()
		}
	}
	if s.Quarantined != nil {
		p.w.Fail(ruleEntries, "the state of group %d has diverged on node %d", g, p.id)
	}
	return s, ok
}

// policy returns the applied policy of a group, or nil if it is not open.
func (p *process) policy(g core.GroupID) *access.Policy {
	if state := p.Handler.Access(g); state != nil {
		return state().Policy
	}
	return nil
}

// agent implements reconcile.Host.
type agent struct{ *process }

func (a agent) Directory() *directory.Directory                { return a.directory() }
func (a agent) History() core.HistoryID                        { return a.history.ID }
func (a agent) Status(g core.GroupID) (core.GroupStatus, bool) { return a.status(g) }
func (a agent) Random() uint64                                 { return a.w.Rand.Uint64() }

func (a agent) Floor(g core.GroupID) access.Floor {
	if policy := a.policy(g); policy != nil {
		return policy.Floor
	}
	return access.Floor{}
}

// Submit delays some requests, as a busy node does between a decision and its effect.
func (a agent) Submit(r core.Request, done func(core.Reply)) {
	healing := a.checkRequest(r)
	a.After(a.w.Delay(a.w.Chance(a.w.hesitation)), func() {
		a.process.Submit(r, func(reply core.Reply) {
			a.w.countIf(healing, healing != "" && succeeded(reply))
			done(reply)
			a.reconciler.Step(a.w.Now())
		})
	})
}

// AskLeader answers late, so that the status may be outdated.
func (a agent) AskLeader(g core.GroupID, done func(core.GroupStatus)) {
	var s core.GroupStatus
	if leader := a.w.leader(g); leader != nil {
		s, _ = leader.status(g)
	}
	a.After(a.w.Delay(a.w.Chance(a.w.hesitation)), func() { done(s) })
}

// AskNodes answers late, so that the facts may be outdated.
func (a agent) AskNodes(done func(placement.Facts)) {
	f := a.w.answers(a.directory())
	a.After(a.w.Delay(a.w.Chance(a.w.hesitation)), func() {
		a.facts = f
		done(f)
	})
}

func (a agent) Save(records []reconcile.Record) error {
	data, err := json.Marshal(records)
	a.w.Must(err)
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
	a.Post(func() {
		a.w.countIf(returned, a.w.ledger(r.Group).disks[a.replicas[r.Group]] == deleted)
		a.replicas[r.Group] = r.Disk
		a.endanger(cutAtCreation)
		a.Handler.Open(r.Group, engine.Replica{Disk: r.Disk}, first, a.checked(done))
	})
}

func (a agent) Delete(g core.GroupID, done func(error)) {
	a.checkDeletion(g)
	a.Post(func() {
		a.endanger(cutAtDeletion)
		a.Handler.Delete(g, a.checked(done))
	})
}

// checked returns a function that passes the outcome of an operation that must not fail to done.
func (a agent) checked(done func(error)) func(error) {
	return func(err error) {
		a.After(0, func() {
			a.w.Must(err)
			done(err)
		})
	}
}
