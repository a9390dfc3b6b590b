package space

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// period is the length of a round, in which the disk is measured once.
	period = 200 * time.Millisecond
	// reportRounds is how long a report holds, and how long a node may be silent and still count.
	reportRounds = 10
	// refusalRounds is how long a refusal counts; see group.sizeAt.
	refusalRounds = 300
	// calmRounds is the distance between two looks at the machines while there is plenty of room.
	calmRounds = 5
	// plentyBytes is more than a node writes in calmRounds. A node with that much room beyond what
	// it needs sends no reports, and counts no commands.
	plentyBytes = 2 << 30

	// A machine that lacks room takes a snapshot for any new entry, but pauses in between: for
	// minPauseRounds, and another round for each pauseBytes of its last snapshot.
	minPauseRounds = 10
	pauseBytes     = 4 << 20
	// maxExtraSnapshots bounds those that begin in one round.
	maxExtraSnapshots = 4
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
	Disk      *Disk
	Snapshots *Snapshots
	Memory    Memory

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
}

// heard is a report, and for how many rounds it still holds.
type heard[R any] struct {
	room   R
	rounds int
}

// age begins a round, and returns the rooms of the other nodes that have recently reported. mu
// guards the reports.
func age[R any](mu *sync.Mutex, reports map[core.NodeID]heard[R]) map[core.NodeID]*R {
	mu.Lock()
	defer mu.Unlock()
	maps.DeleteFunc(reports, func(_ core.NodeID, h heard[R]) bool { return h.rounds == 0 })
	rooms := map[core.NodeID]*R{}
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
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			k.round++
			k.step()
		}
	}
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
	if !k.IsCounting() && len(rooms) == 0 && k.hasPlenty(&own) && k.round%calmRounds != 0 {
		return
	}
	uses := k.node.DiskUses()
	k.noteRefusedCalls(uses)
	v := k.newView(&own, rooms, uses)
	memory := k.stepMemory(uses)
	if own.size > 0 && (own.isShort || !k.hasPlenty(&own)) {
		rooms[own.node] = &own
	}
	if rooms[own.node] != nil || !memory.hasPlenty() {
		k.report(own, memory, uses)
	}
	if len(rooms) == 0 && before == nil {
		return
	}
	k.config.LimitKept(v.keptLimits())
	k.node.Relieve(k.reliefs(v, &own, uses))
	if before != nil {
		v.before = before.received.Load()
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
		self: own.node, round: k.round, rooms: rooms, silent: map[core.NodeID]bool{},
		groups: make(map[core.GroupID]*group, len(uses)),
	}
	accounts, logs := make(map[core.GroupID]*account, len(uses)), int64(0)
	var mostUnsaved int64
	k.largest = 0
	for _, u := range uses {
		a := k.accounts[u.Group]
		if a == nil {
			a = &account{openedAt: k.round, snapshotAt: k.round - minPauseRounds}
		}
		g := newGroup(a, &u, k.config.Machine(u.Group), k.config.Snapshots.leastSize(u.Group))
		v.groups[u.Group], accounts[u.Group] = g, a
		own.used, logs = own.used+g.used, logs+u.LogBytes
		k.largest = max(k.largest, g.size+g.unsaved, g.state/2)
		v.unsaved, mostUnsaved = v.unsaved+g.unsaved, max(mostUnsaved, g.unsaved)
		if g.isChanging {
			v.changing++
		}
	}
	k.accounts = accounts
	free := own.free - (v.unsaved - mostUnsaved) // largest has the rest
	own.isShort = own.size > 0 && (free < 2*own.reserve+2*k.largest || logs > own.size/8)
	if own.isShort || len(rooms) > 0 {
		for _, p := range k.node.StatusOf(core.DefaultGroup).Peers {
			v.silent[p.Node] = p.HeardMS < 0 || p.HeardMS > reportRounds*period.Milliseconds()
		}
	}
	return v
}

// report sends the rooms to the nodes that share a machine with this one.
func (k *Keeper) report(own room, memory *memoryRoom, uses []engine.DiskUse) {
	if own.size == 0 { // a disk of unknown size limits nothing
		own.free = maxReported
	}
	told := map[core.NodeID]bool{own.node: true}
	for _, u := range uses {
		for _, m := range u.Members {
			if told[m.ID] {
				continue
			}
			told[m.ID] = true
			if addr, ok := k.config.Address(m.ID); ok {
				k.transport.Send(addr, []core.Message{memory.addTo(own.report(m.ID))})
			}
		}
	}
}

// reliefs returns what each replica is to do in this round.
func (k *Keeper) reliefs(v *view, own *room, uses []engine.DiskUse) []engine.Relief {
	list, extra := make([]engine.Relief, len(uses)), 0
	for i, u := range uses {
		g, r := v.groups[u.Group], &list[i]
		isShort := v.isShort(g)
		if m := g.machine.Growing; m != nil {
			m.WatchGrowth(isShort || k.memory.watches(u.Group))
		}
		*r = engine.Relief{Group: u.Group, IsShort: own.isShort, Bar: u.Leader != 0 && v.bars(g)}
		isRested := k.round-g.snapshotAt >= minPauseRounds+int(g.size/pauseBytes)
		if u.HasFailed && isRested && own.free >= own.snapshotRoom(g.size) {
			r.Snapshot, g.snapshotAt, isRested = true, k.round, false
		}
		if !isShort || u.LogBytes == 0 {
			continue
		}
		isWorth := u.LogBytes >= max(u.SnapshotBytes/4, own.unit()/4) || g.hasDrifted(own.unit())
		isLow := v.isLow(g) || own.isShort && own.free < 3*own.reserve/2+k.largest
		isPressed := v.isPressed(g, u.LogBytes, 2*own.worthFreeing())
		switch hasFailed := u.HasFailed || k.config.Snapshots.leastSize(u.Group) > 0; {
		case !hasFailed && (isPressed || isWorth && (own.isShort || g.hasDrifted(own.unit()))):
			r.Snapshot, g.snapshotAt = true, k.round
		case (isLow || isWorth && own.isShort) && isRested && extra < maxExtraSnapshots:
			r.Snapshot, g.snapshotAt = true, k.round
			extra++
		}
		if r.Snapshot {
			g.stale, g.stateAsked = 0, cmp.Or(g.stateAsked, g.state)
		}
		r.Checkpoint = u.LogBytes >= own.unit()/4 || r.Snapshot || k.round%minPauseRounds == 0
	}
	return list
}

// AddStatus adds what the Keeper knows to the status of a replica.
func (k *Keeper) AddStatus(s *core.GroupStatus) {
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
