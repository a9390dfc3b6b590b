package effects

import "github.com/tidelock-raft/tidelock/core/access"

// groupReserve: a visitor leaves 1/groupReserve of what its network holds free, and as much of what
// all visitors hold. So no number of addresses fills a table.
const groupReserve = 7

// payer is the account of a command that has no user.
type payer struct {
	account string // empty: none
	timers  int    // how many it may have, whatever its share is
}

// inherits reports whether timers and answers are charged to the account that has caused them. A
// store that does not hold timers would lose one that exceeds a share.
func (s *Store) inherits() bool { return s.hasAccounts && s.holds }

// ChargeRoute charges what the next command adds to the account of a visitor or a webhook.
func (s *Store) ChargeRoute(account string) {
	if s.hasAccounts {
		s.payer = payer{account: account}
	}
}

// ChargeDeferred charges what the next command adds to the account of its timer or outside call.
// freed is the number of timers that were taken to run it, and which it may always replace.
func (s *Store) ChargeDeferred(account string, freed int) {
	if s.inherits() {
		s.payer = payer{account, s.timersOf[account] + freed}
	}
}

// EndCharge undoes ChargeRoute and ChargeDeferred.
func (s *Store) EndCharge() { s.payer = payer{} }

// Payer returns the account of ChargeRoute or ChargeDeferred, or an empty string.
func (s *Store) Payer() string { return s.payer.account }

func (s *Store) mayAddTimer(account string, all int) bool {
	return s.timersOf[account] < s.payer.timers ||
		IsWithinShare(account, func(account string) int { return s.timersOf[account] }, all, MaxTimers)
}

// IsWithinShare is access.IsWithinShare for an account, which may be that of a visitor. heldBy
// returns what an account holds.
func IsWithinShare(account string, heldBy func(account string) int, all, limit int) bool {
	if network, isVisitor := access.NetworkOf(account); isVisitor {
		all += (heldBy(network) + heldBy(access.Visitors)) / groupReserve
	}
	return access.IsWithinShare(heldBy(account), all, limit)
}
