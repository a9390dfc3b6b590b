package diagnose

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// TransferPlan is the plan of a transfer in JSON.
type TransferPlan struct {
	Plan    bool        `json:"plan"`
	From    core.NodeID `json:"from"` // the leader; zero: none
	To      core.NodeID `json:"to"`   // zero: no node is eligible
	Missing core.Index  `json:"missing"`
	Refused string      `json:"refused,omitempty"` // why the transfer would fail
}

// PlanTransfer returns the plan of a transfer, from the status of the leader.
func PlanTransfer(g core.GroupStatus, node, to core.NodeID) TransferPlan {
	p := TransferPlan{Plan: true, To: to}
	if g.Role != "leader" {
		p.Refused = "there is no leader"
		return p
	}
	p.From = node
	if to == node {
		p.Refused = fmt.Sprintf("node %d is already the leader", node)
		return p
	}
	var best *core.MemberStatus
	for i := range g.Members {
		m := &g.Members[i]
		eligible := m.Role == "voter" && m.Alive && m.ID != node
		switch {
		case m.ID == to && m.Role != "voter":
			p.Refused = fmt.Sprintf("node %d is not a voter, but %s", to, m.Role)
			return p
		case m.ID == to && !eligible:
			p.Refused = fmt.Sprintf("node %d does not answer", to)
			return p
		case m.ID == to && m.Barred:
			p.Refused = fmt.Sprintf("node %d may not lead; tidelock cluster why shows the reason", to)
			return p
		case m.ID == to, to == 0 && eligible && !m.Barred && isBetterLeader(m, best):
			best = m
		}
	}
	switch {
	case best != nil:
		p.To, p.Missing = best.ID, g.LastIndex-min(best.Match, g.LastIndex)
	case to == 0:
		p.Refused = "no other voter that answers may lead; tidelock cluster why shows the reason"
	default:
		p.Refused = fmt.Sprintf("node %d is not a member", to)
	}
	return p
}

// ResyncPlan is the plan of a resync in JSON.
type ResyncPlan struct {
	Plan     bool        `json:"plan"`
	Node     core.NodeID `json:"node"`
	From     core.NodeID `json:"from"`     // the leader
	Discards core.Index  `json:"discards"` // the applied index of the discarded state
	Snapshot core.Index  `json:"snapshot"` // the index of the newest snapshot of the leader
	Replay   core.Index  `json:"replay"`   // entries to apply after the snapshot
	Queries  int         `json:"queries"`  // nodes that still answer queries
	Refused  string      `json:"refused,omitempty"`
}

// PlanResync returns the plan of a resync of a node.
func (v *View) PlanResync(id core.NodeID) ResyncPlan {
	out := ResyncPlan{Plan: true, Node: id}
	if v.Leader == nil {
		out.Refused = "there is no leader to fetch the state from"
		return out
	}
	out.From, out.Snapshot = v.Leader.ID, v.Leader.Group.SnapshotIndex
	for _, r := range v.Replicas {
		switch {
		case r.ID == id && r.Group == nil:
			out.Refused = fmt.Sprintf("node %d does not answer", id)
		case r.ID == id && r.Group.Replica != 0:
			out.Refused = fmt.Sprintf("node %d has no replica of the machine", id)
		case r.ID == id && r == v.Leader:
			out.Refused = fmt.Sprintf("node %d is the leader, which cannot fetch its state from another "+
				"node; first run tidelock cluster transfer", id)
		case r.ID == id:
			out.Discards = r.Group.AppliedIndex
		case r.Group != nil && r.Member != nil && r.Group.Quarantined == nil:
			out.Queries++
		}
	}
	if out.Discards >= out.Snapshot { // the leader takes a new one
		out.Snapshot = max(v.Commit, out.Discards)
	}
	out.Replay = v.Commit - min(out.Snapshot, v.Commit)
	return out
}

// isBetterLeader reports whether a transfer without a target prefers m to best, which may be nil.
func isBetterLeader(m, best *core.MemberStatus) bool {
	return best == nil || best.Yields && !m.Yields || best.Yields == m.Yields && m.Match > best.Match
}
