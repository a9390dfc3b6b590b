package space

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// Period is the length of a round, in which the disk is measured once.
	Period = 200 * time.Millisecond
	// reportRounds is how long a report holds, and how long a node may be silent and still count.
	reportRounds = 10
	// refusalRounds is how long a refusal counts; see group.sizeAt.
	refusalRounds = 300
	// calmRounds is the distance between two looks at the machines while there is plenty of room.
	calmRounds = 5
	// plentyBytes is more than a node writes in calmRounds. A node with that much room beyond what
	// it needs sends no reports, and counts no commands.
	plentyBytes = 2 << 30
)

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

// Keeper measures disk and memory, makes the replicas compact their logs in time, and exchanges
// reports with the other nodes. Its methods may be called from several goroutines.
type Keeper struct {
	config   Config
	view     atomic.Pointer[view] // nil: all nodes have plenty of room
	declined atomic.Uint64        // the last group whose message found no room; zero: none
	admitted meter                // all commands; only for Admit
	memory   memoryGuard

	needed    atomic.Int64 // see NeededBytes
	lastRound atomic.Int64 // round, for other goroutines
	bounding  bounding     // only for AdmitBounded

	mu      sync.Mutex
	reports map[core.NodeID]heard[room]
	refused map[core.GroupID]refusedCall

	stalls stalls

	// The rest belongs to the goroutine of Run.
	node       Node
	transport  core.Transport
	round      int
	quietUntil int // the round from which a message without room is logged again
	accounts   map[core.GroupID]*account
	largest    int64 // the size of the largest machine
	failure    string
	wasBarring bool // the reliefs of the last round have barred a replica
}

// heard is a report, and for how many rounds it still holds.
type heard[R any] struct {
	room   R
	rounds int
}

// age begins a round, and returns the reports that still hold. mu guards them.
func age[K comparable, R any](mu *sync.Mutex, reports map[K]heard[R]) map[K]*R {
	mu.Lock()
	defer mu.Unlock()
	maps.DeleteFunc(reports, func(_ K, h heard[R]) bool { return h.rounds == 0 })
	rooms := map[K]*R{}
	for id, h := range reports {
		rooms[id], reports[id] = &h.room, heard[R]{h.room, h.rounds - 1}
	}
	return rooms
}

// New returns a Keeper, which admits everything until Start.
func New(c Config) *Keeper {
	k := &Keeper{config: c, reports: map[core.NodeID]heard[room]{}}
	k.refused = map[core.GroupID]refusedCall{}
	k.memory.reports = map[core.NodeID]heard[memoryRoom]{}
	k.stalls.declined, k.stalls.gates = map[core.GroupID]heard[string]{}, map[core.GroupID]*gate{}
	k.stalls.claims = map[core.NodeID]heard[[]claim]{}
	k.stalls.contacts, k.stalls.heartbeat = map[core.GroupID]*contact{}, c.Heartbeat
	return k
}

// Start connects the Keeper to a node that has started, and measures the disk for the first time.
func (k *Keeper) Start(n Node, t core.Transport) {
	k.node, k.transport = n, t
	k.step()
}

// Run continues after Start until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	collecting.Go(func() { k.config.Memory.Gauge.run(ctx) }) // ends with ctx
	ticker := time.NewTicker(Period)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			k.Round()
		}
	}
}

// Round is one round of Run. A simulator calls it once in each Period instead.
func (k *Keeper) Round() {
	k.round++
	k.step()
}

// step is one round.
func (k *Keeper) step() {
	// After the views, or deferredBound would add the room of the last round to the new size.
	defer k.lastRound.Store(int64(k.round))
	k.config.Disk.limitRetained(k.largest)
	own := k.config.Disk.measure()
	own.node = k.config.Node
	k.logTrouble(k.config.Disk.tend(own))
	// A snapshot cannot use free pages of the store, so they stand in only for the half of the
	// reserve that is for the log.
	own.free += k.config.Snapshots.passing() + min(k.config.Reusable(), own.reserve/2)
	rooms, before := age(&k.mu, k.reports), k.view.Load()
	isCalm := !k.IsCounting() && len(rooms) == 0 && k.hasPlenty(&own) && !k.stalls.isActive()
	if isCalm && k.round%calmRounds != 0 {
		return
	}
	uses := k.node.DiskUses()
	k.noteRefusedCalls(uses)
	v := k.newView(&own, rooms, uses)
	mv := k.newMemoryView(uses)
	if own.size > 0 && (own.isShort || !k.hasPlenty(&own)) {
		rooms[own.node] = &own
	}
	k.convene(v, mv, uses)
	reliefs := k.reliefs(v, mv, &own, uses)
	claims := k.stepGates(v, mv, uses, reliefs)
	k.report(own, v, mv, uses, claims) // before any entry that relies on a release
	isBarring := slices.ContainsFunc(reliefs, func(r engine.Relief) bool { return r.Bar })
	if len(rooms) > 0 || before != nil {
		k.config.LimitKept(v.keptLimits())
	}
	if len(rooms) > 0 || before != nil || len(claims) > 0 || isBarring || k.wasBarring {
		k.node.Relieve(reliefs)
	}
	k.wasBarring = isBarring
	k.memory.view.Store(mv)
	if before != nil {
		v.before, v.askedBefore = before.received.Load(), int(before.asked.Load())
	}
	if len(rooms) == 0 {
		v = nil
	}
	k.view.Store(v)
}

func (k *Keeper) hasPlenty(own *room) bool {
	return own.size == 0 || own.free > 2*own.reserve+2*k.largest+plentyBytes
}

// logTrouble logs why the ballast cannot be made, and messages that found no room.
func (k *Keeper) logTrouble(err error) {
	const every = 50 // rounds
	if err != nil && err.Error() != k.failure {
		k.failure = err.Error()
		k.config.Log.Warn("the node cannot set space aside for a full disk", "err", err)
	}
	if g := k.declined.Swap(0); g != 0 && k.round >= k.quietUntil {
		k.quietUntil = k.round + every
		k.config.Log.Error("the disk has no room for the leader's entries or snapshot: this replica "+
			"falls behind", "group", core.GroupID(g))
	}
}

// newView returns the view of this round, and completes own.
func (k *Keeper) newView(own *room, rooms map[core.NodeID]*room, uses []engine.DiskUse) *view {
	v := &view{
		self: own.node, round: k.round, rooms: rooms, groups: make(map[core.GroupID]*group, len(uses)),
	}
	accounts, logs := make(map[core.GroupID]*account, len(uses)), int64(0)
	var mostUnsaved, largestSize int64
	k.largest = 0
	for _, u := range uses {
		a := k.accounts[u.Group]
		if a == nil {
			a = &account{openedAt: k.round, snapshotAt: k.round - minPauseRounds}
		}
		g := newGroup(a, &u, k.config.Machine(u.Group), k.config.Snapshots.leastSize(u.Group))
		v.groups[u.Group], accounts[u.Group] = g, a
		own.used, logs = own.used+g.used, logs+u.LogBytes
		k.largest, largestSize = max(k.largest, g.size+g.unsaved, g.state/2), max(largestSize, g.size)
		v.unsaved, mostUnsaved = v.unsaved+g.unsaved, max(mostUnsaved, g.unsaved)
		if g.isChanging {
			v.changing++
		}
	}
	k.accounts = accounts
	free := own.free - (v.unsaved - mostUnsaved) // largest has the rest
	own.isShort = own.size > 0 && (free < 2*own.reserve+2*k.largest || logs > own.size/8)
	k.needed.Store(own.needs(grows, largestSize))
	return v
}

// NeededBytes returns core.DiskStatus.NeededBytes.
func (k *Keeper) NeededBytes() int64 { return k.needed.Load() }

// report sends the rooms, claims and orders to the nodes that share a machine with this one, unless
// there is plenty of room and nothing else to tell.
func (k *Keeper) report(own room, v *view, mv *memoryView, uses []engine.DiskUse, claims []claim) {
	if own.size == 0 { // a disk of unknown size limits nothing
		own.free = maxReported
	}
	isNews := v.rooms[own.node] != nil || !mv.own.hasPlenty() || len(claims) > 0
	orders := map[core.NodeID][]order{}
	for i, u := range uses {
		for _, m := range u.Members {
			if o, ok := v.orderFor(m.ID, mv.groups[u.Group], &uses[i]); ok {
				orders[m.ID] = append(orders[m.ID], o)
			} else if isNews && orders[m.ID] == nil {
				orders[m.ID] = nil
			}
		}
	}
	delete(orders, own.node)
	for _, id := range slices.Sorted(maps.Keys(orders)) {
		list := orders[id]
		if addr, ok := k.config.Address(id); ok {
			k.transport.Send(addr, []core.Message{addStalls(mv.own.addTo(own.report(id)), claims, list)})
		}
	}
}

// AddStatus adds what the Keeper knows to the status of a replica.
func (k *Keeper) AddStatus(s *core.GroupStatus) {
	if s.Role != "leader" {
		s.Stalled = k.stalls.lack(s.Group)
	}
	refused := k.refusedGrowth(s.Group)
	k.memory.addStatus(s, refused)
	v := k.view.Load()
	if s.LacksMemory || v == nil || v.groups[s.Group] == nil {
		return
	}
	g := v.groups[s.Group]
	size, n := g.sizeAt(v.round)
	if refused > 0 {
		n = max(n, refused+g.unsaved)
	}
	if r := v.lacking(g, demand{grows, size + n, n}); r != nil {
		s.FullNode, s.KeptBytes = r.node, g.kept
	}
}
