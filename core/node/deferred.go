package node

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// deferred holds digests and verdicts until the next other message for the same peer, or the next
// tick. A busy group has a checkpoint in nearly every batch. Sent alone, these messages would need
// as many system calls and wakeups as the entries and their acknowledgements do.
type deferred struct {
	messages engine.Outbox // since the last tick; a box is empty after it was sent
	until    core.Instant  // the next tick
}

// isUrgent reports whether a message must be sent at once.
func isUrgent(m core.Message) bool { return m.Kind != core.MsgDigest && m.Kind != core.MsgVerdict }

// send passes each box with an urgent message to the transport, after the messages that wait for
// its peer. The other boxes wait.
func (d *deferred) send(t core.Transport, o *engine.Outbox) {
	if t == nil {
		return
	}
	for _, box := range o.Boxes() {
		if !slices.ContainsFunc(box.Messages, isUrgent) {
			d.messages.Add(box.To, box.Messages...)
			continue
		}
		waiting := d.messages.Boxes()
		i := slices.IndexFunc(waiting, func(b engine.Box) bool { return b.To == box.To })
		if i < 0 {
			t.Send(box.To, box.Messages)
			continue
		}
		all := append(waiting[i].Messages, box.Messages...)
		t.Send(box.To, all)
		clear(all)
		waiting[i].Messages = all[:0]
	}
}

// expire sends all waiting messages if the engine has had a tick since the last call.
func (d *deferred) expire(t core.Transport, nextTick core.Instant) {
	if nextTick == d.until {
		return
	}
	d.until = nextTick
	for _, box := range d.messages.Boxes() {
		if len(box.Messages) > 0 {
			t.Send(box.To, box.Messages)
		}
	}
	d.messages.Reset()
}
