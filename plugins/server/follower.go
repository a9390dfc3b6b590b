package server

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/internal/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
)

// maxBehindChecks is the number of replicas that one step asks whether they have caught up.
const maxBehindChecks = 64

// follower makes the node follow the directory: it runs the reconcile.Reconciler on one goroutine,
// and implements its reconcile.Host.
type follower struct {
	parts  *parts
	stop   func()         // ends the goroutine, and waits for it; it may be called again
	onDisk sync.WaitGroup // calls of Open and Delete, which end when the node stops

	behind []*replicas.Replica // replicas that have not caught up, ordered by their next check
	stored core.Index          // of the newest directory for which storeCommit has submitted an entry

	mu     sync.Mutex
	events []func()      // for the goroutine; one for each request or call on the disk
	posted chan struct{} // capacity 1
}

// followDirectory starts a follower. It also ends the views of machines that were dropped.
func (p *parts) followDirectory(hosts ...*host) *follower {
	f := &follower{parts: p, posted: make(chan struct{}, 1)}
	c := reconcile.Config{
		Node: p.ID, Zone: p.Zone, Disk: p.records.Identity().Disk, Log: p.replicas.GroupLog(),
	}
	for _, r := range p.records.Replicas() {
		c.Records = append(c.Records, reconcile.Record(r))
	}
	f.parts.cluster.CheckRemoval()
	f.stop = background.Go(func(ctx context.Context) { f.run(ctx, reconcile.New(f, c), hosts) })
	return f
}

// Close waits for all goroutines of the follower. The node must already be closed.
func (f *follower) Close() error {
	f.stop()
	f.onDisk.Wait()
	return nil
}

func (f *follower) run(ctx context.Context, r *reconcile.Reconciler, hosts []*host) {
	ticker := time.NewTicker(time.Duration(reconcile.Period))
	defer ticker.Stop()
	began := time.Now()
	var seen *directory.Directory
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f.parts.cluster.CheckRemoval()
			f.checkBehind()
			f.storeCommit()
		case <-f.posted:
			for _, event := range f.take() {
				event()
			}
		}
		if d := f.parts.cluster.Directory(); d != seen {
			seen = d
			for _, h := range hosts {
				h.endDropped()
			}
		}
		r.Step(core.Instant(time.Since(began)))
	}
}

// post schedules event on the follower's goroutine. It does not block.
func (f *follower) post(event func()) {
	f.mu.Lock()
	f.events = append(f.events, event)
	f.mu.Unlock()
	select {
	case f.posted <- struct{}{}:
	default:
	}
}

func (f *follower) take() (events []func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	events, f.events = f.events, nil
	return events
}

// checkBehind lets the node's clients use new replicas once these have caught up.
func (f *follower) checkBehind() {
	for range min(len(f.behind), maxBehindChecks) {
		r := f.behind[0]
		f.behind[0], f.behind = nil, f.behind[1:]
		if s := f.parts.cluster.Group(r.ID()); s.Leader != 0 && s.Unready == "" && s.AppliedIndex > 0 {
			r.SetCaughtUp()
		} else if r.IsOpen() {
			f.behind = append(f.behind, r)
		}
	}
}

// storeCommit makes the leader append an empty entry after a change of the directory. A node stores
// the commit index only together with entries. Without it, a node that restarts while the default
// group has no majority would not know of the last change, such as that a machine is ready.
func (f *follower) storeCommit() {
	index := f.parts.cluster.Directory().Index
	if index == f.stored {
		return
	}
	f.stored = index
	probe := core.Request{Group: core.DefaultGroup, Kind: core.RequestProbe, Local: true}
	f.Submit(probe, func(r core.Reply) {
		if errors.Is(r.Err, core.ErrBusy) { // after other errors, the next leader appends an entry
			f.stored = 0
		}
	})
}

// Directory implements reconcile.Host.
func (f *follower) Directory() *directory.Directory { return f.parts.cluster.Applied() }

// History implements reconcile.Host.
func (f *follower) History() core.HistoryID { return f.parts.records.History().ID }

// Status implements reconcile.Host. It also keeps the members and the role for the router.
func (f *follower) Status(g core.GroupID) (core.GroupStatus, bool) {
	r := f.parts.replicas.Get(g)
	if r == nil {
		return core.GroupStatus{}, false
	}
	s, ok := f.parts.node.GroupStatus(g)
	r.SetLeads(s.Role == "leader")
	if ok && g == core.DefaultGroup {
		f.parts.cluster.SetMembers(slices.Clone(s.Members))
	}
	return s, ok
}

// Floor implements reconcile.Host.
func (f *follower) Floor(g core.GroupID) access.Floor {
	if r := f.parts.replicas.Get(g); r != nil {
		return r.Access().Policy.Floor
	}
	return access.Floor{}
}

// Submit implements reconcile.Host.
func (f *follower) Submit(r core.Request, done func(core.Reply)) {
	r.Caller = callerFunc(func(reply core.Reply) {
		reply.Result.Value = slices.Clone(reply.Result.Value)
		f.post(func() { done(reply) })
	})
	f.parts.node.Submit([]core.Request{r})
}

type callerFunc func(core.Reply)

func (f callerFunc) Replied(_ uint64, r core.Reply) { f(r) }

// Save implements reconcile.Host.
func (f *follower) Save(kept []reconcile.Record) error {
	list := make([]nodedir.Replica, len(kept))
	for i, r := range kept {
		list[i] = nodedir.Replica(r)
	}
	err := f.parts.records.SaveReplicas(list)
	if records.IsFatal(err) {
		f.parts.end(err)
	}
	return err
}

// IsStored implements reconcile.Host.
func (f *follower) IsStored(g core.GroupID) bool {
	if f.parts.replicas.Get(g) != nil {
		return true
	}
	_, err := f.parts.store.State(g)
	return !errors.Is(err, core.ErrNoGroup)
}

// Seed implements reconcile.Host.
func (f *follower) Seed(g core.GroupID) (core.SnapshotMeta, error) { return f.parts.seedOf(g) }

// Open implements reconcile.Host.
func (f *follower) Open(record reconcile.Record, first *core.SnapshotMeta, done func(error)) {
	p := f.parts
	r := p.replicas.Add(nodedir.Replica(record), first != nil && len(first.Membership.Members) > 1)
	f.onDisk.Go(func() { // ended by the node
		err := p.node.Open(r.ID(), engine.Replica{Disk: record.Disk}, first)
		f.post(func() {
			p.replicas.Opened(r, err)
			if err == nil && r.IsBehind() {
				f.behind = append(f.behind, r)
			}
			done(err)
		})
	})
}

// Delete implements reconcile.Host.
func (f *follower) Delete(g core.GroupID, done func(error)) {
	p := f.parts
	p.replicas.BeginDelete(g)
	f.onDisk.Go(func() { // ended by the node
		err := p.node.Delete(g)
		f.post(func() {
			p.replicas.EndDelete(g)
			done(err)
		})
	})
}

// Random implements reconcile.Host. Config.Seed would repeat the numbers after a restart.
func (f *follower) Random() uint64 { return rand.Uint64() }
