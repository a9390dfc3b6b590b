package sim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// boundedChecker checks that a bounded query shows all acknowledged writes, or at least the commit
// index in a message that its host processed within MaxStale, measured by the clock of the host.
// The delay of the message itself does not count, nor does it matter if its sender no longer leads:
// core.Bounded does not promise more. For a leader the replies of followers count.
type boundedChecker struct {
	Bystander
	w           *World
	heard       map[core.NodeID][]heardCommit
	unprocessed map[core.NodeID]int // number of the last elements of heard that wait for a step
	answered    []answeredIndex     // as in orderChecker
}

// heardCommit is a commit index, and when the host processed it by its own clock.
type heardCommit struct {
	at    core.Instant
	index core.Index
}

func newBoundedChecker(w *World) Observer {
	return &boundedChecker{
		w: w, heard: map[core.NodeID][]heardCommit{}, unprocessed: map[core.NodeID]int{},
	}
}

// Started implements Observer.
func (c *boundedChecker) Started(h *Host) { delete(c.heard, h.ID); delete(c.unprocessed, h.ID) }

// maxHeard limits boundedChecker.heard for each host.
const maxHeard = 100_000

// Delivered implements Observer.
func (c *boundedChecker) Delivered(h *Host, m *core.Message) {
	if m.Kind != core.MsgAppend && m.Kind != core.MsgAppendReply {
		return
	}
	list, commit := c.heard[h.ID], m.Commit
	if m.Kind == core.MsgAppendReply {
		commit = 0 // the field has the feature level
	}
	c.heard[h.ID] = append(list[max(0, len(list)-maxHeard):], heardCommit{h.Now(), commit})
	c.unprocessed[h.ID]++
}

// Stepped implements Observer. The step has processed the messages that arrived before it.
func (c *boundedChecker) Stepped(h *Host) {
	list := c.heard[h.ID]
	for i := max(0, len(list)-c.unprocessed[h.ID]); i < len(list); i++ {
		list[i].at = h.Now()
	}
	c.unprocessed[h.ID] = 0
}

// Ended implements Observer.
func (c *boundedChecker) Ended(op *Operation) {
	if op.Fate != Acked {
		return
	}
	floor, index := lastAnswered(c.answered, op.Call), op.Reply.Index
	if !op.Query || op.Level == core.Linearizable {
		c.answered = addAnswered(c.answered, op.Return, index)
	}
	if !op.Query || op.Level != core.Bounded || index >= floor {
		return
	}
	since := op.clock - op.MaxStale
	if !slices.ContainsFunc(c.heard[op.Host], func(t heardCommit) bool {
		return t.at >= since && t.index <= index
	}) {
		c.w.Fail("bounded", "%s %v at host %d shows index %d, after %d was acknowledged; no message "+
			"of the last %.3f s justifies that", op.Name, op.Args, op.Host, index, floor,
			seconds(op.MaxStale))
	}
}
