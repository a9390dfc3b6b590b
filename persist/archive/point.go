package archive

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// point is the index and the time of an entry.
//
// A history forks when all nodes start from older copies of their directories, or when a copy runs
// beside the original. Indexes and terms then repeat, but times do not. Within one log the time
// never goes back, whatever the clocks do. So two entries are on different branches if the one with
// the lower index has the later time.
type point struct {
	index core.Index
	time  int64
}

func (b Backup) point() point { return point{b.Index, b.LogTime} }

func appliedPoint(g *core.GroupStatus) point { return point{g.AppliedIndex, g.AppliedTime} }

// leadsTo reports whether p is q, or may precede it in one log.
func (p point) leadsTo(q point) bool { return p == q || p.index < q.index && p.time <= q.time }

// conflicts reports whether p and q are on different branches.
func (p point) conflicts(q point) bool { return !p.leadsTo(q) && !q.leadsTo(p) }

// compare orders by time, and then by index.
func (p point) compare(q point) int {
	return cmp.Or(cmp.Compare(p.time, q.time), cmp.Compare(p.index, q.index))
}

// isForeignTo reports whether a committed entry is on another branch than a replica. The status
// must have been taken after p was read. A leader has every committed entry.
func (p point) isForeignTo(g *core.GroupStatus) bool {
	return g.AppliedTime != 0 && p.conflicts(appliedPoint(g)) ||
		g.Role == "leader" && p.index > g.LastIndex
}

// branchOf divides backups, the newest first, into those that may precede tip and each other, and
// the rest.
func branchOf(list []Backup, tip point) (branch, others []Backup) {
	for _, b := range list {
		if b.point().leadsTo(tip) {
			branch, tip = append(branch, b), b.point()
		} else {
			others = append(others, b)
		}
	}
	return branch, others
}

// byTime returns the backups of list that have an index, the one with the latest entry first.
func byTime(list []Backup) []Backup {
	list = byIndex(list)
	slices.SortStableFunc(list, func(a, b Backup) int { return b.point().compare(a.point()) })
	return list
}

// lastFork returns the lowest i for which list[i] conflicts with list[i+1], or -1. list comes from
// byTime.
func lastFork(list []Backup) int {
	for i := range len(list) - 1 {
		if list[i].point().conflicts(list[i+1].point()) {
			return i
		}
	}
	return -1
}

// tipsOf returns the newest backup of a history or, if that is unclear, the candidates. list comes
// from byTime, and is not empty.
func tipsOf(list []Backup) []Backup {
	newest := list[0]
	if i := lastFork(list); i >= 0 && !isAbandoned(list, i+1) {
		if newest.point().conflicts(list[i+1].point()) {
			return []Backup{newest, list[i+1]}
		}
		return []Backup{newest, list[i], list[i+1]}
	}
	// A cluster may have been set back because its clock had jumped ahead. Its new backups then seem
	// to precede the abandoned ones.
	limit := time.Now().Add(maxSkew)
	i := slices.IndexFunc(list, func(b Backup) bool { return b.LogTime <= limit.UnixNano() })
	if i > 0 && (newest.Time.After(limit) || list[i].Time.After(newest.Time)) {
		return []Backup{list[i], newest}
	}
	return []Backup{newest}
}

// isAbandoned reports whether the branch of list[i] has missed two periods since that backup, while
// another one went on. The period is the longest of the two on either side of the fork.
func isAbandoned(list []Backup, i int) bool {
	var period int64
	for _, k := range []int{i - 3, i - 2, i, i + 1} {
		if k >= 0 && k+1 < len(list) {
			period = max(period, list[k].LogTime-list[k+1].LogTime)
		}
	}
	return i > 1 && list[0].LogTime-list[i].LogTime > 2*period
}
