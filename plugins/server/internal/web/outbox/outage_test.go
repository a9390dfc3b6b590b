package outbox

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

func (w *world) requests() (n int) {
	for _, attempts := range w.sent {
		n += len(attempts)
	}
	return n
}

// failBelow makes the calls below a number fail with a status, and the others succeed.
func (w *world) failBelow(first, status int) {
	w.respond = func(r Request) *Response {
		if n, _ := strconv.Atoi(r.Body); n < first {
			return &Response{Status: status}
		}
		return &Response{Status: 200}
	}
}

func TestServiceThatIsDownGetsOnlyProbes(t *testing.T) {
	const calls = 2500
	for status, most := range map[int]int{0: 70, 503: 70, 500: 120} {
		w := newWorld(t, 1)
		w.loses = 10
		w.failBelow(calls, status)
		for n := range calls {
			w.pay("a", n)
		}
		w.run(5 * time.Minute)
		if got := w.requests(); got > most {
			t.Errorf("status %d: got %d requests in 5 minutes, want at most %d", status, got, most)
		}
		w.loses = 0
		w.failBelow(0, 0)
		w.run(lastProbe + time.Second)
		if o, _ := w.Outbox(); len(o.Loads) > 0 && o.Loads[0].Pending > 0 {
			t.Errorf("status %d: got %+v after the outage, want no calls", status, o.Loads)
		}
	}
}

func TestNewCallsProbeOnceASecond(t *testing.T) {
	w := newWorld(t, 1)
	w.failBelow(1000, 503)
	for n := range 1000 {
		w.pay("a", n)
		w.run(20 * time.Millisecond)
	}
	if got := w.requests(); got > 45 {
		t.Errorf("got %d requests in 20 s, want at most 45", got)
	}
}

func TestFailingCallsHoldUpNoOthers(t *testing.T) {
	for _, failing := range []int{1, 15, 16, 100, 500} {
		for _, status := range []int{0, 500} {
			w := newWorld(t, 1)
			w.failBelow(failing, status)
			for n := range failing + 20 {
				w.pay("a", n)
			}
			w.run(time.Second)
			for n := failing + 20; n < failing+30; n++ {
				w.run(37 * time.Second)
				w.pay("a", n)
				w.run(firstProbe + time.Millisecond)
				if w.answers(n) != "1" {
					t.Fatalf("%d calls with status %d hold up a new call", failing, status)
				}
			}
			for n := failing; n < failing+20; n++ {
				if sent := w.sent[fmt.Sprint(n)]; len(sent) != 1 || sent[0].at > 2*time.Second {
					t.Fatalf("behind %d calls with status %d, got the attempts %v", failing, status, sent)
				}
			}
		}
	}
}

func TestCallsAreHeldInTimeDuringAnOutage(t *testing.T) {
	w := newWorld(t, 1)
	w.failBelow(200, 503)
	for n := range 200 {
		w.pay("a", n)
	}
	w.run(time.Second)
	w.apply(scripting.EncodeDropCall("a:100-1"))
	w.now, w.events = w.now+MaxAge, nil
	w.caller.Wake()
	before := w.requests()
	w.run(time.Second)
	if o, _ := w.Outbox(); o.Loads[0].Held != 199 || w.requests() != before {
		t.Errorf("got %+v and %d requests, want 199 held calls", o.Loads, w.requests()-before)
	}
}

func TestRetryAfterDelaysOnlyItsCall(t *testing.T) {
	w := newWorld(t, 1)
	w.respond = func(r Request) *Response {
		return map[string]*Response{"0": {Status: 409, Delay: time.Minute}, "1": {Status: 200}}[r.Body]
	}
	w.pay("a", 0)
	w.run(time.Second)
	w.pay("a", 1)
	w.run(time.Millisecond)
	if w.answers(1) != "1" {
		t.Error("another call waits")
	}
	w.run(90 * time.Second)
	sent := w.sent["0"]
	if len(sent) != 2 || (sent[1].at-sent[0].at).Round(time.Second) != time.Minute {
		t.Errorf("got the attempts %v, want two that are a minute apart", sent)
	}
}

func TestCallsBetweenFailingOnesAreSent(t *testing.T) {
	for _, c := range []struct {
		status, before, good, after int
		within                      time.Duration
	}{
		{409, 100, 100, 40, time.Second}, {409, 300, 1, 300, time.Second},
		{500, 100, 100, 40, 2 * time.Second}, {503, 100, 60, 240, 10 * time.Second},
		{403, 300, 60, 60, 30 * time.Second},
	} {
		w := newWorld(t, 1)
		w.respond = func(r Request) *Response {
			if n, _ := strconv.Atoi(r.Body); n < c.before || n >= c.before+c.good {
				return &Response{Status: c.status}
			}
			return &Response{Status: 200}
		}
		for n := range c.before + c.good + c.after {
			w.pay("a", n)
		}
		w.run(c.within)
		for n := c.before; n < c.before+c.good; n++ {
			if w.answers(n) != "1" {
				t.Errorf("%+v: the call %d has no answer after %d requests", c, n, w.requests())
				break
			}
		}
	}
}
