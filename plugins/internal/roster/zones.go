package roster

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// choose returns the n spares that spread the voters best over the zones, together with those that
// stay. It returns nil if there are too few, or if each choice would give a zone a majority that it
// lacked before. Fewer than MinVoters tolerate no failure, so any choice improves on them.
func choose(zones map[core.NodeID]string, before, staying, spares []core.NodeID, n int) (
	chosen []core.NodeID,
) {
	after, left := slices.Clone(staying), slices.Clone(spares)
	for ; n > 0; n-- {
		if len(left) == 0 {
			return nil
		}
		best := slices.MinFunc(left, func(a, b core.NodeID) int {
			return inZone(zones, after, zones[a]) - inZone(zones, after, zones[b])
		})
		left = slices.DeleteFunc(left, func(id core.NodeID) bool { return id == best })
		after, chosen = append(after, best), append(chosen, best)
	}
	hasMajority := func(voters []core.NodeID, zone string) bool {
		return 2*inZone(zones, voters, zone) > len(voters)
	}
	for _, id := range chosen {
		if len(before) >= MinVoters && hasMajority(after, zones[id]) && !hasMajority(before, zones[id]) {
			return nil
		}
	}
	return chosen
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
