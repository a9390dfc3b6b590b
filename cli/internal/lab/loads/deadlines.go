package loads

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// courierScript makes a call with a deadline for each kind of response, and records how each ends.
// No node may send the last one, so it is held until its deadline.
const courierScript = `local courier, parcels = service("courier"), state.map("parcels")
return { name = "deadlines", version = 1,
  commands = { send = function(batch, within)
    for _, kind in ipairs { "answers", "recovers", "fails", "hangs", "forbidden" } do
      local id, deadline = batch .. "-" .. kind, ctx.time() + within
      if parcels:has(id) then return end
      parcels:set(id, { deadline = deadline, ends = 0 })
      courier:request({ method = kind == "forbidden" and "PUT" or "POST", within = within,
        json = { id = id, kind = kind, deadline = deadline } }, "ended", id)
    end
  end },
  internal = { ended = function(answer, id)
    local p = parcels:get(id)
    p.ends, p.at, p.status, p.timeout = p.ends + 1, ctx.time(), answer.status, answer.timeout
    parcels:set(id, p)
  end },
  queries = { parcels = function()
    local all = {}
    for id, p in parcels:pairs() do all[id] = p end
    return json.encode(all)
  end } }`

const (
	deadlinesSays = "No attempt of a call begins after its deadline. The call ends once: with an " +
		"answer of its service, or with a timeout that is no success, and not before the deadline."

	// transitTime is how long a request may take from a node to the courier.
	transitTime = 50 * time.Millisecond
)

// deadlinesLoad has calls with deadlines meet faults. It is also their service.
type deadlinesLoad struct {
	machine *whole.Machine
	addr    string // of the service
	judge   *rules.Judge
	batches int

	mu       sync.Mutex
	attempts map[string]int  // by id
	accepted map[string]bool // by id: the courier has answered with 200
}

// parcel is a row of courierScript.
type parcel struct {
	Deadline, At int64
	Ends, Status int
	Timeout      bool
}

// deadlines returns that load.
func deadlines() []whole.Part {
	l := &deadlinesLoad{attempts: map[string]int{}, accepted: map[string]bool{}}
	return []whole.Part{{
		Name: "deadlines", Kind: whole.Work, Odds: 12,
		OnlyBecause: "it checks what leaves a node, which does not depend on the entrance",
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks, whole.LargeDisks},
		Causes:      []string{"calls_fail", "call_fails", "calls_forbidden", "calls_held"},
		Prepare: func(w *whole.World) {
			l.machine, l.addr = w.Place("deadlines", courierScript), w.NewAddr()
		},
		Configure: func(_ *whole.World, c *server.Config) {
			whole.AddService(c, "courier", server.Service{
				URL: "http://" + l.addr, Timeout: 4 * rules.ServiceTime, Allow: []string{"POST /"},
			})
		},
		Start: func(w *whole.World) whole.Load {
			l.judge = w.Judge("deadlines", deadlinesSays)
			w.Create(l.machine)
			w.Cleanup(w.Serve(l.addr, l))
			w.Await("the first calls", func() error { return l.send(w) })
			return whole.Load{Finish: func() []rules.Verdict {
				l.finish(w)
				return nil
			}}
		},
		Strikes: []whole.Strike{{Name: "make calls with deadlines", Weight: 60,
			Begin: func(w *whole.World) bool {
				return w.LeaderOf(l.machine.Name) != 0 && !w.Truth.LacksRoom() && l.send(w) == nil
			}}},
	}}
}

// send makes a batch of calls. After an error it may have done so.
func (l *deadlinesLoad) send(w *whole.World) error {
	l.batches++
	within := w.Between(200*time.Millisecond, whole.Pick(w, 2*time.Second, 20*time.Second))
	_, err := w.CallOn(awaitLeader(w, l.machine.Name), l.machine.Name, "send", l.batches,
		within.Milliseconds())
	return err
}

// ServeHTTP implements http.Handler.
func (l *deadlinesLoad) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	var call struct {
		ID, Kind string
		Deadline int64
	}
	if json.NewDecoder(r.Body).Decode(&call) != nil {
		panic(http.ErrAbortHandler) // its node was killed
	}
	late := time.Since(time.UnixMilli(call.Deadline))
	l.judge.Holds("attempts", late <= transitTime, "%s arrives %v after its deadline", call.ID, late)
	l.mu.Lock()
	l.attempts[call.ID]++
	accepts := call.Kind == "answers" || call.Kind == "recovers" && l.attempts[call.ID] > 1
	l.accepted[call.ID] = accepts
	l.mu.Unlock()
	if call.Kind == "hangs" {
		select {
		case <-r.Context().Done():
		case <-time.After(time.Minute):
		}
	}
	if !accepts {
		to.WriteHeader(http.StatusInternalServerError)
	}
}

// finish waits until all calls have ended, and judges how they have.
func (l *deadlinesLoad) finish(w *whole.World) {
	var parcels map[string]parcel
	w.Await("the end of all calls with deadlines", func() error {
		text, err := w.QueryOn(awaitLeader(w, l.machine.Name), l.machine.Name, "parcels")
		if err != nil {
			return err
		}
		w.Check(json.Unmarshal(fmt.Append(nil, text), &parcels))
		for id, p := range parcels {
			if p.Ends == 0 {
				w.Pass(time.Second)
				return fmt.Errorf("%s has not ended: %+v", id, p)
			}
		}
		return nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(parcels)) {
		if p := parcels[id]; p.Timeout {
			l.judge.Holds("timeouts", p.Ends == 1 && p.At >= p.Deadline && p.Status >= 400, "%s: %+v", id, p)
		} else {
			l.judge.Holds("answers", p.Ends == 1 && l.accepted[id] && p.Status == 200, "%s: %+v", id, p)
		}
	}
}
