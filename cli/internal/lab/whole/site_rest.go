package whole

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// errDead says that a dead voter is yet to be exchanged.
var errDead = errors.New("a spare can take the place of a dead voter")

// Begin announces work on the hosts of a cluster at rest. From now on, no directory may change its
// node or its disk id, unless the host loses its volume. Until Adopt, no operator moves a replica.
func (s *Site) Begin(event string) {
	s.Unsettle(event)
	s.roster.placed = new(directory.Directory)
	for _, h := range s.Hosts {
		h.held = nil
	}
	s.look()
	s.checkVolumes()
}

// await lets time pass until a step succeeds, for at most a time.
func (s *Site) await(limit time.Duration, step func() error) { s.awaitBy(ruleSettled, limit, step) }

// awaitBy is await for any rule.
func (s *Site) awaitBy(r Rule, limit time.Duration, step func() error) {
	for end := time.Now().Add(limit); ; {
		s.Pass(lookPeriod)
		for _, h := range s.Hosts {
			if err := h.Reap(); err != nil && !h.IsCopy {
				s.Check(unexpectedStop(h.status.Node, err))
			}
		}
		if err := step(); err == nil || time.Now().After(end) {
			s.Require(err == nil, r, "after %v: %v", limit, err)
			return
		}
	}
}

// AwaitJoins is AwaitSettled without the wait for exchanges.
func (s *Site) AwaitJoins() {
	s.await(restTime, func() error {
		if err := s.unrest(); !errors.Is(err, errDead) {
			return err
		}
		return nil
	})
}

// AwaitSettled waits until nothing is left for discovery to do, and checks the volumes.
func (s *Site) AwaitSettled() {
	s.AwaitJoins()
	if dead := len(s.DeadVoters()); dead > 0 {
		s.await(time.Duration(dead)*s.ExchangeAfter()+restTime, s.unrest)
	}
	s.checkVolumes()
}

// Tidy makes the truth hold again: each host is a voter under its id, and there is no other member.
// All hosts run, and have joined.
func (s *Site) Tidy() {
	s.Adopt()
	for _, id := range s.Orphans() {
		s.Remove(id)
	}
	s.promoteAll()
	s.checkVolumes()
}

// Remove removes a member as docs/operate/nodes.md says.
func (s *Site) Remove(id core.NodeID) {
	s.await(restTime, func() error {
		if !has(s.roster.members, id) {
			return nil
		}
		command := "cluster remove"
		if voters := s.Voters(); len(voters) <= MinVoters && slices.Contains(voters, id) {
			command += " --force"
		}
		_, err := s.Try(command, id)
		s.Pass(time.Second)
		return errors.Join(err, fmt.Errorf("node %d is still a member", id))
	})
}

// promoteAll gives the spares of a cluster without faults a vote, as the truth assumes.
func (s *Site) promoteAll() {
	s.Rest()
	for _, id := range s.IDs() {
		if m, _ := s.Member(id); m.Role != "voter" {
			s.AwaitVoter(id)
		}
	}
}

// endRound follows the last work of a round. No order of the operator is on its way any more.
func (s *Site) endRound() {
	s.promoteAll()
	s.await(restTime, func() error {
		if !slices.Equal(s.Voters(), s.IDs()) {
			return fmt.Errorf("the voters are %v, want %v", s.Voters(), s.IDs())
		}
		return nil
	})
	s.roster.orders.Clear()
	for _, id := range s.IDs() {
		s.Names.setBlind(id, false)
	}
}

// Voters returns the committed voters.
func (s *Site) Voters() []core.NodeID { return votersOf(s.roster.members) }

// isMember reports whether a host runs a committed member.
func (s *Site) isMember(h *Host) bool {
	return h.state() == core.DiscoveryMember && !h.IsCopy && has(s.roster.members, h.status.Node)
}

// IsVoter reports whether a host runs a committed voter.
func (s *Site) IsVoter(h *Host) bool {
	return s.isMember(h) && slices.Contains(s.Voters(), h.status.Node)
}

// IsSpare reports whether a host runs a committed learner that may be promoted.
func (s *Site) IsSpare(h *Host) bool { return s.isMember(h) && !s.IsVoter(h) && !h.IsLearner }

// Orphans returns the members that no host runs.
func (s *Site) Orphans() (ids []core.NodeID) {
	for _, m := range s.roster.members {
		runs := func(h *Host) bool { return s.isMember(h) && h.status.Node == m.ID }
		if !slices.ContainsFunc(s.Hosts, runs) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// DeadVoters returns the voters that no host runs.
func (s *Site) DeadVoters() []core.NodeID {
	return without(s.Voters(), without(s.Voters(), s.Orphans()))
}

// unjoined returns an error if a host runs, and is no member.
func (s *Site) unjoined() error {
	for _, h := range s.Hosts {
		if h.Node != nil && (!s.isMember(h) || len(h.status.Groups) == 0) {
			return fmt.Errorf("%s is no member: %s %s", h.name(), h.state(), h.status.Unreached)
		}
	}
	return nil
}

// unrest returns what discovery has yet to do for the hosts that run.
func (s *Site) unrest() error {
	leader := s.Leader()
	if err := s.unjoined(); err != nil {
		return err
	}
	if leader == nil {
		return errors.New("there is no leader")
	}
	g, _ := leader.status.Group(core.DefaultGroup)
	orphans := s.Orphans()
	for _, m := range g.Members {
		h := s.roster.runs[m.ID].host
		if slices.Contains(orphans, m.ID) {
			continue
		}
		_, addr := m.Addr.Split()
		isSilent := !m.Alive && h != leader
		if h == nil || string(addr) != h.PeerAddr() || isSilent || m.Place != "" || m.Outgoing {
			return fmt.Errorf("the leader has a member as %+v", m)
		}
		own, _ := h.status.Group(core.DefaultGroup)
		if moved := h.status.Discovery.Moved; len(moved) > 0 || own.Unready != "" {
			return fmt.Errorf("%s redirects %v, and says %q", h.name(), moved, own.Unready)
		}
	}
	return s.unusedSpares()
}

// unusedSpares returns an error if some choice of spares would be allowed to vote.
func (s *Site) unusedSpares() error {
	var spares []core.NodeID
	for _, h := range s.Hosts {
		if s.IsSpare(h) {
			spares = append(spares, h.status.Node)
		}
	}
	voters, dead := s.Voters(), s.DeadVoters()
	isForgotten := func(id core.NodeID) bool { return s.knownZone(id) != s.zoneOf(id) }
	for _, id := range dead {
		staying := without(voters, []core.NodeID{id})
		if !slices.ContainsFunc(staying, isForgotten) && s.canAdd(voters, staying, spares, len(voters)) {
			return fmt.Errorf("%w: node %d, spares %v", errDead, id, spares)
		}
	}
	want := maxVoters
	if len(voters) < MinVoters {
		want = MinVoters
	}
	if len(dead) == 0 && len(voters) < want && s.canAdd(voters, voters, spares, want) {
		return fmt.Errorf("the voters are %v, beside the spares %v", voters, spares)
	}
	return nil
}

// knownZone returns the zone of a member, unless all nodes have restarted since it last ran.
func (s *Site) knownZone(id core.NodeID) string {
	const surveyTime = 6 * time.Second
	for _, h := range s.Hosts {
		hasMet := s.roster.runs[id].seen.Sub(h.began) > surveyTime
		if h.Node != nil && (h.status.Node == id || hasMet) {
			return s.zoneOf(id)
		}
	}
	return ""
}

// canAdd tries each choice of spares that brings some voters to a number.
func (s *Site) canAdd(before, voters, spares []core.NodeID, want int) bool {
	if len(voters) == want {
		return !givesMajority(s.knownZone, before, voters)
	}
	for i, id := range spares {
		if s.canAdd(before, append(slices.Clone(voters), id), spares[i+1:], want) {
			return true
		}
	}
	return false
}
