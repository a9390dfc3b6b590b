package datadir

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// compareAside completes Differs and sets Uncompared of the machines of a plan. It looks for the
// last entry of each log that is set aside in a log that is kept.
func (v *recovery) compareAside(p *recoveryPlan, machines []RecoveredMachine) (err error) {
	opened := map[core.NodeID]*Data{}
	defer func() {
		for _, data := range opened {
			err = closeAll(err, data)
		}
	}()
	isLocal := func(id core.NodeID) bool { return v.dirOf(id) != nil }
	for i := range machines {
		m := &machines[i]
		var kept *Data
		if at := slices.IndexFunc(m.Kept, isLocal); at >= 0 && len(m.Aside) > 0 {
			id := m.Kept[at]
			if kept = opened[id]; kept == nil {
				if kept, err = openLocked(v.dirOf(id).path, v.Stores); err != nil {
					return err
				}
				opened[id] = kept
			}
		}
		for _, d := range p.Nodes {
			if slices.Contains(m.Aside, d.Node) && !slices.Contains(m.Differs, d.Node) {
				m.compare(d.Node, d.log(m.group), kept)
			}
		}
		slices.Sort(m.Differs)
	}
	return nil
}

// compare notes whether the log of a node may have entries that the kept one lacks. kept is nil if
// that is on another host. Entries are compared as by logEnd.endsLike.
func (m *RecoveredMachine) compare(id core.NodeID, l logEnd, kept *Data) {
	if l.endsLike(logEnd{Last: m.Last, Time: m.Time}) {
		return
	}
	var page []core.Entry
	if kept != nil { // an error says that the entry is compacted or unreadable
		page, _ = kept.Store.Entries(nil, l.Group, l.Last.Index, l.Last.Index+1, 1)
	}
	switch {
	case len(page) == 0:
		m.Uncompared = append(m.Uncompared, id)
	case !l.endsLike(logEnd{Last: page[0].Position, Time: page[0].Time}):
		m.Differs = append(m.Differs, id)
	}
}
