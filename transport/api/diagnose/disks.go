package diagnose

import (
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
)

var (
	causeDiskFull = declareCause(cause{
		name: "disk_full", severity: Error, subject: subjectCapacity,
		page:    "docs/operate/capacity.md#when-a-node-is-full",
		meaning: "A node's disk is full.",
	})
	causeDiskHung = declareCause(cause{
		name: "disk_hung", severity: Error, subject: subjectCapacity,
		page:    "docs/operate/troubleshoot.md#slow-writes",
		meaning: "A write to a node's disk has not returned.",
	})
	causeDiskSlow = declareCause(cause{
		name: "disk_slow", severity: Error, subject: subjectCapacity,
		page:           "docs/operate/troubleshoot.md#slow-writes",
		sparesReplicas: true,
		meaning:        "The mean write to a node's disk takes 100 ms or more.",
	})
)

func badDisks(v *View, r *Replica) *Finding {
	d := r.Node.Status.Disk
	if d == nil {
		return nil
	}
	var f Finding
	switch {
	case d.State == core.DiskFull:
		return fullDisk(r, d)
	case d.State == core.DiskHung:
		f = r.finding(Error, causeDiskHung, "the disk of node %d hangs: a write has not returned, and "+
			"it does not lead", r.ID)
		f.advise(look("dmesg").at(r.ID), look("iostat -x 1 5").at(r.ID), repairDisk(r.ID))
	case d.MeanMS >= slowWrite && !hasOnlyFirstWrites(r.Node.Status):
		f = r.finding(Error, causeDiskSlow, "the disk of node %d is slow", r.ID)
		if r == v.Leader {
			f.advise(look("tidelock cluster transfer --plan"), run("tidelock cluster transfer"))
		}
		f.advise(look("iostat -x 1 5").at(r.ID), repairDisk(r.ID))
	default:
		return nil
	}
	f.sawWrites(d)
	return &f
}

// fullDisk returns the finding about a running node whose disk is full.
func fullDisk(r *Replica, d *core.DiskStatus) *Finding {
	f := r.finding(Error, causeDiskFull, "the disk of node %d %s: it cannot store entries and "+
		"does not lead", r.ID, orNoInodes(d, "is full"))
	f.sawWrites(d)
	f.explainDisk(r.ID, d)
	f.advise(append(makeRoom(r.ID, d), do(actWait, "it resumes automatically"))...)
	return &f
}

// sawWrites adds the duration of the writes to a disk, and its free space.
func (f *Finding) sawWrites(d *core.DiskStatus) {
	f.saw("recent writes take %d ms each; one has been running for %d ms", d.MeanMS, d.PendingMS)
	f.sawFree(d)
}

// firstWritesMS is the time for which the first writes of a node count in DiskStatus.MeanMS.
const firstWritesMS = 10_000

// hasOnlyFirstWrites reports whether the mean of a node is that of a few writes after its start.
// They store all that it has missed, so they say little about its disk.
func hasOnlyFirstWrites(s *core.NodeStatus) bool {
	return s.Work != nil && s.Work.Writes < core.DiskWrites &&
		s.UptimeMS > 0 && s.UptimeMS < firstWritesMS
}

// repairDisk returns the act of making the disk of a node fast again.
func repairDisk(id core.NodeID) Step {
	return do(actFixHost, "repair the disk of node %d, or relieve it of other load", id).at(id)
}

var causeDiskLow = declareCause(cause{
	name: "disk_low", severity: Warning, subject: subjectCapacity,
	page:    "docs/operate/capacity.md#disk",
	meaning: "A disk has little free space, or few free inodes.",
})

// lacksSpace reports whether the disk of a node that answers is full, or almost full.
func (r *Replica) lacksSpace() bool {
	d := r.Node.Status.Disk
	if d == nil {
		return false
	}
	isLow := d.SizeBytes > 0 && (isLowOnBytes(d) || isLowOnInodes(d))
	return isLow || d.State == core.DiskFull
}

func diskLow(v *View, r *Replica) *Finding {
	d := r.Node.Status.Disk
	if !r.lacksSpace() || d.State == core.DiskFull {
		return nil
	}
	state := "is almost full"
	if !isLowOnBytes(d) {
		state = "is almost out of inodes"
	}
	f := r.finding(Warning, causeDiskLow, "the disk of node %d %s", r.ID, orNoInodes(d, state))
	f.sawFree(d)
	if d.NeededBytes >= 1<<20 && isLowOnBytes(d) && !d.OutOfInodes {
		f.saw("its largest machine needs %s of them to grow", humanize.IBytes(d.NeededBytes))
	}
	f.explainDisk(r.ID, d)
	f.advise(makeRoom(r.ID, d)...)
	return &f
}

var causeNoSnapshots = declareCause(cause{
	name: "no_snapshots", severity: Warning, subject: subjectCapacity,
	page:  "docs/operate/capacity.md#disk",
	scope: ofMachine, mergeKey: byNodes,
	meaning: "A node fails to take snapshots.",
})

// noSnapshots detects nodes that cannot write snapshots. Nothing else fails until their disks are
// full.
func noSnapshots(v *View, r *Replica) *Finding {
	s := r.Group.SnapshotFailure
	if s == nil {
		return nil
	}
	f := r.finding(Warning, causeNoSnapshots, "node %d cannot take snapshots: its log grows until "+
		"the disk is full", r.ID)
	f.saw("%d attempts have failed since %s; the latest: %s", s.Attempts,
		time.Unix(0, s.Since).UTC().Format(time.RFC3339), s.Error)
	d := r.Node.Status.Disk
	f.sawFree(d)
	if r.lacksSpace() {
		f.explainDisk(r.ID, d)
		f.advise(makeRoom(r.ID, d)...)
	} else {
		f.advise(do(actFixHost, "remove the cause of that error on the host of node %d", r.ID).at(r.ID))
	}
	f.adviseIf(persists(), do(actStop, "stop node %d, so that it tries again",
		r.ID).at(r.ID).stopping(), start(r.ID))
	return &f
}
