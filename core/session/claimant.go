package session

import "github.com/tidelock-raft/tidelock/core/access"

// elsewhereDivisor is how many times less a user's keys in other machines count against its share
// in one machine. If they counted in full, one tenant could take the keys of all tenants that the
// same user calls. If they did not count, a user with many machines could take those of all users.
// As it is, such a user stops at 97% of the limit.
const elsewhereDivisor = 16

// claimant has one share of the keys of a node: a user in a machine.
type claimant struct {
	user    string   // empty: anybody, without access control
	machine *Machine // nil: all machines, for the excess of a user
}

// holding is what a node holds for a claimant, in bytes of keys.
type holding struct {
	inMachine int // of the user in the claimant's machine
	elsewhere int // of the user in other machines
	all       int // of all claimants
}

// isWithinShare reports whether the claimant may add a key, if all keys may have limit bytes.
func (h holding) isWithinShare(limit int) bool {
	return access.IsWithinShare(h.inMachine+h.elsewhere/elsewhereDivisor, h.all, limit)
}

// held returns what the node holds for a claimant at a time.
func (k *Keeper) held(who claimant, then int64) (h holding) {
	for m := range k.loads {
		m.keysMu.Lock()
		all, own := m.keys.all.at(then).bytes, m.keys.byUser[who.user].at(then).bytes
		m.keysMu.Unlock()
		h.all += all
		switch {
		case m != who.machine:
			h.elsewhere += own
		case who.user == "":
			h.inMachine = all
		default:
			h.inMachine = own
		}
	}
	return h
}
