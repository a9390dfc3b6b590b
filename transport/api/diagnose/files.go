package diagnose

import (
	"slices"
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
	var room []Step // a node needs a new snapshot to replace a damaged one, or to fill a replica
	if r.lacksSpace() {
		room = makeRoom(r.ID, r.Node.Status.Disk)
	}
	var c *Condition
	if !slices.ContainsFunc(files.Damaged, func(d core.FileDamage) bool { return d.IsPermanent }) {
		f.advise(append(room, do(actWait, "keep node %d running: it repairs the files from its memory, "+
			"if it has a leader and free disk space", r.ID).at(r.ID))...)
		c = persists()
	}
	newAdviser(v, &f).adviseNewFiles(r.ID, c, room)
	return &f
}

// adviseNewFiles adds the remedy for files that a running node cannot repair. Its memory is intact,
// so the machines that depend on it are saved from there: any other backup first writes an entry,
// which can touch the damage. c may be nil.
func (a adviser) adviseNewFiles(id core.NodeID, c *Condition, first []Step) {
	v, f := a.view, a.finding
	var saves, restores []Step
	var small []string
	isNeeded := v.Tolerance() < 1 || v.surveyErr != nil
	for _, m := range v.machines {
		switch name := m.group.Name; {
		case !slices.Contains(m.group.Replicas, id):
		case len(m.group.Replicas) < safeReplicas:
			small, saves = append(small, name), append(saves, a.save(id, name))
			restores = append(restores, a.replaceBySaved(m, id)...)
		case m.Tolerance() < 1:
			isNeeded, saves = true, append(saves, a.save(id, name))
		}
	}
	saveOwn := a.save(id, core.DefaultMachine)
	saveAll := run("tidelock cluster snapshot save FILE --all")
	switch {
	case len(v.Voters) < safeReplicas:
		saveAll = saveAll.saying("node %d may exit at this, and the files above are then the backup", id)
		f.adviseIf(c, slices.Concat([]Step{do(actFixClients, "stop all clients"), saveOwn}, saves,
			[]Step{saveAll, restoreCluster()})...)
	case isNeeded:
		f.adviseIf(c, append(saves, saveOwn,
			do(actSeeOthers, "fix the other findings before you stop node %d", id))...)
	case small == nil:
		f.adviseIf(c, append(first, saveAll, v.startEmpty(id))...)
	default:
		halt := do(actStopClients, "stop the clients of %s; no write is lost if none follows the "+
			"backups", machineNames(small))
		f.adviseLoss(c, Loss{small, []core.NodeID{id}}, slices.Concat(first, []Step{halt}, saves,
			[]Step{v.startEmpty(id), awaitNode(id)}, restores)...)
	}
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
		"which was damaged and may have been acknowledged; the node fetches it again if another "+
		"replica has it", r.ID)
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
		"this warning ends with the node's next clean restart", r.ID).at(r.ID))...)
	return &f
}

// uncheckedFiles describes the files of the answering nodes that no recent check covers.
func (v *View) uncheckedFiles() (list []string) {
	for _, r := range v.answered() {
		files := r.Node.Status.Files
		if files == nil {
			list = append(list, quote.Sprintf("the files of node %d: it reports no check", r.ID))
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
