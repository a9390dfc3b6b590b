package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/hostport"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// assessChange compares the voters before and after a change. It refuses a change unless both have
// a majority that answers. It also refuses one after which fewer nodes could fail than now, except
// an operator's shrink to voters that all answer, and still tolerate a failure.
func assessChange(s raft.Status, steps []core.ChangeStep, next []core.Member) core.ChangeReport {
	silent := make(map[core.NodeID]bool)
	for _, p := range s.Peers {
		silent[p.ID] = !p.Active && p.ID != s.ID || p.Differs || diskProblem(s.Membership, &p) != ""
	}
	now := s.Membership.Members
	before, after := countVoters(now, silent), countVoters(next, silent)
	report := core.ChangeReport{Before: before, After: after}
	for _, member := range next {
		mute, known := silent[member.ID]
		report.Members = append(report.Members, core.MemberStatus{
			ID: member.ID, Addr: member.Addr, Role: roleName(member.Role), Alive: known && !mute,
			Disk: member.Disk,
		})
	}
	isOrdinary := after.Answer == after.Voters && after.Spare > 0 && s.Membership.Epoch == 0
	switch {
	case before.Spare < 0 && movedTo(steps, s.ID) != "":
		report.Refused = fmt.Sprintf("the cluster would stop: the other voters do not reach node %d, "+
			"the leader, at %s; check the address, and restart the node so that it listens there first",
			s.ID, movedTo(steps, s.ID))
	case after.Spare < 0:
		report.Refused = fmt.Sprintf("the cluster would stop: it would need %d of %d voters, and %s",
			after.Majority, after.Voters, describeSilent(s, steps, next, silent))
	case before.Spare < 0:
		report.Refused = fmt.Sprintf("the change needs %d of the present %d voters, and %s",
			before.Majority, before.Voters, describeSilent(s, steps, now, silent))
	case after.Spare < before.Spare && !isOrdinary:
		report.Refused = fmt.Sprintf("the number of tolerated failures would fall from %d to %d",
			before.Spare, after.Spare)
		if after.Answer < after.Voters {
			report.Refused += ", because " + describeSilent(s, steps, next, silent)
		}
		report.Refused += suggestPromotion(now, next, silent, before.Voters-after.Voters)
	}
	return report
}

// describeSilent names the voters among some members that do not count, each with its remedy.
func describeSilent(
	s raft.Status, steps []core.ChangeStep, members []core.Member, silent map[core.NodeID]bool,
) string {
	var clauses []string
	for _, m := range members {
		if mute, known := silent[m.ID]; m.Role&core.Voter == 0 || known && !mute {
			continue
		}
		var problem string
		switch p := findPeer(s, m.ID); {
		case p == nil:
			problem = "is new (add it without --force, and it votes once it has caught up)"
		case p.Active || p.ID == s.ID || p.Barred:
			problem = "cannot confirm writes (see tidelock cluster why)"
		case movedTo(steps, m.ID) != "":
			problem = fmt.Sprintf("does not answer at %s (check the address, and start the node there "+
				"first)", movedTo(steps, m.ID))
		default:
			problem = "does not answer (start it first, or remove it if it is gone for good)"
		}
		clauses = append(clauses, fmt.Sprintf("node %d %s", m.ID, problem))
	}
	return strings.Join(clauses, ", and ")
}

// suggestPromotion names n learners that answer and can replace the n voters that a change takes
// away. It returns an empty string if there are not enough.
func suggestPromotion(now, next []core.Member, silent map[core.NodeID]bool, n int) string {
	var ids []string
	for _, member := range now {
		mute, known := silent[member.ID]
		stays := slices.ContainsFunc(next, func(m core.Member) bool { return m.ID == member.ID })
		if member.Role&core.Voter == 0 && known && !mute && stays {
			ids = append(ids, fmt.Sprint(member.ID))
		}
	}
	if n <= 0 || len(ids) < n {
		return ""
	}
	return "; to avoid that, first run tidelock cluster promote " + strings.Join(ids[:n], " ")
}

// countVoters counts the voters, and those that answer. A new voter has not answered yet.
func countVoters(members []core.Member, silent map[core.NodeID]bool) core.Strength {
	var s core.Strength
	for _, member := range members {
		if member.Role&core.Voter == 0 {
			continue
		}
		s.Voters++
		if mute, known := silent[member.ID]; known && !mute {
			s.Answer++
		}
	}
	s.Majority = s.Voters/2 + 1
	s.Spare = s.Answer - s.Majority
	return s
}

// checkAddresses returns an error if a step gives a node the address that another one has after the
// change, unless that one is silent and no step has given it the address. A removed node keeps its
// address, because it runs until it is stopped.
func checkAddresses(s raft.Status, steps []core.ChangeStep, next []core.Member) error {
	holders := slices.Clone(next)
	for _, m := range s.Membership.Members {
		if _, stays := (core.Membership{Members: next}).Find(m.ID); !stays {
			holders = append(holders, m)
		}
	}
	for _, step := range steps {
		if step.Op != core.ChangeAdd && step.Op != core.ChangeAddress || step.Addr == "" {
			continue
		}
		for _, m := range holders {
			if m.ID == step.Node || !isSamePort(m.Addr, step.Addr) {
				continue
			}
			switch p := findPeer(s, m.ID); {
			case p == nil || movedTo(steps, m.ID) != "":
				return fmt.Errorf("%w: nodes %d and %d cannot both have the address %s", errStep,
					step.Node, m.ID, step.Addr)
			case p.Active || p.ID == s.ID:
				return fmt.Errorf("%w: %s is the address of node %d, which is running; give node %d "+
					"another host or port", errStep, step.Addr, m.ID, step.Node)
			}
		}
	}
	return nil
}

// isSamePort compares two addresses without their transports, which cannot share a port.
func isSamePort(a, b core.Addr) bool {
	_, a = a.Split()
	_, b = b.Split()
	return hostport.Equal(string(a), string(b))
}
