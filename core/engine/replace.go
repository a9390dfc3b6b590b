package engine

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// expandReplacements returns the steps with each core.ChangeReplace as a demotion and an immediate
// promotion. It checks the nodes of these steps, and of a transient removal, against what the
// leader knows now, because the caller may have decided a while ago. Force does not skip that.
func expandReplacements(s raft.Status, steps []core.ChangeStep) ([]core.ChangeStep, error) {
	expanded := make([]core.ChangeStep, 0, len(steps)+1)
	for _, step := range steps {
		if step.Op == core.ChangeReplace {
			if problem := cannotBeReplaced(s, step.Node); problem != "" {
				return nil, fmt.Errorf("%w: node %d %s", errStep, step.Node, problem)
			}
			expanded = append(expanded, core.ChangeStep{Op: core.ChangeDemote, Node: step.Node})
			step = core.ChangeStep{Op: core.ChangePromote, Node: step.By, Now: true}
		}
		if step.Op == core.ChangePromote && step.Now {
			if problem := cannotVoteNow(s, step.Node); problem != "" {
				return nil, fmt.Errorf("%w: node %d %s", errStep, step.Node, problem)
			}
		}
		if step.Op == core.ChangeRemove && step.Transient && !hasDeparted(findPeer(s, step.Node)) {
			return nil, fmt.Errorf("%w: node %d is no silent, transient learner", errStep, step.Node)
		}
		expanded = append(expanded, step)
	}
	return expanded, nil
}

// cannotBeReplaced returns why a node is not a silent voter, or an empty string.
func cannotBeReplaced(s raft.Status, id core.NodeID) string {
	switch p := findPeer(s, id); {
	case p == nil:
		return "is not a member"
	case p.Member.Role&core.Voter == 0:
		return "is not a voter"
	case p.Active || id == s.ID:
		return "answers the leader, and is not replaced"
	}
	return ""
}

// cannotVoteNow returns why a node is not a learner that has caught up, or an empty string.
func cannotVoteNow(s raft.Status, id core.NodeID) string {
	switch p := findPeer(s, id); {
	case p == nil:
		return "is not a member"
	case p.Member.Role&core.Voter != 0:
		return "is already a voter"
	case !s.IsCaughtUp(p):
		return "has not caught up"
	}
	return ""
}

// hasDeparted reports whether a member is a silent learner that is transient. p may be nil.
func hasDeparted(p *raft.Peer) bool {
	return p != nil && p.Member.Role == core.Learner && p.Member.Transient && !p.Active
}

func findPeer(s raft.Status, id core.NodeID) *raft.Peer {
	if at := slices.IndexFunc(s.Peers, func(p raft.Peer) bool { return p.ID == id }); at >= 0 {
		return &s.Peers[at]
	}
	return nil
}
