package engine

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Below Config.ServedLevel a group replays, elects, replicates, changes its members and answers
// queries, but takes no commands. Its caller asks for that level with a core.Change.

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
//   - core.DefaultGroup too, while a member runs that lacks the level and so prevents the raise.
//
// Only replies announce a level, and a follower gets none, so it asks the members.
type levelWatch struct {
	isOver    bool        // the level is committed
	isBelow   bool        // the level is not even in the log
	oldMember core.NodeID // has lately answered without the level; zero: none has
	heard     int         // Engine.ticks at that answer
	askAt     int         // Engine.ticks of the next question
}

// oldMemberTimeouts is the number of election timeouts after which a silent member has stopped.
const oldMemberTimeouts = 2

// bars reports whether a replica must leave the lead to others.
func (w *levelWatch) bars(id core.GroupID) bool {
	return w.oldMember != 0 || w.isBelow && id != core.DefaultGroup
}

// step continues the watch, before the engine handles the messages.
func (w *levelWatch) step(e *Engine, messages []core.Message) {
	root := e.byID[core.DefaultGroup]
	if root == nil {
		return
	}
	served, before := e.config.ServedLevel, *w
	w.isOver, w.isBelow = root.committedLevel() >= served, root.level() < served
	if !w.isBelow || e.ticks-w.heard > oldMemberTimeouts*e.config.Raft.ElectionTicks {
		w.oldMember = 0
	}
	if w.isBelow {
		w.listen(e, root, messages)
		w.ask(e, root)
	}
	if w.isBelow != before.isBelow || w.oldMember != before.oldMember {
		for _, g := range e.groups {
			e.touch(g)
			g.bar()
		}
	}
}

// listen looks for messages of members that lack the level. Of several, it keeps the lowest id.
func (w *levelWatch) listen(e *Engine, root *group, messages []core.Message) {
	for i := range messages {
		m := &messages[i]
		if m.Group != root.id || !root.isFromOldNode(m) {
			continue
		}
		_, isMember := root.members().Find(m.From)
		if isMember && m.From <= cmp.Or(w.oldMember, m.From) {
			w.oldMember, w.heard = m.From, e.ticks
		}
	}
}

// isFromOldNode reports whether a message shows that its sender lacks Config.ServedLevel.
func (g *group) isFromOldNode(m *core.Message) bool {
	switch m.Kind {
	case core.MsgAppendReply, core.MsgVoteReply, core.MsgPreVoteReply:
		return m.FeatureLevel() < g.config.ServedLevel
	case core.MsgAppend: // release 0.1 does not answer in term 1; only it begins without disks
		return m.Term == 1 && g.raft.LastIndex() > 0 && !g.members().Placed
	}
	return false
}

// ask requests a pre-vote from every member, twice in an election timeout. The request has term 1
// and an empty log: a member refuses that even while it hears its leader, and ignores others then.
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

// oldMemberText returns the text of core.UnreadyOldMember. A level has the number of its release.
func (g *group) oldMemberText() string {
	return fmt.Sprintf("node %d runs a release before 0.%d; either upgrade all nodes to 0.%[2]d "+
		"first, or stop all nodes, copy their data directories, and start this release on each",
		g.levelWatch.oldMember, g.config.ServedLevel)
}

// oldLevelText returns the text of core.UnreadyOldLevel.
func (g *group) oldLevelText() string {
	return fmt.Sprintf("the data has feature level %d, and the leader has yet to raise it to %d",
		g.committedLevel(), g.config.ServedLevel)
}
