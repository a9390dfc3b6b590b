package main

import (
	"container/heap"
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// What the simulation assumes; times are in nanoseconds.
const (
	simProcessors = 4       // of each node
	simSync       = 200_000 // that a sync waits
	simNetwork    = 50_000  // from one computer to another
	simSyncCPU    = 50_000  // processor time of a write with its sync
	simSocketCPU  = 6_000   // of a read or write on a socket, with waking its goroutine
	simWakeCPU    = 1_000   // of waking a worker
	simRequestCPU = 1_000   // of decoding a request and encoding its reply
)

// simulation runs real handlers, logs, codecs and machines on one thread, in virtual time. Each job
// takes as long as the thread has computed for it, on one of the processors of its node.
type simulation struct {
	now     int64
	agenda  agenda
	serial  int64
	reading int64    // processor time of threadTime itself
	effects []func() // of the running job, carried out at its end
	hosts   []*simHost
	frame   []byte
	err     error

	answered func(clients int) // called when these clients have their replies
	counts   simCounts
}

// simCounts are sums over all nodes.
type simCounts struct{ writes, cpu, syncs, frames, messages int64 }

type appointment struct {
	at, serial int64
	run        func()
}

// agenda implements heap.Interface.
type agenda []appointment

func (a agenda) Len() int      { return len(a) }
func (a agenda) Swap(i, k int) { a[i], a[k] = a[k], a[i] }
func (a *agenda) Push(x any)   { *a = append(*a, x.(appointment)) }
func (a agenda) Less(i, k int) bool {
	return a[i].at < a[k].at || a[i].at == a[k].at && a[i].serial < a[k].serial
}

func (a *agenda) Pop() any {
	last := (*a)[len(*a)-1]
	*a = (*a)[:len(*a)-1]
	return last
}

func newSimulation() *simulation {
	readings := make([]int64, 1001)
	for i := range readings {
		began := threadTime()
		readings[i] = threadTime() - began
	}
	slices.Sort(readings)
	return &simulation{now: 1e9, reading: readings[len(readings)/2]}
}

// Now implements core.Clock.
func (s *simulation) Now() core.Instant { return core.Instant(s.now) }

// Wall implements core.Clock.
func (s *simulation) Wall() int64 { return s.now }

func (s *simulation) after(d int64, run func()) {
	s.serial++
	heap.Push(&s.agenda, appointment{s.now + d, s.serial, run})
}

func (s *simulation) check(err error) {
	if s.err == nil {
		s.err = err
	}
}

// until lets time pass until done is true, or something has failed.
func (s *simulation) until(done func() bool) {
	for end := s.now + int64(patience); s.err == nil && !done(); {
		next := heap.Pop(&s.agenda).(appointment)
		s.now = next.at
		next.run()
		if s.now > end {
			s.check(errors.New("the simulated cluster makes no progress"))
		}
	}
}

// simHost is a simulated computer. It implements node.Workers, core.Transport and core.Caller.
type simHost struct {
	*node.Handler
	sim       *simulation
	free      int      // idle processors
	waiting   []func() // jobs that wait for a processor
	in, spare engine.Events
	done      []func()
	workers   map[node.Worker]*simLane
	peers     map[core.Addr]*simLane
	replies   int // replies that wait for the socket

	isRunning, isTickDue, holdsCommands bool
}

// simLane is a worker or a connection, which does one thing at a time.
type simLane struct {
	jobs     []func() func()
	messages []core.Message
	isBusy   bool
}

// compute runs a job on a free processor, and calls end after its processor time and fixed more.
func (h *simHost) compute(fixed int64, job, end func()) {
	s := h.sim
	if h.free == 0 {
		h.waiting = append(h.waiting, func() { h.compute(fixed, job, end) })
		return
	}
	h.free--
	s.effects = nil
	began := threadTime()
	job()
	took, effects := max(threadTime()-began-s.reading, 0)+fixed, s.effects
	s.counts.cpu += took
	s.after(took, func() {
		h.free++
		if len(h.waiting) > 0 {
			next := h.waiting[0]
			h.waiting = h.waiting[1:]
			next()
		}
		for _, f := range effects {
			f()
		}
		end()
	})
}

func (h *simHost) tick() {
	h.isTickDue = true
	h.poke()
	h.sim.after(10e6, h.tick)
}

// poke runs the handler when a node.Node would.
func (h *simHost) poke() {
	requests := len(h.in.Requests) > 0 && !h.holdsCommands || len(h.in.Requests) >= engine.MaxHeld
	if h.isRunning || !requests && !h.isTickDue && len(h.in.Messages)+len(h.done) == 0 {
		return
	}
	h.isRunning = true
	h.compute(0, func() {
		done := h.done
		h.in, h.spare, h.done, h.isTickDue = h.spare, h.in, nil, false
		h.Handle(done, &h.spare)
		h.spare.Reset()
		h.holdsCommands, _ = h.Gathers()
	}, func() {
		h.sim.check(h.Err())
		h.isRunning = false
		h.poke()
	})
}

func laneOf[K comparable](lanes map[K]*simLane, key K) *simLane {
	if lanes[key] == nil {
		lanes[key] = new(simLane)
	}
	return lanes[key]
}

// Go implements node.Workers.
func (h *simHost) Go(w node.Worker, job func() func()) {
	h.sim.effects = append(h.sim.effects, func() {
		l := laneOf(h.workers, w)
		l.jobs = append(l.jobs, job)
		h.work(w, l)
	})
}

func (h *simHost) work(w node.Worker, l *simLane) {
	if l.isBusy || len(l.jobs) == 0 {
		return
	}
	job, fixed, wait := l.jobs[0], int64(simWakeCPU), int64(0)
	l.isBusy, l.jobs = true, l.jobs[1:]
	if w.Kind == node.WorkerDisk {
		h.sim.counts.syncs++
		fixed, wait = fixed+simSyncCPU, simSync
	}
	var done func()
	h.compute(fixed, func() { done = job() }, func() {
		h.sim.after(wait, func() {
			l.isBusy = false
			if done != nil {
				h.done = append(h.done, done)
			}
			h.poke()
			h.work(w, l)
		})
	})
}

// Send implements core.Transport.
func (h *simHost) Send(to core.Addr, messages []core.Message) {
	l := laneOf(h.peers, to)
	l.messages = append(l.messages, messages...)
	h.sim.effects = append(h.sim.effects, func() { h.flush(l) })
}

// Close implements core.Transport.
func (h *simHost) Close() error { return nil }

// flush sends the messages that wait for a connection, with one write.
func (h *simHost) flush(l *simLane) {
	if l.isBusy || len(l.messages) == 0 {
		return
	}
	l.isBusy = true
	s, limits := h.sim, codec.Limits{}.OrDefaults()
	to := s.hosts[l.messages[0].To-1]
	var frame []byte
	var err error
	decode := func() {
		for len(frame) > 0 && err == nil {
			to.in.Messages, frame, err = limits.DecodeFrame(to.in.Messages, frame)
		}
		s.check(err)
	}
	h.compute(simSocketCPU, func() {
		s.frame, err = limits.AppendFrame(s.frame[:0], l.messages)
		s.counts.frames, s.counts.messages = s.counts.frames+1, s.counts.messages+int64(len(l.messages))
		frame, l.messages = slices.Clone(s.frame), l.messages[:0]
	}, func() {
		s.after(simNetwork, func() { to.compute(simSocketCPU, decode, to.poke) })
		l.isBusy = false
		h.flush(l)
	})
}

// Replied implements core.Caller. All replies that wait leave with one write.
func (h *simHost) Replied(_ uint64, r core.Reply) {
	s := h.sim
	s.check(r.Err)
	if h.replies++; h.replies > 1 {
		return
	}
	s.effects = append(s.effects, func() {
		var n int
		h.compute(simSocketCPU, func() { n, h.replies = h.replies, 0 }, func() {
			s.after(2*simNetwork, func() { s.answered(n) })
		})
	})
}

// nowhere is a file system that drops what is written.
type nowhere struct{ vfs.FS }

type droppingFile struct{ vfs.File }

func (n nowhere) Create(path string) (vfs.File, error) {
	file, err := n.FS.Create(path)
	return droppingFile{file}, err
}

func (droppingFile) WriteAt(p []byte, _ int64) (int, error) { return len(p), nil }
func (droppingFile) Sync() error                            { return nil }
func (droppingFile) Preallocate(_, _ int64) error           { return nil }
