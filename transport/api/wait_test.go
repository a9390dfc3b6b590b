package api_test

import (
	"context"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The command take writes before it waits, so each attempt is an entry.
const mailbox = `local box, tries = state.value("box"), state.value("tries")
return { name = "mailbox", version = 1, commands = {
	offer = function(job) box:set(job) emit("jobs") end,
	take = function()
		tries:set(1)
		if not box:get() then wait { "jobs" } end
		return box:get()
	end } }`

// A session answers a repeated command with the first result, at the index of the repetition.
func TestEventBetweenTwoAttemptsEndsTheWait(t *testing.T) {
	withScript(t, mailbox, scripting.NewestLanguage, func(n *node) {
		commands, began := 0, time.Now()
		w := api.Waiting{Call: n.call(core.RequestCommand, "take").Data, Most: time.Hour, HasKey: true}
		w.Do = func(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error) {
			reply, err := api.Do(ctx, n, core.Request{Group: core.DefaultGroup, Kind: kind, Data: data})
			if kind != core.RequestCommand {
				return reply, err
			}
			if commands++; commands == 1 {
				n.do("offer", 7)
				n.do("offer", 7) // stands for the repetition
				reply.Index = n.Status().Groups[0].AppliedIndex
			}
			return reply, err
		}
		reply, err := n.streams.Wait(n.t.Context(), w)
		if took := time.Since(began); err != nil || string(reply.Result.Value) != "\x07" ||
			took > time.Second || commands != 2 {
			t.Errorf("got %q, %v after %v and %d commands, want job 7 at once from the second",
				reply.Result.Value, err, took, commands)
		}
	})
}

func TestLaterRunOfAWaitingCommandMayShortenItsWait(t *testing.T) {
	const script = `local limit = state.value("limit")
return { name = "alarm", version = 1, commands = {
	set = function(ms) limit:set(ms) emit("limit") end,
	sleep = function() wait({ "limit" }, limit:get()) return 1 end } }`
	withScript(t, script, scripting.NewestLanguage, func(n *node) {
		w := api.Waiting{Call: n.call(core.RequestCommand, "sleep").Data, Most: time.Hour}
		w.Do = func(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error) {
			return api.Do(ctx, n, core.Request{Group: core.DefaultGroup, Kind: kind, Data: data})
		}
		began := time.Now()
		time.AfterFunc(time.Second, func() { n.do("set", 60_000) })
		time.AfterFunc(2*time.Second, func() { n.do("set", 3000) })
		time.AfterFunc(3*time.Second, func() { n.do("set", 60_000) })
		_, err := n.streams.Wait(n.t.Context(), w)
		if took := time.Since(began).Round(time.Second); err != nil || took != 5*time.Second {
			t.Errorf("got %v after %v, want the last call after 5s", err, took)
		}
	})
}
