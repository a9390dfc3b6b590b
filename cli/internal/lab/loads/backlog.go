package loads

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// depotScript ships batches of parcels, each once, and counts their answers by batch and status.
const depotScript = `local depot = service("depot")
local batches, answers = state.map("batches"), state.map("answers")
return { name = "backlog", version = 1,
  commands = { ship = function(batch, n)
    if batches:has(batch) then return end
    batches:set(batch, n)
    for i = 1, n do
      depot:request({ path = { batch, i .. ":ship" }, trailing_slash = true, body = "" },
        "shipped", batch)
    end
  end },
  internal = { shipped = function(a, batch) answers:add(batch .. "-" .. a.status, 1) end },
  queries = { answers = function(key) return answers:get(key) or 0 end } }`

const (
	attemptsSays = "A final status ends a call, and any other has it sent again after Retry-After. " +
		"A service that is down gets a few probes, and calls that fail delay no other."

	// During outageTime, a backlog may cost maxAttempts: 64 that fail, 15 that are in progress then,
	// and the probes.
	backlogCalls, maxAttempts, outageTime = 200, 90, 12 * time.Second
	// promptTime is how long a call may take that only has to wait for the next probe.
	promptTime = 2 * time.Second
	// askedDelay is what the depot asks for by Retry-After. It exceeds the first pause of a node.
	askedDelay = 4 * time.Second
)

// backlogLoad checks when and how often calls are sent. It is also their service.
type backlogLoad struct {
	machine *whole.Machine
	addr    string // of the service
	judge   *rules.Judge
	isBusy  bool // a backlog of this round fails

	mu      sync.Mutex
	batches map[string]*batch // by name
}

// batch is the calls of one command.
type batch struct {
	name     string
	calls    int
	status   int  // of the next response
	isOnce   bool // that response has Retry-After, and later ones succeed
	attempts []time.Time
}

// backlog returns that load.
func backlog() []whole.Part {
	l := &backlogLoad{batches: map[string]*batch{}}
	return []whole.Part{{
		Name: "backlog", Kind: whole.Work, Odds: 12,
		OnlyBecause: "it checks what leaves a node, which does not depend on the entrance",
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks, whole.LargeDisks},
		Causes:      []string{"calls_fail", "call_fails"},
		Prepare: func(w *whole.World) {
			l.machine, l.addr = w.Place("backlog", depotScript), w.NewAddr()
		},
		Configure: func(_ *whole.World, c *server.Config) {
			whole.AddService(c, "depot", server.Service{
				URL: "http://" + l.addr, Timeout: rules.ServiceTime, Allow: []string{"POST */*:ship/"},
			})
		},
		Start: func(w *whole.World) whole.Load {
			l.judge = w.Judge("attempts", attemptsSays)
			w.Create(l.machine)
			w.Cleanup(w.Serve(l.addr, l))
			l.tryStatuses(w)
			return whole.Load{}
		},
		Strikes: []whole.Strike{
			{Name: "a service fails under a backlog", Weight: 15, AtRest: true, Begin: l.fail},
		},
	}}
}

// ServeHTTP implements http.Handler.
func (l *backlogLoad) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	name, parcel, _ := strings.Cut(r.RequestURI[1:], "/")
	l.judge.Holds("paths", strings.HasSuffix(parcel, ":ship/"), "got a request for %s", r.RequestURI)
	b := l.batches[name]
	b.attempts = append(b.attempts, time.Now())
	if b.isOnce {
		to.Header().Set("Retry-After", fmt.Sprint(askedDelay.Seconds()))
	}
	to.WriteHeader(b.status)
	if b.isOnce {
		b.status = http.StatusOK
	}
}

// ship makes the calls of a batch.
func (l *backlogLoad) ship(w *whole.World, b *batch) *batch {
	l.mu.Lock()
	b.name = fmt.Sprint("b", len(l.batches))
	l.batches[b.name] = b
	l.mu.Unlock()
	w.Await("ship "+b.name, func() error {
		_, err := w.CallOn(awaitLeader(w, l.machine.Name), l.machine.Name, "ship", b.name, b.calls)
		return err
	})
	return b
}

func (l *backlogLoad) attemptsOf(b *batch) []time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return b.attempts
}

// awaitAnswers waits until each call of a batch has had an answer with a status, and no more.
func (l *backlogLoad) awaitAnswers(w *whole.World, b *batch, status int) {
	n := 0
	w.Await(fmt.Sprint("answers with the status ", status, " for ", b.name), func() error {
		out, err := w.QueryOn(awaitLeader(w, l.machine.Name), l.machine.Name, "answers",
			fmt.Sprint(b.name, "-", status))
		if n, _ = strconv.Atoi(fmt.Sprint(out)); err == nil && n < b.calls {
			w.Pass(time.Second)
			return fmt.Errorf("got %v, want %d", out, b.calls)
		}
		return err
	})
	l.judge.Holds("answers", n == b.calls, "%d calls have %d answers", b.calls, n)
}

// checkPrompt checks that a call that succeeds is sent soon.
func (l *backlogLoad) checkPrompt(w *whole.World, beside string) {
	b := l.ship(w, &batch{calls: 1, status: http.StatusOK})
	w.Pass(promptTime)
	l.judge.Holds("prompt calls", len(l.attemptsOf(b)) > 0, "a call waits beside %s", beside)
}

// tryStatuses has the first attempt of one call answered with a final status, and of another with
// one that is not (RFC 9110, section 15).
func (l *backlogLoad) tryStatuses(w *whole.World) {
	final, other := whole.Pick(w, 303, 304, 404), whole.Pick(w, 302, 307, 407, 409, 421, 425, 500)
	ended := l.ship(w, &batch{calls: 1, status: final, isOnce: true})
	refused := l.ship(w, &batch{calls: 1, status: other, isOnce: true})
	l.checkPrompt(w, fmt.Sprint("the Retry-After of a ", other))
	l.awaitAnswers(w, refused, http.StatusOK)
	sent := l.attemptsOf(refused)
	l.judge.Holds("delays", len(sent) == 2 && sent[1].Sub(sent[0]) >= askedDelay,
		"after a %d with a Retry-After of %v, got the attempts %v", other, askedDelay, sent)
	sent = l.attemptsOf(ended)
	l.judge.Holds("final statuses", len(sent) == 1, "after a %d, got %d attempts", final, len(sent))
	l.awaitAnswers(w, ended, final)
}

// fail has all calls of a backlog fail until the round ends.
func (l *backlogLoad) fail(w *whole.World) bool {
	if l.isBusy || w.Truth.LacksRoom() {
		return false
	}
	l.isBusy = true
	status := whole.Pick(w, 500, 502, 503)
	w.Note("the service answers a backlog with %d", status)
	first, _ := w.Replica(awaitLeader(w, l.machine.Name), l.machine.Name)
	b := l.ship(w, &batch{calls: backlogCalls, status: status})
	w.Pass(outageTime)
	n := len(l.attemptsOf(b))
	last, _ := w.Replica(awaitLeader(w, l.machine.Name), l.machine.Name)
	terms := int(last.Term-first.Term) + 1 // a new leader does not know that the service is down
	l.judge.Holds("outages", n > 0 && n <= terms*maxAttempts,
		"%d calls have cost %d attempts in %v and %d terms", b.calls, n, outageTime, terms)
	l.checkPrompt(w, "a backlog that fails")
	w.OnHeal(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		b.status = http.StatusOK
	})
	w.AfterHeal(func() {
		w.Rest()
		l.awaitAnswers(w, b, http.StatusOK)
		l.isBusy = false
	})
	return true
}
