package datadir

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// RecoverRequest asks for a cluster that is made of the data directories of one. Some may be lost,
// and the others may be copies from different times.
type RecoverRequest struct {
	Paths     []string                  // data directories, and files with a Description
	Addresses map[core.NodeID]core.Addr // the new addresses for peers; others stay
	Copy      string                    // the name of a copy; empty: the original is replaced
	Confirm   string                    // Recovery.Confirm of the plan; empty: only plan
	Stores    Stores

	// Check is called before any change, and for a plan. Its error ends the recovery. Nil: no check.
	Check func(*Recovery) error

	// beforeStep is called before each change of a directory. Its error stands for a crash.
	beforeStep func() error
}

// Recovery is the plan of Recover, or its result.
type Recovery struct {
	Done     bool               `json:"done"`
	Confirm  string             `json:"confirm"` // changes with the directories and the request
	Cluster  string             `json:"cluster"`
	IsCopy   bool               `json:"copy"`
	History  core.History       `json:"history,omitzero"` // the new one; zero until it is Done
	Nodes    []RecoveredNode    `json:"nodes"`            // ascending
	Lost     []core.NodeID      `json:"lost"`             // removed members, without a directory
	Machines []RecoveredMachine `json:"machines"`         // the default one first
	Missing  []string           `json:"missing"`          // machines that no directory has a log of

	// Damaged lists the replicas that cannot be read, and that the recovery does without.
	Damaged []DamagedReplica `json:"damaged,omitempty"`

	// Level is the new feature level; zero: it stays.
	Level core.FeatureLevel `json:"feature_level,omitzero"`

	// Reaches compare the logs with the archive, which is not read yet. Only a plan has them.
	Reaches []diagnose.ArchiveReach `json:"-"`

	// For RecoverRequest.Check.
	Origin    core.ClusterID `json:"-"` // the original cluster
	Former    core.History   `json:"-"` // its history
	Members   []core.Member  `json:"-"` // its members
	Next      core.HistoryID `json:"-"` // the new history, if other hosts carry out the plan too
	IsResumed bool           `json:"-"` // an earlier attempt was confirmed
}

// RecoveredNode is a node of the new cluster.
type RecoveredNode struct {
	Node core.NodeID `json:"node"`
	Dir  string      `json:"dir,omitempty"` // empty: on another host
	Addr core.Addr   `json:"addr"`
	Was  core.Addr   `json:"former_addr"`

	// FormerAPI is the address for clients that the node had; empty: unknown.
	FormerAPI string `json:"former_api,omitempty"`

	// HasDiscovery says that Dir is in the data path of a node with discovery. A directory that is
	// not may have been moved out of it.
	HasDiscovery bool `json:"-"`
}

// RecoveredMachine says what becomes of the replicas of a machine.
type RecoveredMachine struct {
	Name  string        `json:"name"`
	Last  core.Position `json:"last"`    // the newest entry, with which it continues
	Time  int64         `json:"time_ns"` // of that entry
	Kept  []core.NodeID `json:"kept"`    // the nodes that have that entry
	Aside []core.NodeID `json:"aside"`   // the nodes whose logs are set aside

	// Differs are those of Aside whose logs are known to have entries that the kept one lacks.
	Differs []core.NodeID `json:"differs,omitempty"`
	// Uncompared are those of Aside whose logs may have such entries, because the kept log is on
	// another host, or is compacted beyond their end. Only a plan has them.
	Uncompared []core.NodeID `json:"uncompared,omitempty"`

	group core.GroupID
}

// DamagedReplica is a replica whose log or snapshot is damaged.
type DamagedReplica struct {
	Machine string      `json:"machine"`
	Node    core.NodeID `json:"node"`
}

// localDir is a locked data directory of this host.
type localDir struct {
	path    string
	owner   nodedir.Identity
	pending nodedir.Pending
	isDone  bool // the confirmed plan has been carried out here
}

// recovery is a run of Recover.
type recovery struct {
	RecoverRequest
	dirs  []*localDir
	files []Description
	locks []io.Closer
}

// Recover plans a cluster of existing directories and, with RecoverRequest.Confirm, carries that
// out on those of this host. Each machine continues with its newest log, under a new history. Older
// logs are set aside, and their nodes fetch the state. After an error or a crash, the nodes do not
// start until the same request has been repeated. Errors: exit.ErrUsage, core.ErrCorrupt.
func Recover(r RecoverRequest) (done Recovery, err error) {
	v := &recovery{RecoverRequest: r}
	defer func() { err = closeAll(err, v.locks...) }()
	if err := v.open(); err != nil {
		return done, err
	}
	if len(v.files) == 0 && !slices.ContainsFunc(v.dirs, func(d *localDir) bool { return !d.isDone }) {
		return done, exit.Usagef("the plan %s has been carried out: start the nodes", v.Confirm)
	}
	input, isResumed, err := v.input()
	if err != nil {
		return done, err
	}
	p, err := newRecoveryPlan(input)
	if err != nil {
		return done, err
	}
	done = p.result(v.dirs)
	done.IsResumed = isResumed
	switch {
	case r.Confirm != "" && r.Confirm != done.Confirm:
		return done, exit.Usagef("--confirm %s does not match the current plan, %s: review it with "+
			"--plan", r.Confirm, done.Confirm)
	case r.Confirm != "" && len(v.dirs) == 0:
		return done, exit.Usagef("only descriptions are given: add the data directory of this host")
	case r.Check != nil:
		err = r.Check(&done)
	}
	if err != nil {
		return done, err
	}
	if r.Confirm == "" {
		done.Reaches = p.reaches(v.dirs)
		return done, v.compareAside(p, done.Machines)
	}
	if err = v.carryOut(p); err == nil {
		done.Done, done.History = true, p.groups[0].history
	}
	return done, err
}

// open locks the directories, and reads the files.
func (v *recovery) open() error {
	for _, path := range v.Paths {
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			d, err := readDescription(path)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(v.files, func(o Description) bool { return o.Node == d.Node }) {
				return exit.Usagef("%s is another description of node %d: give only one for each node", path,
					d.Node)
			}
			v.files = append(v.files, d)
		} else if err := v.openDir(path); err != nil {
			return err
		}
	}
	return nil
}

func (v *recovery) openDir(path string) (err error) {
	d := &localDir{path: path}
	if d.owner, err = readPresentOwner(nodedir.Corrected(vfs.OS()), path); err != nil {
		return err
	}
	if v.dirOf(d.owner.Node) != nil {
		return exit.Usagef("%s is another directory of node %d: give only one for each node", path,
			d.owner.Node)
	}
	held, err := lockAny(vfs.OS(), path)
	if err != nil {
		return err
	}
	v.dirs, v.locks = append(v.dirs, d), append(v.locks, held)
	if d.pending, err = nodedir.ReadPending(vfs.OS(), path); err != nil {
		return err
	}
	if d.pending.Confirm != "" && d.pending.Confirm != v.Confirm {
		return exit.Mark(nodedir.CheckNotPending(vfs.OS(), path), exit.ErrUsage)
	}
	audit, _ := nodedir.ReadAudit(vfs.OS(), path) // a damaged one is replaced
	a, _ := nodedir.DecodeAudit(audit)
	d.isDone = v.Confirm != "" && a.Confirm == v.Confirm && d.pending.Confirm == ""
	return nil
}

// dirOf returns the directory of a node on this host, or nil.
func (v *recovery) dirOf(id core.NodeID) *localDir {
	if at := slices.IndexFunc(v.dirs, func(d *localDir) bool { return d.owner.Node == id }); at >= 0 {
		return v.dirs[at]
	}
	return nil
}

// input returns what the plan follows from: that of an earlier attempt, if there was one. It checks
// that the directories which are not changed yet are as it describes them.
func (v *recovery) input() (in planInput, isResumed bool, err error) {
	in = planInput{Nodes: v.files, Addresses: v.Addresses, Copy: v.Copy}
	at := slices.IndexFunc(v.dirs, func(d *localDir) bool { return d.pending.Confirm != "" })
	if isResumed = at >= 0; isResumed {
		in = planInput{}
		if err := json.Unmarshal(v.dirs[at].pending.Plan, &in); err != nil {
			return in, true, nodedir.Corrupt(fmt.Errorf("%s: read the plan: %w", v.dirs[at].path, err))
		}
	} else if len(v.files) == 0 {
		in.Salt = nodedir.NewHistory()
	}
	for _, d := range v.dirs {
		if d.pending.Confirm == "" && !d.isDone {
			if err := in.include(d.path, v.Stores); err != nil {
				return in, isResumed, err
			}
		}
	}
	slices.SortFunc(in.Nodes, func(a, b Description) int { return cmp.Compare(a.Node, b.Node) })
	for _, d := range in.Nodes {
		if !in.isSpread() && v.dirOf(d.Node) == nil {
			return in, isResumed, exit.Usagef("the unfinished plan also has the directory of node %d: "+
				"repeat the whole command", d.Node)
		}
	}
	return in, isResumed, nil
}

// include adds the description of a locked directory, or compares it with the one that is given.
func (in *planInput) include(dir string, stores Stores) error {
	now, err := describe(dir, stores)
	if in.isSpread() && err == nil {
		now.Mark, err = readMark(dir)
	}
	if err != nil {
		return err
	}
	switch at := slices.IndexFunc(in.Nodes, func(d Description) bool { return d.Node == now.Node }); {
	case in.isSpread() && now.Mark == "":
		return exit.Usagef("other hosts need a description of %s, too: run tidelock recover DIR "+
			"--describe for it", dir)
	case at < 0:
		in.Nodes = append(in.Nodes, now)
	case !in.Nodes[at].equal(now):
		return exit.Usagef("%s is not as the description of node %d says: it is another copy, was "+
			"described again, or its node has run since", dir, now.Node)
	}
	return nil
}
