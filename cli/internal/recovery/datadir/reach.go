package datadir

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// reaches returns the comparisons with the archive, which is not read yet. The last entries of
// named machines are known only if all survivors are on this host; others may have newer replicas.
func (v *recovery) reaches() []diagnose.ArchiveReach {
	own := diagnose.ArchiveReach{Machine: core.DefaultMachine, Node: v.Start, Last: v.best.Last.Index}
	var dirs []string
	named, ends := map[string]diagnose.ArchiveReach{}, map[string]core.Position{}
	for _, s := range v.Recovery.Survivors {
		if s.Dir == "" {
			continue
		}
		dirs, own.History = append(dirs, s.Dir), cmp.Or(own.History, s.owner.History.ID)
		if s.Node == v.Start {
			own.Time, _ = nodedir.LastTime(s.data.Store, core.DefaultGroup, s.state) // zero: unknown
		}
		replicas, _ := readReplicas(s.Dir) // gather has read them
		for _, r := range replicas {
			state, err := s.data.Store.State(r.Group)
			if err != nil || !ends[r.Name].Before(state.Last) {
				continue
			}
			c := diagnose.ArchiveReach{Machine: r.Name, History: r.History.ID, Node: s.Node}
			if len(v.Held) == 0 {
				c.Last = state.Last.Index
				c.Time, _ = nodedir.LastTime(s.data.Store, r.Group, state)
			}
			ends[r.Name], named[r.Name] = state.Last, c
		}
	}
	own.History = cmp.Or(own.History, core.HistoryID(core.ClusterIDOf(v.cluster())))
	all := []diagnose.ArchiveReach{own}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		all = append(all, named[name])
	}
	return locate(all, dirs)
}

// reaches returns the comparisons with the archive, which is not read yet. A copy has none, because
// the original keeps its writes.
func (p *allPlan) reaches(dirs []*localDir) (all []diagnose.ArchiveReach) {
	if p.Copy != "" {
		return nil
	}
	var paths []string
	for _, d := range dirs {
		paths = append(paths, d.path)
	}
	for _, g := range p.groups {
		all = append(all, diagnose.ArchiveReach{
			Machine: g.Name, Node: g.Kept[0], Last: g.Last.Index, Time: g.Time,
			History: cmp.Or(g.history.After, core.HistoryID(core.ClusterIDOf(p.Nodes[0].Cluster))),
		})
	}
	return locate(all, paths)
}

// locate gives some comparisons the location that data directories record.
func locate(all []diagnose.ArchiveReach, dirs []string) []diagnose.ArchiveReach {
	var at diagnose.Location
	for _, dir := range dirs {
		var notes []archive.Note
		if b, err := nodedir.ReadBackups(vfs.OS(), dir); err == nil { // else a plan says "no URL"
			err = json.Unmarshal(b.Notes, &notes)
			hasLost := slices.ContainsFunc(notes, func(n archive.Note) bool { return len(n.Lost) > 0 })
			at.URL, at.HasLost = cmp.Or(at.URL, b.URL), at.HasLost || hasLost || err != nil
		}
	}
	for i := range all {
		all[i].Location, all[i].Reach = at, diagnose.ReachUnknown
	}
	return all
}
