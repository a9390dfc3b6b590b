package roster

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// minZones is the least number of zones over which voters can outlive the loss of one.
const minZones = 3

// SpreadOver returns the zones of the voters at the last Step that had them in three or more,
// ascending. It outlasts the removal of a zone's last voter. The caller must not modify it.
func (r *Roster) SpreadOver() []string { return r.spreadOver }

func (r *Roster) recordSpread(v View) {
	var zones []string
	for _, id := range v.Raft.Membership.With(core.Voter) {
		if zone := v.Zones[id]; zone != "" && !slices.Contains(zones, zone) {
			zones = append(zones, zone)
		}
	}
	if len(zones) >= minZones {
		slices.Sort(zones)
		r.spreadOver = zones
	}
}

// choose returns the n spares that spread the voters best over the zones, together with those that
// stay. It leaves out each spare that could give its zone a majority that it lacked before, and
// returns nil if too few are left. Fewer than MinVoters tolerate no failure, so any choice improves
// on them.
func choose(v View, before, staying, spares []core.NodeID, n int) (chosen []core.NodeID) {
	zones, after, left := v.Zones, slices.Clone(staying), slices.Clone(spares)
	half, unknown := (len(staying)+n)/2, len(ofUnknownZone(v, staying))
	givesMajority := func(id core.NodeID) bool {
		had, gets := inZone(zones, before, zones[id]), inZone(zones, after, zones[id])+1
		more := min(unknown, len(before)/2-had) // may be in the zone, without its having a majority
		return len(before) >= MinVoters && zones[id] != "" && more >= 0 && gets+more > half
	}
	for ; n > 0; n-- {
		if left = slices.DeleteFunc(left, givesMajority); len(left) == 0 {
			return nil
		}
		best := slices.MinFunc(left, func(a, b core.NodeID) int {
			return inZone(zones, after, zones[a]) - inZone(zones, after, zones[b])
		})
		left = slices.DeleteFunc(left, func(id core.NodeID) bool { return id == best })
		after, chosen = append(after, best), append(chosen, best)
	}
	return chosen
}

// ofUnknownZone returns the members that have no known zone, and are silent or have returned since
// the last survey. Nodes learn zones from running nodes, so the zone of a silent member is
// forgotten once all others have restarted.
func ofUnknownZone(v View, members []core.NodeID) (ids []core.NodeID) {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		_, isFound := v.Found[p.ID]
		isSurveyed := p.Active && isFound
		if !isSurveyed && p.ID != v.Raft.ID && v.Zones[p.ID] == "" && slices.Contains(members, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// inZone counts the nodes in a zone. A node without a zone is in none.
func inZone(zones map[core.NodeID]string, nodes []core.NodeID, zone string) (n int) {
	for _, id := range nodes {
		if zone != "" && zones[id] == zone {
			n++
		}
	}
	return n
}
