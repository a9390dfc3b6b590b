package outbox

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// sharing returns machines of one node, which share a policy, and a function that advances them.
func sharing(t *testing.T, seed uint64, c Config) (all []*world, run func(time.Duration)) {
	var now time.Duration
	policy, err := NewPolicy(c, func() time.Duration { return now })
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(3) {
		all = append(all, newWorld(t, 3*seed+i))
		all[i].policy = policy
	}
	return all, func(d time.Duration) {
		for end := now + d; now < end; {
			next := end
			for _, w := range all {
				if len(w.events) > 0 {
					next = min(next, w.events[0].at)
				}
			}
			now = next
			for _, w := range all {
				w.now = now
			}
			for _, w := range all {
				w.run(0)
			}
		}
	}
}

func TestMachinesShareParallelAndPauses(t *testing.T) {
	for seed := range uint64(12) {
		rng, limit := rand.New(rand.NewPCG(seed, 2)), []int{1, 2, 5, 50}[seed%4]
		all, run := sharing(t, seed, Config{Parallel: limit, Final: []int{409}})
		var from, until time.Duration // of the pause; a response takes at most 20 µs
		for _, w := range all {
			w.loses, w.respond = 10, func(Request) *Response {
				if open := all[0].open["a"] + all[1].open["a"] + all[2].open["a"]; open > limit {
					t.Fatalf("seed %d: got %d requests at once, want at most %d", seed, open, limit)
				}
				if from < w.now && w.now < until {
					t.Fatalf("seed %d: a request was sent %v too early", seed, until-w.now)
				}
				if w.now > until && rng.IntN(20) == 0 {
					from, until = w.now+20*time.Microsecond, w.now+3*time.Second
					return &Response{Status: 429, Pause: 3 * time.Second}
				}
				return &Response{Status: []int{200, 409, 409, 500}[rng.IntN(4)]}
			}
		}
		for n := range 300 {
			all[n%3].pay("a", n)
			if rng.IntN(20) == 0 {
				all[rng.IntN(3)].term = core.Term(n * rng.IntN(2))
			}
			run(time.Duration(rng.IntN(4)/3) * 100 * time.Millisecond)
		}
		all[1].term, all[2].term = 1000, 1000 // the first one may never lead again
		run(2 * time.Hour)
		for n := range 300 {
			if got := all[n%3].answers(n); got != "1" && all[n%3].term != 0 {
				t.Fatalf("seed %d: the call %d has %s answers, want 1", seed, n, got)
			}
		}
	}
}

func TestNoSecondHasMoreRequestsThanTheRate(t *testing.T) {
	for seed := range uint64(8) {
		rng, rate := rand.New(rand.NewPCG(seed, 3)), []int{1, 7, 50, 300}[seed%4]
		all, run := sharing(t, seed, Config{Rate: float64(rate)})
		var sent []time.Duration
		for _, w := range all {
			w.respond = func(Request) *Response {
				sent = append(sent, w.now)
				return &Response{Status: []int{200, 200, 200, 500}[rng.IntN(4)]}
			}
		}
		for n := range 900 {
			all[n%3].pay("a", n)
		}
		run(2 * time.Second)
		if len(sent) < 2*rate*9/10 {
			t.Errorf("seed %d: got %d requests in 2 s at the rate %d", seed, len(sent), rate)
		}
		all[0].term, all[1].loses, all[2].loses = all[0].term+1, 10, 10
		run(3 * time.Hour)
		for i := rate; i < len(sent); i++ {
			if within := sent[i] - sent[i-rate]; within < time.Second {
				t.Fatalf("seed %d: got %d requests within %v, want at most %d", seed, rate+1, within, rate)
			}
		}
		for n := range 900 {
			if got := all[n%3].answers(n); got != "1" {
				t.Fatalf("seed %d: the call %d has %s answers, want 1", seed, n, got)
			}
		}
	}
}

func TestMachinesTakeTurns(t *testing.T) {
	all, run := sharing(t, 0, Config{Parallel: 2})
	for n := range 400 {
		all[0].pay("a", n)
	}
	run(200 * time.Microsecond)
	for n := range 10 {
		all[1].pay("a", n)
	}
	before := len(all[0].sent)
	for len(all[1].sent) < 10 && all[1].now < time.Second {
		run(10 * time.Microsecond)
	}
	if got := len(all[0].sent) - before; got > 30 || len(all[1].sent) < 10 {
		t.Errorf("a busy machine sent %d calls while another sent %d", got, len(all[1].sent))
	}
}

func TestClosedCallerReturnsItsPlaces(t *testing.T) {
	all, run := sharing(t, 0, Config{Parallel: 1})
	all[0].respond = func(Request) *Response { return nil }
	for _, w := range all {
		w.pay("a", 1)
		run(time.Second)
	}
	for _, w := range []*world{all[1], all[0]} { // one waits, and one has the place
		w.caller.Close()
		w.events = nil
	}
	run(time.Second)
	if all[2].answers(1) != "1" {
		t.Error("the last machine still waits")
	}
}

// The pause outlasts the call that has caused it, and the term.
func TestStatusHasAPauseThatHoldsUpCalls(t *testing.T) {
	w := newWorld(t, 1)
	w.policy.final = []int{429}
	w.respond = func(Request) *Response { return &Response{Status: 429, Pause: time.Minute} }
	r := NewRunner(1, "", newWorld(t, 1).machine, map[string]*Service{"a": {Policy: w.policy}})
	r.machine = w.machine
	check := func(want string, seconds int64) {
		t.Helper()
		if s := r.Status(w.history)[0]; s.Error != want || (s.FailingMS+500)/1000 != seconds {
			t.Errorf("got %q for %d ms, want %q for %d s", s.Error, s.FailingMS, want, seconds)
		}
	}
	w.pay("a", 0)
	w.run(5 * time.Second)
	check("", 0) // no call waits
	w.term += 2
	w.pay("a", 1)
	w.run(15 * time.Second)
	check("Retry-After pauses the service for another 40s", 20)
	w.run(41 * time.Second) // the call is sent, and begins another pause
	w.pay("a", 2)
	check("Retry-After pauses the service for another 59s", 1)
	w.now += time.Minute
	check("", 0)
}
