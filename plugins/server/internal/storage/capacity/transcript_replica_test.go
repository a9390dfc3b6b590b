package capacity_test

import (
	"reflect"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// replica is a machine that tells what the transcript has typed in; see TestTranscripts.
type replica struct {
	core.StateMachine
	node     *node
	group    core.GroupID
	contract *session.Contract

	voters, learners, joining, outgoing []core.NodeID
	leader, term                        int64
	kind, with, without                 string

	size, events, rows, idle, past, perEntry, holds int64
	snapshot, log, keys, replies, refused, peak     int64
	applied, unapplied, saved, known                int64
	hasFailed, isWorking, isBraked, isAfresh, isOld bool

	command   command // the one that is being judged
	standing  any
	relief    engine.Relief
	isWatched bool
}

func (c *cluster) setMachine(s *step) {
	g, ids := c.group(s.word()), sortedKeys(c.nodes)
	s.read(map[string]any{"on": &ids})
	for _, id := range ids {
		n := c.nodes[id]
		if n.replicas[g] == nil {
			n.replicas[g] = &replica{
				node: n, group: g, voters: []core.NodeID{1, 2, 3}, leader: 1, term: 1,
				kind: "lua", rows: -1,
			}
		}
		n.replicas[g].set(s)
	}
}

func (c *cluster) drop(s *step) {
	g := c.group(s.word())
	for _, n := range c.nodes {
		delete(n.replicas, g)
	}
}

func (r *replica) set(s *step) {
	leader, term := r.leader, r.term
	s.read(map[string]any{
		"voters": &r.voters, "learners": &r.learners, "joining": &r.joining, "outgoing": &r.outgoing,
		"leader": &r.leader, "term": &r.term, "kind": &r.kind, "with": &r.with,
		"without": &r.without, "size": &r.size, "events": &r.events, "rows": &r.rows,
		"idle": &r.idle, "past": &r.past, "per-entry": &r.perEntry, "holds": &r.holds,
		"snapshot": &r.snapshot, "log": &r.log, "keys": &r.keys, "replies": &r.replies,
		"refused": &r.refused, "peak": &r.peak, "applied": &r.applied, "unapplied": &r.unapplied,
		"saved": &r.saved, "known": &r.known, "failed": &r.hasFailed, "working": &r.isWorking,
		"braked": &r.isBraked, "afresh": &r.isAfresh, "old": &r.isOld,
	})
	if r.leader != leader || r.term != term {
		r.standing = nil
	}
	all := session.ContractOf(r)
	kinds := map[string]session.Contract{"lua": *all, "go": {Machine: r}, "closed": {}}
	contract, ok := kinds[r.kind]
	if !ok {
		s.fail("unknown kind")
	}
	copyFields(&contract, all, r.with)
	copyFields(&contract, new(session.Contract), r.without)
	r.contract = &contract
}

// copyFields copies the fields in a list such as Holder,Watcher.
func copyFields(dst, src *session.Contract, list string) {
	for name := range strings.SplitSeq(list, ",") {
		if name != "" {
			field := reflect.ValueOf(src).Elem().FieldByName(name)
			reflect.ValueOf(dst).Elem().FieldByName(name).Set(field)
		}
	}
}

func (r *replica) members() (members []core.Member) {
	for id := core.NodeID(1); id <= lastMember+1; id++ {
		m := core.Member{ID: id}
		add := func(ids []core.NodeID, role core.Role) {
			if slices.Contains(ids, id) {
				m.Role |= role
			}
		}
		add(r.voters, core.Voter)
		add(r.outgoing, core.Outgoing)
		add(r.learners, core.Learner)
		add(r.joining, core.Learner|core.Joining)
		if m.Role != 0 {
			members = append(members, m)
		}
	}
	return members
}

func (r *replica) last() int64 { return r.applied + r.unapplied }

// commit returns the commit index of the leader.
func (r *replica) commit() int64 {
	if n := r.node.cluster.nodes[core.NodeID(r.leader)]; n != nil && n.replicas[r.group] != nil {
		return n.replicas[r.group].applied
	}
	return max(r.known, r.applied)
}

func (r *replica) use() engine.DiskUse {
	level := core.ServedLevel
	if r.isOld {
		level--
	}
	return engine.DiskUse{
		Group: r.group, SnapshotBytes: r.snapshot, LogBytes: r.log, Leader: core.NodeID(r.leader),
		Members: r.members(), Applied: core.Index(r.applied), Last: core.Index(r.last()),
		HasFailed: r.hasFailed, KeyBytes: r.keys, ReplyBytes: r.replies,
		SnapshotIndex: core.Index(r.saved), Level: level, IsBraked: r.isBraked,
		Commit: core.Index(min(max(r.known, r.applied), r.last())),
	}
}

func (r *replica) status() core.GroupStatus {
	s := core.GroupStatus{
		Group: r.group, Role: "follower", Leader: core.NodeID(r.leader),
		KnownIndex: core.Index(r.commit()), AppliedIndex: core.Index(r.applied),
	}
	members := r.members()
	isMember := slices.ContainsFunc(members, func(m core.Member) bool { return m.ID == r.node.id })
	if s.Leader == r.node.id {
		s.Role = "leader"
	} else if len(members) > 0 && !isMember {
		s.Role = "removed"
	}
	return s
}

func (r *replica) Size() (bytes, limit int64) { return r.size, 0 }
func (r *replica) EventBytes() int64          { return r.events }
func (r *replica) HeldBytes() int64           { return r.holds }
func (r *replica) WatchGrowth(on bool)        { r.isWatched = on }
func (r *replica) IsWorking() bool            { return r.isWorking }
func (r *replica) ExpectedGrowth([]byte) int  { return r.command.growth }
func (r *replica) OnTimer(func())             {}

func (r *replica) MemoryUse() (held, idle, past, perEntry int64) {
	rows := r.rows
	if rows < 0 {
		rows = r.size + r.events
	}
	return rows + r.idle + r.past, r.idle, r.past, r.perEntry
}

func (r *replica) RoomFor([]byte) (least int64, isBoundable, isDeferred bool) {
	return r.command.needs, !r.command.isUnboundable, r.command.isDeferred
}

func (r *replica) TakeRefusedGrowth() (n int64) {
	n, r.refused = r.refused, 0
	return n
}

func (r *replica) TakePeak() (n int64) {
	n, r.peak = r.peak, 0
	return n
}
