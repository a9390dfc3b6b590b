package diagnose

import (
	"cmp"

	"github.com/dustin/go-humanize"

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
	f.saw("its snapshot and log have %s, and the next snapshot needs as much again",
		humanize.IBytes(uint64(g.DiskBytes)))
	d := v.statusOf(full.ID).Disk
	if d != nil && !d.OutOfInodes {
		f.saw("%s of %s are free; the reserve is %s", humanize.IBytes(d.FreeBytes),
			humanize.IBytes(d.SizeBytes), humanize.IBytes(d.ReserveBytes))
	}
	f.explainDisk(full.ID, d)
	v.adviseRelief(&f, full.ID)
	f.advise(makeRoom(full.ID, d)...)
	if fitsNoSnapshot(d) {
		f.saw("with so little, deletions may be refused too, or lack the snapshot that frees their space")
	} else {
		f.adviseToShrink(g)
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
	f := r.finding(Error, causeStalled, "the %s of node %d is full, so its replica has stopped",
		r.Group.Stalled, r.ID)
	f.saw("it has applied the entries up to %d of %d", r.Group.AppliedIndex, v.Commit)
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
	return &f
}

// The least sizes in bytes from which a finding names the events or the kept results of a machine.
const minNamedEvents, minNamedKept = 1 << 20, 256 << 10

// adviseToShrink adds the remedy that frees the largest part of a machine, if the finding has room.
func (f *Finding) adviseToShrink(g *core.GroupStatus) {
	c, step := "some keys are no longer needed", do(actFixScript, "delete them")
	switch {
	case g.EventBytes >= max(minNamedEvents, g.Size):
		f.saw("events that the script has emitted take %s, and its rows and timers %s; "+
			"deleting keys frees no events", humanize.IBytes(uint64(g.EventBytes)),
			humanize.IBytes(uint64(g.Size)))
		c, step = "the older events are no longer needed", run("tidelock machine set %s --max-size "+
			"SIZE", cmp.Or(g.Name, core.DefaultMachine)).saying("limit the size; events keep a quarter")
	case g.KeptBytes >= max(minNamedKept, g.Size):
		f.saw("results kept for idempotency keys and sessions take %s; no deletion frees them",
			humanize.IBytes(uint64(g.KeptBytes)))
		c, step = "the writes can wait", do(actWait, "wait: kept results expire after an hour")
	}
	if f.hasRoom() {
		f.adviseIf(when(ifChosen, nil, "%s", c), step)
	}
}

// fitsNoSnapshot reports whether a disk is known to be too full for any snapshot. d may be nil.
func fitsNoSnapshot(d *core.DiskStatus) bool {
	return d != nil && d.SizeBytes > 0 && d.FreeBytes < min(d.ReserveBytes/8, maxSnapshotFloor)
}
