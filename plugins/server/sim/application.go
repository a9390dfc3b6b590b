package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
)

// application is what surrounds the machine of applicationIn: its outside service, and an operator
// who holds, retries, drops and resumes calls.
type application struct {
	w         *World
	rng       *rand.Rand
	responses map[string]string // by the body of a request: the final status, a blank and the body
	isPaused  bool              // the outbox belongs to another history, and has not been resumed
	isHealing bool              // the service and the operator cause no more trouble

	restoredAt core.Index // the entries up to it count as those of restoredHistory; zero: none do
	settledAt  core.Index // the calls of the entries up to it have ended
}

// paymentService is the service that the machine calls.
const paymentService = "payments"

// restoredHistory is the history in which the outbox of a restored world was made.
const restoredHistory core.HistoryID = 0xbac

// start starts the service and the operator. In a third of the worlds, it first binds the outbox to
// another history, as it is after the restore of a backup.
func (a *application) start() error {
	w := a.w
	if a.rng.IntN(3) == 0 {
		if err := a.awaitHistory(func(id core.HistoryID) bool { return id != 0 }); err != nil {
			return err
		}
		a.submit(w.Leader(), scripting.EncodeResumeCalls(restoredHistory))
		isRestored := func(id core.HistoryID) bool { return id == restoredHistory }
		if err := a.awaitHistory(isRestored); err != nil {
			return err
		}
		a.isPaused, a.restoredAt = true, w.Leader().Status().LastIndex
	}
	w.serve(paymentService, a.respond)
	a.operate()
	return nil
}

// awaitHistory waits until the leader's outbox has the expected history.
func (a *application) awaitHistory(isWanted func(core.HistoryID) bool) error {
	return a.w.Until(Minute, "history of the outbox", func() bool {
		h := a.w.Leader()
		if h == nil {
			return false
		}
		o, _ := h.Machine.Outbox()
		return isWanted(o.History)
	})
}

// historyOf returns the history of a host as its caller sees it. a may be nil.
func (a *application) historyOf(h *Host) core.History {
	if a == nil || a.restoredAt == 0 {
		return h.history
	}
	return core.History{ID: h.history.ID, After: restoredHistory, From: a.restoredAt}
}

// config returns the configuration of the service. a may be nil.
func (a *application) config() outbox.Config {
	if a == nil {
		return outbox.Config{Allow: []string{"*"}, Headers: []string{"*"}}
	}
	return outbox.Config{
		Allow: []string{"POST charges/*"}, Parallel: []int{0, 4, 8, 40}[a.w.Options.Seed%4],
	}
}

// respond is the service. Like a real one, it repeats its final response to a request.
func (a *application) respond(r outbox.Request) outbox.Response {
	if !a.isHealing && a.rng.IntN(15) == 0 {
		later := outbox.Response{Status: []int{0, 429, 503}[a.rng.IntN(3)], Body: []byte("later")}
		if later.Status == 429 {
			later.Pause = time.Second / 2
		}
		return later
	}
	status := 200
	if r.Key[0] < '4' {
		status = 402
	}
	a.responses[r.Body] = fmt.Sprint(status, " ", r.Key)
	if !r.Parts.IsZero() { // the script reads the key from a header
		return outbox.Response{Status: status, Headers: scripting.HeaderLines("key: " + r.Key + "\n")}
	}
	return outbox.Response{Status: status, Body: []byte(r.Key)}
}

// operate checks the calls of the leader twice a second.
func (a *application) operate() {
	a.w.After(Second/2, a.operate)
	h := a.w.Leader()
	if h == nil {
		return
	}
	o, ok := h.Machine.Outbox()
	isPaused := ok && h.history.ID != 0 && outbox.IsPaused(o, a.historyOf(h))
	if isPaused && (a.isHealing || a.rng.IntN(8) == 0) {
		a.isPaused = false
		a.submit(h, scripting.EncodeResumeCalls(h.history.ID))
		a.w.countFeature(featureResumed)
	}
	if len(o.Loads) == 0 {
		return
	}
	for _, c := range a.calls(h, scripting.CallsQuery{IsHeld: true, Limit: 64}) {
		if c.IsForbidden() && c.Request.Method == "DELETE" {
			a.submit(h, scripting.EncodeDropCall(c.ID))
			continue
		}
		a.submit(h, scripting.EncodeRetryCall(c.ID))
		a.w.countFeature(featureRetried)
	}
	if !a.isHealing && a.rng.IntN(3) == 0 { // as the caller does after outbox.MaxAge
		for _, c := range a.calls(h, scripting.CallsQuery{Limit: 1}) {
			a.submit(h, scripting.EncodeHoldCall(c.ID))
		}
	}
}

func (a *application) calls(h *Host, q scripting.CallsQuery) []scripting.OutsideCall {
	calls, _, err := scripting.DecodeCalls(h.Machine.Query(scripting.EncodeCallsQuery(q)).Value)
	if err != nil {
		a.w.Fail("workload", "list the calls of host %d: %v", h.ID, err)
	}
	return calls
}

// submit submits a command of the operator, who sees its effect the next time.
func (a *application) submit(h *Host, command []byte) {
	h.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestCommand, Local: true,
		Data: command, Caller: replyFunc(func(core.Reply) {})})
}

// stepPause draws the pause between two steps of a build or a conversion. Without one, few faults
// and operations would meet them.
func (a *application) stepPause() core.Instant {
	if a == nil || a.isHealing {
		return 0
	}
	return core.Instant(a.rng.Int64N(int64(2 * Second)))
}

// longestRetry is the longest pause of outbox.Caller between two attempts.
const longestRetry = 5 * Minute

// settle waits until the healed hosts have no call and no step left.
func (a *application) settle(hosts []*Host) error {
	if a == nil {
		return nil
	}
	w := a.w
	a.isHealing = true
	isIdle := func(has func(*scripting.Machine) bool) func() bool {
		return func() bool {
			return w.commonLeader(hosts) != nil && !slices.ContainsFunc(w.membersOf(hosts),
				func(h *Host) bool { return has(h.Machine) })
		}
	}
	if err := w.Until(patience+longestRetry, "end of all calls", isIdle(hasCalls)); err != nil {
		w.Fail(ruleAnswered, "%v", err)
		return w.Err()
	}
	a.settledAt = w.commonLeader(hosts).Status().AppliedIndex
	return w.Until(patience, "end of builds and conversions", isIdle((*scripting.Machine).IsWorking))
}

func hasCalls(m *scripting.Machine) bool {
	o, _ := m.Outbox()
	return len(o.Loads) > 0
}
