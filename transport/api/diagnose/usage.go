package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// A file system is low on inodes with fewer than fewInodes, and less than a tenth of all.
const fewInodes, inodeShare = 1000, 10

func isLowOnInodes(d *core.DiskStatus) bool {
	return d.OutOfInodes || d.FreeInodes < min(fewInodes, d.Inodes/inodeShare)
}

// isLowOnBytes reports whether a disk has little space, or will soon have none for growth.
func isLowOnBytes(d *core.DiskStatus) bool {
	return d.FreeBytes < max(min(littleSpace, d.SizeBytes/4), d.ReserveBytes, d.NeededBytes/2*3)
}

// orNoInodes returns what is said of a disk without room: the usual words, unless it lacks inodes.
func orNoInodes(d *core.DiskStatus, usual string) string {
	if d != nil && d.OutOfInodes {
		return "is out of inodes"
	}
	return usual
}

// sawFree adds the free space of a disk, if it is known and matters.
func (f *Finding) sawFree(d *core.DiskStatus) {
	if d != nil && d.SizeBytes > 0 && !d.OutOfInodes {
		f.saw("%s of %s are free", humanize.IBytes(d.FreeBytes), humanize.IBytes(d.SizeBytes))
	}
}

// explainDisk adds what takes the space or the inodes of a node, and the remedy of removing what is
// set aside. It precedes all other remedies for lack of room. d may be nil.
func (f *Finding) explainDisk(id core.NodeID, d *core.DiskStatus) {
	f.lacks = shortfall{id, core.StalledDisk}
	if d == nil {
		return
	}
	if d.OutOfInodes {
		f.saw("%d of %d inodes are free: no file can be created, so the disk counts as full",
			d.FreeInodes, d.Inodes)
	} else if isLowOnInodes(d) {
		f.saw("%d of %d inodes are free", d.FreeInodes, d.Inodes)
	}
	u := d.Usage
	if u == nil {
		return
	}
	if isLowOnInodes(d) {
		inDigits := func(n uint64) string { return fmt.Sprint(n) }
		f.saw("the inodes are taken by %s", takers(u, d.Inodes-min(d.FreeInodes, d.Inodes),
			func(t core.FileTotal) uint64 { return t.Files }, inDigits))
	}
	if !d.OutOfInodes && (!isLowOnInodes(d) || isLowOnBytes(d)) {
		f.saw("the space is taken by %s", takers(u, d.SizeBytes-min(d.FreeBytes, d.SizeBytes),
			func(t core.FileTotal) uint64 { return t.Bytes }, humanize.IBytes))
		for _, m := range u.Machines {
			if m.SnapshotBytes+m.LogBytes >= d.SizeBytes/machineShare {
				f.saw("machine %s has a snapshot of %s there, and %s in the log after it", m.Name,
					humanize.IBytes(m.SnapshotBytes), humanize.IBytes(m.LogBytes))
			}
		}
	}
	f.adviseOnAside(id, u)
	if !d.OutOfInodes && u.ReusableBytes >= max(minReusable, u.Log.Bytes/4) {
		f.saw("%s of the log are free pages, which a restart of the node returns if the disk has "+
			"space for a copy of the others", humanize.IBytes(u.ReusableBytes))
	}
}

// machineShare: a finding names the machines that take at least this fraction of a disk.
const machineShare = 100

// minReusable is the least free space in a store that a start returns, in bytes.
const minReusable = 1 << 20

// takers lists what takes the used bytes or inodes of a disk, the largest first.
func takers(
	u *core.DiskUsage, used uint64, of func(core.FileTotal) uint64, format func(uint64) string,
) string {
	type taker struct {
		name string
		n    uint64
	}
	list := []taker{
		{"files that were set aside", of(u.SetAside)}, {"snapshots", of(u.Snapshots)},
		{"the log", of(u.Log)}, {"uploads of backups", of(u.Uploads)},
		{"the node's reserve and records", of(u.Rest)},
	}
	for _, t := range list {
		used -= min(t.n, used)
	}
	list = append(list, taker{"other programs", used})
	slices.SortStableFunc(list, func(a, b taker) int { return cmp.Compare(b.n, a.n) })
	var parts []string
	for i, t := range list {
		if t.n > 0 || i == 0 {
			parts = append(parts, fmt.Sprintf("%s (%s)", t.name, format(t.n)))
		}
	}
	return strings.Join(parts, ", ")
}

// adviseOnAside adds the remedy of removing what is set aside on a node, if anything is.
func (f *Finding) adviseOnAside(id core.NodeID, u *core.DiskUsage) {
	if len(u.SetAsideNames) == 0 {
		return
	}
	s := Step{Act: actDeleteAside, Nodes: []core.NodeID{id}, Command: []string{"rm", "-r", "--"}}
	if u.Dir == "" {
		s.Fill = []string{"DIR"}
	}
	for _, name := range u.SetAsideNames {
		s.Command = append(s.Command, cmp.Or(u.Dir, "DIR")+"/"+name)
	}
	f.adviseLoss(when(ifChosen, s.Nodes, "you no longer need the files that rejoin, recover or "+
		"a change of the store has set aside"), Loss{Nodes: s.Nodes}, withListing(s)...)
}

// withListing returns a step of actDeleteAside, after one that shows its files.
func withListing(remove Step) []Step {
	list := remove.as(actLook)
	list.Command = slices.Concat([]string{"du", "-sh"}, remove.Command[2:])
	return []Step{list, remove}
}

// makeRoom returns the steps that free the space or the inodes of a disk. d may be nil.
func makeRoom(id core.NodeID, d *core.DiskStatus) []Step {
	if d != nil && (d.OutOfInodes || isLowOnInodes(d) && !isLowOnBytes(d)) {
		return []Step{look("df -i").at(id), freeSpace(id).saying("remove files from the disk of node "+
			"%d, however small", id)}
	}
	return []Step{look("df -h").at(id), freeSpace(id)}
}

// Note is a task for the operator that is no problem yet. Its JSON form is stable.
type Note struct {
	Node     core.NodeID `json:"node"`
	Text     string      `json:"text"`
	Next     []string    `json:"next"` // the text of Remedies
	Remedies []Remedy    `json:"remedies"`
}

// notes returns a note for each node that keeps files which were set aside, unless a finding is
// about that node. While the cluster has an Error, its cure may need these files.
func (v *View) notes(findings []Finding) (list []Note) {
	if !Healthy(findings) || len(v.refusers()) > 0 || v.isBlind() {
		return nil
	}
	for _, r := range v.answeringMembers() {
		d := r.Node.Status.Disk
		if d == nil || d.Usage == nil || len(d.Usage.SetAsideNames) == 0 ||
			slices.ContainsFunc(findings, func(f Finding) bool { return slices.Contains(f.Nodes, r.ID) }) {
			continue
		}
		var f Finding
		f.adviseOnAside(r.ID, d.Usage)
		list = append(list, Note{r.ID, quote.Sprintf("node %d keeps %s in files that were set aside",
			r.ID, humanize.IBytes(d.Usage.SetAside.Bytes)), f.Next, f.Remedies})
	}
	return append(list, v.formerNotes()...)
}
