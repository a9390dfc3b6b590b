package outbox

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// logEvery is the least time between two lines in the log about failed calls to a service.
const logEvery = time.Minute

// Runner runs a Caller in a node. It is its Host.
type Runner struct {
	id       core.GroupID
	name     string // of the machine
	machine  *scripting.Machine
	services map[string]*Service
	changed  chan struct{} // capacity 1
	roused   chan struct{} // capacity 1
	log      *slog.Logger

	// Set by Start.
	node    core.Service
	status  func() (core.GroupStatus, core.History)
	ctx     context.Context
	began   time.Time
	running sync.WaitGroup

	// Only for the goroutine.
	caller  *Caller
	group   *core.GroupStatus // as of this round of run; nil: not asked yet
	askedAt time.Time         // just before group was
	history core.History
	timer   *time.Timer
	wakeAt  time.Time            // of timer; zero: it has fired
	logged  map[string]time.Time // when a failure was last logged, by service

	shared   sync.Mutex
	events   []func()       // for the goroutine
	posted   chan struct{}  // capacity 1
	own      map[string]int // the answers that are being proposed
	troubles map[string]trouble
}

type trouble struct {
	last  string
	since time.Time
}

// NewRunner returns a Runner for a machine that has not been used yet. It does nothing before
// Start.
func NewRunner(
	group core.GroupID, name string, m *scripting.Machine, services map[string]*Service,
) *Runner {
	r := &Runner{
		id: group, name: name, machine: m, services: services, own: map[string]int{},
		log: slog.New(slog.DiscardHandler), logged: map[string]time.Time{},
		changed: make(chan struct{}, 1), posted: make(chan struct{}, 1),
		roused: make(chan struct{}, 1),
	}
	r.caller = New(r)
	m.OnDroppedCall(r.caller.attempts.end)
	m.OnTimeout(func(c *scripting.OutsideCall, _ *core.Failure) { r.caller.attempts.end(c.ID) })
	m.OnOutbox(func() { signal(r.changed) })
	return r
}

// UseLog has failed attempts logged. It is called before Start.
func (r *Runner) UseLog(log *slog.Logger) { r.log = log }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Start sends calls until stop is called, which aborts the requests in progress. status returns the
// replica's status.
func (r *Runner) Start(
	node core.Service, status func() (core.GroupStatus, core.History),
) (stop func()) {
	r.status = status
	ctx, cancel := context.WithCancel(context.Background())
	r.node, r.ctx, r.began, r.timer = node, ctx, time.Now(), time.NewTimer(0)
	r.running.Go(r.run) // ended by cancel
	return func() {
		cancel()
		r.running.Wait()
		r.timer.Stop()
		r.caller.Close()
		for _, s := range r.services {
			s.Close()
		}
	}
}

func (r *Runner) run() {
	for ; ; r.group = nil {
		select {
		case <-r.ctx.Done():
			return
		case <-r.changed:
			r.caller.Changed()
		case <-r.roused:
			r.caller.Wake()
		case <-r.timer.C:
			r.wakeAt = time.Time{}
			r.caller.Wake()
		case <-r.posted:
			r.shared.Lock()
			events := r.events
			r.events = nil
			r.shared.Unlock()
			for _, f := range events {
				f()
			}
		}
		r.noteTroubles()
	}
}

// post schedules f on the goroutine of the Caller. It does not block. The calls in progress bound
// the events.
func (r *Runner) post(f func()) {
	r.shared.Lock()
	r.events = append(r.events, f)
	r.shared.Unlock()
	signal(r.posted)
}

func (r *Runner) noteTroubles() {
	var all map[string]trouble
	for name := range r.services {
		if last, since := r.caller.Trouble(name); last != "" {
			if all == nil {
				all = map[string]trouble{}
			}
			all[name] = trouble{last, time.Now().Add(-since)}
		}
	}
	r.shared.Lock()
	r.troubles = all
	r.shared.Unlock()
}

// Owns reports whether this node is proposing an answer. A leader refuses all others, so that no
// client can forge one. It may be called from any goroutine, as may Status.
func (r *Runner) Owns(command []byte) bool {
	r.shared.Lock()
	defer r.shared.Unlock()
	return r.own[string(command)] > 0
}

// Lacks returns a service that the script would have after a command and the configuration lacks,
// or an empty string. It may be called from any goroutine.
func (r *Runner) Lacks(command []byte) string {
	for _, name := range r.machine.ServicesAfter(command) {
		if !r.Has(name) {
			return name
		}
	}
	return ""
}

// Status returns the services of the configuration, of the script and of the outbox, by name.
func (r *Runner) Status(history core.History) (all []core.ServiceStatus) {
	o, ok := r.machine.Outbox()
	loads := map[string]scripting.ServiceLoad{}
	for _, name := range slices.AppendSeq(slices.Clone(o.Services), maps.Keys(r.services)) {
		loads[name] = scripting.ServiceLoad{}
	}
	for _, load := range o.Loads {
		loads[load.Service] = load
	}
	r.shared.Lock()
	defer r.shared.Unlock()
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		s := core.ServiceStatus{
			Name: name, IsConfigured: r.Has(name), IsDeclared: slices.Contains(o.Services, name),
			IsPaused: ok && history.ID != 0 && IsPaused(o, history),
			Pending:  loads[name].Pending, Held: loads[name].Held,
			Forbidden: loads[name].Forbidden,
		}
		if s.IsPaused {
			s.PausedFrom = o.History
		}
		if service := r.services[name]; service != nil {
			s.Machines = core.NameList(strings.Join(service.machines, ","))
		}
		if t, ok := r.troubles[name]; ok {
			s.Error, s.FailingMS = t.last, time.Since(t.since).Milliseconds()
		}
		if s.IsConfigured && s.Pending > 0 {
			addPause(&s, &r.Policy(name).gate)
		}
		s.Failing, s.Oldest = r.caller.attempts.summary(name, r.elapsed)
		all = append(all, s)
	}
	return all
}

// addPause reports a pause as a failure of the service. The Caller may know of none, because the
// pause outlasts the term and the call that has caused it, and holds for all machines.
func addPause(s *core.ServiceStatus, g *gate) {
	past, left := g.progress()
	if left == 0 {
		return
	}
	if s.Error != "" {
		s.Error += "; "
	}
	s.Error += "Retry-After pauses the service for another " + left.Round(time.Second).String()
	s.FailingMS = max(s.FailingMS, past.Milliseconds())
}

// Attempts returns the attempts of those calls that have failed while this node leads, by id. It
// may be called from any goroutine.
func (r *Runner) Attempts(ids []string) map[string]core.FailingCall {
	return r.caller.attempts.of(ids, r.elapsed)
}

// elapsed returns the time since Start, which precedes any attempt.
func (r *Runner) elapsed() time.Duration { return time.Since(r.began) }

// Outbox implements Host.
func (r *Runner) Outbox() (scripting.Outbox, bool) { return r.machine.Outbox() }

// Leads implements Host. Below core.ServedLevel, a leader could send calls but not commit their
// answers, so it does not count as one.
func (r *Runner) Leads() (core.Term, core.History) {
	if r.group == nil {
		r.group, r.askedAt = new(core.GroupStatus), time.Now()
		*r.group, r.history = r.status()
	}
	if r.group.Role != "leader" || r.group.FeatureLevel < core.ServedLevel {
		return 0, r.history
	}
	return r.group.Term, r.history
}

// Now implements Host. It ignores the node's own clock, which the majority may overrule.
func (r *Runner) Now() (since time.Duration, log int64) {
	now := time.Now()
	log = r.machine.LastTime()
	if r.group != nil { // the process may have been stopped since
		log = max(log, r.group.LogTime+int64(now.Sub(r.askedAt)))
	}
	return now.Sub(r.began), log / 1e6
}

// Has reports whether the configuration has a service for this machine.
func (r *Runner) Has(service string) bool { return r.Policy(service) != nil }

// Excludes reports whether the configuration has a service only for other machines.
func (r *Runner) Excludes(service string) bool {
	return r.services[service] != nil && !r.Has(service)
}

// Policy implements Host.
func (r *Runner) Policy(service string) *Policy {
	if s := r.services[service]; s != nil && s.Serves(r.name) {
		return s.Policy
	}
	return nil
}

// Rouse implements Host.
func (r *Runner) Rouse() { signal(r.roused) }

// WakeAfter implements Host.
func (r *Runner) WakeAfter(d time.Duration) {
	if at := time.Now().Add(d); r.wakeAt.IsZero() || at.Before(r.wakeAt) {
		r.wakeAt = at
		r.timer.Reset(d)
	}
}

// Send implements Host.
func (r *Runner) Send(request Request, done func(Response)) {
	r.running.Go(func() { // ended by the response, or with ctx
		ctx, cancel := r.ctx, func() {}
		if request.Until != 0 {
			ctx, cancel = context.WithDeadline(ctx, r.began.Add(request.Until))
		}
		response := r.services[request.Service].Send(ctx, request)
		cancel()
		r.post(func() {
			r.logFailure(request, response)
			done(response)
		})
	})
}

// logFailure logs an attempt without a final answer, but only one in logEvery for a service.
func (r *Runner) logFailure(request Request, response Response) {
	if r.services[request.Service].IsFinal(response.Status) || response.isKeyRefused() ||
		r.ctx.Err() != nil || time.Since(r.logged[request.Service]) < logEvery {
		return
	}
	r.logged[request.Service] = time.Now()
	r.log.Warn("an outgoing request has failed, and will be sent again", "service", request.Service,
		"key", request.Key, "outcome", response.String())
}

// Submit implements Host.
func (r *Runner) Submit(kind core.RequestKind, data []byte, done func(core.Reply)) {
	r.count(data, 1)
	r.node.Submit([]core.Request{{
		Group: r.id, Kind: kind, Level: core.Linearizable, Local: true, Data: data,
		Caller: replyFunc(func(reply core.Reply) {
			reply.Result.Value = slices.Clone(reply.Result.Value)
			r.count(data, -1)
			r.post(func() { done(reply) })
		}),
	}})
}

func (r *Runner) count(data []byte, n int) {
	r.shared.Lock()
	defer r.shared.Unlock()
	if r.own[string(data)] += n; r.own[string(data)] == 0 {
		delete(r.own, string(data))
	}
}

type replyFunc func(core.Reply)

func (f replyFunc) Replied(_ uint64, r core.Reply) { f(r) }
