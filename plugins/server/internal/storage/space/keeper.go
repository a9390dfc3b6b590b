package space

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// Period is the length of a round, in which disk and memory are measured once.
const Period = time.Duration(capacity.Period)

// Command is a request that would become an entry.
type Command = capacity.Command

// Node is what a Keeper needs of a *node.Node.
type Node interface {
	DiskUses() []engine.DiskUse
	Relieve([]engine.Relief)
	StatusOf(core.GroupID) core.NodeStatus
}

// Config describes the node of a Keeper. All fields are required.
type Config struct {
	Node      core.NodeID
	Log       *slog.Logger
	Clock     core.Clock
	Disk      *Disk
	Snapshots *Snapshots
	Memory    Memory
	Heartbeat time.Duration // of leaders

	// Address returns the address of a member of the cluster. It must not block.
	Address func(core.NodeID) (core.Addr, bool)
	// Machine returns the contract of the machine of a group. It is empty if that is not open.
	Machine func(core.GroupID) *session.Contract
	// Reusable returns the free space within the files of the store.
	Reusable func() int64
	// LimitKept is node.Node.LimitKept.
	LimitKept func(keys, replies int64)
}

// Memory describes the memory of a node. All fields are required.
type Memory struct {
	Gauge Gauge
	// Reclaim is node.Node.Reclaim.
	Reclaim func(core.GroupID)
}

// Keeper runs the capacity.Guard of a node: it measures disk and memory for the guard, and carries
// out its plans. Its methods may be called from several goroutines.
type Keeper struct {
	config  Config
	first   capacity.Brake                               // until there is a plan
	plan    atomic.Pointer[capacity.Plan]                // of the last round; nil: none yet
	stalled atomic.Pointer[map[core.GroupID]core.NodeID] // see LeaderIfStalled; nil: none

	// judging keeps Judge from using a round before the reports of that round are sent. It is locked
	// before mu. A transport may deliver within Send, so mu is not held then.
	judging sync.Mutex
	mu      sync.Mutex
	guard   *capacity.Guard

	// The rest belongs to the goroutine of Run.
	node      Node
	transport core.Transport
	log       troubleLog
}

// New returns a Keeper, which admits everything until Start.
func New(c Config) *Keeper {
	return &Keeper{
		config: c, guard: capacity.New(c.Node, core.Instant(c.Heartbeat)), log: troubleLog{log: c.Log},
		first: capacity.FirstBrake(c.Memory.Gauge.hardLimit()),
	}
}

// Start connects the Keeper to a node that has started, and measures for the first time.
func (k *Keeper) Start(n Node, t core.Transport) {
	k.node, k.transport = n, t
	k.Round()
}

// Run continues after Start until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	collecting.Go(func() { k.config.Memory.Gauge.run(ctx) }) // ends with ctx
	everyPeriod(ctx, k.Round)
}

func everyPeriod(ctx context.Context, f func()) {
	ticker := time.NewTicker(Period)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f()
		}
	}
}

// Round is one round of Run. A simulator calls it once in each Period instead.
func (k *Keeper) Round() {
	defer k.log.endRound()
	disk := k.measureDisk()
	k.mu.Lock()
	isSkipped := k.guard.SkipRound(disk)
	k.mu.Unlock()
	if !isSkipped {
		k.carryOut(k.decide(k.measure(disk)))
	}
}

// decide makes the plan of a round, and sends its reports.
func (k *Keeper) decide(in *capacity.Input) *capacity.Plan {
	k.judging.Lock()
	defer k.judging.Unlock()
	k.mu.Lock()
	p := k.guard.Round(in)
	k.mu.Unlock()
	for i, m := range p.Reports {
		if addr, ok := k.config.Address(m.To); ok {
			k.transport.Send(addr, p.Reports[i:i+1:i+1])
		}
	}
	k.plan.Store(p)
	return p
}

// carryOut does the rest of a plan.
func (k *Keeper) carryOut(p *capacity.Plan) {
	k.watch(p.Watch, true)
	k.watch(p.Unwatch, false)
	for _, g := range p.Reclaim {
		k.config.Memory.Reclaim(g)
	}
	if p.Collect {
		k.config.Memory.Gauge.refresh()
	}
	if p.Reliefs != nil {
		k.config.LimitKept(p.KeyBytes, p.ReplyBytes)
		k.node.Relieve(p.Reliefs)
	}
	k.log.plan(p)
}

// watch makes machines start or stop observing their functions.
func (k *Keeper) watch(groups []core.GroupID, on bool) {
	for _, g := range groups {
		if w := k.config.Machine(g).Watcher; w != nil {
			w.WatchGrowth(on)
		}
	}
}

// IsCounting reports whether Judge has to be called, even if no bound stands. It is false while all
// nodes have plenty of room, on their disks and in memory.
func (k *Keeper) IsCounting() bool {
	p := k.plan.Load()
	return p != nil && p.IsCounting
}

// Judge is capacity.Guard.Judge.
func (k *Keeper) Judge(c Command, q *engine.Proposal, entry core.EntryKind) engine.Verdict {
	k.judging.Lock()
	defer k.judging.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.guard.NoteSnapshots(k.config.Snapshots.left.Load())
	return k.guard.Judge(&c, q, entry)
}

// Allowance implements node.Config.Allowance; see capacity.Brake.
func (k *Keeper) Allowance(g core.GroupID, own, all int64) int {
	if p := k.plan.Load(); p != nil {
		return p.Brake.Allowance(g, own, all)
	}
	return k.first.Allowance(g, own, all)
}

// AddStatus is capacity.Guard.AddStatus.
func (k *Keeper) AddStatus(s *core.GroupStatus) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.guard.AddStatus(s)
}

// MemoryOf is capacity.Guard.MemoryOf.
func (k *Keeper) MemoryOf(g core.GroupID) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.guard.MemoryOf(g)
}

// CheckMemory is capacity.Guard.CheckMemory.
func (k *Keeper) CheckMemory() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.guard.CheckMemory()
}

// NeededBytes returns core.DiskStatus.NeededBytes.
func (k *Keeper) NeededBytes() int64 {
	if p := k.plan.Load(); p != nil {
		return p.NeededBytes
	}
	return 0
}

// MemoryStatus returns the memory of the node as it was last measured, or nil before Start.
func (k *Keeper) MemoryStatus() *core.MemoryStatus {
	if p := k.plan.Load(); p != nil {
		return new(p.Memory)
	}
	return nil
}
