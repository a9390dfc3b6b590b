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

	Location
	Archived     core.Index `json:"archived,omitzero"`         // the last entry there; zero: unknown
	ArchivedTime int64      `json:"archived_time_ns,omitzero"` // of that entry
	Error        string     `json:"error,omitzero"`            // why Archived is unknown

	Reach string `json:"reach"` // ReachFurther, ReachUnknown or ReachNoFurther
}

// Location is where the scheduled backups of a cluster go.
type Location struct {
	URL     string `json:"url,omitzero"`         // empty: unknown
	HasLost bool   `json:"backup_lost,omitzero"` // a node misses a backup, so the volume may be away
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
	case r.Time != 0 && !r.HasLost:
		r.Reach = ReachNoFurther
	}
}

// String describes the comparison in one line.
func (r ArchiveReach) String() string {
	text := quote.Sprintf("%s: the last entry of node %d is from %s; ", r.Machine, r.Node,
		entryTime(r.Time))
	if r.URL == "" {
		return text + "no --backup URL is known, but any backup may reach further"
	}
	text, end := text+quote.Sprintf("at %s, the archive ", r.URL), entryTime(r.ArchivedTime)
	switch {
	case r.Reach == ReachFurther:
		return text + "reaches further, to " + end
	case r.Reach == ReachNoFurther:
		return text + "reaches no further, to " + end
	case r.Archived == 0:
		return text + quote.Sprintf("may reach further: %s", cmp.Or(r.Error, "it was not read"))
	case r.HasLost:
		return text + "may reach further than " + end + ": a backup is lost, as if a volume were away"
	}
	return text + "may reach further, to " + end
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

// RestoreFirst returns the lines that a plan prints before a recovery with these comparisons.
func RestoreFirst(all []ArchiveReach) []string {
	return Remedy{If: when(ifChosen, nil, "no newer copy of the data is left"),
		Steps: stepsBefore(all)}.lines()
}

// stepsBefore returns the steps that come before a recovery, or nil if the archive reaches no
// further. The cluster is restored only for the sake of the default machine.
func stepsBefore(all []ArchiveReach) []Step {
	lagging := machinesIn(withReach(all, ReachFurther))
	switch {
	case len(withReach(all, ReachNoFurther)) == len(all):
		return nil
	case lagging == nil:
		return []Step{testArchive(all[0].URL).saying("before a recovery, test the backups, on a host " +
			"that has their volume; if they have later writes, restore them instead")}
	case !slices.Contains(lagging, core.DefaultMachine):
		return []Step{testArchive(all[0].URL), look("raft-client cluster why").saying("restore %s in "+
			"place of a recovery; once the cluster has a leader, if need be by its own recovery, this "+
			"prints the steps", machineNames(lagging))}
	}
	steps := []Step{testArchive(all[0].URL), do(actStop, "stop all nodes")}
	if ahead := machinesIn(slices.DeleteFunc(slices.Clone(all), func(r ArchiveReach) bool {
		isLevel := r.Reach == ReachNoFurther && r.Time <= r.ArchivedTime && r.Last <= r.Archived
		return isLevel || r.Reach == ReachFurther
	})); ahead != nil {
		steps = append(steps, run("tidelock log replay DIR --on-machine NAME --to-end --save FILE").
			as(actCopyData).saying("save from its survivor each machine that may be ahead of the archive "+
			"(%s), and restore it from that file in the end", listed(ahead)))
	}
	return append(steps, run("tidelock restore %s", all[0].URL).as(actRestore).saying("restore the "+
		"archive in place of a recovery: set all data directories aside, and run this with the "+
		"node's flags, on one waiting host with --discover, else on each with a new --cluster"))
}

// testArchive returns the step that every restore in place of a recovery begins with.
func testArchive(url string) Step {
	s := look("tidelock restore URL --plan")
	if url != "" {
		s = look("tidelock restore %s --plan", url)
	}
	return s.saying("test the archive (if this fails, drop nothing, and recover)")
}

// LocationOf returns the location of the first node that has scheduled backups. census may be nil.
func LocationOf(nodes []Node, census *directory.Census) (l Location) {
	for _, n := range nodes {
		if n.Status == nil || n.Status.Backup == nil {
			continue
		}
		b, flag := n.Status.Backup, n.Status.Flags["backup"]
		if strings.HasPrefix(b.Destination, "file:") {
			flag = "" // it may be a relative path
		}
		l = Location{cmp.Or(l.URL, flag, b.Destination), l.HasLost || b.Lost != ""}
	}
	for _, h := range cmp.Or(census, new(directory.Census)).Nodes {
		for _, r := range h.Replicas {
			hasLost := r.Backup != nil && r.Backup.Lost != ""
			l.HasLost = l.HasLost || hasLost
		}
	}
	return l
}

// ReadArchiveWith sets the function that completes comparisons by ArchiveReach.Compare. Without
// one, findings say that the archive may reach further.
func (v *View) ReadArchiveWith(read func([]ArchiveReach)) { v.readArchive = read }

// adviseToRestoreFirst compares the archive with the survivors before each remedy that continues
// machines from their logs, and puts the restore before the remedy.
func (v *View) adviseToRestoreFirst(f *Finding) {
	var members []Node
	for _, r := range v.answeringMembers() {
		members = append(members, *r.Node)
	}
	at, remedies, isCompared := LocationOf(members, v.census), f.Remedies, map[string]bool{}
	f.Remedies, f.Next = []Remedy{}, []string{}
	for _, r := range remedies {
		all := slices.DeleteFunc(v.reachesOf(r), func(c ArchiveReach) bool {
			isMoot := at.URL == "" && c.Time == 0
			return isCompared[c.Machine] || isMoot
		})
		for i := range all {
			all[i].Location, isCompared[all[i].Machine] = at, true
		}
		if at.URL != "" && v.readArchive != nil {
			v.readArchive(all)
		}
		f.Evidence = append(f.Evidence, DescribeReaches(all)...)
		if at.URL != "" {
			newAdviser(v, f).adviseOnArchive(r.If, all)
		}
		f.Advise(r)
	}
}

// adviseOnArchive adds the remedies that come before a recovery with some condition.
func (a adviser) adviseOnArchive(c *Condition, all []ArchiveReach) {
	v, steps, lagging := a.view, stepsBefore(all), withReach(all, ReachFurther)
	withholdsLosses := len(v.refusers()) > 0 || v.isBlind() // see withholdLosses
	switch {
	case steps == nil:
	case len(lagging) > 0 && withholdsLosses:
	case steps[len(steps)-1].Act == actRestore:
		a.finding.adviseLoss(c, Loss{Nodes: ids(v.Replicas)}, steps...)
	case len(lagging) == 0 || all[0].Machine == core.DefaultMachine || !v.isLed():
		a.finding.advise(steps...)
	default:
		for _, r := range lagging {
			a.adviseToRestoreMachine(c, v.machine(r.Machine), r.URL)
		}
	}
}

// adviseToRestoreMachine adds the remedy that replaces a machine by its archive.
func (a adviser) adviseToRestoreMachine(c *Condition, m *machine, url string) {
	name, holders := m.group.Name, union(m.group.Replicas, m.group.From...)
	steps := append([]Step{testArchive(url)}, a.makeRoom()...)
	silent := slices.DeleteFunc(slices.Clone(holders), func(id core.NodeID) bool {
		return !a.view.isMember(id) || a.view.Runs(id)
	})
	if len(silent) > 0 && holdUpDrop(m.group, silent) {
		steps = append(steps, run("raft-client cluster remove "+
			strings.ReplaceAll(commaList(silent), ",", " ")+" --force"))
	}
	restore := run("raft-client machine restore %s %s", name, url).as(actRestore).
		saying("restore the archive in place of a recovery")
	a.finding.adviseLoss(c, Loss{[]string{name}, holders},
		append(steps, dropMachine(name), a.restoreMachine(m, restore))...)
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
