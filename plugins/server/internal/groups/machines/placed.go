package machines

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// placeEmpty is newGroup for a machine without a state. Each placement must see the previous ones,
// or all would choose the same nodes, but it need not wait for their commits. The caller removes
// the group from placed after its own.
func (cr *creator) placeEmpty(ctx context.Context, a *asked) (*directory.Group, error) {
	select {
	case cr.placing <- struct{}{}:
		defer func() { <-cr.placing }()
	case <-ctx.Done():
		return nil, core.ErrBusy
	}
	g, err := cr.newGroup(ctx, a, 0)
	if err == nil {
		cr.placed.add(g)
	}
	return g, err
}

// uncommitted holds the groups that this node has placed, and the directory may lack. It has at
// most maxTasks.
type uncommitted struct {
	mu     sync.Mutex
	groups []*directory.Group
}

func (u *uncommitted) add(g *directory.Group) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.groups = append(u.groups, &directory.Group{
		ID: g.ID, State: directory.Creating, Replicas: g.Replicas, Leader: g.Leader,
	})
}

func (u *uncommitted) remove(id core.GroupID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.groups = slices.DeleteFunc(u.groups, func(g *directory.Group) bool { return g.ID == id })
}

func (u *uncommitted) list() []*directory.Group {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.groups)
}

// withGroups returns the groups of a directory, and those of more that it lacks.
func withGroups(groups, more []*directory.Group) []*directory.Group {
	groups = slices.Clone(groups)
	for _, g := range more {
		at, found := slices.BinarySearchFunc(groups, g, func(a, b *directory.Group) int {
			return cmp.Compare(a.ID, b.ID)
		})
		if !found {
			groups = slices.Insert(groups, at, g)
		}
	}
	return groups
}
