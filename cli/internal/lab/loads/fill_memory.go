package loads

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	// spareMemory is what fillMemory leaves to a node beyond twice its use. About half of it holds
	// data, which the smallest disk has room for.
	spareMemory = 1 << 20
	// memoryValueBytes is the length of the values with which it is filled.
	memoryValueBytes = 8 << 10
)

// memoryStrike returns the strike of fillMemory. Other loads would use up so little memory.
func (l *fillLoad) memoryStrike() whole.Strike {
	s := l.strike("a machine fills the memory", 100, true, l.fillMemory)
	begin := s.Begin
	s.Begin = func(w *whole.World) bool {
		return w.Has(whole.SmallMemory) && w.Loads() == 1 && l.large.MaxSize == 0 && begin(w)
	}
	return s
}

// fillMemory lowers the memory limit of one, most or all nodes, equally or not. It writes until the
// machine is refused, or has outgrown a minority. A full node then starts again, and deletions make
// room under the same limit.
func (l *fillLoad) fillMemory(w *whole.World) {
	w.Expect("memory_low", "no_memory")
	w.Tell("the memory is limited")
	w.Pass(time.Second)
	ids := slices.DeleteFunc(w.Shuffled(), func(id core.NodeID) bool {
		_, isThere := w.Replica(id, l.large.Name)
		return !isThere
	})
	replicas, isEqual := len(ids), w.Rand.IntN(2) == 0
	ids = ids[:min(whole.Pick(w, 1, replicas/2+1, replicas), replicas)]
	isMinority := replicas-len(ids) > replicas/2
	most, serve := int64(0), l.serve
	limits := tightLimits(w, ids)
	if isEqual && len(ids) == replicas {
		limits = slices.Repeat([]int64{slices.Max(limits)}, replicas)
		serve = func() { l.serveEqual(w) }
	}
	for i, id := range ids {
		h, limit := w.Host(id), limits[i]
		if i == 0 && (isMinority || !isEqual) {
			limit -= spareMemory / 2
		}
		defer h.MemoryLimit.Store(h.MemoryLimit.Swap(limit))
		most = max(most, limit)
		w.Note("node %d has %d bytes of memory", id, limit)
	}
	w.Pass(time.Second)
	j := w.Judge("memory", rules.MemorySays)
	checkUses := func() {
		for i, id := range ids {
			m := w.Host(id).Status().Memory
			allowed := m.LimitBytes * 3 / 4
			if isMinority || i == 0 && !isEqual { // it may be outvoted
				allowed = m.LimitBytes * 17 / 20
			}
			j.Holds("uses", m.UsedBytes <= allowed, "node %d uses %d bytes of %d", id, m.UsedBytes,
				m.LimitBytes)
		}
	}
	full := l.space.Fill(rules.Filling{
		ValueBytes: memoryValueBytes, Writers: whole.Pick(w, 1, 8, 32), Least: spareMemory / 8,
		Most: most, MayFit: isMinority,
	}, serve)
	l.endIfViolated(w)
	w.Pass(time.Second)
	serve()
	checkUses()
	if g := l.status(w); isMinority {
		j.Holds("minorities", !g.LacksMemory, "the memory of node %d stops the machine", g.FullNode)
		own, _ := w.Replica(ids[0], l.large.Name)
		j.Holds("stalls", own.Stalled != "" || own.Size == g.Size, "node %d is behind, and does not "+
			"say why: %+v", ids[0], own)
	}
	l.space.Serve(false)
	if full != 0 {
		l.space.ExplainRefusal(full, memoryValueBytes)
	}
	if w.Rand.IntN(2) == 0 && faults.End(w, "end a full node", rules.Killed, ids[0]) {
		faults.Restart(w, ids[0])
		w.Pass(rules.SettleTime)
		serve()
		checkUses()
	}
	l.freeMemory(w)
	checkUses()
	w.AfterHeal(func() { l.empty(w) })
}

// tightLimits returns a memory limit for each node that leaves it little room.
func tightLimits(w *whole.World, ids []core.NodeID) (limits []int64) {
	for _, id := range ids {
		limits = append(limits, 2*w.Host(id).Status().Memory.UsedBytes+spareMemory)
	}
	return limits
}

// freeMemory deletes all keys, and waits until all replicas take writes again.
func (l *fillLoad) freeMemory(w *whole.World) {
	l.space.Verify()
	l.space.AwaitDeferred()
	l.dropDeferred(w)
	l.notePeak(l.status(w))
	l.space.DeleteAll()
	l.space.AwaitRoom(memoryValueBytes)
	w.AwaitCatchUp()
}

// serveEqual is serve while all replicas have the same memory limit. None may stall for it.
func (l *fillLoad) serveEqual(w *whole.World) {
	l.serve()
	j := w.Judge("equal", "Replicas with equal memory refuse growth together, and none stalls.")
	for _, id := range w.IDs() {
		g, _ := w.Replica(id, l.large.Name)
		j.Holds("replicas", g.Stalled != core.StalledMemory, "node %d has stalled", id)
	}
}
