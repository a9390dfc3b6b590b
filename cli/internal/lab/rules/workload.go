package rules

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Config describes how to reach a cluster.
type Config struct {
	// Dial connects to the address of a node or of the gateway; default TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	Seed uint64 // seeds all choices of the clients
	Dir  string // an existing directory for the files of the operator
	// Access makes the operator turn access control on.
	Access bool
	// Users are those of a cluster whose access control is on already.
	Users Users
	// Entrance is the way in which the clients reach their machine; default any API that does.
	Entrance Entrance
	// Parsing is held while flags are parsed. All workloads that run at a time need the same.
	Parsing *sync.Mutex
	// Slack is how late a process may be because its computer is busy; zero in virtual time. If it is
	// not zero, findings about slow disks and long commands are ignored.
	Slack time.Duration
	// WasDiskLow reports whether the disk of a node was almost full during the report of cluster why
	// that has just ended; default IsRealDiskLow of Dir. Several goroutines call it.
	WasDiskLow func(core.NodeID) bool
	// BackupDir is where the nodes write scheduled backups every BackupEvery, each history into a
	// directory below it. They keep all. Empty: they make none.
	BackupDir   string
	BackupEvery time.Duration
}

// Workload is a set of running clients. Its methods may be called from several goroutines.
type Workload struct {
	config Config
	ids    atomic.Int64

	clients, probes, readers crew
	seeds                    *rand.Rand // for the goroutine that starts them

	mu      sync.Mutex
	history History
	machine string        // the named machine that the clients use; empty: the default one
	told    chan struct{} // closed and replaced by Tell
}

// crew is a set of goroutines that end together.
type crew struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (c *crew) start(f func(context.Context)) {
	if c.ctx == nil {
		c.ctx, c.cancel = context.WithCancel(context.Background())
	}
	ctx := c.ctx
	c.running.Go(func() { f(ctx) }) // ended by stop
}

func (c *crew) stop() {
	if c.ctx != nil {
		c.cancel()
		c.running.Wait()
		c.ctx = nil
	}
}

// patience is how long a cluster without faults has for a step that must succeed.
const patience = 30 * time.Second

// Start sets up a new cluster without faults, and starts the clients. They run until Finish.
func Start(c Config, t Truth) (*Workload, error) {
	w := newWorkload(c, t)
	if err := w.setUp(); err != nil {
		return nil, fmt.Errorf("set up the cluster: %w", err)
	}
	w.startClients()
	for _, s := range drawStreams(w.seeds) {
		w.note(func(h *History) { h.Streams = append(h.Streams, s) })
		w.start(&w.readers, s.read)
	}
	return w, nil
}

func newWorkload(c Config, t Truth) *Workload {
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
	}
	if c.WasDiskLow == nil {
		c.WasDiskLow = func(core.NodeID) bool { return IsRealDiskLow(c.Dir) }
	}
	c.Parsing = cmp.Or(c.Parsing, new(sync.Mutex))
	w := &Workload{config: c, seeds: rand.New(rand.NewPCG(c.Seed, 0)), told: make(chan struct{})}
	w.history = History{Start: time.Now(), Slack: c.Slack, BackupEvery: c.BackupEvery}
	w.Tell(t)
	return w
}

// startClients starts the clients and probes of the rules.
func (w *Workload) startClients() {
	for _, rule := range w.history.rules() {
		for _, run := range rule.clients {
			w.start(&w.clients, run)
		}
		if rule.probe != nil {
			w.start(&w.probes, whenSettled(rule.probe))
		}
	}
}

func (w *Workload) start(in *crew, run client) {
	r := rand.New(rand.NewPCG(w.seeds.Uint64(), 0))
	in.start(func(ctx context.Context) { run(w, ctx, r) })
}

// startAll starts clients that are methods of a type that embeds w.
func (w *Workload) startAll(clients ...func(context.Context, *rand.Rand)) {
	for _, run := range clients {
		w.start(&w.clients, func(_ *Workload, ctx context.Context, r *rand.Rand) { run(ctx, r) })
	}
}

// Tell records the truth from now on. Call it before a fault is injected, and before it is healed.
// Clients use the nodes that it names.
func (w *Workload) Tell(t Truth) {
	t.Nodes, t.Cuts, t.Causes = slices.Clone(t.Nodes), slices.Clone(t.Cuts), slices.Clone(t.Causes)
	w.note(func(h *History) {
		h.Periods = append(h.Periods, Period{time.Now(), t})
		close(w.told)
		w.told = make(chan struct{})
	})
}

// Finish is called once all faults are healed, and Tell has said so. It waits until the cluster had
// the time to recover, probes it, ends the clients, and returns what they have seen.
func (w *Workload) Finish() *History {
	time.Sleep(time.Until(w.period().Since.Add(SettleTime + w.config.Slack + 1)))
	w.clients.stop()
	w.probes.stop()
	if err := w.writeLast(); err != nil {
		w.recordError(err)
	} else {
		w.awaitStreams()
		w.recordError(w.readLedger())
	}
	w.readers.stop()
	w.recordError(w.listScheduled())
	return &w.history
}

// Stop ends all clients, unless Finish has done so.
func (w *Workload) Stop() {
	w.clients.stop()
	w.probes.stop()
	w.readers.stop()
}

// note runs f on the history.
func (w *Workload) note(f func(*History)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.history)
}

// recordError records an error, unless it is nil.
func (w *Workload) recordError(err error) {
	if err != nil {
		w.note(func(h *History) { h.Errors = append(h.Errors, TimedError{time.Now(), err}) })
	}
}

// period returns the present truth.
func (w *Workload) period() (p Period) {
	w.note(func(h *History) { p = h.Periods[len(h.Periods)-1] })
	return p
}

// named returns the named machine that the clients use, or nothing.
func (w *Workload) named() (name string) {
	w.note(func(*History) { name = w.machine })
	return name
}

// setMachine makes the clients use a machine. None may have started.
func (w *Workload) setMachine(name string) {
	if name != core.DefaultMachine {
		w.machine = name
	}
}

// probePause is the time between two probes of a truth that has settled.
const probePause = 5 * time.Second

// whenSettled returns a client that runs a probe while the truth is steady. A probe that has begun
// runs to its end.
func whenSettled(probe client) client {
	return func(w *Workload, ctx context.Context, r *rand.Rand) {
		for next := time.Now(); ; {
			var told chan struct{}
			w.note(func(*History) { told = w.told })
			p := w.period()
			if settled := p.Since.Add(SettleTime + w.config.Slack); next.Before(settled) {
				next = settled
			}
			var due <-chan time.Time
			if !p.IsVague {
				due = time.After(time.Until(next))
			}
			select {
			case <-told:
				next = time.Now()
			case <-due:
				probe(w, context.WithoutCancel(ctx), r)
				next = time.Now().Add(probePause)
			case <-ctx.Done():
				return
			}
		}
	}
}

// pause waits for up to twice mean, and reports whether ctx is still active.
func pause(ctx context.Context, r *rand.Rand, mean time.Duration) bool {
	select {
	case <-time.After(1 + time.Duration(r.Int64N(int64(2*mean)))):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// retryPause is the time between two attempts of a step that must succeed.
const retryPause = 100 * time.Millisecond

// insist repeats a step until it succeeds, or returns its last error after patience.
func insist(step func() error) error {
	for end := time.Now().Add(patience); ; time.Sleep(retryPause) {
		if err := step(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// atEach runs f for all nodes and the gateway concurrently, each with a caller of its own.
func (w *Workload) atEach(r *rand.Rand, f func(*caller, Node)) {
	var running sync.WaitGroup
	for _, n := range w.period().targets() {
		c := w.newCaller(rand.New(rand.NewPCG(r.Uint64(), 0)))
		running.Go(func() { // ends with the timeouts of the calls
			defer c.close()
			f(c, n)
		})
	}
	running.Wait()
}
