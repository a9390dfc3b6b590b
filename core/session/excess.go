package session

import "sort"

// A Keeper admits a key before the size of its result is known, and does not see what the leaders
// on other nodes admit. So a claimant can get beyond its share, and even beyond the limit of the
// node. No key is dropped early, so that excess would keep all others out for an hour. The excess
// of the claimant that holds most therefore counts against nobody else. That of further claimants
// does, or new users could add to it without end.

// heaviest returns the claimant that holds most, and the second of its newest key in nanoseconds of
// log time. It considers one claimant of each machine, so that it does not visit all users. The
// machines of a user other than asker count together, since the excess may be spread over them.
func (k *Keeper) heaviest(asker string) (who claimant, newest int64) {
	type claim struct {
		bytes  int
		newest int64
	}
	claims, most := map[claimant]claim{}, claim{}
	for m := range k.loads {
		m.keysMu.Lock()
		each, t := claimant{machine: m}, &m.keys.all
		if len(m.keys.byUser) > 0 {
			each.user, t = m.keys.heaviest, m.keys.byUser[m.keys.heaviest]
		}
		if t.held().keys > 0 {
			sum := each
			if each.user != "" && each.user != asker {
				sum.machine = nil
			}
			c, isSpread := claims[sum]
			c = claim{c.bytes + t.held().bytes, max(c.newest, t.seconds[len(t.seconds)-1].start)}
			claims[sum] = c
			if isSpread {
				each = sum
			}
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
	h := k.held(who, then)
	since := k.held(who, max(then, newest+KeyTime)) // all earlier keys have expired
	own, ownSince := &h.inMachine, since.inMachine
	if who.machine == nil {
		own, ownSince = &h.elsewhere, since.elsewhere
	}
	bytes := *own
	earlier := h.all - bytes - (since.all - ownSince)
	return bytes - sort.Search(bytes, func(n int) bool {
		*own, h.all = n, earlier+n
		return !h.isWithinShare(k.maxBytes)
	})
}
