package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// RecoverRequest asks for the recovery of a group that has lost its quorum permanently.
type RecoverRequest struct {
	Dirs      []string                      // data directories of survivors on this host
	Survivors []core.NodeID                 // all survivors, including those on other hosts
	Held      map[core.NodeID]core.Position // last entries of the survivors on other hosts
	Confirm   string                        // Recovery.Confirm of the plan; empty: only plan
	Stores    Stores

	// Check is called before anything is changed, with the lost members and the survivors on other
	// hosts. Its error ends the recovery. Nil: no check.
	Check func(lost, elsewhere []core.Member) error
}

// Recovery is the plan of a recovery, or its result.
type Recovery struct {
	Done      bool          `json:"done"`
	Survivors []Survivor    `json:"survivors"` // ascending by id
	Lost      []core.NodeID `json:"lost"`      // members that are removed permanently
	Start     core.NodeID   `json:"start"`     // the survivor with the newest log, which continues
	Before    string        `json:"before"`    // the members before the recovery
	After     string        `json:"after"`     // the members after it
	Confirm   string        `json:"confirm"`   // changes with the logs of the survivors
	Commands  []string      `json:"commands"`  // Steps with the names of the links
	Steps     []string      `json:"-"`         // the commands for the operator to run next

	// Missing has the named machines of which no directory on this host has a replica, and
	// MissingError says why they are unknown. Only a plan has them.
	Missing      []string `json:"missing,omitempty"`
	MissingError string   `json:"missing_error,omitempty"`

	// Reaches compare the survivors with the archive, which is not read yet. Only a plan has them.
	Reaches []diagnose.ArchiveReach `json:"-"`
}

// Survivor is a node whose data directory is left.
type Survivor struct {
	Node   core.NodeID   `json:"node"`
	Dir    string        `json:"dir,omitempty"` // empty: on another host
	Last   core.Position `json:"last"`          // its last entry
	Commit core.Index    `json:"commit_index"`  // known to be committed; more entries may be

	Overlap Overlap `json:"overlap,omitempty"` // of its log with the one that is kept

	// Machines are the other machines that the survivor has replicas of, which are kept. Renewed means
	// that these may lack entries too, and count again only once they have caught up.
	Machines []string `json:"machines,omitempty"`
	Renewed  bool     `json:"renewed,omitempty"`

	owner   nodedir.Identity
	data    *Data
	state   core.State
	members core.Membership // the newest in the log
	audit   []byte          // the audit record, if this recovery has already extended the log
}

// LossText describes the writes that may be lost.
func (r *Recovery) LossText() string {
	var best Survivor
	commit := core.Index(0)
	for _, s := range r.Survivors {
		commit = max(commit, s.Commit)
		if s.Node == r.Start {
			best = s
		}
	}
	text := fmt.Sprintf("entries up to %v, on node %d, are kept", best.Last, r.Start)
	if commit < best.Last.Index {
		text += fmt.Sprintf("; those after %d are not known to be committed, but will be committed",
			commit)
	}
	return text + "; any later entries that only the lost nodes acknowledged are lost" +
		r.lossOfSurvivors()
}

// recovery is a recovery that runs: the directories are locked and the stores open.
type recovery struct {
	RecoverRequest
	Recovery
	fs    vfs.FS
	best  *Survivor // the one whose log continues
	lost  []core.Member
	after core.Membership
}

// Recover plans the recovery of a group and, with RecoverRequest.Confirm, carries it out on the
// directories of this host. The survivor with the newest log becomes the only voter. The logs of
// the others are set aside, and they join again. Nothing is deleted, and the replicas of other
// machines stay. Errors: exit.ErrUsage, core.ErrCorrupt.
func Recover(r RecoverRequest) (done Recovery, err error) {
	v := &recovery{RecoverRequest: r, fs: vfs.OS()}
	defer func() {
		for i := range v.Recovery.Survivors {
			if data := v.Recovery.Survivors[i].data; data != nil {
				err = closeAll(err, data)
			}
		}
	}()
	if err = v.gather(); err == nil {
		err = v.plan()
	}
	if err == nil && v.best.Dir != "" {
		err = nodedir.Damaged(v.best.data.CheckSnapshot(core.DefaultGroup), v.best.Dir)
	}
	if err == nil && r.Check != nil {
		err = r.Check(v.lost, v.elsewhere())
	}
	if err == nil && r.Confirm != "" {
		err = v.carryOut()
	} else if err == nil {
		v.Reaches = v.reaches()
		v.findMissing()
	}
	return v.Recovery, err
}

// findMissing sets Missing from the newest log on this host. An error does not end the recovery,
// which does not need the list of machines.
func (v *recovery) findMissing() {
	var newest *Survivor
	var kept []string
	for i, s := range v.Recovery.Survivors {
		kept = append(kept, s.Machines...)
		isNewer := newest == nil || newest.Last.Before(s.Last)
		if s.Dir != "" && isNewer {
			newest = &v.Recovery.Survivors[i]
		}
	}
	if newest == nil || newest.Last.Index == 0 {
		return
	}
	listed, err := newest.data.readMachines()
	if err != nil {
		v.MissingError = err.Error()
	}
	for _, name := range listed {
		if !slices.Contains(kept, name) {
			v.Missing = append(v.Missing, name)
		}
	}
	slices.Sort(v.Missing)
}

// gather locks and reads the directories.
func (v *recovery) gather() error {
	for _, dir := range v.Dirs {
		s, err := v.read(dir)
		known := func(o Survivor) bool { return o.Node == s.Node }
		if err == nil && slices.ContainsFunc(v.Recovery.Survivors, known) {
			err = exit.Usagef("%s is another directory of node %d: give only one for each node", dir, s.Node)
		}
		if err != nil && s.data != nil {
			err = closeAll(err, s.data)
		}
		if err != nil {
			return err
		}
		v.Recovery.Survivors = append(v.Recovery.Survivors, s)
	}
	for id, last := range v.Held {
		if slices.ContainsFunc(v.Recovery.Survivors, func(o Survivor) bool { return o.Node == id }) {
			return exit.Usagef("--held: node %d is already given by its directory: take it out of --held",
				id)
		}
		v.Recovery.Survivors = append(v.Recovery.Survivors, Survivor{Node: id, Last: last})
	}
	list := v.Recovery.Survivors
	slices.SortFunc(list, func(a, b Survivor) int { return cmp.Compare(a.Node, b.Node) })
	for _, s := range list {
		if !slices.Contains(v.RecoverRequest.Survivors, s.Node) {
			return exit.Usagef("node %d is not one of --survivors: add it, or leave out its directory and "+
				"its --held", s.Node)
		}
	}
	for _, id := range v.RecoverRequest.Survivors {
		if !slices.ContainsFunc(list, func(s Survivor) bool { return s.Node == id }) {
			return exit.Usagef("the log of survivor %d is unknown: give its directory, or run tidelock "+
				"recover DIR --survivors %d --plan on its host to get the value for --held", id, id)
		}
	}
	if v.best = v.newest(); v.RecoverRequest.Confirm != "" && v.RecoverRequest.Confirm != v.code() &&
		v.best.Dir != "" {
		return v.best.rewind()
	}
	return nil
}

// read locks a directory and opens a copy of its store.
func (v *recovery) read(dir string) (s Survivor, err error) {
	s.Dir = dir
	if s.data, err = open(lock, dir, asideSuffix+v.RecoverRequest.Confirm, v.Stores); err != nil {
		return s, err
	}
	if s.owner, err = readPresentOwner(v.fs, dir); err != nil {
		return s, err
	}
	s.Node = s.owner.Node
	store := s.data.Store
	if s.state, err = store.State(core.DefaultGroup); errors.Is(err, core.ErrNoGroup) {
		err = exit.Usagef("%s holds no log of group %d, so it is not a survivor: leave it out, and "+
			"take its node out of --survivors", dir, core.DefaultGroup)
	}
	if err == nil {
		s.members, err = nodedir.NewestMembers(store, s.state)
	}
	if err == nil {
		err = s.readMachines()
	}
	s.Last, s.Commit = s.state.Last, s.state.Hard.Commit
	return s, err
}

// readMachines sets Machines and Renewed.
func (s *Survivor) readMachines() error {
	replicas, err := readReplicas(s.Dir)
	if len(replicas) == 0 {
		return err
	}
	s.Machines, s.Renewed = namesOf(replicas), s.hasLostEnd()
	return nil
}

// hasLostEnd reports whether the store lacks entries, of any group, that the node has recorded, or
// is known to be an older copy.
func (s *Survivor) hasLostEnd() bool {
	runs, err := nodedir.ReadRuns(vfs.OS(), s.Dir)
	if err != nil {
		return false
	}
	found, err := runs.Compare(s.data.Store, s.state)
	return err != nil || found != "" || runs.Older.Node != 0 ||
		runs.CheckWritten(s.data.Store, s.Dir, s.owner) != nil
}

// rewind resets the survivor to its state before this recovery, if an earlier attempt has extended
// its log and no entry followed. The plan is then the same as before. The log of a learner can end
// with the same two entries.
func (s *Survivor) rewind() error {
	last := s.state.Last.Index
	if last < s.state.Start.Index+2 {
		return nil
	}
	const all = 1 << 20 // bytes
	page, err := s.data.Store.Entries(nil, core.DefaultGroup, last-1, last+1, all)
	if err != nil || len(page) < 2 {
		return err
	}
	audit := page[0].Data
	if a, ok := nodedir.DecodeAudit(audit); ok && a.Last.Index == last-2 &&
		page[0].Kind == core.EntryNoop && page[1].Kind == core.EntryMembership {
		s.audit, s.state.Last, s.Last = audit, a.Last, a.Last
		s.members, err = nodedir.NewestMembers(s.data.Store, s.state)
	}
	return err
}

// newest returns the survivor with the newest log.
func (v *recovery) newest() *Survivor {
	list := v.Recovery.Survivors
	best := &list[0]
	for i := range list {
		if best.Last.Before(list[i].Last) {
			best = &list[i]
		}
	}
	return best
}

// code returns Recovery.Confirm: a hash of the last entries of all survivors.
func (v *recovery) code() string {
	hash := fnv.New32a()
	for _, s := range v.Recovery.Survivors {
		_, _ = fmt.Fprintf(hash, "%d=%v,", s.Node, s.Last) // never fails
	}
	return fmt.Sprintf("%08x", hash.Sum32())
}
