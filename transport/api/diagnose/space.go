package diagnose

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// A node writes no snapshot with less free space than an eighth of its reserve, or than
// maxSnapshotFloor bytes if that is less.
const maxSnapshotFloor = 8 << 20

// waitsForRoom reports whether a node answers, but cannot start because its disk is full.
func (r *Replica) waitsForRoom() bool {
	return r.Group == nil && r.Node != nil && r.Node.Status != nil && r.Node.Status.Disk != nil &&
		r.Node.Status.Disk.State == core.DiskFull
}

// isLoading reports whether a node answers, but is still loading its data.
func (r *Replica) isLoading() bool {
	return r.Group == nil && r.Node != nil && r.Node.Status != nil && !r.Node.IsGateway() &&
		r.Node.Status.Disk == nil && r.Node.Status.Unreached != "" && !r.Node.waits() &&
		!r.Node.isIn(core.DiscoveryRemoved)
}

// hasNotStarted reports whether a node answers before it has started.
func (r *Replica) hasNotStarted() bool {
	return r.waitsForRoom() || r.isLoading() || r.Node.waits()
}

func loading(v *View) (list []Finding) {
	for _, r := range v.Replicas {
		if r.isLoading() {
			f := r.finding(Error, causeStarting, "node %d is still loading its data", r.ID)
			f.saw("%s", r.Node.Status.Unreached)
			f.advise(askAgain("when it has started"))
			list = append(list, f)
		}
	}
	return list
}

func startsWithoutRoom(v *View) (list []Finding) {
	for _, r := range v.Replicas {
		if r.waitsForRoom() {
			d := r.Node.Status.Disk
			f := r.finding(Error, causeDiskFull, "the disk of node %d %s: it cannot start", r.ID,
				orNoInodes(d, "is full"))
			f.saw("it answers, but has no disk space for the files that a start writes")
			f.explainDisk(r.ID, d)
			f.advise(append(makeRoom(r.ID, d), do(actWait, "it starts automatically"))...)
			list = append(list, f)
		}
	}
	return list
}

var causeNoRoom = declareCause(cause{
	name: "no_room", severity: Error, subject: subjectCapacity,
	page:    "docs/operate/capacity.md#when-a-node-is-full",
	meaning: "A disk has no space for a machine to grow.",
})

// cannotGrow detects a machine whose growth is refused for lack of space or memory.
func cannotGrow(v *View) []Finding {
	if v.Leader == nil || v.Leader.Group.FullNode == 0 {
		return nil
	}
	g := v.Leader.Group
	if g.LacksMemory {
		return []Finding{v.lacksMemory(g)}
	}
	full := &Replica{ID: g.FullNode}
	f := full.finding(Error, causeNoRoom, "the disk of node %d has no free capacity: writes that "+
		"add data are refused; reads go on, and deletions while they can be written", full.ID)
	f.saw("its snapshot and log have %d KiB, and the next snapshot needs as much again",
		g.DiskBytes>>10)
	d := v.statusOf(full.ID).Disk
	if d != nil && !d.OutOfInodes {
		f.saw("%d KiB of %d KiB are free; the reserve is %d KiB", d.FreeBytes>>10, d.SizeBytes>>10,
			d.ReserveBytes>>10)
	}
	canDelete := !fitsNoSnapshot(d)
	f.explainDisk(full.ID, d)
	v.adviseRelief(&f, full.ID)
	f.advise(makeRoom(full.ID, d)...)
	hasEvents, hasOnlyKept := adviseOnEvents(&f, g), adviseOnKept(&f, g)
	if canDelete && !hasOnlyKept && (!hasEvents || g.Size > g.EventBytes/8) {
		f.adviseIf(when(ifChosen, nil, "some keys are no longer needed"),
			do(actFixScript, "delete them; writes resume after the next snapshot"))
	} else if !canDelete {
		f.saw("with so little, deletions may be refused too, or lack the snapshot that frees their space")
	}
	if g.Name != "" {
		v.adviseToMakeRoom(&f, full.ID)
		f.adviseLoss(when(ifChosen, nil, "the machine is no longer needed"),
			Loss{Machines: []string{g.Name}}, dropMachine(g.Name))
	}
	return []Finding{f}
}

var causeStalled = declareCause(cause{
	name: "stalled", severity: Error, subject: subjectCapacity,
	page:  "docs/operate/capacity.md#when-one-node-is-full",
	scope: ofMachine, mergeKey: byText, sparesReplicas: true,
	meaning: "A replica takes no entries, because its node lacks memory or disk space.",
})

// stalled detects a replica that has no room for what its leader sends.
func stalled(v *View, r *Replica) *Finding {
	if r.Group.Stalled == "" {
		return nil
	}
	f := r.finding(Error, causeStalled, "the %s of node %d has no free capacity for its replica, "+
		"which has stalled, and counts as failed", r.Group.Stalled, r.ID)
	f.saw("it passes requests on, and the other replicas go on while they are a majority")
	node := v.statusOf(r.ID)
	v.adviseRelief(&f, r.ID)
	if r.Group.Stalled == core.StalledMemory {
		f.explainMemory(r.ID, node.Memory)
		f.advise(addMemory(r.ID).saying("end other programs beside node %d, or restart it with more "+
			"memory", r.ID))
	} else {
		f.sawFree(node.Disk)
		f.explainDisk(r.ID, node.Disk)
		f.advise(makeRoom(r.ID, node.Disk)...)
	}
	f.advise(do(actWait, "it catches up automatically"))
	f.adviseIf(when(ifChosen, nil, "some keys are no longer needed"), do(actFixScript, "delete them"))
	return &f
}

// A machine keeps events up to a quarter of its size limit, and up to 1 MiB under any limit.
const eventShare, minEventLimit = 4, 4 << 20

// adviseOnEvents reports whether a machine has many events, and then advises a size limit that
// drops at least a third of them, if there is one that leaves its rows room to grow.
func adviseOnEvents(f *Finding, g *core.GroupStatus) bool {
	if g.EventBytes < max(g.Size/8, minEventLimit/eventShare) {
		return false
	}
	f.saw("events that the script has emitted take %d KiB, and its rows and timers %d KiB; deleting "+
		"keys frees no events", g.EventBytes>>10, g.Size>>10)
	limit := max(2*g.Size, minEventLimit)>>20 + 1
	if limit<<20/eventShare > g.EventBytes/3*2 {
		return true
	}
	if g.FeatureLevel < core.LevelMaxSize {
		f.saw("a size limit would drop them, but needs raft-client cluster upgrade")
		return true
	}
	f.adviseIf(when(ifChosen, nil, "the older events are no longer needed"),
		run("raft-client machine set %s --max-size %dMiB", cmp.Or(g.Name, core.DefaultMachine), limit).
			saying("limit the size, of which events keep a quarter"))
	return true
}

// minNamedKept is the size from which a finding may name kept results, in bytes.
const minNamedKept = 256 << 10

// adviseOnKept names the kept results of a machine if they are a good part of it, and reports
// whether its rows are known to be small beside them.
func adviseOnKept(f *Finding, g *core.GroupStatus) bool {
	if g.KeptBytes < max(minNamedKept, (g.Size+g.EventBytes)/3) {
		return false
	}
	f.saw("results kept for idempotency keys and sessions take %d KiB; no deletion frees them",
		g.KeptBytes>>10)
	f.adviseIf(when(ifChosen, nil, "the writes can wait"),
		do(actWait, "wait: kept results expire after an hour"))
	return g.Installed != 0 && g.Size <= g.KeptBytes/8
}

// fitsNoSnapshot reports whether a disk is known to be too full for any snapshot. d may be nil.
func fitsNoSnapshot(d *core.DiskStatus) bool {
	return d != nil && d.SizeBytes > 0 && d.FreeBytes < min(d.ReserveBytes/8, maxSnapshotFloor)
}
