package node

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

const (
	// leaderlessTime is how long a group may be without a leader before a warning, in nanoseconds.
	// An election takes less.
	leaderlessTime core.Instant = 5e9
	// silentTime is the time without a message after which a member counts as silent, in
	// nanoseconds.
	silentTime core.Instant = 2e9
	// rolePeriod is the period of maxRoleLines, in nanoseconds.
	rolePeriod core.Instant = 60e9
)

// maxRoleLines bounds the log lines of a group about its leader in one rolePeriod, because
// elections that never end would fill the disk.
const maxRoleLines = 10

// maxSharedRoleLines bounds those lines of all groups but core.DefaultGroup together, for each of
// the levels Info and Warn. The failure of a node changes the leaders of hundreds of groups.
const maxSharedRoleLines = 30

// roleLines counts the lines that maxSharedRoleLines bounds, including suppressed ones.
type roleLines struct {
	period      core.Instant // when the first of them was logged
	info, warns int
}

// leadership is what has been logged and reported about the leader of a group.
//
// Invariants:
//  1. since is when the leader was lost, and zero while one is known.
//  2. warned is false while a leader is known.
type leadership struct {
	group  core.GroupID
	last   engine.RoleChange
	leader core.NodeID // the newest known one
	term   core.Term   // in which it leads
	since  core.Instant
	warned bool         // the lack of a leader has been logged
	led    core.Instant // when updateReach last saw a leader, or first saw the group

	period core.Instant // when the current rolePeriod began
	lines  int          // in this period, including suppressed ones

	applied  core.Term // of the newest entry applied
	reported core.Term // as last passed to Config.OnLeading
}

// reportLeading calls Config.OnLeading if the term in which this node leads the group has changed.
func (m *machine) reportLeading() {
	h, s := m.handler, &m.leadership
	if h.config.OnLeading == nil {
		return
	}
	var term core.Term
	if s.applied == s.last.Term && s.last.Role == "leader" && m.drained == nil && h.err == nil {
		term = s.applied
	}
	if term != s.reported {
		s.reported = term
		h.config.OnLeading(m.group, term)
	}
}

// endLeading reports the end of all leaderships of a handler that has stopped.
func (h *Handler) endLeading() {
	for _, m := range h.machines {
		m.reportLeading()
	}
}

// logYielding logs a finding of the kind engine.SlowLeader.
func (h *Handler) logYielding(f *engine.Finding) {
	h.config.Log.Warn("handing over leadership: commits have waited for this node's slow disk",
		"group", f.Group, "to", f.Node)
}

// logRoleChange logs a change of leader, or that this node no longer leads.
func (h *Handler) logRoleChange(r engine.RoleChange) {
	s := &h.machine(r.Group).leadership
	was := s.last
	s.last = r
	if was.Role == "leader" && r.Role != "leader" {
		reason := h.lossReason(s, &was) // may set s.warned
		h.logLeadership(s, "lost leadership", "reason", reason)
	}
	if r.Leader == 0 {
		if s.since == 0 {
			s.since = h.now
		}
		return
	}
	h.reach.foundLeader(r.Group)
	if r.Term != s.term {
		s.term = r.Term
		h.stats.LeaderChanges++
		if r.Group == core.DefaultGroup {
			h.stats.DefaultLeaderChanges++
		}
	}
	news := r.Leader != s.leader || s.warned || r.Role == "leader" && was.Role != "leader"
	s.leader, s.since, s.warned = r.Leader, 0, false
	switch {
	case !news:
	case r.Role == "leader":
		h.logLeadership(s, "became leader", "reason", "a majority elected it")
	default:
		h.logLeadership(s, "became follower", "leader", r.Leader)
	}
}

// logLeadership writes a line about the leader of a group, unless there were too many.
func (h *Handler) logLeadership(s *leadership, what string, attributes ...any) {
	if h.now-s.period >= rolePeriod {
		s.period, s.lines = h.now, 0
	}
	s.lines++
	level := slog.LevelInfo
	switch {
	case s.lines == maxRoleLines+1:
		level, what, attributes = slog.LevelWarn,
			"leadership keeps changing: suppressing these messages for a minute", nil
	case s.lines > maxRoleLines:
		return
	case s.warned:
		level = slog.LevelWarn
	}
	if h.admitRoleLine(s.group, level) {
		h.config.Log.Log(context.Background(), level, what,
			append([]any{"group", s.group, "term", s.last.Term}, attributes...)...)
	}
}

// admitRoleLine counts a line about the leader of a group, and reports whether to log it.
func (h *Handler) admitRoleLine(g core.GroupID, level slog.Level) bool {
	if g == core.DefaultGroup {
		return true
	}
	l := &h.roleLines
	if l.info+l.warns == 0 {
		l.period = h.now
	}
	n := &l.info
	if level >= slog.LevelWarn {
		n = &l.warns
	}
	*n++
	return *n <= maxSharedRoleLines
}

// endRolePeriod logs how many lines admitRoleLine has suppressed, once their period is over.
func (h *Handler) endRolePeriod() {
	l := &h.roleLines
	if h.now-l.period < rolePeriod {
		return
	}
	info, warns := max(l.info-maxSharedRoleLines, 0), max(l.warns-maxSharedRoleLines, 0)
	*l = roleLines{}
	level := slog.LevelInfo
	if warns > 0 {
		level = slog.LevelWarn
	}
	if info+warns > 0 {
		h.config.Log.Log(context.Background(), level, "further messages about the leaders of machines "+
			"were suppressed in the last minute", "messages", info+warns, "warnings", warns)
	}
}

// lossReason returns why this node no longer leads.
func (h *Handler) lossReason(s *leadership, was *engine.RoleChange) string {
	switch status := h.engine.StatusOf(s.group); {
	case s.last.Term > was.Term && s.last.Leader != 0:
		return fmt.Sprintf("node %d leads now", s.last.Leader)
	case s.last.Term > was.Term:
		return "another node started an election"
	case h.disk.sick:
		return "its disk hangs or is full"
	case status.Quarantined != nil:
		return "its state has diverged"
	case status.Role == "removed" || !slices.ContainsFunc(status.Members,
		func(m core.MemberStatus) bool { return m.ID == h.config.Engine.Node }):
		return "it is no longer a member"
	default:
		s.warned = true
		_, others := h.voters(&status)
		return "no quorum: no majority answers; " + others
	}
}

// warnLeaderless warns once about each group that has been without a leader for leaderlessTime.
func (h *Handler) warnLeaderless() {
	if h.now < h.roleCheck {
		return
	}
	h.roleCheck = h.now + 1e9
	h.endRolePeriod()
	for _, m := range h.machines {
		s := &m.leadership
		if m.drained != nil || s.since == 0 || s.warned || h.now-s.since < leaderlessTime {
			continue
		}
		switch status := h.engine.StatusOf(s.group); {
		case status.Role == "removed":
		case !h.admitRoleLine(s.group, slog.LevelWarn):
			s.warned = true
		case h.config.IsUnplaced != nil && h.config.IsUnplaced(s.group):
			s.warned = true
			h.config.Log.Warn("this replica serves no client: its machine is placed on other nodes",
				"group", s.group)
		default:
			s.warned = true
			h.config.Log.Warn("no leader: nothing can be written", "group", s.group, "term", status.Term,
				"reason", h.leaderlessReason(&status))
		}
	}
}

// leaderlessReason returns why a group has no leader.
func (h *Handler) leaderlessReason(status *core.GroupStatus) string {
	heard, others := h.voters(status)
	all := 0
	for _, m := range status.Members {
		if m.Role == "voter" {
			all++
		}
	}
	if heard > all/2 {
		return "a majority answers, and no election succeeds; " + others
	}
	return fmt.Sprintf("no quorum: %d of %d voters; %s", heard, all, others)
}

// voters counts the voters whose messages arrive, including this node. It describes the others:
// when they were last heard, and the error of the connection.
func (h *Handler) voters(status *core.GroupStatus) (heard int, others string) {
	var list []string
	peers := h.peers([]core.GroupStatus{*status}, h.now)
	for _, m := range status.Members {
		if m.Role != "voter" {
			continue
		}
		at := slices.IndexFunc(peers, func(p core.PeerStatus) bool { return p.Node == m.ID })
		if at < 0 { // this one
			heard++
			continue
		}
		p, text := peers[at], fmt.Sprintf("node %d was never heard from", m.ID)
		if p.HeardMS >= 0 {
			text = fmt.Sprintf("node %d was last heard from %d ms ago", m.ID, p.HeardMS)
		}
		if p.HeardMS >= 0 && core.Instant(p.HeardMS)*1e6 < silentTime {
			heard++
		} else if p.Error != "" {
			text += " (" + p.Error + ")"
		}
		list = append(list, text)
	}
	return heard, strings.Join(list, ", ")
}
