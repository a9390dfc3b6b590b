package space

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// maxExpansion times its snapshot and log is the most memory that a machine in Go is taken to hold,
// unless it tells.
const maxExpansion = 8

// measureDisk tends the retained log and the ballast, and returns the disk with all that counts as
// free.
func (k *Keeper) measureDisk() capacity.Disk {
	largest := int64(0)
	if p := k.plan.Load(); p != nil {
		largest = p.LargestBytes
	}
	k.config.Disk.limitRetained(largest)
	k.config.Snapshots.left.Store(capacity.MaxDiskBytes)
	d := k.config.Disk.measure()
	k.log.ballast(k.config.Disk.tend(d))
	d.Passing = k.config.Snapshots.passing()
	d.Free += d.Passing
	d.AddFreePages(k.config.Reusable())
	return d
}

// measure returns the input of a round.
func (k *Keeper) measure(d capacity.Disk) *capacity.Input {
	uses, held := k.node.DiskUses(), int64(0)
	in := &capacity.Input{Disk: d, Replicas: make([]capacity.Replica, len(uses))}
	for i, u := range uses {
		in.Replicas[i] = k.measureReplica(u)
		held += in.Replicas[i].Held
	}
	in.Memory = k.config.Memory.Gauge.read(held)
	in.Peers = k.node.StatusOf(core.DefaultGroup).Peers
	return in
}

func (k *Keeper) measureReplica(u engine.DiskUse) capacity.Replica {
	m := k.config.Machine(u.Group)
	r := capacity.Replica{
		DiskUse: u, Attempted: k.config.Snapshots.leastSize(u.Group), IsGrowing: m.Growing != nil,
		IsMeasured: m.Measured != nil, IsInGo: m.Measured == nil && m.Machine != nil,
	}
	_, r.KnowsLeader = k.config.Address(u.Leader)
	readSizes(m, &r)
	r.MostHeld = maxExpansion * (u.SnapshotBytes + u.LogBytes)
	if r.IsInGo && m.Holder != nil {
		r.MostHeld = m.Holder.HeldBytes()
	}
	if m.Peaker != nil {
		r.Peak = m.Peaker.TakePeak()
	}
	if r.IsGrowing && m.Refuser != nil {
		r.Refused = m.Refuser.TakeRefusedGrowth()
	}
	return r
}

// readSizes sets what a machine knows of its size and its memory.
func readSizes(m *session.Contract, r *capacity.Replica) {
	if m.Measured != nil {
		r.Held, r.Idle, r.Past, r.PerEntry = m.Measured.MemoryUse()
	}
	if m.Counted != nil {
		r.Size, _ = m.Counted.Size()
		r.Events = m.Counted.EventBytes()
	}
}

// StateMemory returns the memory that the state of a machine takes now, in bytes, without kept
// results. It is zero unless the machine is Measured.
func StateMemory(m *session.Contract) int64 {
	var r capacity.Replica
	readSizes(m, &r)
	return r.StateMemory()
}
