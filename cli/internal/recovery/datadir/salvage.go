package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Salvage is Open for a data directory whose log is damaged. A log of the default store then has
// what is intact, and Losses has the groups that may lack something.
func Salvage(dir string, stores Stores) (*Data, error) {
	owner, err := readOwner(nodedir.Corrected(vfs.OS()), dir)
	if err != nil || owner.Store != defaults.Store {
		return Open(context.Background(), dir, stores)
	}
	d := &Data{Node: owner.Node, Cluster: owner.Cluster, Machine: owner.Machine}
	d.dir, d.disk = dir, owner.Disk
	if d.lock, err = Lock(dir); err != nil {
		return nil, err
	}
	if err := d.salvageLog(dir, ""); err != nil {
		return nil, closeAll(nodedir.Damaged(err, dir), d)
	}
	return d, nil
}

// salvageLog reads in place what is intact of the default store's log whose name ends in suffix.
func (d *Data) salvageLog(dir, suffix string) error {
	fsys := readOnly{vfs.OS()}
	log, losses, err := wal.Salvage(fsys, filepath.Join(dir, defaults.Store)+suffix)
	if err != nil {
		return err
	}
	d.Store, d.Losses = log, losses
	d.Snapshots, err = snapfile.Open(fsys, nodedir.Snapshots(dir))
	return err
}

// needsSalvage reports whether the log is of the default store, and it or a group cannot be read.
func (d *Data) needsSalvage(owner nodedir.Identity) bool {
	if owner.Store != defaults.Store || d.Store == nil {
		return owner.Store == defaults.Store
	}
	groups, _ := d.Store.Groups() // the log is open
	return slices.ContainsFunc(groups, func(g core.GroupID) bool {
		_, err := d.Store.State(g)
		return err != nil
	})
}

// keepIntact sets a damaged log aside, and replaces it by one with what is intact of its groups.
// It changes nothing, and returns false, if no named machine has anything left. Otherwise it
// records the result in done. After an error, it can be repeated.
func (s Stores) keepIntact(
	done *Rejoined, owner nodedir.Identity, dir, suffix string, keepsDefault bool,
) (ok bool, err error) {
	path, from := filepath.Join(dir, owner.Store), ""
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) { // an earlier attempt has moved it
		from = suffix
	}
	d := &Data{}
	if err := d.salvageLog(dir, from); err != nil {
		return false, unlessLost(err)
	}
	defer func() { err = closeAll(err, d.Store) }()
	replicas, err := d.allReplicas(dir)
	if err != nil {
		return false, err
	}
	intact := intactStore{Store: d.Store, losses: d.Losses}
	if keepsDefault {
		intact.groups = append(intact.groups, core.DefaultGroup)
	}
	var kept, shortened, emptied []nodedir.Replica
	for _, r := range replicas {
		_, hasLoss := d.Losses[r.Group]
		switch err := d.checkReplica(intact, r.Group); {
		case isLost(err):
			emptied = append(emptied, r)
			continue
		case err != nil:
			return false, err
		case hasLoss:
			shortened = append(shortened, r)
		default:
			kept = append(kept, r)
		}
		intact.groups = append(intact.groups, r.Group)
	}
	if len(kept)+len(shortened) == 0 {
		return false, nil
	}
	done.Kept, done.Shortened, done.Emptied = namesOf(kept), namesOf(shortened), namesOf(emptied)
	done.Aside = []string{path + suffix}
	return true, intact.replace(s, owner, dir, suffix, append(groupsOf(emptied), core.DefaultGroup))
}

func unlessLost(err error) error {
	if isLost(err) {
		return nil
	}
	return err
}

func groupsOf(replicas []nodedir.Replica) (groups []core.GroupID) {
	for _, r := range replicas {
		groups = append(groups, r.Group)
	}
	return groups
}

// intactStore is some groups of a salvaged log, without the entries that may have been replaced.
type intactStore struct {
	core.Store
	groups []core.GroupID
	losses map[core.GroupID]wal.Loss
}

// Groups implements core.Store.
func (s intactStore) Groups() ([]core.GroupID, error) { return s.groups, nil }

// State implements core.Store.
func (s intactStore) State(g core.GroupID) (core.State, error) {
	st, err := s.Store.State(g)
	if loss, ok := s.losses[g]; ok && err == nil && loss.Sure < st.Last.Index {
		st.Last.Index, st.Hard.Commit = loss.Sure, min(st.Hard.Commit, loss.Sure)
		st.Last.Term, err = s.Term(g, loss.Sure)
	}
	return st, err
}

// replace copies the store to the place of the log, which gets the suffix. So do the snapshots of
// those of some groups that the store lacks.
func (s intactStore) replace(
	stores Stores, owner nodedir.Identity, dir, suffix string, some []core.GroupID,
) error {
	fsys, path := vfs.OS(), filepath.Join(dir, owner.Store)
	building := path + newSuffix
	if err := os.RemoveAll(building); err != nil {
		return fmt.Errorf("remove the files of an earlier attempt: %w", err)
	}
	store, err := stores.open(owner, owner.Store, building)
	if err != nil {
		return err
	}
	_, err = nodedir.Source{Store: s}.Copy(context.Background(), store)
	for _, g := range some {
		if err == nil && !slices.Contains(s.groups, g) {
			err = setSnapshotsAside(store, dir, g, suffix)
		}
	}
	if err := closeAll(err, store); err != nil {
		return fmt.Errorf("copy what is intact of %s: %w", path, err)
	}
	if err := fsys.Rename(path, path+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := fsys.SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	return errors.Join(fsys.Rename(building, path), fsys.SyncDir(filepath.Dir(path)))
}
