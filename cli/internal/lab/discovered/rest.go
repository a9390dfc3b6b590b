package discovered

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// restTime is how long a cluster without faults has to come to rest, beside replaceAfter for each
// dead voter.
const restTime = time.Minute

// errDead says that a dead voter is yet to be exchanged.
var errDead = errors.New("a spare can take the place of a dead voter")

// await lets time pass until a step succeeds, for at most a time.
func (s *site) await(limit time.Duration, step func() error) {
	for end := time.Now().Add(limit); ; s.pass(lookPeriod) {
		err := step()
		if err == nil {
			return
		}
		s.require(time.Now().Before(end), ruleRest, "after %v: %v", limit, err)
	}
}

// settle waits until nothing is left for discovery to do, without the help of an operator.
func (s *site) settle() {
	s.pass(lookPeriod)
	s.await(restTime, func() error { return ignoreDead(s.unrest()) })
	if dead := len(s.deadVoters()); dead > 0 {
		s.ledger.period = 10 * writePeriod
		s.await(time.Duration(dead)*replaceAfter+restTime, s.unrest)
		s.ledger.period = writePeriod
	}
}

func ignoreDead(err error) error {
	if errors.Is(err, errDead) {
		return nil
	}
	return err
}

// rest is settle, followed by the checks of the data.
func (s *site) rest() {
	s.settle()
	for _, machine := range s.ledger.machines {
		s.await(restTime, func() error { return s.checkLedger(s.where(s.isMember)[0], machine) })
	}
	s.checkVolumes()
	s.note("at rest, with %d acknowledged writes", s.ledger.total())
}

// isMember reports whether a host runs a committed member.
func (s *site) isMember(h *host) bool {
	return h.state() == core.DiscoveryMember && !h.isCopy && has(s.truth.members, h.id())
}

func (s *site) isVoter(h *host) bool {
	return s.isMember(h) && slices.Contains(votersOf(s.truth.members), h.id())
}

func (s *site) isSpare(h *host) bool { return s.isMember(h) && !s.isVoter(h) && !h.isLearner }

// orphans returns the members that no host runs.
func (s *site) orphans() (ids []core.NodeID) {
	for _, m := range s.truth.members {
		if h := s.truth.hosts[m.ID]; h == nil || !s.isMember(h) || h.id() != m.ID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (s *site) deadVoters() []core.NodeID {
	voters := votersOf(s.truth.members)
	return without(voters, without(voters, s.orphans()))
}

// unrest returns what discovery has yet to do for the hosts that run.
func (s *site) unrest() error {
	leader := s.leader()
	for _, h := range s.hosts {
		if h.isUp() && !s.isMember(h) {
			return fmt.Errorf("%v is no member: %s %s", h, h.state(), h.status.Unreached)
		}
	}
	if leader == nil {
		return errors.New("there is no leader")
	}
	g, _ := leader.status.Group(core.DefaultGroup)
	orphans := s.orphans()
	for _, m := range g.Members {
		h := s.truth.hosts[m.ID]
		if slices.Contains(orphans, m.ID) {
			continue
		}
		isSilent := !m.Alive && h != leader
		if h == nil || m.Addr != h.peerAddr() || isSilent || m.Place != "" || m.Outgoing {
			return fmt.Errorf("the leader has %v as %+v", h, m)
		}
		own, _ := h.status.Group(core.DefaultGroup)
		if moved := h.status.Discovery.Moved; len(moved) > 0 || own.Unready != "" {
			return fmt.Errorf("%v redirects %v, and says %q", h, moved, own.Unready)
		}
	}
	return s.unusedSpares()
}

// unusedSpares returns an error if some choice of spares would be allowed to vote.
func (s *site) unusedSpares() error {
	var spares []core.NodeID
	for _, h := range s.hosts {
		if s.isSpare(h) {
			spares = append(spares, h.id())
		}
	}
	voters, dead := votersOf(s.truth.members), s.deadVoters()
	isForgotten := func(id core.NodeID) bool { return s.knownZone(id) != s.zoneOf(id) }
	for _, id := range dead {
		staying := without(voters, []core.NodeID{id})
		if !slices.ContainsFunc(staying, isForgotten) && s.canAdd(voters, staying, spares, len(voters)) {
			return fmt.Errorf("%w: node %d, spares %v", errDead, id, spares)
		}
	}
	want := maxVoters
	if len(voters) < minVoters {
		want = minVoters
	}
	if len(dead) == 0 && len(voters) < want && s.canAdd(voters, voters, spares, want) {
		return fmt.Errorf("the voters are %v, beside the spares %v", voters, spares)
	}
	return nil
}

// knownZone returns the zone of a member, unless all nodes have restarted since it last ran.
func (s *site) knownZone(id core.NodeID) string {
	const surveyTime = 6 * time.Second
	for _, h := range s.hosts {
		if h.isUp() && (h.id() == id || s.truth.seen[id].Sub(h.process.began) > surveyTime) {
			return s.zoneOf(id)
		}
	}
	return ""
}

// canAdd tries each choice of spares that brings some voters to a number.
func (s *site) canAdd(before, voters, spares []core.NodeID, want int) bool {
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

// remove removes a member as an operator does, and waits until the machines have their replicas.
func (s *site) remove(id core.NodeID) {
	s.truth.removing[id] = true
	s.await(restTime, func() error {
		if !has(s.truth.members, id) {
			return nil
		}
		command := "cluster remove"
		if voters := votersOf(s.truth.members); len(voters) <= minVoters && slices.Contains(voters, id) {
			command += " --force"
		}
		_, err := s.operate(command, id)
		s.pass(time.Second)
		return errors.Join(err, fmt.Errorf("node %d is still a member", id))
	})
	if len(s.ledger.machines) > 1 {
		s.await(restTime, s.movingMachines)
	}
}

// movingMachines returns an error unless all replicas of named machines are on members.
func (s *site) movingMachines() (err error) {
	var reply core.Reply
	node, list := s.where(s.isMember)[0].process, directory.Request{Verb: directory.List}
	s.during(callTime, func(ctx context.Context) {
		reply, err = node.Do(ctx, core.Request{Kind: core.RequestDirectory, Data: directory.Encode(list)})
	})
	var d directory.Directory
	if err == nil {
		err = json.Unmarshal(reply.Result.Value, &d)
	}
	isAway := func(id core.NodeID) bool { return !has(s.truth.members, id) }
	isUnsettled := func(g *directory.Group) bool {
		return g.IsMoving() || slices.ContainsFunc(g.Replicas, isAway)
	}
	if err == nil && slices.ContainsFunc(d.Groups, isUnsettled) {
		err = fmt.Errorf("the machines are not settled: %s", reply.Result.Value)
	}
	return err
}
