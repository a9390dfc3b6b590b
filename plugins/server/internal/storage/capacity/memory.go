package capacity

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// goCopies is how many more copies of its state a machine in Go needs to encode, restore or undo
// that state.
const goCopies = 2

// memory is the state of the memory of a node. Numbers are bytes.
type memory struct {
	limit int64 // zero: unknown
	used  int64 // what stays in use until data is deleted
	// peak is at least used. It adds what passes by itself, such as old versions of rows, and the
	// expected growth by entries that are not applied yet.
	peak int64
	// leaders is the number of nodes that lead its machines. Each may fill only its share of the
	// room between two reports.
	leaders int64
}

// ceiling returns the use up to which a command is admitted, by its effect on a machine of this
// size.
func (m *memory) ceiling(e effect, size int64) int64 {
	if e == grows {
		return GrowthCeiling(m.limit, size)
	}
	return Steady.Of(m.limit)
}

// below returns how far the use is below a threshold.
func (m *memory) below(t Threshold) int64 { return t.Of(m.limit) - m.used }

// isOverLimit reports whether the replicas of a node have to stall, if the others can do without
// them, before one grows by so many bytes. m may be nil.
func (m *memory) isOverLimit(growth int64) bool {
	return m != nil && m.limit > 0 && (growth > m.below(Stall) || m.peak > peakStall.Of(m.limit))
}

// trialBytes returns the growth that commands which may be deletions can add in two rounds.
func (m *memory) trialBytes() int64 {
	if m.below(Steady) < 0 {
		return lastTrial.Of(m.limit)
	}
	return trial.Of(m.limit)
}

// isShort reports whether a second copy of the state would not fit. m may be nil.
func (m *memory) isShort() bool { return m != nil && m.limit > 0 && m.peak >= Short.Of(m.limit) }

func (m *memory) hasPlenty() bool {
	return m.limit == 0 || !m.isShort() && m.peak+plentyBytes < m.ceiling(grows, m.peak)
}

func isShortOfMemory(n node) bool { return n.memory.isShort() }

// measureMemory sets the memory of this node and of its replicas.
func (g *Guard) measureMemory(in Reading, p *Plan) {
	var held, idle, past int64
	var leaders []core.NodeID
	for _, r := range g.replicas {
		if r.IsMeasured {
			held, idle, past = held+r.Held, idle+r.Idle, past+r.Past
			g.measureLua(r)
		}
		if r.Leader != 0 && !slices.Contains(leaders, r.Leader) {
			leaders = append(leaders, r.Leader)
		}
	}
	rows := held - min(idle, reusableGaps.Of(in.Limit))
	used, most := rows-past+in.Lasting, held+in.Most
	peak := rows + max(in.Lasting, in.Current-requests.Of(in.Limit))
	for _, r := range g.replicas {
		if r.IsInGo { // it is taken to hold all that no other machine does, as far as it can
			state := min(in.Lasting, r.MostHeld)
			r.size, r.memory = (1+goCopies)*state, (1+goCopies)*state
			used, most = used+goCopies*state, most+goCopies*min(in.Most, r.MostHeld)
			peak = max(peak, rows+in.Current+goCopies*min(in.Current, r.MostHeld))
		}
	}
	g.memory = memory{in.Limit, used, max(used, peak) + g.sum.backlog, int64(max(len(leaders), 1))}
	g.sum.current = held + in.Current
	p.Memory = core.MemoryStatus{
		UsedBytes: used, LimitBytes: in.Limit, LimitBy: in.LimitBy, SoftLimitBytes: in.SoftLimit,
		GapBytes: idle + past,
	}
	p.Collect = in.Limit > 0 && most >= Warning.Of(in.Limit) || in.SoftLimit > 0 && used > in.SoftLimit
}

// measureLua sets the memory and the backlog of a replica whose machine knows its memory.
func (g *Guard) measureLua(r *replica) {
	r.size, r.memory = r.Size+r.Events, r.StateMemory()
	if r.Applied != r.lastApplied {
		r.lastApplied, r.appliedAt = r.Applied, g.round
	}
	if g.round-r.appliedAt < reportRounds { // a replica that is stuck must not stop the others
		r.backlog = int64(r.Last-min(r.Applied, r.Last)) * r.PerEntry
		g.sum.backlog += r.backlog
		g.sum.active++
	}
}

// StateMemory returns the memory that the state of a machine takes, if the machine IsMeasured. The
// size overstates the memory of short rows and of indexes. Trees and hash tables add up to about
// half of what the rows take.
func (r *Replica) StateMemory() int64 {
	return min(r.Size+r.Events, max(r.Held-r.Idle-r.Past, 0)*3/2)
}

// tendMemory follows the peaks of a replica, and has its machine observe its functions or free old
// rows while room is short.
func (g *Guard) tendMemory(r *replica, p *Plan) {
	mayNotFit := g.isAnyNode(func(n node) bool {
		return n.claims[r.Group] || n.memory != nil && r.peaks.most > largePeak.Of(n.memory.limit)
	})
	r.notePeak(mayNotFit)

	watches := r.isShortOfDisk() || r.isAnyMember(func(m member) bool { return m.memory.isShort() })
	if watches {
		p.Watch = append(p.Watch, r.Group)
	} else if r.watches {
		p.Unwatch = append(p.Unwatch, r.Group)
	}
	r.watches = watches

	if g.memory.isShort() && (r.Past > 0 || r.memory > largeState.Of(g.memory.limit)) {
		p.Reclaim = append(p.Reclaim, r.Group)
	}
}
