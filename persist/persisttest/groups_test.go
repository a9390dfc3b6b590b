package persisttest_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// The stores and keepers below fail a node with many machines, with drops, or with a full disk.

// tables has a limited number of tables, one for each group. If it leaks, a drop frees none.
type tables struct {
	core.Store
	left  int
	leaks bool
}

func withTables(n int, leaks bool) persisttest.Subject {
	return inMemory(func(s store) store { return &tables{s, n, leaks} })
}

func (s *tables) Write(batch []core.Update) error {
	for _, u := range batch {
		if _, err := s.State(u.Group); err != nil && u.Install != nil {
			s.left--
		} else if u.Remove && !s.leaks {
			s.left++
		}
	}
	if s.left < 0 {
		return errors.New("too many tables")
	}
	return s.Store.Write(batch)
}

// picky refuses some batches.
type picky struct {
	core.Store
	refuses func(core.Store, []core.Update) bool
}

func refusing(refuses func(core.Store, []core.Update) bool) persisttest.Subject {
	return inMemory(func(s store) store { return picky{s, refuses} })
}

func (s picky) Write(batch []core.Update) error {
	if s.refuses(s.Store, batch) {
		return errors.New("the transaction is too big")
	}
	return s.Store.Write(batch)
}

func isWide(_ core.Store, batch []core.Update) bool { return len(batch) > 1000 }

func dropsLongLog(s core.Store, batch []core.Update) bool {
	st, _ := s.State(batch[0].Group)
	return batch[0].Remove && st.Last.Index > 100_000
}

// keepsVotes gives a group that returns the hard state that it had before its drop.
func keepsVotes(s store) store {
	old := map[core.GroupID]core.HardState{}
	return changesUpdates{s, func(s core.Store, u *core.Update) {
		if st, _ := s.State(u.Group); u.Remove {
			old[u.Group] = st.Hard
		} else if u.Install != nil && u.Hard.Term == 0 {
			u.Hard = old[u.Group]
		}
	}}
}

// lazyDropper does not sync a batch that begins with a drop.
type lazyDropper struct {
	core.Store
	isLazy bool
}

func openLazyDropper(fs vfs.FS, dir string) (_ core.Store, err error) {
	s := &lazyDropper{}
	s.Store, err = openWAL(vfs.NewFaulty(fs, func(op vfs.Op) error {
		if s.isLazy && op.Kind == vfs.OpSync {
			return vfs.ErrPretend
		}
		return nil
	}), dir)
	return s, err
}

func (s *lazyDropper) Write(batch []core.Update) error {
	s.isLazy = batch[0].Remove
	return s.Store.Write(batch)
}

// afterFull has a defect once its disk has been full.
type afterFull struct {
	core.Store
	defect  string
	wasFull bool
}

func onceFull(defect string) persisttest.Subject {
	return wrapped(func(s store) store { return &afterFull{Store: s, defect: defect} })
}

func (s *afterFull) Short() bool { return s.wasFull && s.defect == "stays short" }

func (s *afterFull) Groups() ([]core.GroupID, error) {
	groups, err := s.Store.Groups()
	if s.wasFull && s.defect == "changes" {
		groups = groups[:len(groups)/2]
	}
	return groups, err
}

func (s *afterFull) Write(batch []core.Update) error {
	if s.wasFull && s.defect == "stays full" {
		return core.ErrFull
	}
	err := s.Store.Write(batch)
	s.wasFull = errors.Is(err, core.ErrFull) || s.wasFull && s.defect != "changes"
	return err
}

// callsAllFull returns ErrFull after any error, although it cannot continue.
type callsAllFull struct{ core.Store }

func (s callsAllFull) Write(batch []core.Update) error {
	if s.Store.Write(batch) != nil {
		return core.ErrFull
	}
	return nil
}

// fewBodies keeps the bodies of a limited number of groups. If it leaks, a drop frees no place.
type fewBodies struct {
	core.Snapshots
	groups []core.GroupID
	most   int
	leaks  bool
}

func (k *fewBodies) Create(g core.GroupID, at core.Position) (core.SnapshotWriter, error) {
	if k.groups = append(k.groups, g); len(k.groups) > k.most {
		return nil, errors.New("too many buckets")
	}
	return k.Snapshots.Create(g, at)
}

func (k *fewBodies) Retain(g core.GroupID, keep ...core.Position) error {
	k.groups = slices.DeleteFunc(k.groups, func(o core.GroupID) bool { return o == g && !k.leaks })
	return k.Snapshots.Retain(g, keep...)
}

// deaf is a file system that hides the errors of writes.
type deaf struct{ vfs.FS }

type deafFile struct{ vfs.File }

func (d deaf) Create(path string) (vfs.File, error) {
	f, err := d.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return deafFile{f}, nil
}

func (f deafFile) WriteAt(b []byte, off int64) (int, error) {
	_, _ = f.File.WriteAt(b, off)
	return len(b), nil
}

func TestKeepersThatFailANodeAreFound(t *testing.T) {
	const groups = directory.MaxNodeReplicas + 1
	for _, c := range []struct {
		what, check string
		keeper      fewBodies
		isDeaf      bool
		fails       bool
	}{
		{"has just enough room", "BodiesOfManyGroups", fewBodies{most: groups}, false, false},
		{"lacks room for one group", "BodiesOfManyGroups", fewBodies{most: groups - 1}, false, true},
		{"frees nothing", "BodiesOfManyGroups", fewBodies{most: groups, leaks: true}, false, true},
		{"reports a full disk", "BodyOnFullDisk", fewBodies{most: groups}, false, false},
		{"hides a full disk", "BodyOnFullDisk", fewBodies{most: groups}, true, true},
	} {
		checks := persisttest.SnapshotChecks(persisttest.Keeper{
			Open: func(fs vfs.FS, dir string) (_ core.Snapshots, err error) {
				if c.isDeaf {
					fs = deaf{fs}
				}
				k := c.keeper
				k.Snapshots, err = snapfile.Open(fs, dir)
				return &k, err
			},
		})
		if got := fails(t, checks, c.check, persisttest.Subject{}); got != c.fails {
			t.Errorf("a keeper that %s: fails %s is %t", c.what, c.check, got)
		}
	}
}

func TestStoreWithJustEnoughTablesPasses(t *testing.T) {
	for _, check := range []string{"ManyGroups", "Drops"} {
		if fails(t, persisttest.Checks(), check, withTables(directory.MaxNodeReplicas+1, false)) {
			t.Errorf("fails %s", check)
		}
	}
}
