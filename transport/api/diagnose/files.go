package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// oldCheck is how long a check of a node's files may be overdue before a report says so.
const oldCheck = time.Hour

// safeReplicas is the least number of replicas that have a majority without one of them.
const safeReplicas = 3

var (
	causeFilesDamaged = declareCause(cause{
		name: "files_damaged", severity: Error, subject: subjectDamage,
		page:           "docs/operate/recover.md#damaged-files",
		sparesReplicas: true,
		meaning: "A running node has found damage in its files, and has not repaired it yet. Keep it " +
			"running.",
	})
	causeFilesRepaired = declareCause(cause{
		name: "files_repaired", severity: Warning, subject: subjectDamage,
		page:    "docs/operate/recover.md#damaged-files",
		meaning: "A node has repaired a damaged file in the last 10 minutes. Check its disk.",
	})
	causeWriteDropped = declareCause(cause{
		name: "write_dropped", severity: Warning, subject: subjectDamage,
		page: "docs/operate/recover.md#damaged-files",
		meaning: "A node has dropped a damaged last write after a crash, which may have been " +
			"acknowledged.",
	})
)

// damagedFiles detects damage that a running node has found, and not repaired.
func damagedFiles(v *View, r *Replica) *Finding {
	files := r.Node.Status.Files
	if files == nil || len(files.Damaged) == 0 {
		return nil
	}
	f := r.finding(Error, causeFilesDamaged, "node %d has damaged files: it runs, but may not start "+
		"again", r.ID)
	for _, d := range files.Damaged {
		f.saw("found %v ago: %s", age(d.AgoMS), d.Error)
		if d.Obstacle != "" {
			f.saw("%s", d.Obstacle)
		}
	}
	c := persists()
	if slices.ContainsFunc(files.Damaged, func(d core.FileDamage) bool { return d.IsPermanent }) {
		c = nil
	} else {
		if steps := v.roomForRepair(r); steps != nil {
			f.advise(append(steps, do(actWait, "keep it running: the repair needs that space"))...)
		}
		f.advise(do(actWait, "keep node %d running: it repairs them from its memory", r.ID).at(r.ID))
		f.adviseIf(c, do(actSeeOthers, "fix the other findings: the repair needs a leader and free "+
			"disk space"))
	}
	v.adviseNewFiles(&f, r, c)
	return &f
}

// roomForRepair returns the steps that make room on the disk of a node, if it lacks that. Without a
// new snapshot, the node can neither replace a damaged one nor fill a new replica.
func (v *View) roomForRepair(r *Replica) []Step {
	d := r.Node.Status.Disk
	isFull := func(d core.FileDamage) bool { return strings.Contains(d.Obstacle, "no space left") }
	if diskLow(v, r) != nil || d != nil && d.State == core.DiskFull ||
		slices.ContainsFunc(r.Node.Status.Files.Damaged, isFull) {
		return makeRoom(r.ID, d)
	}
	return nil
}

// adviseNewFiles adds the remedy for files that a running node cannot repair. Its state in memory
// is intact, so it is copied before the node stops.
func (v *View) adviseNewFiles(f *Finding, r *Replica, c *Condition) {
	save := []Step{run("raft-client cluster snapshot save FILE --all")}
	if c == nil {
		if first := savesFromMemory(newAdviser(v, f), r.ID); first != nil {
			save = append(first, save[0].saying("this writes to the log, so node %d may exit; the files "+
				"above are then the backup", r.ID))
		}
	}
	if len(v.Voters) < safeReplicas {
		f.adviseIf(c, slices.Concat([]Step{do(actFixClients, "stop all clients")}, save,
			[]Step{restoreCluster()})...)
		return
	}
	needsIt := func(m *machine) bool {
		return len(m.group.Replicas) >= safeReplicas && m.find(r.ID) != nil && m.Tolerance() < 1
	}
	if v.Tolerance() < 1 || v.surveyErr != nil || slices.ContainsFunc(v.machines, needsIt) {
		f.adviseIf(c, append(save,
			do(actSeeOthers, "fix the other findings before you stop node %d", r.ID))...)
		return
	}
	before, after := v.copiesElsewhere(r.ID)
	if c == nil && before != nil {
		c = v.adviseToMoveByBackups(f, r)
	}
	f.adviseIf(c, slices.Concat(v.roomForRepair(r), save, before,
		[]Step{v.startEmpty(r.ID)}, after)...)
}

// savesFromMemory returns the commands that save the machines which depend on a node. They have
// --from, because any other backup first writes an entry, and a write can touch the damaged part.
func savesFromMemory(a adviser, id core.NodeID) (steps []Step) {
	v := a.view
	for _, m := range v.machines {
		if g := m.group; slices.Contains(g.Replicas, id) &&
			(len(g.Replicas) < safeReplicas || m.Tolerance() < 1) {
			steps = append(steps, a.save(id, g.Name))
		}
	}
	if len(v.Voters) < safeReplicas || v.Tolerance() < 1 {
		steps = append(steps, a.save(id, core.DefaultMachine))
	}
	return steps
}

// adviseToMoveByBackups adds the remedy for machines that depend on a node whose store has damage
// that it cannot repair. A new replica would make the node read or compact the damaged part, and
// exit; a backup with --from needs only its memory. The result is the condition of the remedy that
// risks that.
func (v *View) adviseToMoveByBackups(f *Finding, r *Replica) *Condition {
	a, id := newAdviser(v, f), r.ID
	var names []string
	var saves, restores []Step
	for _, m := range v.machines {
		if g := m.group; len(g.Replicas) < safeReplicas && slices.Contains(g.Replicas, id) {
			names = append(names, g.Name)
			saves = append(saves, a.save(id, g.Name))
			restores = append(restores, a.replaceBySaved(m, id)...)
		}
	}
	halt := do(actStopClients, "stop the clients of %s; no write is lost if none follows the backups",
		machineNames(names))
	f.adviseLoss(when(ifChosen, nil, "the clients of %s can be stopped", machineNames(names)),
		Loss{names, []core.NodeID{id}}, slices.Concat(v.roomForRepair(r), []Step{halt}, saves,
			[]Step{v.startEmpty(id), do(actWait, "wait until node %d has caught up", id)}, restores)...)
	return when(ifChosen, nil, "those clients cannot be stopped, and you accept that node %d may "+
		"exit meanwhile and lose their writes since the backup", id)
}

// copiesElsewhere returns the steps that give each machine of a node a majority without it, and
// those that afterwards return to the number of replicas that the machine should have.
func (v *View) copiesElsewhere(id core.NodeID) (before, after []Step) {
	for _, m := range v.machines {
		g, wanted := m.group, m.group.WantedReplicas()
		switch {
		case len(g.Replicas) >= safeReplicas || !slices.Contains(g.Replicas, id):
		case wanted < safeReplicas:
			before = append(before, setReplicas(g.Name, safeReplicas))
			after = append(after, setReplicas(g.Name, wanted).saying("once why finds nothing else"))
		case wanted <= max(v.room(), safeReplicas):
			before = append(before, setReplicas(g.Name, wanted))
		default:
			before = append(before, setReplicas(g.Name, safeReplicas).saying("too few nodes can take the "+
				"%d replicas that machine %s should have, so lower that number for now", wanted,
				g.Name))
			after = append(after,
				setReplicas(g.Name, wanted).saying("once the cluster has %d nodes", wanted))
		}
	}
	return before, after
}

// repairedFiles detects damage that a node has repaired recently.
func repairedFiles(_ *View, r *Replica) *Finding {
	files := r.Node.Status.Files
	if files == nil || len(files.Repairs) == 0 {
		return nil
	}
	f := r.finding(Warning, causeFilesRepaired, "node %d has found damaged files, and has repaired "+
		"them", r.ID)
	for _, d := range files.Repairs {
		f.saw("repaired %v ago: %s", age(d.AgoMS), d.Error)
	}
	f.advise(do(actFixHost, "no write is lost; check the disk of node %d, because damage may recur",
		r.ID).at(r.ID), do(actWait, "this warning ends 10 minutes after the repair"))
	return &f
}

// droppedWrite detects a damaged last write that a node has dropped at its start.
func droppedWrite(v *View, r *Replica) *Finding {
	files := r.Node.Status.Files
	if files == nil || files.Dropped == "" {
		return nil
	}
	f := r.finding(Warning, causeWriteDropped, "node %d has dropped its last write before a crash, "+
		"which was damaged and may have been acknowledged", r.ID)
	f.saw("%s", files.Dropped)
	var alone []string
	var steps []Step
	if len(v.Voters) == 1 {
		alone = append(alone, core.DefaultMachine)
	}
	for _, m := range v.machines {
		if slices.Equal(m.group.Replicas, []core.NodeID{r.ID}) {
			alone = append(alone, m.group.Name)
		}
	}
	if alone != nil {
		steps = append(steps, do(actFixClients, "check the last writes to %s before that crash, and "+
			"repeat those that are missing: no other node had them", machineNames(alone)))
	}
	f.advise(append(steps, do(actFixHost, "check the disk of node %d, because damage may recur; "+
		"this warning ends when the node is stopped in order", r.ID).at(r.ID))...)
	return &f
}

// uncheckedFiles describes the files of the answering nodes that no recent check covers.
func (v *View) uncheckedFiles() (list []string) {
	for _, r := range v.answered() {
		files := r.Node.Status.Files
		if files == nil {
			list = append(list, quote.Sprintf("the files of node %d: it reports no check, as releases "+
				"before 0.5 make none", r.ID))
			continue
		}
		if ago := age(files.AgoMS); ago >= age(files.PeriodMS)+oldCheck+age(10*files.TookMS) {
			list = append(list, quote.Sprintf("the files of node %d, for the last %v", r.ID, ago))
		}
		for _, what := range files.Unchecked {
			list = append(list, quote.Sprintf("on node %d, %s", r.ID, what))
		}
	}
	return list
}

func age(ms int64) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Truncate(time.Second)
}
