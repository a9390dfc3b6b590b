package session

import (
	"sort"

	"github.com/tidelock-raft/tidelock/core/access"
)

// A Keeper admits a key before the size of its result is known, and does not see what the leaders
// on other nodes admit. So a claimant can get beyond its share, and even beyond the limit of the
// node. No key is dropped early, so that excess would keep all others out for an hour. The excess
// of the claimant that holds most therefore counts against nobody else. That of further claimants
// does, or new users could add to it without end.

// heaviest returns the claimant that holds most, and the second of its newest key in nanoseconds of
// log time. It considers one claimant of each machine, so that it does not visit all users.
func (k *Keeper) heaviest() (who claimant, newest int64) {
	type claim struct {
		bytes  int
		newest int64
	}
	claims, most := map[claimant]claim{}, claim{}
	for m := range k.loads {
		m.keysMu.Lock()
		each, t := claimant{machine: m}, &m.keys.all
		if len(m.keys.byUser) > 0 {
			each, t = claimant{user: m.keys.heaviest}, m.keys.byUser[m.keys.heaviest]
		}
		if t.held().keys > 0 {
			c := claims[each]
			c = claim{c.bytes + t.held().bytes, max(c.newest, t.seconds[len(t.seconds)-1].start)}
			claims[each] = c
			if c.bytes > most.bytes {
				who, most = each, c
			}
		}
		m.keysMu.Unlock()
	}
	return who, most.newest
}

// excess returns how many bytes a claimant holds at a time beyond the share that it had in the
// second of its newest key. A share that has shrunk since then, as others added keys, is no excess.
func (k *Keeper) excess(who claimant, newest, then int64) int {
	own, all := k.held(who, then)
	ownSince, allSince := k.held(who, max(then, newest+KeyTime)) // all earlier keys have expired
	earlier := all - own - (allSince - ownSince)
	return own - sort.Search(own, func(n int) bool {
		return !access.IsWithinShare(n, earlier+n, k.maxBytes)
	})
}

// held returns the bytes of keys that a claimant has at a time, and those of all claimants.
func (k *Keeper) held(who claimant, then int64) (own, all int) {
	for m := range k.loads {
		m.keysMu.Lock()
		held := m.keys.all.at(then).bytes
		all += held
		if m == who.machine {
			own += held
		} else {
			own += m.keys.byUser[who.user].at(then).bytes
		}
		m.keysMu.Unlock()
	}
	return own, all
}
