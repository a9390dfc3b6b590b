package datadir

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// reaches returns the comparisons with the archive, which is not read yet. A copy has none, because
// the original keeps its writes.
func (p *recoveryPlan) reaches(dirs []*localDir) (all []diagnose.ArchiveReach) {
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
