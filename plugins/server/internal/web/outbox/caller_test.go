package outbox

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const shop = `local answers = state.map("answers")
local services = { a = service("a"), b = service("b") }
return { name = "shop", version = 1,
  commands = { pay = function(to, n) services[to]:call(n, "settled", n) end },
  queries = { answers = function(n) return answers:get(n) or 0 end },
  internal = { settled = function(_, n) answers:add(n, 1) end } }`

// world is a Host in virtual time, with a real machine.
type world struct {
	t       *testing.T
	rng     *rand.Rand
	machine *scripting.Machine
	caller  *Caller
	policy  *Policy
	now     time.Duration
	wakeAt  time.Duration
	events  []event // by time
	index   core.Index
	term    core.Term
	history core.History

	loses   int                     // percent of the commands and queries
	respond func(Request) *Response // nil: it hangs for an hour
	sent    map[string][]attempt    // by body
	open    map[string]int          // requests, by service
}

type event struct {
	at time.Duration
	do func()
}

type attempt struct {
	key string
	at  time.Duration
}

func newWorld(t *testing.T, seed uint64) *world { return newWorldOf(t, seed, shop) }

func newWorldOf(t *testing.T, seed uint64, text string) *world {
	src := scripting.Source{Name: "shop.lua", Text: []byte(text)}
	m, err := scripting.NewEmpty(src, scripting.Config{})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 1)), machine: m, term: 1, index: 1,
		history: core.History{ID: 1, From: 1}, sent: map[string][]attempt{}, open: map[string]int{}}
	w.caller, w.respond = New(w), func(Request) *Response { return &Response{Status: 200} }
	w.policy = &Policy{gate: gate{now: func() time.Duration { return w.now }}}
	m.OnOutbox(func() { w.after(0, w.caller.Changed) })
	data, _ := scripting.EncodeInstallIn(src, scripting.NewestLanguage)
	w.apply(data)
	return w
}

func (w *world) after(d time.Duration, do func()) {
	i, _ := slices.BinarySearchFunc(w.events, w.now+d+1, func(e event, at time.Duration) int {
		return int(e.at - at)
	})
	w.events = slices.Insert(w.events, i, event{w.now + d, do})
}

func (w *world) run(d time.Duration) {
	end := w.now + d
	for len(w.events) > 0 && w.events[0].at <= end {
		e := w.events[0]
		w.now, w.events = e.at, w.events[1:]
		e.do()
	}
	w.now = end
}

func (w *world) apply(data []byte) core.Result {
	w.index++
	results, err := w.machine.Apply(nil, []core.Entry{{Kind: core.EntryCommand, Data: data,
		Position: core.Position{Term: max(w.term, 1), Index: w.index}, Time: int64(w.now)}})
	if err != nil {
		w.t.Fatal(err)
	}
	return results[0]
}

func (w *world) pay(service string, n int) {
	data, _ := scripting.EncodeCall("pay", service, n)
	w.apply(data)
}

func (w *world) answers(n int) string {
	data, _ := scripting.EncodeCall("answers", n)
	count, _ := value.ToAny(w.machine.Query(data).Value)
	return fmt.Sprint(count)
}

func (w *world) Outbox() (scripting.Outbox, bool) { return w.machine.Outbox() }
func (w *world) Leads() (core.Term, core.History) { return w.term, w.history }
func (w *world) Now() (time.Duration, int64)      { return w.now, w.now.Milliseconds() }
func (w *world) Policy(string) *Policy            { return w.policy }
func (w *world) Rouse()                           { w.after(0, w.caller.Wake) }

func (w *world) WakeAfter(d time.Duration) {
	if at := w.now + d; w.wakeAt <= w.now || at < w.wakeAt {
		w.wakeAt = at
		w.after(d, func() {
			if w.wakeAt == at {
				w.caller.Wake()
			}
		})
	}
}

func (w *world) Submit(kind core.RequestKind, data []byte, done func(core.Reply)) {
	w.after(time.Microsecond, func() {
		var r core.Reply
		isLost := w.rng.IntN(100) < w.loses
		if kind == core.RequestQuery {
			r.Result = w.machine.Query(data)
		} else if !isLost || w.rng.IntN(2) == 0 {
			r.Result = w.apply(data)
		}
		if isLost {
			r = core.Reply{Err: core.ErrUnknownOutcome}
		}
		w.after(time.Microsecond, func() { done(r) })
	})
}

func (w *world) Send(r Request, done func(Response)) {
	w.sent[r.Body] = append(w.sent[r.Body], attempt{r.Key, w.now})
	w.open[r.Service]++
	response, takes := w.respond(r), time.Duration(1+w.rng.IntN(20))*time.Microsecond
	if response == nil {
		response, takes = &Response{Err: errors.New("timeout")}, time.Hour
	}
	w.after(takes, func() {
		w.open[r.Service]--
		done(*response)
	})
}

func TestEachCallHasOneKeyAndOneAnswer(t *testing.T) {
	for seed := range uint64(20) {
		w, keys := newWorld(t, seed), map[string]bool{}
		w.loses, w.respond = 20, func(Request) *Response {
			return &Response{Status: []int{200, 402, 409, 429, 500, 0}[w.rng.IntN(6)]}
		}
		for n := range 200 {
			w.pay([]string{"a", "b"}[n%2], n)
			if w.rng.IntN(40) == 0 {
				w.term = core.Term(n * w.rng.IntN(2))
			}
			w.run(time.Duration(w.rng.IntN(3)*w.rng.IntN(2)) * 100 * time.Millisecond)
		}
		w.term = 1000
		w.run(5 * time.Hour)
		for n := range 200 {
			for _, a := range w.sent[fmt.Sprint(n)] {
				keys[a.key] = true
			}
			if got := w.answers(n); got != "1" || len(keys) != n+1 {
				t.Fatalf("seed %d: call %d has %s answers and the attempts %v", seed, n, got,
					w.sent[fmt.Sprint(n)])
			}
		}
	}
}

// deposed is the Host of a node that still takes itself for the leader.
type deposed struct{ *world }

func (d deposed) Leads() (core.Term, core.History) { return 1, d.history }

// TestLeaderIsLostAtEachStepOfACall replaces the leader after each event from the command to the
// reply to @answer. The old one dies, or goes on sending and proposing.
func TestLeaderIsLostAtEachStepOfACall(t *testing.T) {
	for _, dies := range []bool{true, false} {
		stages, twice := map[string]bool{}, false
		for steps := range 8 {
			w := newWorld(t, 1)
			w.caller = New(deposed{w})
			w.run(time.Second)
			w.pay("a", 0)
			for i := 0; i < steps && len(w.events) > 0; i++ {
				e := w.events[0]
				w.now, w.events = e.at, w.events[1:]
				e.do()
			}
			stages[fmt.Sprint(len(w.sent["0"]), " sent, answers: ", w.answers(0))] = true
			if dies {
				w.events, w.wakeAt = nil, 0
			}
			w.term, w.caller = 2, New(w)
			w.caller.Changed()
			w.run(time.Hour)
			sent := w.sent["0"]
			if w.answers(0) != "1" || len(sent) > 2 || sent[0].key != sent[len(sent)-1].key {
				t.Errorf("after %d steps: got %s answers for the attempts %v", steps, w.answers(0), sent)
			}
			twice = twice || len(sent) == 2
		}
		if len(stages) != 3 || !twice {
			t.Errorf("got the stages %v; a request was repeated: %v", stages, twice)
		}
	}
}

func TestBadServiceDelaysNoOther(t *testing.T) {
	for name, bad := range map[string]*Response{
		"hangs": nil, "refuses the secret": {Status: 401},
		"floods": {Status: 500, Body: make([]byte, scripting.MaxAnswer+1)},
	} {
		w := newWorld(t, 1)
		w.respond = func(r Request) *Response {
			if w.open["a"] > Parallel {
				t.Errorf("%s: got %d open requests", name, w.open["a"])
			}
			return map[string]*Response{"a": bad, "b": {Status: 200}}[r.Service]
		}
		for n := range 100 {
			w.pay("a", n)
		}
		w.pay("b", 100)
		w.run(30 * time.Microsecond)
		if w.answers(100) != "1" || len(w.sent) <= Parallel {
			t.Errorf("%s: got %s answers beside %d requests", name, w.answers(100), len(w.sent))
		}
	}
}

func TestRetriesBackOffUntilTheCallIsHeld(t *testing.T) {
	w := newWorld(t, 1)
	w.respond = func(Request) *Response { return &Response{Status: 401} }
	w.pay("a", 0)
	w.pay("a", 1)
	w.run(2 * time.Second)
	w.apply(scripting.EncodeDropCall("a:4-1"))
	w.run(time.Hour)
	if last, since := w.caller.Trouble("a"); last != "status 401" || since < time.Hour {
		t.Errorf("got the trouble %q for %v", last, since)
	}
	entries := w.index
	w.run(30 * time.Hour)
	sent := w.sent["0"]
	for i := 1; i < len(sent); i++ {
		want := min(time.Second<<min(i-1, 20), 5*time.Minute)
		if got := (sent[i].at - sent[i-1].at).Round(time.Second); got != want || sent[i].at > MaxAge {
			t.Fatalf("attempt %d came after %v at %v, want after %v", i, got, sent[i].at, want)
		}
	}
	if o, _ := w.Outbox(); o.Loads[0].Held != 1 || w.index != entries+1 || len(w.sent["1"]) != 2 {
		t.Errorf("got %+v, %d entries, and %d attempts of the dropped call", o.Loads, w.index-entries,
			len(w.sent["1"]))
	}
}

func TestAnotherHistorySendsNothingUntilItIsResumed(t *testing.T) {
	for _, isRecorded := range []bool{true, false} {
		w := newWorld(t, 1)
		if isRecorded {
			w.run(time.Second)
		}
		w.pay("a", 0)
		w.history, w.term = core.History{ID: 2, After: 1, From: w.index}, 2
		w.pay("a", 1)
		w.run(time.Minute)
		if len(w.sent) != 0 {
			t.Errorf("got the requests %v", w.sent)
		}
		w.apply(scripting.EncodeResumeCalls(2))
		w.run(time.Second)
		if w.answers(0)+w.answers(1) != "11" {
			t.Errorf("got the requests %v after the resumption", w.sent)
		}
	}
}

func TestMigrationThatMakesTheOutboxOfARestoredMachineIsPaused(t *testing.T) {
	const migrate = `version = 2, migrations = { { name = "tell", rollback = false,
		migrate = function() services.b:call(0, "settled", 0) end } }`
	for _, c := range []struct {
		after   core.HistoryID
		version string
		want    string
	}{{1, migrate, "00"}, {0, migrate, "11"}, {1, "version = 2", "01"}} {
		w := newWorldOf(t, 1, `return { name = "shop", version = 1, commands = { a = function() end } }`)
		w.history = core.History{ID: 2, After: c.after, From: w.index}
		running, _ := w.machine.Running()
		text := strings.Replace(shop, "version = 1", c.version, 1)
		push, _ := scripting.EncodePush(scripting.Source{Name: "shop.lua", Text: []byte(text)},
			running.Hash)
		w.apply(push)
		w.pay("a", 1)
		w.run(time.Minute)
		if w.answers(0)+w.answers(1) != c.want {
			t.Errorf("%+v: got the requests %v", c, w.sent)
		}
		w.apply(scripting.EncodeResumeCalls(2))
		w.run(time.Minute)
		if w.answers(1) != "1" {
			t.Errorf("%+v: got the requests %v after the resumption", c, w.sent)
		}
	}
}

func TestRequestsOfAnEarlierTermKeepTheirPlaces(t *testing.T) {
	w := newWorld(t, 1)
	w.respond = func(Request) *Response { return nil }
	for n := range 2 * Parallel {
		w.pay("a", n)
	}
	w.run(time.Second)
	w.term += 2
	w.caller.Wake()
	w.run(time.Second)
	if w.open["a"] != Parallel {
		t.Fatalf("got %d open requests in the new term, want %d", w.open["a"], Parallel)
	}
	w.respond = func(Request) *Response { return &Response{Status: 200} }
	w.run(2 * time.Hour)
	for n := range 2 * Parallel {
		if got := w.answers(n); got != "1" {
			t.Errorf("call %d has %s answers, want 1", n, got)
		}
	}
}
