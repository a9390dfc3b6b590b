package machines

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// maxBehindChecks is the number of replicas that one step asks whether they have caught up.
const maxBehindChecks = 64

// For briskTime after a change of the directory, the reconciler steps every briskPeriod. It learns
// of elections and promotions only by looking, and a creation or a move waits for several.
const briskPeriod, briskTime = 10 * time.Millisecond, 500 * time.Millisecond

// FollowerConfig describes the node that follows the directory. Zone and ReplaceAfter are optional.
type FollowerConfig struct {
	Node core.NodeID
	Zone string

	ReplaceAfter time.Duration // see reconcile.Config

	WasDropped func(machine string) bool // likewise

	Store    core.Store
	Records  *records.Records
	Cluster  *cluster.State
	Replicas *replicas.Set
	Seeds    *seeds.Keeper
	Relay    *relay.Relay

	Facts func(context.Context) placement.Facts // see Operations.Facts

	Changed func()             // called after the directory has changed
	End     func(reason error) // stops the node

	// BeforeDelete returns what the deletion of a replica waits for, or nil. It does not block.
	BeforeDelete func(core.GroupID) Wait
}

// Wait blocks for a limited time, or until ctx ends.
type Wait func(ctx context.Context)

// Follower makes the node follow the directory: it runs the reconcile.Reconciler on one goroutine,
// and implements its reconcile.Host.
type Follower struct {
	config FollowerConfig
	node   *node.Node
	stop   func()         // see Stop
	onDisk sync.WaitGroup // calls on the disk and to other nodes, which end when the node stops

	life context.Context // of the goroutine of the reconciler, and only for it

	behind []*replicas.Replica // replicas that have not caught up, ordered by their next check
	stored core.Index          // of the newest directory for which storeCommit has submitted an entry

	silent atomic.Pointer[[]core.SilentNode] // see Silent; nil: none

	mu     sync.Mutex
	events []func()      // for the goroutine; one for each request or call on the disk
	posted chan struct{} // capacity 1
}

// Follow starts a follower for a running node.
func Follow(c FollowerConfig, n *node.Node) *Follower {
	f := &Follower{config: c, node: n, posted: make(chan struct{}, 1)}
	local := reconcile.Config{
		Node: c.Node, Zone: c.Zone, Disk: c.Records.Identity().Disk, Log: c.Replicas.GroupLog(),
		ReplaceAfter: core.Instant(c.ReplaceAfter), WasDropped: c.WasDropped,
	}
	for _, r := range c.Records.Replicas() {
		local.Records = append(local.Records, reconcile.Record(r))
	}
	f.stop = background.Go(func(ctx context.Context) { f.run(ctx, reconcile.New(f, local)) })
	return f
}

// Stop ends the goroutine of the reconciler, and waits for it. It may be called again.
func (f *Follower) Stop() { f.stop() }

// Close waits for all goroutines of the follower. The node must already be closed.
func (f *Follower) Close() error {
	f.stop()
	f.onDisk.Wait()
	return nil
}

func (f *Follower) run(ctx context.Context, r *reconcile.Reconciler) {
	ticker := time.NewTicker(time.Duration(reconcile.Period))
	defer ticker.Stop()
	f.life = ctx
	began := time.Now()
	var seen *directory.Directory
	var seenAt time.Time
	var soon <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f.checkBehind()
			f.storeCommit()
		case <-soon:
			soon = nil
			f.checkBehind()
		case <-f.posted:
			for _, event := range f.take() {
				event()
			}
		}
		if d := f.config.Cluster.Directory(); d != seen {
			seen, seenAt = d, time.Now()
			f.config.Changed()
		}
		r.Step(core.Instant(time.Since(began)))
		f.publish(r.Silent())
		if soon == nil && time.Since(seenAt) < briskTime {
			soon = time.After(briskPeriod)
		}
	}
}

// Silent returns core.DiscoveryStatus.Silent as of the last step. The caller must not modify it.
func (f *Follower) Silent() []core.SilentNode {
	if nodes := f.silent.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

func (f *Follower) publish(silent []core.SilentNode) {
	if len(silent) > 0 || len(f.Silent()) > 0 {
		f.silent.Store(new(silent))
	}
}

// post schedules event on the follower's goroutine. It does not block.
func (f *Follower) post(event func()) {
	f.mu.Lock()
	f.events = append(f.events, event)
	f.mu.Unlock()
	select {
	case f.posted <- struct{}{}:
	default:
	}
}

func (f *Follower) take() (events []func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	events, f.events = f.events, nil
	return events
}

// checkBehind lets the node's clients use new replicas once these have caught up.
func (f *Follower) checkBehind() {
	for range min(len(f.behind), maxBehindChecks) {
		r := f.behind[0]
		f.behind[0], f.behind = nil, f.behind[1:]
		if s := f.config.Cluster.Group(r.ID()); s.Leader != 0 && s.Unready == "" && s.AppliedIndex > 0 {
			r.SetCaughtUp()
		} else if r.IsOpen() {
			f.behind = append(f.behind, r)
		}
	}
}

// storeCommit makes the leader append an empty entry after a change of the directory. A node stores
// the commit index only together with entries. Without it, a node that restarts while the default
// group has no majority would not know of the last change, such as that a machine is ready.
func (f *Follower) storeCommit() {
	index := f.config.Cluster.Directory().Index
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
func (f *Follower) Directory() *directory.Directory { return f.config.Cluster.Applied() }

// History implements reconcile.Host.
func (f *Follower) History() core.HistoryID { return f.config.Records.History().ID }

// Status implements reconcile.Host. It also keeps the members and the role for the router.
func (f *Follower) Status(g core.GroupID) (core.GroupStatus, bool) {
	r := f.config.Replicas.Get(g)
	if r == nil {
		return core.GroupStatus{}, false
	}
	s, ok := f.node.GroupStatus(g)
	r.SetLeads(s.Role == "leader")
	if ok && g == core.DefaultGroup {
		f.config.Cluster.SetMembers(slices.Clone(s.Members))
	}
	return s, ok
}

// Floor implements reconcile.Host.
func (f *Follower) Floor(g core.GroupID) access.Floor {
	if r := f.config.Replicas.Get(g); r != nil {
		return r.Access().Policy.Floor
	}
	return access.Floor{}
}

// Submit implements reconcile.Host.
func (f *Follower) Submit(r core.Request, done func(core.Reply)) {
	r.Caller = callerFunc(func(reply core.Reply) {
		reply.Result.Value = slices.Clone(reply.Result.Value)
		f.post(func() { done(reply) })
	})
	f.node.Submit([]core.Request{r})
}

type callerFunc func(core.Reply)

func (f callerFunc) Replied(_ uint64, r core.Reply) { f(r) }

// AskLeader implements reconcile.Host.
func (f *Follower) AskLeader(g core.GroupID, done func(core.GroupStatus)) {
	if s := f.config.Cluster.Group(g); s.Role == "leader" {
		done(s)
		return
	}
	f.onDisk.Go(func() { // ended by the relay
		s, _ := f.config.Relay.Status(context.Background(), g) // after an error it has no group
		status, _ := s.Group(g)
		if status.Replica != status.Leader { // the relay asks the leader next time
			status = core.GroupStatus{}
		}
		f.post(func() { done(status) })
	})
}

// AskNodes implements reconcile.Host.
func (f *Follower) AskNodes(done func(placement.Facts)) {
	f.onDisk.Go(func() { // ends with factsTime
		facts := f.config.Facts(context.Background())
		f.post(func() { done(facts) })
	})
}

// Save implements reconcile.Host.
func (f *Follower) Save(kept []reconcile.Record) error {
	list := make([]nodedir.Replica, len(kept))
	for i, r := range kept {
		list[i] = nodedir.Replica(r)
	}
	err := f.config.Records.SaveReplicas(list)
	if records.IsFatal(err) {
		f.config.End(err)
	}
	return err
}

// IsStored implements reconcile.Host.
func (f *Follower) IsStored(g core.GroupID) bool {
	if f.config.Replicas.Get(g) != nil {
		return true
	}
	_, err := f.config.Store.State(g)
	return !errors.Is(err, core.ErrNoGroup)
}

// Seed implements reconcile.Host.
func (f *Follower) Seed(g core.GroupID) (core.SnapshotMeta, error) {
	first, ok := f.config.Seeds.First(g)
	if !ok {
		return first, fmt.Errorf("node %d restarted before the machine started on it; repeat the command",
			f.config.Node)
	}
	return first, nil
}

// Open implements reconcile.Host. It repairs a damaged replica instead.
func (f *Follower) Open(record reconcile.Record, first *core.SnapshotMeta, done func(error)) {
	if damaged := f.config.Replicas.StopDamaged(record.Group); damaged != nil && first == nil {
		f.repair(damaged, done)
		return
	}
	r := f.config.Replicas.Add(nodedir.Replica(record), first != nil &&
		len(first.Membership.Members) > 1)
	f.onDisk.Go(func() { // ended by the node
		err := f.node.Open(r.ID(), engine.Replica{Disk: record.Disk}, first)
		f.post(func() {
			f.config.Replicas.Opened(r, err)
			if err == nil && r.IsBehind() {
				f.behind = append(f.behind, r)
			}
			done(err)
		})
	})
}

// Delete implements reconcile.Host. If the node stops during the wait, the replica stays until the
// next start.
func (f *Follower) Delete(g core.GroupID, done func(error)) {
	wait, life := f.config.BeforeDelete(g), f.life
	if wait == nil {
		f.delete(g, done)
		return
	}
	f.onDisk.Go(func() { // ends with life
		wait(life)
		if life.Err() == nil {
			f.post(func() { f.delete(g, done) })
		}
	})
}

func (f *Follower) delete(g core.GroupID, done func(error)) {
	f.config.Replicas.BeginDelete(g)
	f.onDisk.Go(func() { // ended by the node
		err := f.node.Delete(g)
		f.post(func() {
			f.config.Replicas.EndDelete(g)
			done(err)
		})
	})
}

// Random implements reconcile.Host. Config.Seed would repeat the numbers after a restart.
func (f *Follower) Random() uint64 { return rand.Uint64() }
