package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Every group begins at core.LevelDirectory, and its leader raises it to the level that
// core.DefaultGroup has committed. So an upgrade needs no record of its own, and continues whenever
// a group has a leader. A new group is raised before it gets its script and further members.

// followLevel reads the level of the cluster. If that has risen, all groups are looked at.
func (r *Reconciler) followLevel() {
	if r.level == core.NewestFeatureLevel() {
		return
	}
	if s, _ := r.host.Status(core.DefaultGroup); !s.Upgrading && s.FeatureLevel > r.level {
		r.level, r.sweepAt = s.FeatureLevel, r.now
	}
}

// isServed reports whether the cluster has committed core.ServedLevel. Until then, members may be
// of releases that lack the present rules, so a node only tends its own replicas.
func (r *Reconciler) isServed() bool { return r.level >= core.ServedLevel }

// lags reports whether the replica of a group on this node is open, and below the cluster's level.
func (r *Reconciler) lags(g *directory.Group) bool {
	s, isOpen := r.statusOf(g.ID)
	return isOpen && g.State == directory.Ready && (s.FeatureLevel < r.level || s.Upgrading)
}

// noteLevel makes raiseLevels look at a group that lags.
func (r *Reconciler) noteLevel(g *directory.Group) {
	if r.lags(g) {
		r.lagging = append(r.lagging, g.ID)
	}
}

// raiseLevels raises each group that lags as soon as this node leads it.
func (r *Reconciler) raiseLevels() {
	r.lagging = slices.DeleteFunc(r.lagging, func(id core.GroupID) bool {
		g := r.directory.Group(id)
		if g == nil || !r.lags(g) {
			return true
		}
		r.lead(g)
		return false
	})
}

func (r *Reconciler) raise(t task, g *directory.Group) {
	c := core.Change{Level: r.level, Epoch: g.Epoch, User: access.NodeUser}
	r.submit(t, core.Request{
		Group: g.ID, Kind: core.RequestChange, Local: true, Data: directory.Encode(c),
	}, nil)
}

// limit commits the size limit of a new group. Clients cannot have changed it yet, unless a
// recovery has set the directory back.
func (r *Reconciler) limit(t task, g *directory.Group) {
	if g.Seed.History != r.host.History() {
		r.limited[g.ID] = true
		return
	}
	limit := directory.Encode(session.SizeLimit{Machine: g.Name, Bytes: g.Seed.MaxSize})
	r.submit(t, stamped(g.ID, access.OfSizeLimit, limit), func(reply core.Reply) {
		if succeeded(reply) {
			r.limited[g.ID] = true
		}
	})
}
