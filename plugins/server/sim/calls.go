package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
)

// service is an outside service; see World.Serve.
type service func(outbox.Request) outbox.Response

// Serve adds an outside service to the configuration of all hosts. answer is called with the
// idempotency key and the body of each request that arrives, and returns the status and the body of
// the response; the status zero stands for none. While faults happen, some requests and responses
// are lost or late. A quarter of the calls that have a deadline never get a response. Hosts send
// calls only once their votes belong to disks; see Options.Votes.
func (w *World) Serve(name string, answer func(key, body string) (status int, response []byte)) {
	w.serve(name, func(r outbox.Request) (response outbox.Response) {
		response.Status, response.Body = answer(r.Key, r.Body)
		return response
	})
}

// ServeRequests is Serve for a service that also gets the parts of service:request, and returns
// headers. The hosts allow every request.
func (w *World) ServeRequests(name string, answer func(
	key, body string, parts scripting.OutsideRequest,
) (status int, response []byte, headers scripting.HeaderLines),
) {
	w.serve(name, func(r outbox.Request) (response outbox.Response) {
		response.Status, response.Body, response.Headers = answer(r.Key, r.Body, r.Parts)
		if r.Parts.IsZero() {
			response.Headers = ""
		}
		return response
	})
}

// UseFinal sets the key final of a service in the configuration of all hosts: further statuses that
// end a call. It is called before Serve.
func (w *World) UseFinal(service string, statuses []int) {
	if w.final == nil {
		w.final = map[string][]int{}
	}
	w.final[service] = statuses
}

func (w *World) serve(name string, answer service) {
	if w.services == nil {
		w.services = map[string]service{}
		w.outside = rand.New(rand.NewPCG(w.Options.Seed, streamOutside))
	}
	w.services[name] = answer
	for _, h := range w.Hosts {
		if h.Up() {
			h.calls.changed()
		}
	}
}

// callObserver is an Observer of outside calls.
type callObserver interface {
	// calling is called when a host sends a request.
	calling(h *Host, r outbox.Request)
	// called is called when the host gets the outcome.
	called(h *Host, r outbox.Response)
}

// callHost is the outbox.Host of one incarnation of a host, as outbox.Runner is that of a real
// node.
type callHost struct {
	h           *Host
	incarnation uint32
	caller      *outbox.Caller
	policies    map[string]*outbox.Policy // by service
	wakeAt      core.Instant              // of the next Wake; zero: none is scheduled
	isChanged   bool                      // a call of Changed is scheduled
}

// runCalls starts a caller for the machine.
func (h *Host) runCalls() {
	h.calls = &callHost{h: h, incarnation: h.incarnation, policies: map[string]*outbox.Policy{}}
	h.calls.caller = outbox.New(h.calls)
	h.Machine.OnOutbox(h.calls.changed)
	h.calls.changed()
}

// changed tells the caller that there may be calls to send.
func (c *callHost) changed() {
	if _, ok := c.Outbox(); !ok || c.isChanged {
		return
	}
	c.isChanged = true
	c.after(0, func() {
		c.isChanged = false
		c.caller.Changed()
	})
}

// after calls f after a delay and after the pauses of the process, unless that has ended.
func (c *callHost) after(delay core.Instant, f func()) {
	c.h.w.After(delay, func() {
		switch left := c.h.paused - c.h.w.now; {
		case c.h.incarnation != c.incarnation:
		case left > 0:
			c.after(left, f)
		default:
			f()
		}
	})
}

// Outbox implements outbox.Host.
func (c *callHost) Outbox() (scripting.Outbox, bool) { return c.h.Machine.Outbox() }

// Leads implements outbox.Host.
func (c *callHost) Leads() (core.Term, core.History) {
	history := c.h.w.application.historyOf(c.h)
	if s := c.h.Status(); s.Role == "leader" {
		return s.Term, history
	}
	return 0, history
}

// Now implements outbox.Host.
func (c *callHost) Now() (since time.Duration, log int64) {
	return time.Duration(c.h.Now()), max(c.h.logTime(), c.h.Machine.LastTime()) / 1e6
}

// Policy implements outbox.Host.
func (c *callHost) Policy(service string) *outbox.Policy {
	if c.policies[service] == nil && c.h.w.services[service] != nil {
		var err error
		now := func() time.Duration { return time.Duration(c.h.Now()) }
		config := c.h.w.application.config()
		config.Final = c.h.w.final[service]
		if c.policies[service], err = outbox.NewPolicy(config, now); err != nil {
			c.h.w.Fail("workload", "configure the service %s: %v", service, err)
		}
	}
	return c.policies[service]
}

// Rouse implements outbox.Host.
func (c *callHost) Rouse() { c.after(0, c.caller.Wake) }

// WakeAfter implements outbox.Host.
func (c *callHost) WakeAfter(d time.Duration) {
	delay := max(c.h.Clock.span(core.Instant(d)), Millisecond)
	at := c.h.w.now + delay
	if c.wakeAt != 0 && c.wakeAt <= at {
		return
	}
	c.wakeAt = at
	c.after(delay, func() {
		if c.wakeAt == at {
			c.wakeAt = 0
			c.caller.Wake()
		}
	})
}

// Submit implements outbox.Host.
func (c *callHost) Submit(kind core.RequestKind, data []byte, done func(core.Reply)) {
	c.h.Submit(core.Request{
		Group: core.DefaultGroup, Kind: kind, Level: core.Linearizable, Local: true, Data: data,
		Caller: replyFunc(func(r core.Reply) {
			r.Result.Value = slices.Clone(r.Result.Value)
			c.after(0, func() { done(r) })
		}),
	})
}

// replyFunc is a core.Caller.
type replyFunc func(core.Reply)

// Replied implements core.Caller.
func (f replyFunc) Replied(_ uint64, r core.Reply) { f(r) }

// errNoResponse is the outcome of a request that was lost, or whose response was.
var errNoResponse = errors.New("sim: no response")

// While a fault is active, one in outsideTrouble requests is lost, as many are late, and the same
// holds for responses.
const outsideTrouble = 20

// Send implements outbox.Host. The request arrives even if the host stops meanwhile.
func (c *callHost) Send(r outbox.Request, done func(outbox.Response)) {
	w := c.h.w
	w.tell(func(o Observer) {
		if o, ok := o.(callObserver); ok {
			o.calling(c.h, r)
		}
	})
	there, isLost := w.drawWay()
	w.After(there, func() {
		response := outbox.Response{}
		if !isLost {
			response = w.services[r.Service](r)
		}
		back, isLost := w.drawWay()
		if isLost || response.Status == 0 || isUnanswered(r) {
			response = outbox.Response{Err: errNoResponse}
		}
		c.after(back, func() {
			w.tell(func(o Observer) {
				if o, ok := o.(callObserver); ok {
					o.called(c.h, response)
				}
			})
			done(response)
		})
	})
}

// isUnanswered reports whether all responses to a call are lost, so that it times out.
func isUnanswered(r outbox.Request) bool { return r.Until != 0 && r.Key[1] < '4' }

// drawWay draws the fate of a request to an outside service, or of a response.
func (w *World) drawWay() (takes core.Instant, isLost bool) {
	most, n := 50*Millisecond, w.outside.IntN(outsideTrouble)
	if n == 0 && len(w.active) > 0 {
		most = 3 * Second
	}
	return Millisecond + core.Instant(w.outside.Int64N(int64(most))), n == 1 && len(w.active) > 0
}
