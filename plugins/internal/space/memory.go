package space

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// A machine that is not Measured is written in Go. It is taken to hold all that no other machine
// does, but at most what it reports, or else maxExpansion times its snapshot and log. To encode,
// restore or undo its state, it needs goCopies times as much again.
const (
	maxExpansion = 8
	goCopies     = 2
)

// Memory describes the memory of a node. All fields are required.
type Memory struct {
	Gauge Gauge
	// Machine returns the contract of the machine of a group. It is empty if that is not open.
	Machine func(core.GroupID) *session.Contract
	// Reclaim is node.Node.Reclaim.
	Reclaim func(core.GroupID)
}

// memoryGuard is the part of a Keeper that guards the memory.
type memoryGuard struct {
	view     atomic.Pointer[memoryView] // nil: it has not measured yet
	declined atomic.Uint64              // the last group whose snapshot found no room; zero: none
	admitted meter                      // the expected growth by all commands; only for Admit

	mu      sync.Mutex
	reports map[core.NodeID]heard[memoryRoom]

	// Only for Run: the rounds from which the two messages are logged again.
	warnAt, complainAt int
}

// memoryView is what a node knows of memory in one round.
type memoryView struct {
	round   int
	own     memoryRoom
	status  core.MemoryStatus
	current int64                       // the use of this node, with all that passes
	rooms   map[core.NodeID]*memoryRoom // of the nodes that do not have plenty
	groups  map[core.GroupID]*tenant
	active  int   // the number of Lua machines that have recently applied an entry
	backlog int64 // the part of own.peak that is expected from entries that are not applied yet
}

// tenant is a replica in a memoryView.
type tenant struct {
	*tenancy
	*panel
	machine *session.Contract // not Measured: it is written in Go, or not open
	size    int64             // of its state and events, as bounds count it; in Go, memory
	memory  int64             // of its state, with the copies of a machine in Go
	kept    int64             // the results for keys and sessions, beside size; the gauge counts them
	past    int64
	isShort bool       // a member is short of memory, so the machine observes its functions
	last    core.Index // the end of its log

	backlog int64 // the expected growth by entries that are not applied yet
	refused int64 // see Keeper.refusedGrowth

	// Only for burstBound.
	bound    *session.Bound // nil: there is none yet
	boundFor int64          // the expected growth that it allows
}

// tenancy is the part of a tenant that outlasts a round.
type tenancy struct {
	refusal  atomic.Pointer[memoryRefusal] // the last one; nil: none
	tried    meter                         // commands that had no room for growth; only for Admit
	admitted meter                         // the expected growth by its commands; only for Admit

	// Only for Run.
	applied   core.Index
	appliedAt int // the round in which that changed
	peaks     peaks
}

// hear keeps the memory in the data of a member's report.
func (m *memoryGuard) hear(from core.NodeID, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := decodeMemory(data); r.hasPlenty() {
		delete(m.reports, from)
	} else {
		m.reports[from] = heard[memoryRoom]{r, reportRounds}
	}
}

// isCounting reports whether a node does not have plenty of memory.
func (m *memoryGuard) isCounting() bool {
	v := m.view.Load()
	return v != nil && len(v.rooms) > 0
}

// newMemoryView measures the memory, and returns the view of this round, without the panels.
func (k *Keeper) newMemoryView(uses []engine.DiskUse) *memoryView {
	c, before := k.config.Memory, k.memory.view.Load()
	if before == nil {
		before = new(memoryView)
	}
	v := &memoryView{
		round: k.round, rooms: age(&k.memory.mu, k.memory.reports),
		groups: make(map[core.GroupID]*tenant, len(uses)),
	}
	for _, u := range uses {
		t := &tenant{tenancy: new(tenancy), machine: c.Machine(u.Group)}
		if was := before.groups[u.Group]; was != nil {
			t.tenancy, t.isShort = was.tenancy, was.isShort
		} else {
			t.peaks.since = u.SnapshotIndex
		}
		t.kept, t.last = u.KeyBytes+u.ReplyBytes, u.Last
		v.groups[u.Group] = t
	}
	v.measure(c.Gauge, uses)
	if !v.own.hasPlenty() {
		v.rooms[k.config.Node] = &v.own
	}
	for i, u := range uses {
		t := v.groups[u.Group]
		t.notePeak(&uses[i], v.isLarge(t.peaks.most) || k.stalls.isAnyHeld(u.Group))
		t.watch(v.isShort(u.Members))
		if v.own.isShort() && (t.past > 0 || t.memory > v.own.limit/16) {
			c.Reclaim(u.Group)
		}
	}
	k.memory.logTrouble(k.config.Log, v)
	return v
}

// tally is the sum of the replicas of a node, in bytes.
type tally struct {
	held, idle, past int64 // see scripting.Machine.MemoryUse
	backlog          int64 // the expected growth by entries that are not applied yet
	active           int   // see memoryView
}

// add adds a replica that reports its memory, and sets its size.
func (sum *tally) add(t *tenant, u *engine.DiskUse, round int) {
	held, idle, past, perEntry := t.machine.Measured.MemoryUse()
	size, _ := t.machine.Measured.Size()
	t.size, t.past = size+t.machine.Measured.EventBytes(), past
	// The size overstates the memory of short rows and of indexes. Trees and hash tables add up to
	// about half of what the rows take.
	t.memory = min(t.size, max(held-idle-past, 0)*3/2)
	sum.held, sum.idle, sum.past = sum.held+held, sum.idle+idle, sum.past+past
	if u.Applied != t.applied {
		t.applied, t.appliedAt = u.Applied, round
	}
	if round-t.appliedAt < reportRounds { // a replica that is stuck must not stop the others
		t.backlog = int64(u.Last-min(u.Applied, u.Last)) * perEntry
		sum.backlog, sum.active = sum.backlog+t.backlog, sum.active+1
	}
}

// measure sets the room and the status of this node, and the sizes of its replicas.
func (v *memoryView) measure(gauge Gauge, uses []engine.DiskUse) {
	var sum tally
	leaders := map[core.NodeID]bool{}
	for _, u := range uses {
		if t := v.groups[u.Group]; t.machine.Measured != nil {
			sum.add(t, &u, v.round)
		}
		if u.Leader != 0 {
			leaders[u.Leader] = true
		}
	}
	r := gauge.read(sum.held)
	// The room of deleted rows counts as free only in part, because rows of other lengths cannot use
	// it. Old versions of rows, and requests in progress, go away by themselves.
	rows := sum.held - min(sum.idle, r.limit/16)
	used, most := rows-sum.past+r.lasting, sum.held+r.most
	peak := rows + max(r.lasting, r.current-r.limit/5)
	for _, u := range uses {
		if t := v.groups[u.Group]; t.machine.Measured == nil && t.machine.Machine != nil {
			bound := maxExpansion * (u.SnapshotBytes + u.LogBytes)
			if h := t.machine.Holder; h != nil {
				bound = h.HeldBytes()
			}
			t.size = (1 + goCopies) * min(r.lasting, bound)
			t.memory = t.size
			used, most = used+goCopies*min(r.lasting, bound), most+goCopies*min(r.most, bound)
			peak = max(peak, rows+r.current+goCopies*min(r.current, bound))
		}
	}
	v.own = memoryRoom{r.limit, used, max(used, peak) + sum.backlog, int64(max(len(leaders), 1))}
	v.current, v.active, v.backlog = sum.held+r.current, sum.active, sum.backlog
	v.status = core.MemoryStatus{
		UsedBytes: used, LimitBytes: r.limit, LimitBy: r.limitBy, SoftLimitBytes: r.softLimit,
		GapBytes: sum.idle + sum.past,
	}
	if r.limit > 0 && most >= r.limit/2 || v.exceedsSoftLimit() {
		gauge.refresh()
	}
}

func (v *memoryView) exceedsSoftLimit() bool {
	return v.status.SoftLimitBytes > 0 && v.status.UsedBytes > v.status.SoftLimitBytes
}

// isShort reports whether a member of a group is short of memory.
func (v *memoryView) isShort(members []core.Member) bool {
	for _, m := range members {
		if r := v.rooms[m.ID]; r != nil && r.isShort() {
			return true
		}
	}
	return false
}

// isLarge reports whether so many bytes are over a quarter of the memory of any node.
func (v *memoryView) isLarge(bytes int64) bool {
	for _, r := range v.rooms {
		if r.limit > 0 && bytes > r.limit/4 {
			return true
		}
	}
	return false
}

// isAnyShort reports whether any node is short of memory.
func (v *memoryView) isAnyShort() bool {
	for _, r := range v.rooms {
		if r.isShort() {
			return true
		}
	}
	return false
}

// watch starts or ends the observation of the machine's functions.
func (t *tenant) watch(on bool) {
	if w := t.machine.Watcher; w != nil && (on || t.isShort) {
		w.WatchGrowth(on)
	}
	t.isShort = on
}

// logTrouble logs that the memory runs low, and snapshots that found no room.
func (m *memoryGuard) logTrouble(log *slog.Logger, v *memoryView) {
	const warnEvery, complainEvery = 3000, 50 // rounds
	s := &v.status
	switch {
	case v.round < m.warnAt:
	case s.LimitBytes > 0 && s.UsedBytes > s.LimitBytes/2:
		m.warnAt = v.round + warnEvery
		log.Warn("more than half of the memory is in use: large machines will soon be refused growth",
			"used", s.UsedBytes, "limit", s.LimitBytes)
	case v.exceedsSoftLimit():
		m.warnAt = v.round + warnEvery
		log.Warn("more memory is in use than GOMEMLIMIT: the garbage collector slows the node down",
			"used", s.UsedBytes, "limit", s.SoftLimitBytes)
	}
	if g := m.declined.Swap(0); g != 0 && v.round >= m.complainAt {
		m.complainAt = v.round + complainEvery
		log.Error("the memory has no room for the leader's snapshot: this replica falls behind",
			"group", core.GroupID(g), "used", s.UsedBytes, "limit", s.LimitBytes)
	}
}

// MemoryStatus returns the memory of the node as it was last measured, or nil before Start.
func (k *Keeper) MemoryStatus() *core.MemoryStatus {
	if v := k.memory.view.Load(); v != nil {
		return new(v.status)
	}
	return nil
}

// MemoryOf returns the memory that a replica takes, in bytes.
func (k *Keeper) MemoryOf(g core.GroupID) int64 {
	if v := k.memory.view.Load(); v != nil && v.groups[g] != nil {
		return v.groups[g].memory
	}
	return 0
}
