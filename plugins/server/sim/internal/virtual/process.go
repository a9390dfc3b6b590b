package virtual

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
)

// Process stands in for the goroutines of one incarnation of a node.
type Process struct {
	Handler   *node.Handler // must be set before Tick, and before any event
	Events    engine.Events // for the next step; see Wake
	SlowUntil core.Instant  // until when its jobs are slow

	world   *World
	stepped func()
	done    []func()
	busy    map[node.Worker]core.Instant // until when
	overdue []func()                     // what was due during a pause

	isWoken, isPaused, hasEnded bool
}

// NewProcess returns a process that calls stepped after each step of its handler.
func (w *World) NewProcess(stepped func()) *Process {
	return &Process{world: w, stepped: stepped, busy: map[node.Worker]core.Instant{}}
}

// End ends the process at once. Nothing that it has scheduled runs.
func (p *Process) End() { p.hasEnded = true }

// IsRunning reports whether End has not been called.
func (p *Process) IsRunning() bool { return !p.hasEnded }

// Pause freezes the process, which must not be frozen, for a span of time.
func (p *Process) Pause(span core.Instant) {
	p.isPaused = true
	p.world.After(span, func() {
		overdue := p.overdue
		p.isPaused, p.overdue = false, nil
		for _, f := range overdue {
			p.Run(f)
		}
	})
}

// Run calls a function now, or after a pause, unless the process has ended.
func (p *Process) Run(f func()) {
	switch {
	case p.hasEnded:
	case p.isPaused:
		p.overdue = append(p.overdue, f)
	default:
		f()
	}
}

// After schedules a call of Run.
func (p *Process) After(delay core.Instant, f func()) { p.world.After(delay, func() { p.Run(f) }) }

// Go implements node.Workers. A job takes effect at some time within its duration.
func (p *Process) Go(worker node.Worker, job func() func()) {
	w := p.world
	takes := w.Span(Millisecond/100, Millisecond/5)
	if worker.Kind == node.WorkerDisk {
		takes *= 10
	}
	if w.now < p.SlowUntil {
		takes += w.Span(0, 300*Millisecond)
	}
	start := max(w.now, p.busy[worker])
	end := start + takes
	p.busy[worker] = end
	p.After(w.Span(start, end)-w.now, func() {
		if done := job(); done != nil {
			p.After(max(end-w.now, 0), func() { p.Post(done) })
		}
	})
}

// Post schedules a function for the handler's next step.
func (p *Process) Post(f func()) {
	p.done = append(p.done, f)
	p.Wake()
}

// Wake schedules a step.
func (p *Process) Wake() {
	if !p.isWoken {
		p.isWoken = true
		p.After(0, p.step)
	}
}

func (p *Process) step() {
	done := p.done
	p.isWoken, p.done = false, nil
	p.Handler.Handle(done, &p.Events)
	p.Events.Reset()
	p.stepped()
}

// Tick schedules the steps that the handler needs without events, from now on.
func (p *Process) Tick() {
	p.After(max(p.Handler.NextTick()-p.world.now, Millisecond), func() {
		p.step()
		p.Tick()
	})
}

// Deliver implements core.Inbox.
func (p *Process) Deliver(messages []core.Message) int {
	p.Events.Messages = append(p.Events.Messages, messages...)
	p.Wake()
	return len(messages)
}

// Submit passes a request to the handler. done is not called if the process ends first.
func (p *Process) Submit(r core.Request, done func(core.Reply)) {
	r.Caller = caller(func(reply core.Reply) { p.After(0, func() { done(reply) }) })
	p.Events.Requests = append(p.Events.Requests, r)
	p.Wake()
}

type caller func(core.Reply)

// Replied implements core.Caller.
func (c caller) Replied(_ uint64, r core.Reply) { c(r) }
