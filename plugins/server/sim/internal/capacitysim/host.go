package capacitysim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// baseBytes is the memory that a node uses beside its machines.
const baseBytes = 256 * kib

// host is a computer. Its disk outlives the processes that run on it.
type host struct {
	w       *world
	id      core.NodeID
	process *process // nil while it is down
	runs    uint32
	history core.History
	isAway  bool // it is down, paused or cut off

	memory    int64 // what it has
	limit     int64 // what the node may use of that now
	neighbour int64 // what another program uses of the limit
	disk      disk

	lacksMemory bool // a replica was stalled for that at the last look

	// For the checkers.
	tolerance tolerance
	roomSince map[*machine]core.Instant // since when each has had room to grow, if it has
	target    *target                   // nil: the state does not fit

	hasLackedDisk bool // see ruleEqual
	hasPassedPeak bool // likewise

	defaultBelowPeak int64   // what the default machine held when the node was last below its peak
	lastHeld         []int64 // by each machine after the last step
	loaded           int64   // what outdated snapshots have made a start use, until it fits again
}

// addHost adds a host that is down and has an empty disk.
func (w *world) addHost(memory, diskBytes int64) {
	h := &host{w: w, id: core.NodeID(len(w.hosts) + 1), memory: memory, limit: memory}
	h.roomSince = map[*machine]core.Instant{}
	seed := w.Rand.Uint64()
	h.disk = disk{files: vfs.NewMemory(seed), size: diskBytes}
	h.disk.removed = removed{clock: w, open: map[string]*openFile{}}
	h.disk.removed.delay = core.Instant(seed % uint64(maxFreeDelay))
	w.hosts = append(w.hosts, h)
	w.Logf("node %d has %d KiB of memory and %d KiB of disk", h.id, memory/kib, diskBytes/kib)
}

// start starts a process. Like a server, it waits while a neighbour leaves no space for that.
func (h *host) start() {
	h.runs++
	p := &process{host: h}
	p.Process = h.w.NewProcess(p.stepped)
	switch err := p.open(); {
	case err == nil:
		h.w.Logf("node %d starts", h.id)
		h.process = p
		h.setAway(false)
		h.tolerateReplay()
		p.run()
	case vfs.IsFull(err) && h.disk.neighbour > 0:
		p.End()
		h.disk.replace(h.disk.files.Kill())
		h.w.After(second/2, h.start)
	default:
		h.w.Fail(ruleFits, "node %d does not start: %v", h.id, err)
	}
}

// stop cuts the power, or only ends the process, which keeps the writes that are not synced.
func (h *host) stop() {
	h.process.End()
	h.process = nil
	h.disk.replace(draw(h.w, (*vfs.Memory).Crash, (*vfs.Memory).Kill)(h.disk.files))
}

func (h *host) setAway(isAway bool) { h.isAway, h.w.struckAt = isAway, h.w.Now() }

// isSqueezed reports whether the node has less memory than its host.
func (h *host) isSqueezed() bool { return h.limit-h.neighbour < h.memory }

// used returns the memory in use.
func (h *host) used() int64 {
	bytes := baseBytes + h.neighbour
	for _, m := range h.w.machines {
		bytes += h.held(m.group)
	}
	return bytes
}

// held returns the memory that a replica holds.
func (h *host) held(g core.GroupID) (bytes int64) {
	if h.process != nil {
		bytes, _, _, _ = h.process.contracts[g].Measured.MemoryUse()
	}
	return bytes
}

// members returns the membership of every group.
func (w *world) members() (m core.Membership) {
	for _, h := range w.hosts {
		member := core.Member{ID: h.id, Role: core.Voter, Addr: virtual.Address(h.id)}
		m.Members = append(m.Members, member)
	}
	return m
}
