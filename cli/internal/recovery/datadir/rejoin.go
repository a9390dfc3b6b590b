package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Rejoined is the result of Rejoin.
type Rejoined struct {
	Node  core.NodeID
	Disk  core.DiskID
	Last  core.Position // the last entry of the log; zero: the log was set aside
	Aside []string      // the new names of the log and the snapshots, if they were set aside

	// The other machines whose replicas keep their logs, and those whose data were set aside.
	Kept, Emptied []string
	Shortened     []string // those that keep their logs up to the damage
	Alone         []string // those of Kept for which ServedAlone holds

	Suffix string // ends the names of what is set aside
}

// rejoinSuffix and the number of the last incarnation are appended to the names of what is set
// aside.
const rejoinSuffix = ".before-rejoin-"

// Rejoin prepares a stopped node to join its cluster again after its data directory has lost
// entries, or was replaced by an older copy. The directory gets a new disk id, so that the old
// votes and acknowledgements no longer count, and the other nodes send what is missing. The log
// stays if the votes of the group belong to disks. Otherwise it is set aside, because only a node
// without a log does not vote before it has caught up. The replicas of other machines get new disk
// ids too, and keep their logs as far as these can be read. Nothing is deleted. After an error,
// Rejoin can be repeated. Errors: exit.ErrUsage.
func Rejoin(dir string, stores Stores) (done Rejoined, err error) {
	fsys := vfs.OS()
	owner, err := readPresentOwner(nodedir.Corrected(fsys), dir)
	if err != nil {
		return done, err
	}
	data := &Data{Node: owner.Node, Cluster: owner.Cluster, stores: stores}
	if data.lock, err = lock(vfs.OS(), dir); err != nil {
		return done, err
	}
	defer func() { err = closeAll(err, data) }()
	if _, err := nodedir.Repair(fsys, dir); err != nil { // as a start does
		return done, err
	}
	runs, err := nodedir.ReadRuns(fsys, dir)
	if err != nil && !errors.Is(err, core.ErrCorrupt) {
		return done, err
	}
	last, members, err := data.remains(owner, dir, runs)
	if err != nil {
		return done, err
	}
	suffix := fmt.Sprint(rejoinSuffix, runs.Last)
	if err := cmp.Or(data.repairReplicas(dir, suffix), renewReplicas(dir)); err != nil {
		return done, err
	}
	owner.Disk, owner.RestoredIndex = nodedir.NewDisk(), 0
	if !members.Placed {
		owner.History, owner.Lost = core.History{}, true
	}
	if err := owner.Write(fsys, dir); err != nil {
		return done, err
	}
	done = Rejoined{Node: owner.Node, Disk: owner.Disk, Last: last, Suffix: suffix}
	if !members.Placed {
		done.Last = core.Position{}
	}
	if err := data.setUnusableAside(&done, owner, dir, suffix, members.Placed); err != nil {
		return done, err
	}
	return done, setOwner(fsys, dir, owner)
}

// setUnusableAside sets aside the groups that cannot continue, and records them in done.
// keepsDefault reports whether core.DefaultGroup can.
func (d *Data) setUnusableAside(
	done *Rejoined, owner nodedir.Identity, dir, suffix string, keepsDefault bool,
) error {
	if d.needsSalvage(owner) {
		if ok, err := d.stores.keepIntact(done, owner, dir, suffix, keepsDefault); ok || err != nil {
			return err
		}
	}
	replicas, err := d.allReplicas(dir)
	if err != nil {
		return err
	}
	var unusable []core.GroupID
	var kept, emptied []nodedir.Replica
	for _, r := range replicas {
		err := error(core.ErrNoGroup)
		if d.Store != nil && d.Snapshots != nil {
			err = d.checkReplica(d.Store, r.Group)
		}
		switch {
		case err == nil:
			kept = append(kept, r)
		case isLost(err):
			emptied, unusable = append(emptied, r), append(unusable, r.Group)
		default:
			return err
		}
	}
	done.Kept, done.Emptied, done.Alone = namesOf(kept), namesOf(emptied), d.servedAlone(kept)
	if !keepsDefault {
		unusable = append(unusable, core.DefaultGroup)
	}
	switch {
	case !keepsDefault && len(kept) == 0:
		done.Aside, err = setAside(vfs.OS(), owner, dir, suffix)
	case len(unusable) > 0:
		done.Aside = []string{filepath.Join(dir, owner.Store) + suffix}
		err = d.stores.setGroupsAside(owner, dir, d.Store, suffix, unusable...)
	}
	return err
}

// checkReplica is CheckSnapshot for a replica that gets a new disk id, and whose log is that in
// store. The first replica of a machine counts as lost if it has no entry: it is the only voter
// until its first entry places it, so it would elect itself and begin the machine again.
func (d *Data) checkReplica(store core.Store, g core.GroupID) error {
	state, err := store.State(g)
	if err != nil {
		return err
	}
	if state.Last.Index == 0 && len(state.Snapshot.Membership.Members) == 1 {
		return core.ErrNoGroup
	}
	return d.CheckSnapshot(g)
}

// repairReplicas replaces a list of replicas that is damaged or missing by an empty one. The node
// then records its groups again, with new disk ids, as the directory of the cluster names them.
func (d *Data) repairReplicas(dir, suffix string) error {
	path := filepath.Join(dir, nodedir.ReplicasName)
	_, err := nodedir.ReadReplicas(vfs.OS(), dir)
	switch {
	case errors.Is(err, core.ErrCorrupt):
		err = vfs.OS().Rename(path, path+suffix)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case d.Store == nil:
		return nil
	default:
		var isNeeded bool
		if isNeeded, err = hasOthers(d.Store); !isNeeded {
			return err
		}
	}
	if err != nil {
		return err
	}
	return nodedir.Replicas{}.Write(vfs.OS(), dir)
}

// allReplicas is readReplicas, with the groups of the store that have no record.
func (d *Data) allReplicas(dir string) ([]nodedir.Replica, error) {
	replicas, err := readReplicas(dir)
	if err != nil || d.Store == nil {
		return replicas, err
	}
	groups, err := d.Store.Groups()
	for _, g := range groups {
		isIt := func(r nodedir.Replica) bool { return r.Group == g }
		if g != core.DefaultGroup && !slices.ContainsFunc(replicas, isIt) {
			replicas = append(replicas, nodedir.Replica{Group: g, Name: fmt.Sprint("group ", g)})
		}
	}
	return replicas, err
}

// isLost reports whether an error says that a log or its snapshot is missing or damaged.
func isLost(err error) bool {
	return errors.Is(err, core.ErrCorrupt) || errors.Is(err, core.ErrNoGroup) ||
		errors.Is(err, core.ErrNoSnapshot) || errors.Is(err, fs.ErrNotExist)
}

// remains returns the last entry and the members of what is left of a log. A log that is missing or
// damaged, or lacks its snapshot, counts as empty. Errors: exit.ErrUsage if no other node has the
// data.
func (d *Data) remains(
	owner nodedir.Identity, dir string, runs nodedir.Runs,
) (last core.Position, members core.Membership, err error) {
	others := len(runs.Heard)
	if err = d.openStore(context.Background(), vfs.OS(), owner, dir, ""); err == nil {
		var state core.State
		if state, err = d.Store.State(core.DefaultGroup); err == nil {
			last = state.Last
			members, err = nodedir.NewestMembers(d.Store, state)
		}
	}
	if err == nil {
		others = len(slices.DeleteFunc(members.With(core.Voter|core.Outgoing),
			func(id core.NodeID) bool { return id == owner.Node }))
		err = d.CheckSnapshot(core.DefaultGroup)
	}
	lost := isLost(err)
	switch {
	case err != nil && !lost:
		return last, members, err
	case lost:
		last, members = core.Position{}, core.Membership{}
	}
	if others == 0 {
		return last, members, exit.Usagef("%s: node %d is the only voter, so no other node can supply "+
			"the missing data: %s",
			dir, owner.Node, nodedir.OnlyVoter(dir, lost))
	}
	return last, members, nil
}

// setAside renames the log and the snapshots, and returns the new names.
func setAside(
	fsys vfs.FS, owner nodedir.Identity, dir, suffix string,
) (aside []string, err error) {
	for _, path := range []string{filepath.Join(dir, owner.Store), nodedir.Snapshots(dir)} {
		to := path + suffix
		err := fsys.Rename(path, to)
		if err == nil {
			aside = append(aside, to)
		} else if !errors.Is(err, os.ErrNotExist) {
			return aside, err
		}
	}
	return slices.Clip(aside), fsys.SyncDir(dir)
}

// setOwner writes another identity, and removes the end of the old log from the record of
// incarnations. The identity is written first: a node does not start while the two files name
// different disks.
func setOwner(fsys vfs.FS, dir string, owner nodedir.Identity) error {
	if err := owner.Write(fsys, dir); err != nil {
		return err
	}
	runs, err := nodedir.ReadRuns(fsys, dir)
	if errors.Is(err, core.ErrCorrupt) {
		return errors.Join(fsys.Remove(filepath.Join(dir, nodedir.RunsName)), fsys.SyncDir(dir))
	}
	if err != nil || runs.Last == 0 {
		return err
	}
	runs.Disk, runs.Reach, runs.Written, runs.Older = owner.Disk, nil, nil, core.OlderCopy{}
	return runs.Write(fsys, dir)
}
