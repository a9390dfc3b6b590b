package whole_test

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
)

var stride = flag.Int("whole.stride", 17, "kill the founder at every so many steps")

// siteCase is a directed case of a cluster with discovery.
type siteCase struct {
	zones        []string // one for each of the first hosts
	isIdle       bool     // no client writes, so that minutes cost little
	replaceAfter time.Duration
	form         func(*whole.Site) // default: init
	// steps run on a cluster at rest whose hosts all vote, while clients write to the default machine.
	// Discovery must then settle by itself.
	steps func(*whole.Site)
}

func noZones(hosts int) []string { return make([]string, hosts) }

func (c siteCase) run(t *testing.T) {
	only := "discovery,writes:native"
	if c.isIdle {
		only = "discovery"
	}
	plan, err := whole.Draw(*first, catalog(), selectionOf("", "", only))
	if err != nil {
		t.Fatal(err)
	}
	plan.Parts[0].Prepare, plan.Parts[0].Configure = c.prepare, nil
	plan.Parts[len(plan.Parts)-1].Claims = []string{whole.DefaultMachine}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		w.Pass(time.Second)
		if s := w.Site; c.steps != nil {
			s.Begin("the case begins")
			c.steps(s)
			s.AwaitSettled()
			s.Tidy()
		}
	})
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}

func (c siteCase) prepare(w *whole.World) {
	w.Options.Nodes, w.Options.ApplyDelay = len(c.zones), 0
	w.Options.Discovery = &whole.Discovery{
		Zones: c.zones, ReplaceAfter: c.replaceAfter, HasFuses: true, HasPeerNetwork: true,
		Form: (*whole.Site).MustInit,
	}
	if c.form != nil {
		w.Options.Discovery.Form = c.form
	}
}

// addIn starts a new host in a zone.
func addIn(s *whole.Site, zone string) {
	h := s.Add()
	h.Zone = zone
	s.Start(h)
}

func TestClusterFormsWhereverItsFounderIsKilled(t *testing.T) {
	for step, isKilled := 1, true; isKilled; step += *stride {
		if step > setups.FounderSteps+*stride {
			t.Fatalf("a founder takes more than %d steps, so seeds miss the last", setups.FounderSteps)
		}
		isKilled = false
		t.Run(fmt.Sprint(step), siteCase{zones: noZones(3), isIdle: true, form: func(s *whole.Site) {
			isKilled = setups.InitKilled(s, s.Founder(), step)
		}}.run)
	}
}

// TestZoneOfADeadVoterOutlastsARollingRestart has a --replace-after that outlasts the restarts.
func TestZoneOfADeadVoterOutlastsARollingRestart(t *testing.T) {
	zones := []string{"a", "a", "b"}
	siteCase{zones: zones, isIdle: true, replaceAfter: time.Minute, steps: func(s *whole.Site) {
		s.Allow("shared_zone")
		addIn(s, "a")
		s.AwaitSettled()
		s.Drop(s.Hosts[0])
		for _, h := range s.Hosts {
			s.Kill(h)
			s.Start(h)
			s.Pass(10 * time.Second)
		}
		s.Pass(s.ExchangeAfter())
		if dead := s.DeadVoters(); len(dead) > 0 {
			t.Errorf("nodes %v still vote: %s", dead, s.Leader().Seen().Discovery.Unreplaced)
		}
	}}.run(t)
}

func TestEmptyLearnerAtTheAddressOfAVoterGetsANewID(t *testing.T) {
	siteCase{zones: noZones(3), steps: func(s *whole.Site) {
		voter, h := s.Hosts[0], s.Add()
		s.Drop(voter)
		h.IsLearner = true
		h.Move(voter.PeerIP())
		s.Publish()
		s.Start(h)
		s.AwaitSettled()
		if s.IsVoter(h) {
			t.Errorf("node %d votes", h.Seen().Node)
		}
	}}.run(t)
}

func TestNodesWithLearnerStayLearners(t *testing.T) {
	siteCase{zones: noZones(3), isIdle: true, steps: func(s *whole.Site) {
		for range 2 {
			h := s.Add()
			h.IsLearner = true
			s.Start(h)
		}
		s.Pass(20 * time.Second) // twice the time after which spares would vote
		if voters := s.Voters(); len(voters) != 3 {
			t.Errorf("got the voters %v, want three", voters)
		}
	}}.run(t)
}

// move restarts a host at another address.
func move(s *whole.Site, h *whole.Host, to netip.Addr) {
	s.Kill(h)
	h.Move(to)
	s.Publish()
	s.Start(h)
}

// TestLeaderThatHasMovedTwiceIsFoundByALaggingVoter: the leader states the address that its own log
// has, which is neither its present one nor that in the log of the voter.
func TestLeaderThatHasMovedTwiceIsFoundByALaggingVoter(t *testing.T) {
	for _, movesBack := range []bool{false, true} {
		siteCase{zones: noZones(3), steps: func(s *whole.Site) {
			mover, lagging, lost, last := s.Hosts[0], s.Hosts[1], s.Hosts[2], s.NewAddress()
			if movesBack {
				last = mover.PeerIP()
			}
			s.Kill(lagging)
			move(s, mover, s.NewAddress())
			s.AwaitSettled()
			s.Kill(lost)
			move(s, mover, last)
			s.Start(lagging)
			s.AwaitSettled()
			s.Start(lost)
		}}.run(t)
	}
}

// TestEmptyHostsJoinARecoveredNode does what tidelock recover does with one survivor. That is the
// leader, so no acknowledged write is lost.
func TestEmptyHostsJoinARecoveredNode(t *testing.T) {
	for _, hosts := range []int{3, 5} {
		siteCase{zones: noZones(hosts), steps: func(s *whole.Site) {
			survivor := s.Leader()
			s.Kill(s.Hosts...)
			s.EndHistory()
			r := datadir.RecoverRequest{Paths: []string{survivor.Dir()}}
			plan, err := datadir.Recover(r)
			s.Check(err)
			r.Confirm = plan.Confirm
			_, err = datadir.Recover(r)
			s.Check(err)
			survivor.AcceptNewDisk()
			empty := slices.DeleteFunc(s.All(), func(h *whole.Host) bool { return h == survivor })
			for _, h := range empty {
				h.LoseDisk()
			}
			s.StartAll()
			s.AwaitSettled()
			for _, h := range empty {
				s.Require(int(h.Seen().Node) > hosts, whole.RuleIDs, "node %d is back", h.Seen().Node)
			}
		}}.run(t)
	}
}
