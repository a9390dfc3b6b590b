package whole_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

func createShop(s *whole.Site) *directory.Group {
	return s.CreateMachine("shop", string(scripting.Default().Text), 3)
}

// staysPlaced creates a machine. The result checks that the machine has not been placed again.
func staysPlaced(t *testing.T, s *whole.Site) (check func()) {
	id := createShop(s).ID
	was := s.Settle().Group(id)
	return func() {
		if is := s.Settle().Group(id); is.Epoch != was.Epoch {
			t.Errorf("got the replicas %v in epoch %d, want %v in epoch %d", is.Replicas, is.Epoch,
				was.Replicas, was.Epoch)
		}
	}
}

// TestRollingRestartMovesNoReplica has each host down for so long that a spare takes its vote.
func TestRollingRestartMovesNoReplica(t *testing.T) {
	siteCase{zones: noZones(3), isIdle: true, steps: func(s *whole.Site) {
		check := staysPlaced(t, s)
		s.Start(s.NewMember())
		s.AwaitSettled()
		for _, h := range s.All() {
			s.AwaitSafe(h)
			s.Stop(h)
			s.Pass(3 * s.ExchangeAfter())
			s.Start(h)
		}
		s.AwaitHealed()
		check()
	}}.run(t)
}

func TestLossOfOneZoneOfThreeMovesNoReplica(t *testing.T) {
	zones := []string{"a", "b", "c", "a", "b", "c"}
	siteCase{zones: zones, isIdle: true, replaceAfter: 10 * time.Second, steps: func(s *whole.Site) {
		check := staysPlaced(t, s)
		s.Kill(s.Where(func(h *whole.Host) bool { return h.Zone == "c" })...)
		s.Pass(3 * s.MoveAfter())
		if s.AskSafe(s.Hosts[0]) == nil {
			t.Error("/safez passes without a zone")
		}
		s.StartAll()
		s.AwaitHealed()
		check()
	}}.run(t)
}

// TestHostIsReplacedWithTheDefaultFlags has minutes between the exchange and the move, in which
// only the named machine keeps /safez from passing.
func TestHostIsReplacedWithTheDefaultFlags(t *testing.T) {
	siteCase{zones: noZones(3), isIdle: true, steps: func(s *whole.Site) {
		id := createShop(s).ID
		old, fresh := s.Hosts[0], s.NewMember()
		s.Start(fresh)
		s.AwaitSafe(fresh)
		s.Drop(old)
		s.AwaitSafe(fresh)
		s.AwaitHealed()
		if got := s.Directory().Group(id).Replicas; !slices.Equal(got, s.IDs()) {
			t.Errorf("got the replicas %v, want %v", got, s.IDs())
		}
	}}.run(t)
}
