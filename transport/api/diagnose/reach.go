package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// ArchiveReach compares the log from which a recovery would continue a machine with the machine's
// scheduled backups and archived log. Its JSON form is stable.
type ArchiveReach struct {
	Machine string         `json:"machine"`
	History core.HistoryID `json:"-"`
	Node    core.NodeID    `json:"node"`                  // the survivor
	Last    core.Index     `json:"last,omitzero"`         // its last entry; zero: unknown
	Time    int64          `json:"last_time_ns,omitzero"` // of that entry; zero: unknown

	URL          string     `json:"url,omitzero"`              // of the cluster; empty: unknown
	Archived     core.Index `json:"archived,omitzero"`         // the last entry there; zero: unknown
	ArchivedTime int64      `json:"archived_time_ns,omitzero"` // of that entry
	Error        string     `json:"error,omitzero"`            // why Archived is unknown

	Reach string `json:"reach"` // ReachFurther, ReachUnknown or ReachNoFurther
}

// The values of ArchiveReach.Reach.
const (
	ReachFurther   = "further"
	ReachUnknown   = "unknown"
	ReachNoFurther = "no_further"
)

// ReachOf returns the comparison for a replica, before the archive is read.
func ReachOf(
	machine string, history core.HistoryID, id core.NodeID, g *core.GroupStatus,
) ArchiveReach {
	r := ArchiveReach{
		Machine: machine, History: history, Node: id, Last: g.LastIndex, Time: g.LastTime,
		Reach: ReachUnknown,
	}
	if g.LastIndex > 0 && g.AppliedIndex == g.LastIndex {
		r.Time = g.AppliedTime
	}
	return r
}

// Compare records the end of the archive, and sets Reach. Indexes alone cannot show that the
// archive has no more: a deposed leader may have a longer log of entries that were never committed.
func (r *ArchiveReach) Compare(last core.Index, at int64) {
	r.Archived, r.ArchivedTime = last, at
	isLonger, isLater := r.Last != 0 && last > r.Last, r.Time != 0 && at > r.Time
	switch {
	case isLonger || isLater:
		r.Reach = ReachFurther
	case r.Time != 0:
		r.Reach = ReachNoFurther
	}
}

// String describes the comparison in one line.
func (r ArchiveReach) String() string {
	text := quote.Sprintf("%s: the last entry of node %d is from %s; ", r.Machine, r.Node,
		entryTime(r.Time))
	switch {
	case r.Reach == ReachFurther:
		return text + quote.Sprintf("the archive reaches further, to %s", entryTime(r.ArchivedTime))
	case r.Reach == ReachNoFurther:
		return text + quote.Sprintf("the archive reaches no further, to %s", entryTime(r.ArchivedTime))
	case r.Archived != 0:
		return text + quote.Sprintf("the archive may reach further, to %s", entryTime(r.ArchivedTime))
	case r.URL == "":
		return text + "no --backup URL is known, but any backup may reach further"
	}
	return text + quote.Sprintf("the archive may reach further: %s",
		cmp.Or(r.Error, "it was not read"))
}

func entryTime(ns int64) string {
	if ns == 0 {
		return "an unknown time"
	}
	return time.Unix(0, ns).UTC().Format("2006-01-02T15:04:05.000Z")
}

// DescribeReaches returns a line for each of the first comparisons. Those in which the archive
// reaches further come first, and then those in which it may.
func DescribeReaches(all []ArchiveReach) (lines []string) {
	for _, reach := range []string{ReachFurther, ReachUnknown, ReachNoFurther} {
		some := withReach(all, reach)
		for _, r := range some[:min(len(some), maxNamed)] {
			lines = append(lines, r.String())
		}
		if len(some) > maxNamed {
			lines = append(lines, "likewise "+machineNames(machinesIn(some[maxNamed:])))
		}
	}
	return lines
}

func withReach(all []ArchiveReach, reach string) []ArchiveReach {
	return slices.DeleteFunc(slices.Clone(all), func(r ArchiveReach) bool { return r.Reach != reach })
}

func machinesIn(all []ArchiveReach) (names []string) {
	for _, r := range all {
		names = append(names, r.Machine)
	}
	return names
}

// RestoreFirst returns the steps that come before a recovery with these comparisons: the restore
// if the archive reaches further, a test of the archive if it may, and otherwise none. With the
// default machine among them, that is the restore of the cluster. A named machine cannot be dropped
// before the nodes in silent are removed.
func RestoreFirst(all []ArchiveReach, silent []core.NodeID) (steps []Step) {
	further, unknown := withReach(all, ReachFurther), withReach(all, ReachUnknown)
	switch {
	case len(further) == 0 && len(unknown) == 0:
		return nil
	case len(further) == 0:
		test := look("tidelock restore URL --plan")
		if unknown[0].URL != "" {
			test = look("tidelock restore %s --plan", unknown[0].URL)
		}
		return []Step{test.saying("before a recovery, test the backups, on a host that can read them; " +
			"if they have later writes, restore them instead")}
	case isMixed(all):
		return []Step{look("tidelock restore %s --plan", further[0].URL).saying("recover only the "+
			"cluster, whose survivors have writes that the archive lacks, and then restore %s as cluster "+
			"why says; this tests the archive", machineNames(machinesIn(further)))}
	case slices.Contains(machinesIn(all), core.DefaultMachine):
		return []Step{run("tidelock restore %s", further[0].URL).as(actRestore).saying("restore the " +
			"archive in place of a recovery: set all data directories aside, and run this with the " +
			"node's flags, on one waiting host with --discover, else on each with a new --cluster")}
	}
	if len(silent) > 0 {
		remove := run("raft-client cluster remove")
		for _, id := range silent {
			remove.Command = append(remove.Command, quote.Sprintf("%d", id))
		}
		remove.Command = append(remove.Command, "--force")
		steps = append(steps, remove)
	}
	for _, r := range further[:min(len(further), maxAdvised)] {
		steps = append(steps, dropMachine(r.Machine),
			run("raft-client machine restore %s %s", r.Machine, r.URL).as(actRestore))
	}
	steps[0].Text = "restore the archive in place of a recovery"
	return steps
}

// isMixed reports whether the restore of a cluster would give up entries of its survivors, although
// the archive has more only of named machines, which can be restored one by one.
func isMixed(all []ArchiveReach) bool {
	hasDefault := slices.Contains(machinesIn(all), core.DefaultMachine)
	needsCluster := slices.Contains(machinesIn(withReach(all, ReachFurther)), core.DefaultMachine)
	isAhead := func(r ArchiveReach) bool { return r.Time > r.ArchivedTime }
	return hasDefault && !needsCluster && slices.ContainsFunc(withReach(all, ReachNoFurther), isAhead)
}

// Lines returns the text of some steps, as in Finding.Next.
func Lines(steps []Step) []string { return Remedy{Steps: steps}.lines() }

// BackupURL returns the URL of the scheduled backups of the first node that has any, or "".
func BackupURL(nodes []Node) string {
	for _, n := range nodes {
		if n.Status == nil || n.Status.Backup == nil {
			continue
		}
		if at := n.Status.Backup.Destination; strings.HasPrefix(at, "file:") {
			return at // the flag may be a relative path
		}
		return cmp.Or(n.Status.Flags["backup"], n.Status.Backup.Destination)
	}
	return ""
}

// ReadArchiveWith sets the function that completes comparisons by ArchiveReach.Compare. Without
// one, findings say that the archive may reach further.
func (v *View) ReadArchiveWith(read func([]ArchiveReach)) { v.readArchive = read }

// adviseToRestoreFirst compares the archive with the survivors before each remedy that continues
// machines from their logs, and puts the steps of RestoreFirst before the remedy.
func (v *View) adviseToRestoreFirst(f *Finding) {
	var members []Node
	for _, r := range v.answeringMembers() {
		members = append(members, *r.Node)
	}
	url, remedies, isCompared := BackupURL(members), f.Remedies, map[string]bool{}
	f.Remedies, f.Next = []Remedy{}, []string{}
	for _, r := range remedies {
		all := slices.DeleteFunc(v.reachesOf(r), func(c ArchiveReach) bool {
			isMoot := url == "" && c.Time == 0
			return isCompared[c.Machine] || isMoot
		})
		for i := range all {
			all[i].URL, isCompared[all[i].Machine] = url, true
		}
		if url != "" && v.readArchive != nil {
			v.readArchive(all)
		}
		f.Evidence = append(f.Evidence, DescribeReaches(all)...)
		if url != "" {
			v.adviseOnArchive(f, r, all)
		}
		f.Advise(r)
	}
}

// adviseOnArchive adds the remedy that comes before a recovery, if there is one.
func (v *View) adviseOnArchive(f *Finding, recovery Remedy, all []ArchiveReach) {
	loses, silent := Loss{Nodes: ids(v.Replicas)}, []core.NodeID(nil)
	for _, r := range withReach(all, ReachFurther) {
		if m := v.machine(r.Machine); m != nil && v.isLed() {
			loses.Machines = append(loses.Machines, r.Machine)
			silent = union(silent, v.holdingUpDrop(m.group)...)
		}
	}
	switch steps := RestoreFirst(all, silent); {
	case steps == nil:
	case steps[0].Act == actLook:
		f.advise(steps...)
	case len(v.refusers()) > 0 || v.isBlind(): // see withholdLosses
	default:
		f.adviseLoss(recovery.If, loses, steps...)
	}
}

// holdingUpDrop returns the members for which the drop of a group would wait in vain.
func (v *View) holdingUpDrop(g *directory.Group) []core.NodeID {
	silent := slices.DeleteFunc(union(g.Replicas, g.From...), func(id core.NodeID) bool {
		return !v.isMember(id) || v.Runs(id)
	})
	if !holdUpDrop(g, silent) {
		return nil
	}
	return silent
}

// reachesOf returns the comparisons for the machines that a remedy continues from the newest log of
// their survivors. A choice between two sides of a fork is not such a remedy.
func (v *View) reachesOf(r Remedy) (all []ArchiveReach) {
	continues := slices.ContainsFunc(r.Steps, func(s Step) bool {
		return s.Act == actPlan || s.Act == actRetire
	})
	losesWrites := continues && r.Loses != nil && r.Loses.Machines != nil
	isOfCopies := r.If != nil && r.If.Name == ifAllCopied
	if !isOfCopies && !losesWrites {
		return nil
	}
	isOfCluster := isOfCopies || slices.Contains(r.Loses.Machines, core.DefaultMachine)
	if isOfCluster {
		var logs []ArchiveReach
		for _, s := range v.answeringMembers() {
			history := cmp.Or(s.Node.history(), core.HistoryID(v.home))
			logs = append(logs, ReachOf(core.DefaultMachine, history, s.ID, s.Group))
		}
		all = appendNewest(all, logs)
	}
	for _, m := range v.machines {
		if isOfCluster || slices.Contains(r.Loses.Machines, m.group.Name) {
			all = appendNewest(all, v.logsOf(m))
		}
	}
	return all
}

// logsOf returns the comparison for each replica of a machine, also if it has yet to open, or is on
// a former member.
func (v *View) logsOf(m *machine) (logs []ArchiveReach) {
	add := func(id core.NodeID, g *core.GroupStatus) {
		logs = append(logs, ReachOf(m.group.Name, m.group.History.ID, id, g))
	}
	for _, h := range v.census.Nodes {
		if r := v.surveyed[replicaID{m.group.ID, h.Node}]; r != nil && isHolder(m.group, h.Node) {
			add(h.Node, &r.GroupStatus)
		}
	}
	for _, c := range newAdviser(v, nil).copiesOutside(m) {
		add(c.node, &c.GroupStatus)
	}
	return logs
}

// appendNewest appends the comparison with the newest of some logs, unless nothing is known of any.
func appendNewest(all, logs []ArchiveReach) []ArchiveReach {
	logs = slices.DeleteFunc(logs, func(l ArchiveReach) bool { return l.Last == 0 && l.Time == 0 })
	if len(logs) == 0 {
		return all
	}
	return append(all, slices.MaxFunc(logs, func(a, b ArchiveReach) int {
		if a.Time == 0 || b.Time == 0 {
			return cmp.Compare(a.Last, b.Last)
		}
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Last, b.Last))
	}))
}
