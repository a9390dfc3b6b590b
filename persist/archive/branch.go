package archive

import (
	"slices"
	"time"
)

// ownOf returns the backups of list that may be on the branch of the replica. Those of a copy of
// the cluster, or from before it went back in time, must not take their place.
//
// On the leader, it also sets rival to such a backup that seems to follow all of the replica's.
func (s *Scheduler) ownOf(list []Backup, n Node) (own []Backup) {
	groups := n.Status().Groups
	if len(groups) == 0 {
		return list
	}
	g := &groups[0]
	foreign, checked := map[string]bool{}, map[string]bool{}
	var others []Backup
	for _, b := range list {
		isNew := s.applied.time != 0 && !s.checked[b.Name]
		checked[b.Name] = b.Index != 0
		foreign[b.Name] = s.foreign[b.Name] || b.Index != 0 && isNew && b.point().conflicts(s.applied)
		if foreign[b.Name] || b.Index != 0 && b.point().isForeignTo(g) {
			others = append(others, b)
		} else {
			own = append(own, b)
		}
	}
	s.foreign, s.checked, s.applied, s.rival = foreign, checked, appliedPoint(g), ""
	newest := newestOf(own).point()
	i := slices.IndexFunc(others, func(b Backup) bool { return newest.leadsTo(b.point()) })
	if i >= 0 && g.Role == "leader" {
		s.rival = others[i].Name
	}
	return own
}

// isUrgent reports whether a backup is needed before its period: a restore would choose another
// branch or another history, or the run that this node writes begins after the newest backup. The
// first backup of a history waits for its turn.
//
// A restore takes a history for the successor of this one unless this one has written after the
// first backup of the other. An idle cluster archives no entries, so only a backup shows that.
func (s *Scheduler) isUrgent(own []Backup) bool {
	newest := newestOf(own)
	lacksBase := newest.Index != 0 && s.origin != s.served && !s.origin.leadsTo(newest.point())
	last := s.latest(own)
	seemsEnded := last.Verified && !last.Time.After(s.arrival)
	return lacksBase || seemsEnded || s.rival != "" && s.rival != s.answered
}

// lastArrival returns the latest time at which a history other than own has made its first backup,
// or zero. It leaves out times that a backup made now would not follow. list is as List returns it.
func lastArrival(list []Backup, own string) (last time.Time) {
	now, isSeen := time.Now().Truncate(time.Millisecond), map[string]bool{own: true}
	for _, b := range slices.Backward(list) {
		if b.Verified && !isSeen[b.History] && b.Time.Before(now) {
			isSeen[b.History], last = true, b.Time
		}
	}
	return last
}
