package whole

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// ExchangeAfter returns the silence after which a spare takes the vote of a node.
func (s *Site) ExchangeAfter() time.Duration { return cmp.Or(s.ReplaceAfter, defaultExchangeAfter) }

// MoveAfter returns the silence after which the replicas of a node move.
func (s *Site) MoveAfter() time.Duration { return cmp.Or(s.ReplaceAfter, defaultMoveAfter) }

// noteSilences records which nodes may lose their votes or their replicas now.
func (s *Site) noteSilences() {
	r := &s.roster
	for id, last := range r.runs {
		silence := time.Since(last.heard)
		if silence >= s.ExchangeAfter() {
			r.deadAt[id] = time.Now()
		}
		if silence >= s.MoveAfter() {
			r.goneAt[id] = time.Now()
		}
	}
}

// checkMoves compares the machine directory of a node with the last one, while no operator acts.
func (s *Site) checkMoves(h *Host) {
	r, d := &s.roster, new(directory.Directory)
	if r.placed == nil {
		return
	}
	err := s.Ask(h.ID, directory.Request{Verb: directory.List, Stale: true}, d)
	if err != nil || d.Index <= r.placed.Index {
		return
	}
	for _, was := range r.placed.Groups {
		is := d.Group(was.ID)
		if was.State != directory.Ready || is == nil || is.State != directory.Ready {
			continue
		}
		for _, id := range without(was.Replicas, is.Replicas) {
			s.Note("machine %s moves from %v to %v", is.Name, was.Replicas, is.Replicas)
			s.Require(time.Since(r.goneAt[id]) < restTime, ruleMoves, "machine %s leaves node %d",
				is.Name, id)
		}
	}
	r.placed = d
}

// AskSafe asks a host for /safez, and checks an answer that passes. The caller begins no fault
// meanwhile, so the machines are at least as safe after the answer as before it.
func (s *Site) AskSafe(h *Host) error {
	names := []string{core.DefaultMachine}
	if err := s.operator.Probe(h.API, "/safez"); err != nil {
		return err
	}
	for _, g := range s.Look().Directory.Groups {
		if g.State == directory.Ready {
			names = append(names, g.Name)
		}
	}
	for _, name := range names {
		s.Require(s.survivesFailure(name), ruleSafe, "%s passes in %v, but machine %s is not safe",
			h.name(), s.Truth, name)
	}
	return nil
}

// survivesFailure reports whether more than a majority of the voters of a machine run and have
// their data, by the members that its leader knows. Only a leader knows of an empty disk, but
// during an election any replica has to do.
func (s *Site) survivesFailure(machine string) bool {
	replicas := map[core.NodeID]core.GroupStatus{}
	for _, id := range s.IDs() {
		if g, _ := s.Replica(id, machine); g.Members != nil {
			replicas[id] = g
		}
	}
	exceedsMajority := func(members []core.MemberStatus, votes func(core.MemberStatus) bool) bool {
		voters, working := 0, 0
		for _, m := range members {
			if !votes(m) {
				continue
			}
			voters++
			if _, runs := replicas[m.ID]; runs && m.Place == "" {
				working++
			}
		}
		return 2*(working-1) > voters
	}
	isVoter := func(m core.MemberStatus) bool { return m.Role == "voter" }
	wasVoter := func(m core.MemberStatus) bool { return m.Outgoing }
	leader := s.LeaderOf(machine)
	for id, g := range replicas {
		if leader != 0 && id != leader {
			continue
		}
		isOldHalfSafe := !isJoint(g.Members) || exceedsMajority(g.Members, wasVoter)
		if isOldHalfSafe && exceedsMajority(g.Members, isVoter) {
			return true
		}
	}
	return false
}

// healTime bounds the time in which a cluster heals once the new hosts run.
func (s *Site) healTime() time.Duration { return s.MoveAfter() + restTime }

// AwaitSafe waits until a host passes /safez.
func (s *Site) AwaitSafe(h *Host) {
	s.awaitBy(RuleHealed, s.healTime(), func() error { return s.AskSafe(h) })
	s.Note("%s passes /safez", h.name())
}

// AwaitHealed waits until all votes and replicas are on hosts that run, and then until cluster
// status exits with 0, unless another part has caused an error.
func (s *Site) AwaitHealed() {
	s.AwaitSettled()
	s.awaitBy(RuleHealed, s.healTime(), func() error {
		d, err := s.List()
		if err != nil {
			return err
		}
		for _, g := range d.Groups {
			if g.IsMoving() || len(without(g.Replicas, s.IDs())) > 0 {
				return fmt.Errorf("a machine has not healed: %s", directory.Encode(g))
			}
		}
		return nil
	})
	isExcuse := func(f diagnose.Finding) bool { return f.Severity == diagnose.Error && s.Explains(f) }
	s.awaitBy(RuleHealed, Patience, func() error {
		_, err := s.Operate(commandTime, "cluster", "status")
		if err == nil {
			return nil
		}
		report, text := s.why()
		if slices.ContainsFunc(report.Findings, isExcuse) {
			return nil
		}
		return fmt.Errorf("%w; cluster why says %s", err, text)
	})
}
