package snapfile

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// listCounter is a file system that counts how often directories are read.
type listCounter struct {
	vfs.FS
	lists int
}

func (c *listCounter) List(dir string) ([]string, error) {
	c.lists++
	return c.FS.List(dir)
}

func TestOtherGroupsAreListedWithoutReadingTheDirectory(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fsys, at := &listCounter{FS: vfs.NewMemory(1)}, core.Position{Term: 2, Index: 0xab}
	d, err := Open(fsys, "/s")
	check(err)
	for _, g := range []core.GroupID{2, 3, 4, 5} {
		w, err := d.Create(g, at)
		check(err)
		_, _, err = w.Commit()
		check(err)
	}
	want := func(groups ...core.GroupID) {
		t.Helper()
		for _, g := range []core.GroupID{2, 3, 4, 5} {
			list, err := d.List(g)
			if err != nil || slices.Contains(list, at) != slices.Contains(groups, g) {
				t.Errorf("group %d: got %v, %v; want bodies of %v", g, list, err, groups)
			}
		}
	}
	check(d.Retain(2))
	want(3, 4, 5)
	d, err = Open(fsys, "/s")
	check(err)
	check(d.SetAside(3, ".before"))
	want(4, 5)
	if fsys.lists != 2 {
		t.Errorf("the directory was read %d times, want once for each Open", fsys.lists)
	}
	check(fsys.Remove(d.path(name{4, at})))
	_, err = d.List(core.DefaultGroup)
	check(err)
	want(5)
}
