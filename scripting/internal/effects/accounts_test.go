package effects

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestTimerReplacesItselfBeyondTheShare(t *testing.T) {
	const all = MaxTimers / 16 * 15
	s := New()
	s.UseShares(core.LevelAccounts)
	s.BeginHolding()
	s.countTimers("bob", MaxTimers/8*7)
	s.ChargeDeferred("bob", 1)
	if !s.mayAddTimer("bob", all) {
		t.Error("the first timer is refused")
	}
	s.countTimers("bob", 1)
	if s.mayAddTimer("bob", all) {
		t.Error("the second timer is accepted")
	}
}

func TestVisitorsLeaveTimersToOthers(t *testing.T) {
	const all = MaxTimers / 5 * 4
	s := New()
	s.countTimers("@visitor:192.0.2.1", all)
	for account, want := range map[string]bool{
		"@visitor:192.0.2.2": false, "@visitor:192.0.3.1": true, "@webhook:pay": true, "ann": true,
	} {
		if got := s.mayAddTimer(account, all); got != want {
			t.Errorf("%s: got %t", account, got)
		}
	}
}
