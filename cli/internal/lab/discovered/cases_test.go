package discovered

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"
)

// withZones runs steps on a cluster at rest that has a host for each zone. The first three vote.
func withZones(t *testing.T, zones []string, steps func(*site)) {
	withWorld(t, options{seed: 1, log: slog.DiscardHandler, counts: map[string]int{}}, func(s *site) {
		for i, zone := range zones {
			h := s.addHost()
			h.zone = zone
			h.start()
			if i == minVoters-1 {
				s.mustInit()
			}
		}
		s.rest()
		steps(s)
	})
}

func TestZoneOfADeadVoterOutlastsARollingRestart(t *testing.T) {
	withZones(t, []string{"a", "a", "b", "a"}, func(s *site) {
		s.dropHost(s.hosts[0])
		for _, h := range s.hosts {
			h.kill()
			h.start()
			s.pass(10 * time.Second)
		}
		s.ledger.period = whileHushed
		s.pass(replaceAfter)
		if dead := s.deadVoters(); len(dead) > 0 {
			t.Errorf("nodes %v still vote: %s", dead, s.leader().status.Discovery.Unreplaced)
		}
	})
}

func TestEmptyLearnerAtTheAddressOfAVoterGetsANewID(t *testing.T) {
	withZones(t, []string{"", "", ""}, func(s *site) {
		voter, h := s.hosts[0], s.addHost()
		h.ip, h.isLearner = voter.ip, true
		s.dropHost(voter)
		h.start()
		s.rest()
		if s.isVoter(h) {
			t.Errorf("%v votes", h)
		}
	})
}

// TestLeaderThatHasMovedTwiceIsFoundByALaggingVoter: the leader states the address that its own log
// has, which is neither its present one nor that in the log of the voter.
func TestLeaderThatHasMovedTwiceIsFoundByALaggingVoter(t *testing.T) {
	for _, movesBack := range []bool{false, true} {
		withZones(t, []string{"", "", ""}, func(s *site) {
			mover, lagging, lost, first := s.hosts[0], s.hosts[1], s.hosts[2], s.hosts[0].ip
			move := func(to netip.Addr) {
				mover.kill()
				mover.ip = to
				s.publish()
				mover.start()
			}
			lagging.kill()
			move(s.newIP())
			s.rest()
			lost.kill()
			if movesBack {
				move(first)
			} else {
				move(s.newIP())
			}
			lagging.start()
			s.rest()
		})
	}
}
