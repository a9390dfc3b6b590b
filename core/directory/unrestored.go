package directory

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// A restored cluster begins at the feature level of its backup, and may have nodes of the version
// that wrote the backup. Those reject new fields and operations. So the state holds an unrestored
// machine as a mark, which all versions decode, digest and change alike: a Dropped group that never
// admitted clients, with one Removal for the node 0. No node reports that deletion; Unmark does.
//
// Apply, Parts and the digest see the marks among the groups. All other code sees them only as
// Directory.Unrestored.

// Awaiting returns the directory with which a restored cluster begins at an index. It lists
// machines of the old cluster as Unrestored. Each needs a valid name and an ID of its own. The
// cluster needs core.LevelDirectory.
func Awaiting(at core.Index, machines []*Group) *Directory {
	d := &Directory{Index: at}
	for _, g := range machines {
		d.set(Group{
			ID: g.ID, Name: g.Name, State: Dropped, History: g.History, Ancestors: g.Ancestors,
			Replicas: make([]core.NodeID, len(g.Replicas)), Wanted: g.Wanted, WantedLater: g.WantedLater,
			Like: g.Like, Removed: []Removal{{}},
		})
	}
	return d.sealed()
}

// Machines returns the groups that are Ready or Unrestored, by name: all that a complete backup
// of the cluster has.
func (d *Directory) Machines() []*Group {
	ready := without(d.Groups, func(g *Group) bool { return g.State != Ready })
	return slices.SortedFunc(slices.Values(append(ready, d.Unrestored...)), byName)
}

// Awaited returns the element of Unrestored with a name, or nil.
func (d *Directory) Awaited(name string) *Group {
	if at, ok := slices.BinarySearchFunc(d.Unrestored, &Group{Name: name}, byName); ok {
		return d.Unrestored[at]
	}
	return nil
}

// WithUnrestored returns a directory for clients whose Unrestored also has the machines of which
// only the names are known. It ignores names that are invalid, or those of ready machines.
func (d *Directory) WithUnrestored(names []string) *Directory {
	if len(names) == 0 {
		return d
	}
	more := *d
	more.Unrestored = slices.Clone(d.Unrestored)
	for _, name := range names {
		if CheckName(name) == nil && d.Awaited(name) == nil && d.Find(name, Ready) == nil {
			more.Unrestored = append(more.Unrestored, &Group{Name: name, State: Unrestored})
		}
	}
	slices.SortFunc(more.Unrestored, byName)
	return &more
}

// Marked returns the names of the machines that have a mark: those of Unrestored, and restored ones
// that still need Unmark. Otherwise they would be Unrestored again after a drop.
func (d *Directory) Marked() (names []string) {
	for _, g := range d.marks {
		names = append(names, g.Name)
	}
	return names
}

// Unmark returns the change after which the cluster no longer waits for a machine, unless the
// machine has no mark.
func (d *Directory) Unmark(name string) (Change, bool) {
	for _, g := range d.marks {
		if g.Name == name {
			return Change{Op: OpDeleted, Group: g.ID}, true
		}
	}
	return Change{}, false
}

// stored returns a copy of the directory in the form of the state, with its own list of groups.
func (d *Directory) stored() *Directory {
	s := *d
	s.Groups, s.Unrestored, s.marks = slices.Concat(d.Groups, d.marks), nil, nil
	if len(d.marks) > 0 {
		slices.SortFunc(s.Groups, func(a, b *Group) int { return cmp.Compare(a.ID, b.ID) })
	}
	return &s
}

// sealed computes the digest of a directory in the form of the state that is not shared yet, and
// then takes the marks out of its groups.
func (d *Directory) sealed() *Directory {
	d.digest, d.Unrestored = d.headDigest()^d.groupDigest, nil
	if !slices.ContainsFunc(d.Groups, isMark) {
		return d
	}
	d.marks = without(d.Groups, func(g *Group) bool { return !isMark(g) })
	d.Groups = without(d.Groups, isMark)
	isReady := map[string]bool{}
	for _, g := range d.Groups {
		isReady[g.Name] = isReady[g.Name] || g.State == Ready
	}
	for _, mark := range d.marks {
		if !isReady[mark.Name] {
			g := *mark
			g.State, g.Removed = Unrestored, nil
			d.Unrestored = append(d.Unrestored, &g)
		}
	}
	slices.SortFunc(d.Unrestored, byName)
	return d
}

func isMark(g *Group) bool {
	return g.State == Dropped && len(g.Removed) == 1 && g.Removed[0].Node == 0
}

func byName(a, b *Group) int { return cmp.Compare(a.Name, b.Name) }

// GroupIDOf returns an ID for a machine of Awaiting of which only the name is known.
func GroupIDOf(name string) core.GroupID {
	return max(core.GroupID(strictjson.Digest(name))&MaxGroupID, core.DefaultGroup+1)
}
