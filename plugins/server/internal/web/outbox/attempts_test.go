package outbox

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestFailingCallIsKeptWhileOthersSucceed(t *testing.T) {
	w := newWorld(t, 1)
	w.machine.OnDroppedCall(w.caller.attempts.end)
	w.respond = func(r Request) *Response {
		if r.Body == "1" {
			return &Response{Status: 507}
		}
		return &Response{Status: 200}
	}
	summary := func() (int, core.FailingCall) {
		return w.caller.attempts.summary("a", func() time.Duration { return w.now })
	}
	for n := 1; n <= 20; n++ {
		w.pay("a", n)
		w.run(time.Second)
	}
	n, c := summary()
	if n != 1 || c.Attempts != len(w.sent["1"]) || c.Outcome != "status 507" || c.MS < 19_000 {
		t.Errorf("got %d calls and %+v, want one with %d attempts", n, c, len(w.sent["1"]))
	}
	w.term++
	w.caller.Changed()
	w.run(900 * time.Millisecond)
	if _, c = summary(); c.Attempts != 1 || c.MS < 19_000 {
		t.Errorf("got %+v in the next term, want one attempt and the age of the call", c)
	}
	w.pay("a", 1)
	w.apply(scripting.EncodeDropCall(c.ID))
	if n, c = summary(); n != 0 || c.ID != "" {
		t.Errorf("got %d calls and %+v after a drop, want none", n, c)
	}
}
