package pending

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// lineage is the history of a machine, and then those that it descends from, the newest first.
type lineage []core.HistoryID

// has reports whether a history is in l. Zero is none.
func (l lineage) has(h core.HistoryID) bool { return h != 0 && slices.Contains(l, h) }

// since returns the number of restores and recoveries since a history. If l lacks it, it lies
// before all of l.
func (l lineage) since(h core.HistoryID) int {
	if l.has(h) {
		return slices.Index(l, h)
	}
	return len(l)
}

// member is a machine of a cluster.
type member struct {
	name    string // empty: it does not run
	lineage lineage
}

// relative is a running machine that shares a part of its past with another.
type relative struct {
	member
	isOriginal bool // the other was copied from it, directly or through further copies
}

// relativesOf returns the relatives of a machine among others, the originals first. sentIn is the
// history in which its state last sent calls, or zero. That is still known after the copies between
// the two have been dropped.
func relativesOf(own lineage, sentIn core.HistoryID, others []member) (found []relative) {
	parents := map[core.HistoryID][]core.HistoryID{own[0]: {sentIn}}
	links := map[core.HistoryID][]core.HistoryID{own[0]: {sentIn}}
	for _, m := range append([]member{{lineage: own}}, others...) {
		id := m.lineage[0]
		for _, h := range m.lineage[1:] {
			parents[id], links[id] = append(parents[id], h), append(links[id], h)
			links[h] = append(links[h], id)
		}
	}
	isOriginal, isRelative := reachable(own[0], parents), reachable(own[0], links)
	var replacements, rest []relative
	for _, m := range others {
		switch id := m.lineage[0]; {
		case m.name == "" || !isRelative[id]:
		case isOriginal[id]:
			found = append(found, relative{m, true})
		case m.lineage.has(sentIn) && m.lineage.since(sentIn) < own.since(sentIn):
			// It has taken the place of the original, as in a restore of the whole cluster.
			replacements = append(replacements, relative{m, true})
		default:
			rest = append(rest, relative{m, false})
		}
	}
	return slices.Concat(found, replacements, rest)
}

// reachable returns the histories that edges lead to. Zero is none, and links nothing.
func reachable(
	from core.HistoryID, edges map[core.HistoryID][]core.HistoryID,
) map[core.HistoryID]bool {
	seen := map[core.HistoryID]bool{}
	for queue := []core.HistoryID{from}; len(queue) > 0; queue = queue[1:] {
		if id := queue[0]; id != 0 && !seen[id] {
			seen[id], queue = true, append(queue, edges[id]...)
		}
	}
	return seen
}
