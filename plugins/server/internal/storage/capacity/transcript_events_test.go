package capacity_test

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// zeros is the data of all commands, entries and snapshots.
var zeros [64 * mib]byte

// command is what a machine says of a command.
type command struct {
	growth                    int
	needs                     int64
	isDeferred, isUnboundable bool
}

var commands = map[string]command{
	"write": {growth: 1}, "delete": {growth: -1},
	"timer": {growth: -1, isDeferred: true}, "answer": {growth: -1, isDeferred: true},
}

// verdict is the text of an engine.Verdict.
type verdict struct {
	text  string
	bound string // if the entry has a new one
}

// submit prints the verdicts on a command. Of a run of bounds, it prints the first and the last.
func (c *cluster) submit(s *step) {
	g := c.group(s.word())
	r, size := c.place(s, g).replicas[g], s.number(s.word())
	r.command = commands[s.verb]
	r.command.isUnboundable = s.has("unboundable")
	if s.has("growing") {
		r.command.growth = 1
	}
	s.read(map[string]any{"needs": &r.command.needs})
	cmd := space.Command{
		Group: g, Machine: r.contract, Data: zeros[:size], Bytes: int(size), IsFire: s.verb == "timer",
	}
	if g != core.DefaultGroup {
		cmd.Name = c.name(g)
	}
	if s.verb == "session" {
		cmd.Data = nil
	}
	var verdicts []verdict
	for range s.times {
		verdicts = append(verdicts, r.judge(cmd))
	}
	for len(verdicts) > 0 {
		n, first := 0, verdicts[0]
		var bounds []string
		for ; n < len(verdicts) && verdicts[n].text == first.text; n++ {
			if b := verdicts[n].bound; b != "" {
				bounds = append(bounds, b)
			}
		}
		switch bounds = slices.Compact(bounds); len(bounds) {
		case 0:
			c.print("%s%s", counted(n), first.text)
		case 1:
			c.print("%s%s %s", counted(n), first.text, bounds[0])
		default:
			c.print("%s%s %s", counted(n), first.text, bounds[0])
			c.print("  the last of %d is %s", len(bounds), bounds[len(bounds)-1])
		}
		verdicts = verdicts[n:]
	}
}

// judge asks the guard about a command, when and as a server does.
func (r *replica) judge(cmd space.Command) verdict {
	c, keeper := r.node.cluster, r.node.keeper
	if r.isAfresh {
		r.standing = nil
	}
	held, _ := r.standing.(*session.Bound)
	if held == nil && !keeper.IsCounting() {
		return verdict{text: "admitted"}
	}
	q := engine.Proposal{
		Group: r.group, Kind: core.RequestCommand, Data: zeros[:cmd.Bytes],
		Standing: r.standing,
	}
	v := keeper.Judge(cmd, &q, core.EntryCommand)
	_, b := session.CutBound(core.Entry{Kind: core.EntrySession, Data: v.Prefix})
	switch standing, _ := v.Standing.(*session.Bound); {
	case v.IsBusy:
		return verdict{text: "busy"}
	case v.Refusal != nil:
		return verdict{text: "refused: " + c.failure(v.Refusal)}
	case v.Prefix == nil && held == nil:
		return verdict{text: "admitted"}
	case v.Prefix == nil:
		return verdict{text: "admitted under the standing bound"}
	case v.Standing == nil:
		return verdict{"admitted under the bound", c.bound(b)}
	case !slices.Equal(v.Prefix, session.AppendStanding(nil, standing, core.EntryCommand)):
		return verdict{text: "admitted with a prefix that is not its standing bound"}
	case standing == nil:
		r.standing = v.Standing
		return verdict{text: "admitted, and the standing bound ends"}
	}
	r.standing = v.Standing
	return verdict{"admitted under the standing bound", c.bound(b)}
}

func (c *cluster) bound(b *session.Bound) string {
	text := "size=" + inUnits(b.Bytes)
	if m := b.Memory; m != (session.MemoryBound{}) {
		text += fmt.Sprintf(" exempt=%s peak=%s results=%s",
			inUnits(m.Exempt), inUnits(m.Peak), inUnits(m.Results))
	}
	return fmt.Sprintf("%s (%s)", text, c.failure(&b.Refusal))
}

var nodePattern = regexp.MustCompile(`node \d+`)

func (c *cluster) failure(f *core.Failure) string {
	if c.isShown["texts"] {
		return f.Code + ": " + f.Message
	}
	return f.Code + ", " + nodePattern.FindString(f.Message)
}

// sink is the inbox behind the guard. It takes only so many messages.
type sink struct {
	room   int
	passed []core.Message
}

func (s *sink) Deliver(msgs []core.Message) int {
	n := min(len(msgs), s.room-len(s.passed))
	s.passed = append(s.passed, msgs[:n]...)
	return n
}

func (s *sink) Unreachable(core.Addr) {}

// receive returns what passes the guard, and how many of the messages the sender may forget.
func (n *node) receive(msgs []core.Message, room int) (passed []core.Message, taken int) {
	next := sink{room: room}
	taken = n.keeper.Inbox(&next).Deliver(msgs)
	return next.passed, taken
}

// message returns a message of the leader that asks for a reply.
func (r *replica) message(kind core.MessageKind, commit int64) core.Message {
	return core.Message{
		Kind: kind, Group: r.group, From: core.NodeID(r.leader), To: r.node.id,
		Term: core.Term(r.term), Commit: core.Index(commit), Round: 1,
	}
}

// hearLeaders delivers the heartbeats of a round.
func (n *node) hearLeaders() {
	for _, g := range sortedKeys(n.replicas) {
		c, r := n.cluster, n.replicas[g]
		leader := core.NodeID(r.leader)
		if leader != 0 && leader != n.id && c.isUp(leader) && c.rounds%n.heartbeat == 0 {
			n.receive([]core.Message{r.message(core.MsgAppend, r.commit())}, 1)
		}
	}
}

// follower returns the replica that gets a message. A node without one gets the message too.
func (c *cluster) follower(s *step) *replica {
	g := c.group(s.word())
	n := c.place(s, g)
	return cmp.Or(n.replicas[g], &replica{node: n, group: g, leader: 2, term: 1})
}

var entryKinds = map[string]core.EntryKind{
	"command": core.EntryCommand, "session": core.EntrySession, "noop": core.EntryNoop,
}

// append delivers appends in one batch. Each begins at the same index.
func (c *cluster) append(s *step) {
	r := c.follower(s)
	entries, from, commit, kind := int64(1), r.last()+1, r.commit(), "command"
	room := int64(len(s.words) * s.times)
	s.read(map[string]any{
		"entries": &entries, "from": &from, "commit": &commit, "kind": &kind, "takes": &room,
	})
	var msgs []core.Message
	for len(s.words) > 0 {
		m, size := r.message(core.MsgAppend, commit), s.number(s.word())
		for i := range entries {
			at := core.Position{Term: m.Term, Index: core.Index(from + i)}
			m.Entries = append(m.Entries, core.Entry{
				Position: at, Kind: entryKinds[kind], Data: zeros[:size],
			})
		}
		msgs = append(msgs, slices.Repeat([]core.Message{m}, s.times)...)
	}
	passed, taken := r.node.receive(msgs, int(room))
	var lines []string
	for _, m := range passed {
		line := fmt.Sprintf("passes with %d of %d entries", len(m.Entries), entries)
		if len(m.Entries) == int(entries) {
			line = "passes"
		}
		if m.Round == 0 {
			line += ", and asks for no reply"
		}
		lines = append(lines, line)
	}
	c.printRuns(lines)
	if taken != len(msgs) || taken != len(passed) {
		c.print("%d of %d messages are taken", taken, len(msgs))
	}
}

func (c *cluster) chunk(s *step) {
	r := c.follower(s)
	m, index := r.message(core.MsgSnapshotChunk, 0), r.commit()
	s.read(map[string]any{"index": &index})
	m.Snapshot = &core.SnapshotMeta{Size: s.number(s.word())}
	m.Snapshot.Index = core.Index(index)
	switch passed, taken := r.node.receive([]core.Message{m}, 1); {
	case taken != 1:
		c.print("the chunk is not taken")
	case len(passed) == 0:
		c.print("the chunk is dropped")
	default:
		c.print("the chunk passes")
	}
}

func (c *cluster) apply(s *step) {
	g := c.group(s.word())
	n := c.place(s, g)
	var all int64
	for _, r := range n.replicas {
		held, _, _, _ := r.MemoryUse()
		all += held
	}
	own, _, _, _ := n.replicas[g].MemoryUse()
	how := map[int]string{0: "no command", 1: "commands singly", math.MaxInt: "any commands"}
	c.print("%d: %s applies %s", n.id, c.name(g), how[n.keeper.Allowance(g, own, all)])
}

func (c *cluster) status(s *step) {
	if len(s.words) == 0 {
		c.place(s, 0).printStatus()
		return
	}
	g := c.group(s.word())
	n := c.place(s, g)
	status := n.replicas[g].status()
	n.keeper.AddStatus(&status)
	parts := []string{"has room"}
	if status.LacksMemory {
		parts[0] = fmt.Sprintf("lacks memory on node %d", status.FullNode)
	} else if status.FullNode != 0 {
		parts[0] = fmt.Sprintf("lacks disk on node %d", status.FullNode)
	}
	if status.KeptBytes != 0 {
		parts = append(parts, "keeps "+inUnits(status.KeptBytes)+" of results")
	}
	if status.Stalled != "" {
		parts = append(parts, "is stalled for "+status.Stalled)
	}
	if bytes := n.keeper.MemoryOf(g); bytes != 0 && n.memory != 0 {
		parts = append(parts, "takes "+inUnits(bytes)+" of memory")
	}
	c.print("%d: %s %s", n.id, c.name(g), strings.Join(parts, ", "))
}

func (n *node) printStatus() {
	parts := []string{"counts no commands"}
	if n.keeper.IsCounting() {
		parts[0] = "counts commands"
	}
	if m := n.keeper.MemoryStatus(); m != nil && m.LimitBytes != 0 {
		parts = append(parts, fmt.Sprintf("uses %s of %s with gaps of %s",
			inUnits(m.UsedBytes), inUnits(m.LimitBytes), inUnits(m.GapBytes)))
	}
	if n.disk.size != 0 {
		parts = append(parts, "needs "+inUnits(n.keeper.NeededBytes())+" of free disk")
	}
	if err := n.keeper.CheckMemory(); err != nil {
		parts = append(parts, "loads no state: "+err.Error())
	}
	n.cluster.print("%d: %s", n.id, strings.Join(parts, ", "))
}
