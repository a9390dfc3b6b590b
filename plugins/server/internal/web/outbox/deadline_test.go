package outbox

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

// hurriedShop is shop with a deadline of 5 s for each call.
var hurriedShop = strings.Replace(shop, `"settled", n`,
	`{ command = "settled", within = 5000 }, n`, 1)

func TestNoAttemptBeginsOrLastsBeyondTheDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		response Response
		event    func(*world) // after 2 s
		attempts int
	}{
		"failures":    {Response{Status: 500}, func(*world) {}, 3},
		"Retry-After": {Response{Status: 503, Pause: 6 * time.Second}, func(*world) {}, 1},
		"a new term": {Response{Status: 500}, func(w *world) {
			w.term = 0
			w.after(4*time.Second, func() { w.term = 2 })
		}, 2},
	} {
		w := newWorldOf(t, 1, hurriedShop)
		w.respond = func(r Request) *Response {
			if w.now >= r.Until || r.Until > 5*time.Second {
				t.Errorf("%s: an attempt from %v until %v", name, w.now, r.Until)
			}
			return &c.response
		}
		w.pay("a", 1)
		w.after(2*time.Second, func() { c.event(w) })
		w.run(time.Minute) // nothing fires, so the call stays pending
		w.apply(scripting.Fire())
		w.run(time.Minute)
		if len(w.sent["1"]) != c.attempts || w.answers(1) != "1" {
			t.Errorf("%s: got %d attempts and %s ends, want %d and 1", name, len(w.sent["1"]),
				w.answers(1), c.attempts)
		}
	}
}

func TestCallsBeyondTheirDeadlineDelayNoOthers(t *testing.T) {
	w := newWorldOf(t, 1, hurriedShop)
	w.term = 0
	for n := range 100 {
		w.pay("a", n)
	}
	w.run(time.Minute)
	w.term = 1
	w.pay("a", 100)
	w.run(time.Second)
	if len(w.sent) != 1 || w.answers(100) != "1" {
		t.Errorf("got attempts of %d calls, and %s answers to the new one", len(w.sent), w.answers(100))
	}
}
