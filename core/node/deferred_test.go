package node

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// sendFunc is a transport that calls itself.
type sendFunc func(core.Addr, []core.Message)

func (f sendFunc) Send(to core.Addr, messages []core.Message) { f(to, messages) }
func (sendFunc) Close() error                                 { return nil }

func TestDigestWaitsForTheNextMessageToItsPeerOrTheNextTick(t *testing.T) {
	var sent []string
	transport := sendFunc(func(to core.Addr, messages []core.Message) {
		text := string(to)
		for _, m := range messages {
			text += fmt.Sprint(" ", m.Token)
		}
		sent = append(sent, text)
	})
	var d deferred
	for i, step := range []struct {
		to       core.Addr
		kind     core.MessageKind
		nextTick core.Instant
		want     []string
	}{
		0: {"a", core.MsgAppend, tick, []string{"a 0"}},
		1: {"a", core.MsgDigest, tick, nil},
		2: {"b", core.MsgVerdict, tick, nil},
		3: {"a", core.MsgVerdict, tick, nil},
		4: {"c", core.MsgAppend, tick, []string{"c 4"}},
		5: {"a", core.MsgAppendReply, tick, []string{"a 1 3 5"}},
		6: {"a", core.MsgAppend, tick, []string{"a 6"}},
		7: {"c", core.MsgDigest, 2 * tick, []string{"b 2", "c 7"}},
		8: {"b", core.MsgAppend, 3 * tick, []string{"b 8"}},
	} {
		var o engine.Outbox
		o.Add(step.to, core.Message{Kind: step.kind, Token: uint64(i)})
		sent = nil
		d.send(transport, &o)
		d.expire(transport, step.nextTick)
		if !slices.Equal(sent, step.want) {
			t.Errorf("step %d: sent %q, want %q", i, sent, step.want)
		}
	}
}

func TestBusyGroupSendsDigestsWithItsOtherMessages(t *testing.T) {
	w := newWorld(t, 1, 3)
	leader, c := w.awaitLeader(), newClient(w)
	accompanied := map[core.MessageKind]int{}
	for _, h := range w.hosts {
		alone := map[core.Addr]core.Instant{} // the tick of the last send without other messages
		h.handler.Connect(sendFunc(func(to core.Addr, messages []core.Message) {
			if next := h.handler.NextTick(); slices.ContainsFunc(messages, isUrgent) {
				accompanied[messages[0].Kind]++
			} else if alone[to] == next {
				t.Errorf("node %d sent %v alone, for the second time in a tick", h.id, messages)
			} else {
				alone[to] = next
			}
			h.Send(to, messages)
		}))
	}
	for range 2000 {
		c.put(leader)
		w.sleep(tick / 10)
	}
	w.converge(c)
	if accompanied[core.MsgDigest] == 0 || accompanied[core.MsgVerdict] == 0 {
		t.Errorf("sends that began with each kind: got %v, want digests and verdicts", accompanied)
	}
}
