package nodedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// StoreMark ends the name of an empty file by which earlier versions say that the directory
// without that suffix is an old log. By it, a node reports that log even if its binary lacks the
// store.
const StoreMark = ".store"

// UploadsName is the directory of the backups that are being restored, in a data directory.
const UploadsName = "uploads"

// Convert makes the store named to keep the log of a data directory, which is locked. s has that
// log, and open opens the new store in its directory. The identity goes through these states, so
// that after a crash it names a complete log, and what is left over:
//
//	Store  UnusedStore
//	old    to           while the log is copied and compared
//	to     old          the commit; the caller then closes s, and calls Identity.DeleteUnused
//
// If the copy fails, Convert deletes it. If the commit fails, either state may be in force.
func (s Source) Convert(
	ctx context.Context, fsys vfs.FS, dir, to string, open func() (core.Store, error),
) (a Amount, err error) {
	owner, err := ReadIdentity(fsys, dir)
	if err == nil {
		owner, err = owner.DeleteUnused(fsys, dir)
	}
	if err != nil {
		return a, err
	}
	former, target := filepath.Join(dir, owner.Store), filepath.Join(dir, to)
	if err := cmp.Or(checkApart(dir, former, target), checkApart(dir, target, former)); err != nil {
		return a, err
	}
	before, err := contents(fsys, former)
	if err != nil {
		return a, err
	}
	if names, err := contents(fsys, target); err != nil {
		return a, err
	} else if len(names) > 0 {
		return a, fmt.Errorf("%s is not empty; move it out of the data directory", target)
	}
	owner.UnusedStore = to
	if err := owner.Write(fsys, dir); err != nil {
		return a, err
	}
	if a, err = s.Clone(ctx, open); err == nil {
		err = s.checkNoneAdded(fsys, former, target, before)
	}
	if err == nil {
		err = dropReach(fsys, dir, target)
	}
	if err != nil {
		_, _ = owner.DeleteUnused(fsys, dir) // the next start tries again
		return a, err
	}
	owner.Store, owner.UnusedStore = to, owner.Store
	return a, owner.Write(fsys, dir)
}

// checkApart checks that the directory of a store can be deleted without that of the other store,
// or another of the node. They may have one name, or be links.
func checkApart(dir, store, other string) error {
	for _, kept := range []string{
		dir, other, Snapshots(dir), Retained(dir), Machine(dir), filepath.Join(dir, UploadsName),
	} {
		if Holds(store, kept) {
			return fmt.Errorf("a store needs a directory of its own, but the node also uses %s for %s",
				store, kept)
		}
	}
	return nil
}

// Holds reports whether the path inner leads to or into the directory outer, also by links.
func Holds(outer, inner string) bool {
	resolve := func(path string) string {
		path, _ = filepath.Abs(path)
		resolved, _ := filepath.EvalSymlinks(path) // empty if it does not exist
		return cmp.Or(resolved, path) + string(filepath.Separator)
	}
	return strings.HasPrefix(resolve(inner), resolve(outer))
}

// checkNoneAdded checks that the options of the new store have not put its files into the directory
// former, which had the names before. The open source may add files too. If it does not say which
// are its own, they count as such only if the new store has files in target.
func (s Source) checkNoneAdded(fsys vfs.FS, former, target string, before []string) error {
	after, err := contents(fsys, former)
	own, targetErr := contents(fsys, target)
	owner, knowsFiles := core.As[core.OwningStore](s.Store)
	for _, name := range after {
		isOfSource := knowsFiles && owner.OwnsFile(name) || !knowsFiles && len(own) > 0
		if !isOfSource && !slices.Contains(before, name) {
			return fmt.Errorf("the new store has put %s into the directory of the former one; delete "+
				"it, and give the new store another directory", filepath.Join(former, name))
		}
	}
	return cmp.Or(err, targetErr)
}

// dropReach clears Runs.Reach if the new store keeps its log elsewhere than in target. The next
// start would take the missing files for a lost log.
func dropReach(fsys vfs.FS, dir, target string) error {
	if found, err := HasFiles(fsys, target); err != nil || found {
		return err
	}
	runs, err := ReadRuns(fsys, dir)
	if err != nil || runs.Reach == nil {
		return err
	}
	runs.Reach = nil
	return runs.Write(fsys, dir)
}

// DeleteUnused deletes the files of i.UnusedStore from a data directory, which is locked, and whose
// identity is i. It then writes and returns the identity without that store. A link or a mount
// point in the place of the store's directory stays.
func (i Identity) DeleteUnused(fsys vfs.FS, dir string) (Identity, error) {
	if i.UnusedStore == "" {
		return i, nil
	}
	path := filepath.Join(dir, i.UnusedStore)
	if err := empty(fsys, path); err != nil {
		return i, fmt.Errorf("delete the unused log in %s: %w", path, err)
	}
	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		_ = os.Remove(path) // an empty directory does no harm
	}
	i.UnusedStore = ""
	return i, i.Write(fsys, dir)
}

// empty deletes the contents of a directory durably.
func empty(fsys vfs.FS, dir string) error {
	names, err := contents(fsys, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		remove, path := fsys.Remove, filepath.Join(dir, name)
		if IsDirectory(path) {
			remove = os.RemoveAll
		}
		if err := remove(path); err != nil {
			return err
		}
	}
	if err := fsys.SyncDir(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// contents returns the names of the files and subdirectories in a directory, which need not exist.
// It omits those that the system creates by itself.
func contents(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	entries, _ := os.ReadDir(dir) // a vfs.FS lists no subdirectories, and has reported the error
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return slices.DeleteFunc(names, vfs.IsIncidental), nil
}
