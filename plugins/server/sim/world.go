package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Units of virtual time.
const (
	Millisecond core.Instant = 1e6
	Second                   = 1000 * Millisecond
	Minute                   = 60 * Second
	Hour                     = 60 * Minute
)

// World is a simulated cluster with its environment. It is used by one goroutine.
type World struct {
	Options Options
	Hosts   []*Host // the host with id n is Hosts[n-1]
	Net     *Network
	Clients []*Client
	History History
	Report  Report
	// Coverage counts faults and, in Run, rare states.
	Coverage Coverage

	active         []*activeFault      // faults that have begun and not ended
	byAddr         map[core.Addr]*Host // the host that receives messages to an address
	pendingChanges int                 // membership changes that were requested and may still happen
	lastChange     core.Instant        // when requests for changes end; zero: never
	driftExceeded  core.Instant        // when a clock first exceeded the promised drift; zero: never
	namesDisks     bool                // nodes that start report their disks
	oracle         *oracle             // nil if no checkers watch
	supervised     bool                // hosts that stop by themselves are started again
	now            core.Instant
	queue          queue
	observers      []Observer
	violation      *Violation
	trace          uint64
	source         scripting.Source
	hasCollections bool         // source is that of collectionsIn
	policy         core.Index   // of the entry that turned access control on; zero: it is off
	application    *application // nil unless source is that of applicationIn
	services       map[string]service
	final          map[string][]int // see UseFinal

	// Independent random streams.
	schedule, workload, network, disk *rand.Rand
	outside                           *rand.Rand // set by Serve
}

// Report counts what happened in a run.
type Report struct {
	Events   uint64       // events of the queue that were processed
	Virtual  core.Instant // virtual time that has passed
	Messages uint64       // messages that were sent
	Elected  uint64       // elections that were won
	Acked    uint64       // operations that were answered
	Unknown  uint64       // operations with an unknown outcome
	Refused  uint64       // operations that were certainly not executed
}

// Violation is the violation of a rule.
type Violation struct {
	Rule string       // the name of the rule
	What string       // what was observed
	At   core.Instant // when
}

// Error returns the rule, the time and the observation.
func (v *Violation) Error() string {
	return fmt.Sprintf("%s violated at %.3f s: %s", v.Rule, float64(v.At)/1e9, v.What)
}

// ErrStuck is returned by World.Until if the condition does not become true in time.
var ErrStuck = errors.New("sim: no progress")

// maxStanding limits the number of events at one instant.
const maxStanding = 100_000

// Numbers of the random streams. The seed and a number determine a stream.
const (
	streamSchedule = iota + 1
	streamWorkload
	streamNetwork
	streamDisk
	streamOptions
	streamFaults
	streamVotes
	streamMachine
	streamOutside
	streamApplication
)

// New returns a World whose hosts run on empty disks. The observers watch it.
func New(o Options, observers ...Observer) (*World, error) {
	o = o.withDefaults()
	w := build(o)
	w.observers = observers
	if err := w.boot(); err != nil {
		return nil, err
	}
	return w, nil
}

// build returns a World whose hosts have not been started.
func build(o Options) *World {
	w := &World{Options: o, now: 1, source: o.source(), byAddr: map[core.Addr]*Host{}}
	w.hasCollections = bytes.Equal(w.source.Text, collectionsIn(1).Text)
	stream := func(n uint64) *rand.Rand { return rand.New(rand.NewPCG(o.Seed, n)) }
	w.schedule, w.workload = stream(streamSchedule), stream(streamWorkload)
	w.network, w.disk = stream(streamNetwork), stream(streamDisk)
	if bytes.Equal(w.source.Text, applicationIn(1, o.Language).Text) {
		w.application = &application{w: w, rng: stream(streamApplication), responses: map[string]string{}}
	}
	w.Net = newNetwork(w)
	for id := range core.NodeID(o.Nodes) {
		h := newHost(w, id+1)
		h.bootstrap = o.initialMembers()
		w.Hosts = append(w.Hosts, h)
		w.byAddr[h.addr] = h
	}
	return w
}

// boot starts every host.
func (w *World) boot() error {
	for _, h := range w.Hosts {
		if err := h.Start(); err != nil {
			return err
		}
	}
	return nil
}

// Now returns the virtual time.
func (w *World) Now() core.Instant { return w.now }

// Trace returns the hash of all events so far.
func (w *World) Trace() uint64 { return w.trace }

// Host returns the host with the id.
func (w *World) Host(id core.NodeID) *Host { return w.Hosts[id-1] }

// Fail reports the violation of a rule. Later violations are ignored.
func (w *World) Fail(rule, format string, args ...any) {
	if w.violation == nil {
		w.violation = &Violation{Rule: rule, What: fmt.Sprintf(format, args...), At: w.now}
	}
}

// Err returns the first violation as a *Violation, or nil.
func (w *World) Err() error {
	if w.violation == nil {
		return nil
	}
	return w.violation
}

// After schedules run after a delay.
func (w *World) After(delay core.Instant, run func()) { w.queue.push(w.now+delay, run) }

// Until processes events until ok returns true. It returns a *Violation as soon as there is one,
// and ErrStuck if the limit has passed.
func (w *World) Until(limit core.Instant, what string, ok func() bool) error {
	end, standing := w.now+limit, 0
	for !ok() {
		if w.violation != nil {
			return w.violation
		}
		at, any := w.queue.next()
		if !any || at > end {
			w.now = end
			return fmt.Errorf("%w: no %s within %.3f s", ErrStuck, what, float64(limit)/1e9)
		}
		e := w.queue.pop()
		w.Report.Events++
		w.Report.Virtual = e.at
		standing++
		if e.at > w.now {
			standing = 0
		}
		w.now = e.at
		if standing > maxStanding {
			return fmt.Errorf("%w: %d events at one instant", ErrStuck, standing)
		}
		e.run()
	}
	return w.Err()
}

// Run processes the events of a span of time.
func (w *World) Run(span core.Instant) error {
	over := false
	w.After(span, func() { over = true })
	return w.Until(span, "end of the span", func() bool { return over })
}

// Leader returns the host that leads in the highest term, or nil.
func (w *World) Leader() *Host {
	var leader *Host
	var term core.Term
	for _, h := range w.Hosts {
		if !h.Up() {
			continue
		}
		if s := h.Status(); s.Role == "leader" && s.Term > term {
			leader, term = h, s.Term
		}
	}
	return leader
}

// Watch adds an observer, which sees the events from now on. It is for a Workload, which is started
// with the World.
func (w *World) Watch(o Observer) { w.observers = append(w.observers, o) }

// tell calls f for every observer.
func (w *World) tell(f func(Observer)) {
	for _, o := range w.observers {
		f(o)
	}
}

// Kinds of events in the trace.
const (
	traceStep = iota + 1
	traceMessage
	traceWrite
	traceApply
	traceStop
	traceStart
	traceOperation
	traceFault
)

// record adds an event to the hash of the trace.
func (w *World) record(kind uint64, id core.NodeID, value uint64) {
	const prime = 0x9e3779b97f4a7c15
	for _, x := range [...]uint64{uint64(w.now), kind<<32 | uint64(id), value} {
		w.trace = (w.trace ^ x) * prime
		w.trace ^= w.trace >> 29
	}
}
