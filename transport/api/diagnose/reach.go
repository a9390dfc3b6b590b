package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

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
	// File is the URL of a backup of the survivor's history, if the archive reaches further, and URL
	// alone would not lead to that history, as after a fork.
	File string `json:"file,omitzero"`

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
	text := quote.Sprintf("machine %s: the last entry of node %d is from %s; ", r.Machine, r.Node,
		entryTime(r.Time))
	if r.URL == "" {
		return text + "no --backup URL is known, but any backup may reach further"
	}
	text, end := text+quote.Sprintf("at %s, the archive ", r.URL), entryTime(r.ArchivedTime)
	switch {
	case r.Reach == ReachFurther:
		return text + "reaches further, to " + end
	case r.Reach == ReachNoFurther:
		return text + "has no later writes"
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
		Steps: stepsBefore(all)}.Lines()
}

// stepsBefore returns the steps that come before a recovery, or nil if the archive reaches no
// further. The cluster is restored only for the sake of the default machine.
func stepsBefore(all []ArchiveReach) []Step {
	further := withReach(all, ReachFurther)
	lagging := machinesIn(further)
	switch {
	case len(withReach(all, ReachNoFurther)) == len(all):
		return nil
	case lagging == nil:
		return []Step{all[0].test().saying("before a recovery, test the backups, on a host " +
			"that has their volume; if they have later writes, restore them instead")}
	case !slices.Contains(lagging, core.DefaultMachine):
		return []Step{further[0].test(), look("tidelock cluster why").saying("restore %s in "+
			"place of a recovery; once the cluster has a leader, if need be by its own recovery, this "+
			"prints the steps", machineNames(lagging))}
	}
	steps := []Step{all[0].test(), do(actStop, "stop all nodes")}
	if ahead := machinesIn(slices.DeleteFunc(slices.Clone(all), func(r ArchiveReach) bool {
		isLevel := r.Reach == ReachNoFurther && r.Time <= r.ArchivedTime && r.Last <= r.Archived
		return isLevel || r.Reach == ReachFurther
	})); ahead != nil {
		steps = append(steps, run("tidelock log replay DIR --on-machine NAME --to-end --save FILE").
			as(actCopyData).saying("save from its survivor each machine that may be ahead of the archive "+
			"(%s), and restore it from that file in the end", english.WordSeries(quote.Each(ahead), "and")))
	}
	restore := all[0].withSource(run("tidelock restore")).as(actRestore).
		saying("restore the archive in place of a recovery, with the node's flags: with --discover on " +
			"one host, else on each before its node starts, with a new --cluster")
	return append(steps, do(actSetAside, emptyNodes), restore)
}

// test returns the step that every restore in place of a recovery begins with.
func (r ArchiveReach) test() Step {
	s := r.withSource(look("tidelock restore"))
	s.Command = append(s.Command, "--plan")
	return s.saying("test the archive (if this fails, drop nothing, and recover)")
}

// withSource adds the arguments that lead to the end of the archive to the command of a step.
func (r ArchiveReach) withSource(s Step) Step {
	switch {
	case r.File != "":
		s.Command = append(s.Command, r.File, "--at", "latest")
	case r.URL != "":
		s.Command = append(s.Command, r.URL)
	default:
		s.Command, s.Fill = append(s.Command, "URL"), append(s.Fill, "URL")
	}
	return s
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

// adviseToRestoreFirst compares the archive with the survivors if a remedy of a finding
// continues machines from their logs. If the archive has more, its restore comes before that
// remedy, or takes its place. If the archive may have more, the remedy begins with a test.
func (v *View) adviseToRestoreFirst(f *Finding) {
	at := slices.IndexFunc(f.Remedies, isRecovery)
	if at < 0 {
		return
	}
	recovery, all := f.Remedies[at], v.compareArchive(f.Remedies[at].Loses.Machines)
	further := withReach(all, ReachFurther)
	shown := slices.Concat(further, withReach(all, ReachUnknown))
	if len(shown) == 0 {
		shown = all[:min(len(all), 1)]
	}
	f.Evidence = append(f.Evidence, DescribeReaches(shown)...)
	steps := stepsBefore(all)
	if steps == nil || all[0].URL == "" {
		return
	}
	restore := Remedy{If: recovery.If, Loses: &Loss{Nodes: ids(v.Replicas)}, Steps: steps}
	switch {
	case steps[len(steps)-1].Act == actRestore:
	case len(further) > 0 && all[0].Machine != core.DefaultMachine:
		m, r := v.machine(further[0].Machine), further[0]
		command := r.withSource(run("tidelock machine restore %s", m.group.Name)).as(actRestore).
			saying("restore the archive in place of a recovery")
		restore.Loses = &Loss{[]string{m.group.Name}, union(m.group.Replicas, m.group.From...)}
		restore.Steps = append([]Step{r.test()}, newAdviser(v, f).replace(m, command)...)
	default:
		f.Remedies[at].Steps = append(steps, recovery.Steps...)
		return
	}
	f.Remedies = slices.Insert(f.Remedies, at, restore)
	f.Remedies = f.Remedies[:min(len(f.Remedies), MaxRemedies)]
}

// isRecovery reports whether a remedy continues machines from the newest log of their survivors.
// A choice between two sides of a fork is no such remedy.
func isRecovery(r Remedy) bool {
	isPlan := r.Steps[len(r.Steps)-1].Act == actPlan
	return isPlan && r.Loses != nil && r.Loses.Machines != nil
}

// compareArchive returns the comparisons for some machines. The default one stands for all.
func (v *View) compareArchive(machines []string) (all []ArchiveReach) {
	var members []Node
	var logs []ArchiveReach
	for _, s := range v.answeringMembers() {
		history := cmp.Or(s.Node.history(), core.HistoryID(v.home))
		members = append(members, *s.Node)
		logs = append(logs, ReachOf(core.DefaultMachine, history, s.ID, s.Group))
	}
	isOfCluster := slices.Contains(machines, core.DefaultMachine)
	if isOfCluster {
		all = appendNewest(all, logs)
	}
	for _, m := range v.machines {
		if isOfCluster || slices.Contains(machines, m.group.Name) {
			all = appendNewest(all, v.logsOf(m))
		}
	}
	at := LocationOf(members, v.census)
	all = slices.DeleteFunc(all, func(r ArchiveReach) bool { return at.URL == "" && r.Time == 0 })
	for i := range all {
		all[i].Location = at
	}
	if at.URL != "" && v.readArchive != nil {
		v.readArchive(all)
	}
	return all
}

// archiveOf returns the comparison for a machine that has no replica left, so that any entry in the
// archive reaches further.
func (v *View) archiveOf(g *directory.Group) ArchiveReach {
	all := []ArchiveReach{{
		Machine: g.Name, History: g.History.ID, Time: 1, Location: LocationOf(v.Nodes, v.census),
	}}
	if all[0].URL != "" && v.readArchive != nil {
		v.readArchive(all)
	}
	return all[0]
}

// logsOf returns the comparison for each replica of a machine, also if it has yet to open.
func (v *View) logsOf(m *machine) (logs []ArchiveReach) {
	for _, h := range v.census.Nodes {
		if r := v.surveyed[replicaID{m.group.ID, h.Node}]; r != nil && isHolder(m.group, h.Node) {
			logs = append(logs, ReachOf(m.group.Name, m.group.History.ID, h.Node, &r.GroupStatus))
		}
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
