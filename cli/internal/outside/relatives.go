package outside

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// member is a machine of a cluster.
type member struct {
	name    string // empty: it does not run
	history core.History
}

// relative is a running machine that shares a part of its past with another.
type relative struct {
	name       string
	isOriginal bool // the other was copied from it, directly or through further copies
}

// relativesOf returns the relatives of a machine among others, the originals first. sentIn is the
// history in which its state last sent calls, or zero. That is still known after the copies between
// the two have been dropped.
func relativesOf(own core.History, sentIn core.HistoryID, others []member) (found []relative) {
	parents := map[core.HistoryID][]core.HistoryID{own.ID: {own.After, sentIn}}
	links := map[core.HistoryID][]core.HistoryID{own.ID: {own.After, sentIn}}
	for _, m := range others {
		h := m.history
		parents[h.ID] = append(parents[h.ID], h.After)
		links[h.ID], links[h.After] = append(links[h.ID], h.After), append(links[h.After], h.ID)
	}
	isOriginal, isRelative := reachable(own.ID, parents), reachable(own.ID, links)
	others = slices.Clone(others)
	slices.SortStableFunc(others, func(a, b member) int { // ancestors before what has replaced one
		return rank(isOriginal[a.history.ID]) - rank(isOriginal[b.history.ID])
	})
	for _, m := range others {
		if sentIn != 0 && m.history.After == sentIn && own.After != sentIn { // it has taken its place
			isOriginal[m.history.ID] = true
		}
	}
	for _, wanted := range []bool{true, false} {
		for _, m := range others {
			if id := m.history.ID; m.name != "" && isRelative[id] && isOriginal[id] == wanted {
				found = append(found, relative{m.name, wanted})
			}
		}
	}
	return found
}

func rank(isFirst bool) int {
	if isFirst {
		return 0
	}
	return 1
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
