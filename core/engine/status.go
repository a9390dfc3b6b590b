package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Status returns the status of every group in ascending order. Fields that only the node knows are
// empty.
func (e *Engine) Status() []core.GroupStatus {
	statuses := make([]core.GroupStatus, 0, len(e.groups))
	for _, g := range e.groups {
		statuses = append(statuses, g.status(e.moment()))
	}
	return statuses
}

// History returns the history of core.DefaultGroup as far as it is known.
func (e *Engine) History() core.History {
	if g := e.byID[core.DefaultGroup]; g != nil {
		return g.raft.History()
	}
	return core.History{}
}

// StatusOf returns the status of an open group, as in Status.
func (e *Engine) StatusOf(id core.GroupID) core.GroupStatus {
	return e.byID[id].status(e.moment())
}

// RaftStatus returns the status of the Raft replica of an open group.
func (e *Engine) RaftStatus(id core.GroupID) raft.Status { return e.byID[id].raft.Status() }

func (g *group) status(at moment) core.GroupStatus {
	s := g.raft.Status()
	status := core.GroupStatus{
		Group: g.id, Role: s.Role.String(), Term: s.Term, Leader: s.Leader,
		CommitIndex: s.Commit, AppliedIndex: s.Applied,
		FirstIndex: s.First, LastIndex: s.Last, SnapshotIndex: s.Snapshot,
		LogTime:     g.peekLogTime(at),
		Quarantined: g.quarantine, Placed: s.Membership.Placed,
		FeatureLevel: s.Membership.FeatureLevel(), DiskBytes: g.snapshotSize + g.logBytes(),
	}
	status.Replay = g.replay.status
	status.Upgrading = g.committedLevel() < status.FeatureLevel
	status.UnreadyCause, status.Unready = g.unready()
	if status.Unready != "" {
		status.KnownIndex = g.newestKnown()
	}
	if status.Epoch = s.Membership.Epoch; status.Epoch != 0 {
		status.Changing = !g.raft.Concluded()
	}
	status.Members = slices.Grow(status.Members, len(s.Peers))
	for _, p := range s.Peers {
		p.Member = g.located(p.Member)
		m := core.MemberStatus{
			ID: p.ID, Addr: p.Member.Addr, API: p.Member.API, Role: roleName(p.Member.Role),
			Outgoing: p.Member.Role&core.Outgoing != 0,
			Disk:     p.Member.Disk, Place: diskProblem(s.Membership, &p),
		}
		if g.leads() || p.ID == g.node {
			m.Disk, m.FeatureLevel = p.Disk, min(p.Level, status.FeatureLevel)
			if p.Level > m.FeatureLevel {
				m.NewestLevel = p.Level
			}
		} else if m.Place == core.PlaceTaken {
			m.Place = "" // only the leader knows the disks of others
		}
		if g.leads() && p.ID != g.node {
			m.State, m.Match, m.Next = p.State.String(), p.Match, p.Next
			m.Alive, m.Barred, m.Yields, m.Differs = p.Active, p.Barred, p.Yields, p.Differs
		}
		if p.ID == g.node {
			m.Differs = g.raft.Differs()
		}
		status.Members = append(status.Members, m)
	}
	if s.Removed {
		status.Role = "removed"
	}
	return status
}

func roleName(r core.Role) string {
	switch {
	case r&core.Voter != 0:
		return "voter"
	case r&core.Outgoing != 0:
		return "outgoing"
	case r&core.Joining != 0:
		return "joining"
	}
	return "learner"
}

// Addr returns the address of a node of a group, if it is known.
func (e *Engine) Addr(id core.GroupID, node core.NodeID) (core.Addr, bool) {
	g := e.byID[id]
	if g == nil {
		return "", false
	}
	return g.addr(node)
}

// failRequests answers the callers of membership changes and leadership transfers: the outcome is
// unknown.
func (g *group) failRequests(out *Effects) {
	if g.change != nil {
		g.answerUnknown(&g.change.call, out)
	}
	if g.leaderTransfer != nil {
		g.answerUnknown(&g.leaderTransfer.call, out)
	}
	g.change, g.leaderTransfer = nil, nil
}

// Abandon answers all waiting callers because the node stops: commands with core.ErrUnknownOutcome,
// requests that were not started with core.ErrClosed. Step must not be called afterwards.
func (e *Engine) Abandon(out *Effects) {
	out.reset(e.batch)
	for _, g := range e.groups {
		g.abandon(core.ErrClosed, out)
	}
	e.forwards.tick(-1, out)
}

// abandon answers the callers of a group. Requests that were not started get err.
func (g *group) abandon(err error, out *Effects) {
	for i := range g.batchCalls {
		g.refuse(&g.batchCalls[i], err, out)
	}
	g.failCalls(out)
	g.failRequests(out)
	if g.roll != nil {
		g.refuse(&g.roll.call, err, out)
		g.roll = nil
	}
	g.refuseReads(err, out)
	g.endResync(core.Reply{Err: err}, out)
}
