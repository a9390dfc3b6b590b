package sim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// TestLeaseReliesOnThePromisesOfFollowers restarts the followers with other settings, and then cuts
// off the leader, whose own lease would last two seconds.
func TestLeaseReliesOnThePromisesOfFollowers(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*engine.Config)
		hasLease bool
	}{
		"equal":             {func(*engine.Config) {}, true},
		"longer timeout":    {func(c *engine.Config) { c.Raft.ElectionTicks *= 2 }, true},
		"shorter timeout":   {func(c *engine.Config) { c.Raft.ElectionTicks /= 10 }, false},
		"shorter tick":      {func(c *engine.Config) { c.Tick = int64(2 * Millisecond) }, false},
		"no bound of drift": {func(c *engine.Config) { c.ClockDriftPPM = 0 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Nodes: 3, Votes: VotesOfDisks}
			o.Engine.ClockDriftPPM = 1000
			o.Engine.Raft.ElectionTicks, o.Engine.Raft.HeartbeatTicks = 200, 4
			staged(t, o, 1, func(s *stage) {
				s.put("a", 1)
				s.run(10 * Second)
				leader := s.leader().ID
				followers := []core.NodeID{s.other(leader).ID, s.other(leader, s.other(leader).ID).ID}
				c.change(&s.w.Options.Engine)
				for _, id := range followers {
					s.kill(id)
					s.run(2 * Second) // a node waits for its earlier promise to end
					s.start(id)
					s.run(2 * Second)
				}
				s.equal("leader", s.leader().ID, leader)
				got, err := s.read(leader, core.Lease, "a")
				s.ok(err)
				s.equal("read", fmt.Sprint(got), "1")

				s.w.Net.Isolate(leader)
				first := s.query(leader, core.Lease, "a")
				bounded := s.ask(&Operation{
					Host: leader, Name: "get", Args: []any{"a"}, Query: true, Level: core.Bounded,
					MaxStale: Second,
				})
				s.leaderAmong(followers...)
				s.put("a", 2)
				if got, err := s.read(leader, core.Lease, "a"); err == nil {
					s.Fatalf("the former leader answers %v", got)
				}
				s.equal("answered without a quorum", s.fate(first) == Acked, c.hasLease)
				s.equal("the bounded read, which needs no promise", s.fate(bounded), Acked)
			})
		})
	}
}
