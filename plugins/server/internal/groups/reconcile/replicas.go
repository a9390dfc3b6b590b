package reconcile

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Record describes a replica of this node. It is durable before the store has the group, and until
// the log and the snapshots are removed.
type Record struct {
	Group   core.GroupID
	Name    string
	History core.History   // of the machine
	Disk    core.DiskID    // the disk that it votes with; random, and new for each creation
	Epoch   uint64         // of the group at that time
	Cluster core.HistoryID // the last history of the cluster that has listed it; zero: unknown
}

func (r *Reconciler) recordAt(g core.GroupID) (int, bool) { return findRecord(r.records, g) }

func findRecord(records []Record, g core.GroupID) (int, bool) {
	return slices.BinarySearchFunc(records, g, func(record Record, g core.GroupID) int {
		return cmp.Compare(record.Group, g)
	})
}

// hasData reports whether this node has a record and a log of a group.
func (r *Reconciler) hasData(g core.GroupID) bool {
	_, ok := r.recordAt(g)
	return ok && r.host.IsStored(g)
}

// tend creates, opens or deletes the replica of a group. Of a group in the directory, only a
// Removal deletes one.
func (r *Reconciler) tend(g *directory.Group) {
	t := task{kind: tending, group: g.ID}
	if !r.isDue(t) {
		return
	}
	at, hasRecord := r.recordAt(g.ID)
	switch removal, isRemoved := g.Removal(r.config.Node); {
	case isRemoved && hasRecord && r.mayBeLastCopy(g):
	case isRemoved && hasRecord &&
		(g.State == directory.Dropped || r.records[at].Epoch <= removal.Epoch):
		r.delete(t, r.records[at])
	case isRemoved: // that replica is gone; a later one, from before a recovery, is kept
		r.change(t, directory.Change{
			Op: directory.OpDeleted, Group: g.ID, Node: r.config.Node, Epoch: removal.Epoch,
		})
	case !slices.Contains(g.Holders, r.config.Node):
		if hasRecord {
			r.release(t, g, r.records[at])
		}
	case !r.hasData(g.ID):
		r.create(t, g, hasRecord)
	default:
		if _, isOpen := r.statusOf(g.ID); !isOpen {
			r.open(t, r.records[at], nil)
		} else {
			r.recordHistory(t, r.records[at])
		}
	}
}

// recordHistory records that a replica from before a recovery belongs to the present history of the
// cluster. If this node then misses the drop of the group, deleteDropped deletes the replica. A
// history that this node learns while it runs is not recorded: its copy may be of the earlier one.
func (r *Reconciler) recordHistory(t task, record Record) {
	if record.Cluster != r.history && r.history == r.host.History() {
		next := record
		next.Cluster = r.history
		r.save(t, &next, func() {})
	}
}

// mayBeLastCopy reports whether a replica that has moved away is kept for now. Healing moves one
// without the operator, and its node may return after the others were lost.
func (r *Reconciler) mayBeLastCopy(g *directory.Group) bool {
	return r.heals() && g.State == directory.Ready && !r.hasMajority(g)
}

// release asks for the Removal of a replica that the directory does not know, once the leader of
// its group confirms that it is not a member. The directory refuses if the group was placed again
// since.
func (r *Reconciler) release(t task, g *directory.Group, record Record) {
	if g.State != directory.Ready || g.IsMoving() || record.Epoch > g.Epoch {
		return
	}
	r.askLeader(g.ID, func(s *core.GroupStatus) {
		if _, isMember := member(s, r.config.Node); !isMember && s.Epoch == g.Epoch && !s.Changing {
			r.change(t, directory.Change{
				Op: directory.OpRelease, Group: g.ID, Epoch: g.Epoch, Node: r.config.Node,
			})
		}
	})
}

// deleteDropped deletes a replica whose group has left the directory. Within one history of the
// cluster, only a drop does that. After a recovery, the replica may be all that is left.
func (r *Reconciler) deleteDropped(record Record) {
	t := task{kind: tending, group: record.Group}
	if record.Cluster == r.host.History() && r.isDue(t) {
		r.delete(t, record)
	}
}

// create creates a replica with a new disk: the first of a group, or one that waits for the log.
func (r *Reconciler) create(t task, g *directory.Group, hadRecord bool) {
	record := Record{
		Group: g.ID, Name: g.Name, History: g.History, Disk: core.DiskID(max(r.host.Random()>>1, 1)),
		Epoch: g.Epoch, Cluster: r.host.History(),
	}
	var first *core.SnapshotMeta
	switch s := g.Seed; {
	case s == nil && r.host.IsStored(g.ID): // only its record was lost
		r.save(t, &record, func() {
			r.config.Log.Info("opening a replica with a new disk id", "machine", g.Name, "group", g.ID)
			r.open(t, record, r.joining(g))
		})
	case s == nil || s.Node != r.config.Node || s.History != r.host.History():
		first = r.joining(g)
	case hadRecord || s.Disk != r.config.Disk:
		r.giveUp(t, g, "its first replica was lost")
	default:
		var err error
		if first, err = r.seed(g, record); err != nil {
			r.fail(t, g, err.Error())
		}
	}
	if first != nil {
		r.save(t, &record, func() {
			r.config.Log.Info("creating a replica", "machine", g.Name, "group", g.ID)
			r.open(t, record, first)
		})
	}
}

// seed returns the beginning of a group whose only voter is this node.
func (r *Reconciler) seed(g *directory.Group, record Record) (*core.SnapshotMeta, error) {
	alone := core.Membership{Members: []core.Member{{ID: r.config.Node, Role: core.Voter}}}
	if g.Seed.Install != nil {
		return &core.SnapshotMeta{Membership: alone}, nil // its first entry places it
	}
	meta, err := r.host.Seed(g.ID)
	if err != nil {
		return nil, err
	}
	alone = alone.Place(func(core.Member) core.DiskID { return record.Disk })
	meta.Membership = alone.AtLevel(core.LevelDirectory)
	meta.Membership.Epoch = 1
	return &meta, nil
}

// joining returns the beginning of an empty replica that never campaigns, or nil if no other node
// can have the log. The first entry or a snapshot replaces its membership.
func (r *Reconciler) joining(g *directory.Group) *core.SnapshotMeta {
	var members []core.Member
	for _, id := range g.Holders {
		members = append(members, core.Member{ID: id, Role: core.Voter})
		if id == r.config.Node {
			members[len(members)-1].Role = core.Learner
		}
	}
	if len(members) < 2 {
		return nil
	}
	return &core.SnapshotMeta{Membership: core.Membership{Members: members}}
}

func (r *Reconciler) open(t task, record Record, first *core.SnapshotMeta) {
	r.tasks[t] = never
	r.host.Open(record, first, func(err error) {
		if r.ended(t, "open a replica", err) && !r.hasData(record.Group) {
			r.sweepAt = r.now // it was damaged, and is created again
		}
	})
}

func (r *Reconciler) delete(t task, record Record) {
	r.tasks[t] = never
	r.host.Delete(record.Group, func(err error) {
		if r.ended(t, "delete a replica", err) {
			r.save(t, nil, func() {
				r.config.Log.Info("replica deleted", "machine", record.Name, "group", record.Group)
			})
		}
	})
}

// edit is a change of the record of the group of a task.
type edit struct {
	task   task
	record *Record // nil: it is removed
	saved  func()  // called once the change is durable
}

// save replaces the record of a group, or removes it, at the end of this Step or the next. A node
// writes all its records at once, so the replicas that come and go together share a write.
func (r *Reconciler) save(t task, record *Record, saved func()) {
	r.tasks[t], r.edits = never, append(r.edits, edit{t, record, saved})
}

// saveEdits makes the changes of save durable, all or none.
func (r *Reconciler) saveEdits() {
	edits := r.edits
	if len(edits) == 0 {
		return
	}
	next := slices.Clone(r.records)
	for _, e := range edits {
		at, found := findRecord(next, e.task.group)
		if found {
			next = slices.Delete(next, at, at+1)
		}
		if e.record != nil {
			next = slices.Insert(next, at, *e.record)
		}
	}
	err := r.host.Save(next)
	r.edits = nil
	if err == nil {
		r.records = next
	}
	for _, e := range edits {
		if r.ended(e.task, "record the replicas", err) {
			e.saved()
		}
	}
}

// ended ends an operation on the disk, and reports whether it has succeeded.
func (r *Reconciler) ended(t task, what string, err error) bool {
	r.tasks[t] = r.now
	if err != nil {
		r.tasks[t] += failTime
		r.config.Log.Error("cannot "+what, "group", t.group, "err", err)
	}
	return err == nil
}
