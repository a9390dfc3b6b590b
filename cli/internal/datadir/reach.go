package datadir

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// backupURL returns the URL of the scheduled backups that a data directory records, or "". A plan
// then says that it knows none.
func backupURL(dir string) string {
	b, _ := nodedir.ReadBackups(vfs.OS(), dir)
	return b.URL
}

// reaches returns the comparisons with the archive, which is not read yet. The named machines are
// among them if all survivors are on this host; others may have newer replicas.
func (v *recovery) reaches() []diagnose.ArchiveReach {
	own := diagnose.ArchiveReach{Machine: core.DefaultMachine, Node: v.Start, Last: v.best.Last.Index}
	var url string
	named, ends := map[string]diagnose.ArchiveReach{}, map[string]core.Position{}
	for _, s := range v.Recovery.Survivors {
		if s.Dir == "" {
			continue
		}
		url = cmp.Or(url, backupURL(s.Dir))
		own.History = cmp.Or(own.History, s.owner.History.ID)
		if s.Node == v.Start {
			own.Time, _ = nodedir.LastTime(s.data.Store, core.DefaultGroup, s.state) // zero: unknown
		}
		replicas, _ := readReplicas(s.Dir) // gather has read them
		for _, r := range replicas {
			state, err := s.data.Store.State(r.Group)
			last, timeErr := nodedir.LastTime(s.data.Store, r.Group, state)
			if len(v.Held) == 0 && errors.Join(err, timeErr) == nil && ends[r.Name].Before(state.Last) {
				ends[r.Name], named[r.Name] = state.Last, diagnose.ArchiveReach{
					Machine: r.Name, History: r.History.ID, Node: s.Node, Last: state.Last.Index, Time: last,
				}
			}
		}
	}
	own.History = cmp.Or(own.History, core.HistoryID(core.ClusterIDOf(v.cluster())))
	all := []diagnose.ArchiveReach{own}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		all = append(all, named[name])
	}
	return atURL(all, url)
}

// reaches returns the comparisons with the archive, which is not read yet. A copy has none, because
// the original keeps its writes.
func (p *allPlan) reaches(dirs []*localDir) (all []diagnose.ArchiveReach) {
	if p.Copy != "" {
		return nil
	}
	var url string
	for _, d := range dirs {
		url = cmp.Or(url, backupURL(d.path))
	}
	for _, g := range p.groups {
		all = append(all, diagnose.ArchiveReach{
			Machine: g.Name, Node: g.Kept[0], Last: g.Last.Index, Time: g.Time,
			History: cmp.Or(g.history.After, core.HistoryID(core.ClusterIDOf(p.Nodes[0].Cluster))),
		})
	}
	return atURL(all, url)
}

// atURL sets the URL of some comparisons.
func atURL(all []diagnose.ArchiveReach, url string) []diagnose.ArchiveReach {
	for i := range all {
		all[i].URL, all[i].Reach = url, diagnose.ReachUnknown
	}
	return all
}
