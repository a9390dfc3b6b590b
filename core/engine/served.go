package engine

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Below Config.ServedLevel a group takes no commands. It still replays and replicates, and under a
// leader it changes its members and answers queries. A core.Change raises it to that level.

// awaitsLevel reports whether a request has to wait for Config.ServedLevel. A leader appends it
// after the raise. A follower forwards it only once the raise is committed: until then a node of
// an earlier release can be elected, whose replica would apply the entry differently.
func (g *group) awaitsLevel(kind core.RequestKind) bool {
	if !kind.IsCommand() && kind != core.RequestStamped && kind != core.RequestProbe {
		return false
	}
	if g.leads() {
		return g.level() < g.config.ServedLevel
	}
	return g.committedLevel() < g.config.ServedLevel
}

// levelWatch keeps a node from leading groups in which it would take no commands, while
// core.DefaultGroup is below Config.ServedLevel:
//
//   - the groups of the directory, which are raised only after core.DefaultGroup;
//   - core.DefaultGroup too, once it has met a member that lacks the level.
//
// Such a member counts until it answers with the level or is removed, even if it falls silent. The
// raise cannot be undone, so it must not follow from a mere restart of the last old node. An old
// member counts as dead only for a node that has not heard it since its own start.
//
// Only replies announce a level, and a follower gets none, so it asks the members.
type levelWatch struct {
	isOver  bool          // the level is committed
	isBelow bool          // the level is not even in the log
	old     []core.NodeID // the members that lack the level, ascending
	askAt   int           // Engine.ticks of the next question
}

// bars reports whether a replica must leave the lead to others.
func (w *levelWatch) bars(id core.GroupID) bool {
	return len(w.old) > 0 || w.isBelow && id != core.DefaultGroup
}

// step continues the watch, before the engine handles the messages.
func (w *levelWatch) step(e *Engine, messages []core.Message) {
	root := e.byID[core.DefaultGroup]
	if root == nil {
		return
	}
	served, wasBelow, oldBefore := e.config.ServedLevel, w.isBelow, len(w.old)
	w.isOver, w.isBelow = root.committedLevel() >= served, root.level() < served
	if w.isBelow {
		w.listen(root, messages)
		w.ask(e, root)
	} else {
		w.old = nil
	}
	if w.isBelow != wasBelow || len(w.old) != oldBefore {
		for _, g := range e.groups {
			e.touch(g)
			g.bar()
		}
	}
}

// listen updates old from the messages that show the level of their senders.
func (w *levelWatch) listen(root *group, messages []core.Message) {
	for i := range messages {
		m := &messages[i]
		level, ok := root.levelOfSender(m)
		switch at, isListed := slices.BinarySearch(w.old, m.From); {
		case !ok:
		case level < root.config.ServedLevel && !isListed:
			w.old = slices.Insert(w.old, at, m.From)
		case level >= root.config.ServedLevel && isListed:
			w.old = slices.Delete(w.old, at, at+1)
		}
	}
	w.old = slices.DeleteFunc(w.old, func(id core.NodeID) bool {
		_, isMember := root.members().Find(id)
		return !isMember
	})
}

// levelOfSender returns the highest level that the sender of a message supports, if the message is
// of this group and shows that.
func (g *group) levelOfSender(m *core.Message) (level core.FeatureLevel, ok bool) {
	if m.Group != g.id {
		return 0, false
	}
	switch m.Kind {
	case core.MsgAppendReply, core.MsgVoteReply, core.MsgPreVoteReply:
		return m.FeatureLevel(), true
	case core.MsgAppend:
		// In term 1, release 0.1 ignores the request of ask. A leader of any later release begins
		// a history with the first entries that it commits.
		return 0, m.Term == 1 && m.Commit > 0 && m.History() == 0
	}
	return 0, false
}

// ask requests a pre-vote from every member, twice in an election timeout. A member that hears
// its leader ignores ordinary requests, but rejects one with term 1 and an empty log.
func (w *levelWatch) ask(e *Engine, root *group) {
	if e.ticks < w.askAt || root.raft.LastIndex() == 0 || root.raft.Role() != raft.Follower {
		return
	}
	w.askAt = e.ticks + e.config.Raft.ElectionTicks/2
	for _, member := range root.members().Members {
		if addr, ok := root.addr(member.ID); ok && member.ID != root.node {
			e.out.Send.Add(addr, core.Message{
				Kind: core.MsgPreVote, Group: root.id, From: root.node, To: member.ID, Term: 1,
			})
		}
	}
}

// oldMemberText returns the text of core.UnreadyOldMember. Level N belongs to release 0.N.
func (g *group) oldMemberText() string {
	return fmt.Sprintf("node %d was seen with a release before 0.%d; either upgrade all nodes to "+
		"0.%[2]d and 0.%d first, or stop all nodes, copy their data directories, and start this "+
		"release on each", g.levelWatch.old[0], g.config.ServedLevel, core.PeerLevel)
}

// oldLevelText returns the text of core.UnreadyOldLevel.
func (g *group) oldLevelText() string {
	return fmt.Sprintf("the data has feature level %d, and the leader has yet to raise it to %d",
		g.committedLevel(), g.config.ServedLevel)
}
