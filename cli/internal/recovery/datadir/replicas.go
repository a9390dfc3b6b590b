package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// readReplicas returns the replicas of a data directory apart from that of core.DefaultGroup.
func readReplicas(dir string) ([]nodedir.Replica, error) {
	found, err := nodedir.ReadReplicas(nodedir.Corrected(vfs.OS()), dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return found.Replicas, err
}

// GroupOf returns the group of a machine in a data directory; the empty name is that of
// core.DefaultMachine. Errors: exit.ErrUsage, core.ErrCorrupt.
func GroupOf(dir, machine string) (core.GroupID, error) {
	if machine == "" {
		return core.DefaultGroup, nil
	}
	replicas, err := readReplicas(dir)
	if err != nil {
		return 0, err
	}
	names := append([]string{core.DefaultMachine}, namesOf(replicas)...)
	replicas = slices.DeleteFunc(replicas, func(r nodedir.Replica) bool { return r.Name != machine })
	switch len(replicas) {
	case 0:
		return 0, exit.Usagef("%s has no replica of machine %s, only of %s", dir, machine, Some(names))
	case 1:
		return replicas[0].Group, nil
	}
	return 0, exit.Usagef("%s has %d replicas named %s, because the node stopped while one replaced "+
		"another: use the directory of another node, or start this one until it has deleted the old one",
		dir, len(replicas), machine)
}

// namesOf returns the names of machines, ascending.
func namesOf(replicas []nodedir.Replica) (names []string) {
	for _, r := range replicas {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// maxNamed bounds the machines that a message names.
const maxNamed = 8

// Some returns the names of machines for a message. It only counts those beyond the first few.
func Some(names []string) string {
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed:maxNamed], fmt.Sprint(more, " more"))
	}
	return english.WordSeries(names, "and")
}

// renewReplicas gives each replica of another machine a new disk id, so that its earlier votes and
// acknowledgements no longer count.
func renewReplicas(dir string) error {
	replicas, err := readReplicas(dir)
	if len(replicas) == 0 {
		return err
	}
	for i := range replicas {
		replicas[i].Disk = nodedir.NewDisk()
	}
	return nodedir.Replicas{Replicas: replicas}.Write(vfs.OS(), dir)
}

// setGroupsAside removes some groups from a store that has others too. Before, it copies the files
// of the whole store. That copy and the snapshots of the groups have the suffix. src is the store
// as it was before. After an error, it can be repeated.
func (s Stores) setGroupsAside(
	owner nodedir.Identity, dir string, src core.Store, suffix string, groups ...core.GroupID,
) error {
	path := filepath.Join(dir, owner.Store)
	if err := copyOnce(path+suffix, path); err != nil {
		return fmt.Errorf("copy %s: %w", path, err)
	}
	store, err := s.open(owner, owner.Store, path)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if err = removeGroup(store, src, g); err == nil {
			err = setSnapshotsAside(store, dir, g, suffix)
		}
		if err != nil {
			break
		}
	}
	return closeAll(err, store)
}

// copyOnce copies a directory durably, unless an earlier attempt has done so.
func copyOnce(to, from string) error {
	if _, err := os.Stat(to); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	fsys, building := vfs.OS(), to+newSuffix
	if err := os.RemoveAll(building); err != nil {
		return fmt.Errorf("remove the files of an earlier attempt: %w", err)
	}
	files := dataFS{FS: os.DirFS(from)}
	err := fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		path := filepath.Join(building, name)
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return fsys.MkdirAll(path)
		}
		return errors.Join(copyFile(path, filepath.Join(from, name)), fsys.SyncDir(filepath.Dir(path)))
	})
	if err == nil {
		err = fsys.Rename(building, to)
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(to))
}

// removeGroup removes a group from a store, unless the group has changed since src was copied.
func removeGroup(store, src core.Store, g core.GroupID) error {
	is, err := store.State(g)
	if errors.Is(err, core.ErrNoGroup) {
		return nil
	}
	was, srcErr := src.State(g)
	if errors.Is(err, core.ErrCorrupt) && errors.Is(srcErr, core.ErrCorrupt) {
		err, srcErr = nil, nil // no node can have opened it
	}
	if err := errors.Join(err, srcErr); err != nil {
		return err
	}
	if is.Last != was.Last || is.Hard != was.Hard {
		return exit.Usagef("the replica of the machine with id %d was not removed: the node has run "+
			"since the replica was copied aside", g)
	}
	return store.Write([]core.Update{{Group: g, Remove: true}})
}

func setSnapshotsAside(store core.Store, dir string, g core.GroupID, suffix string) error {
	if own, ok := store.(core.SnapshotStore); ok {
		return own.Retain(g) // the copy of its files has them
	}
	files, err := snapfile.Open(vfs.OS(), nodedir.Snapshots(dir))
	if err != nil {
		return err
	}
	return files.SetAside(g, suffix)
}

// hasOthers reports whether a store has another group than core.DefaultGroup.
func hasOthers(store core.Store) (bool, error) {
	groups, err := store.Groups()
	return len(groups) > 0 && groups[len(groups)-1] != core.DefaultGroup, err
}
