package datadir

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// awaited returns the machines that the restored state lists as unrestored, given the directory of
// the backup. It sets done.Machines and done.notes.
//
// Several members must get the same state, although only some hosts may see what lies beside the
// backup. Their state therefore has the backup's own list, and their files have the later changes.
func (r *RestoreRequest) awaited(saved *directory.Directory, done *Restored) []*directory.Group {
	listed := withoutStarts(saved.Machines())
	for _, g := range listed {
		done.Machines = append(done.Machines, g.Name)
	}
	newest := r.newest(listed)
	switch {
	case done.Level < core.LevelDirectory:
		listed = nil
	case len(r.Members.Members) == 1:
		return newest
	}
	done.notes = slices.Concat(missing(newest, listed, ""),
		missing(listed, newest, nodedir.DroppedPrefix))
	return listed
}

// newest returns the groups of r.Machines, given those that the backup lists.
func (r *RestoreRequest) newest(listed []*directory.Group) (groups []*directory.Group) {
	if r.Machines == nil {
		return listed
	}
	known := map[string]*directory.Group{}
	for _, g := range slices.Concat(listed, withoutStarts(r.Groups)) {
		known[g.Name] = g
	}
	for _, name := range r.Machines {
		g := *cmp.Or(known[name], &directory.Group{Name: name})
		g.ID = cmp.Or(g.ID, directory.GroupIDOf(name))
		groups = append(groups, &g)
	}
	return groups
}

// withoutStarts returns copies of groups in which only the unrestored ones have a History.From. In
// the others it is the start of the history, and not a state that a restore has chosen.
func withoutStarts(groups []*directory.Group) (copies []*directory.Group) {
	for _, original := range groups {
		g := *original
		if g.State != directory.Unrestored {
			g.History.From = 0
		}
		copies = append(copies, &g)
	}
	return copies
}

// missing returns the names of the groups that others lacks, each after a prefix.
func missing(groups, others []*directory.Group, prefix string) (names []string) {
	has := map[core.GroupID]bool{}
	for _, g := range others {
		has[g.ID] = true
	}
	for _, g := range groups {
		if !has[g.ID] {
			names = append(names, prefix+g.Name)
		}
	}
	return names
}
