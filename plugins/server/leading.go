package server

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// leaderCallWait is how long a node that stops waits for the calls of Config.OnLeader.
	leaderCallWait = 2 * time.Second
	// leaderCallRetry is the time between two checks whether a call that is held back may begin.
	leaderCallRetry = 50 * time.Millisecond
)

// leaderCalls calls Config.OnLeader. Each leadership has a goroutine, which ends without a call if
// the leadership ends first.
type leaderCalls struct {
	onLeader func(ctx context.Context, machine string, term core.Term)
	log      *slog.Logger
	// nameOf returns the machine of a group, and false until its replica is open.
	nameOf func(core.GroupID) (string, bool)
	// mayCall holds calls back until it reports true; nil: none are. It is set before start, and
	// called from several goroutines.
	mayCall func() bool

	ctx     context.Context // ends when the node begins to stop
	cancel  context.CancelFunc
	started chan struct{} // closed by start
	stopped sync.Once

	mu   sync.Mutex
	ends map[core.GroupID]context.CancelFunc // of the groups that this node leads
	// running has a channel for each call, which is closed when it returns. The key is the name,
	// because a machine that is dropped and created again has another group.
	running map[string]chan struct{}
}

func newLeaderCalls(
	ctx context.Context, c *Config, nameOf func(core.GroupID) (string, bool),
) *leaderCalls {
	l := &leaderCalls{
		onLeader: c.OnLeader, log: c.Log, nameOf: nameOf, started: make(chan struct{}),
		ends: map[core.GroupID]context.CancelFunc{}, running: map[string]chan struct{}{},
	}
	l.ctx, l.cancel = context.WithCancel(ctx)
	return l
}

// runWithLeaderCalls is parts.run with the calls of Config.OnLeader. When ctx ends, the node stops
// only after them, so that they can still use it, and end before another node takes over.
func (p *parts) runWithLeaderCalls(
	ctx context.Context, w *waiting, started func(core.Host, string),
) error {
	p.leading = newLeaderCalls(ctx, &p.config, p.machineOf)
	p.leading.mayCall = func() bool {
		cause, _ := p.refusal()
		return cause == ""
	}
	defer p.leading.stop()
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(ctx, func() {
		p.leading.stop()
		stop()
	})()
	return p.run(running, w, func(host core.Host, addr string) {
		started(host, addr)
		p.leading.start()
	})
}

// machineOf returns the name of the machine of an open replica.
func (p *parts) machineOf(g core.GroupID) (string, bool) {
	r := p.replicas.Get(g)
	if r == nil {
		return "", false
	}
	return cmp.Or(r.Name(), core.DefaultMachine), true
}

// start lets calls begin.
func (l *leaderCalls) start() { close(l.started) }

// stop ends the contexts, and waits for the calls, for at most leaderCallWait. No call begins
// afterwards. Only the first stop has an effect.
func (l *leaderCalls) stop() {
	l.stopped.Do(func() {
		l.cancel()
		l.mu.Lock()
		running := maps.Clone(l.running)
		l.mu.Unlock()
		limit, cancel := context.WithTimeout(context.Background(), leaderCallWait)
		defer cancel()
		for _, machine := range slices.Sorted(maps.Keys(running)) {
			select {
			case <-running[machine]:
			case <-limit.Done():
				if l.isRunning(machine) {
					l.log.Warn("OnLeader has not returned, although its context has ended: the node "+
						"stops without it", "machine", machine, "waited", leaderCallWait)
				}
			}
		}
	})
}

func (l *leaderCalls) isRunning(machine string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running[machine] != nil
}

// changed is node.Config.OnLeading.
func (l *leaderCalls) changed(g core.GroupID, term core.Term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end := l.ends[g]; end != nil {
		end()
		delete(l.ends, g)
	}
	if term == 0 || l.onLeader == nil {
		return
	}
	ctx, end := context.WithCancel(l.ctx)
	l.ends[g] = end
	go l.call(ctx, g, term) // ends with ctx, or when the program's function returns
}

// call calls the program's function as soon as it may, unless ctx ends first.
func (l *leaderCalls) call(ctx context.Context, g core.GroupID, term core.Term) {
	machine, ok := l.awaitMachine(ctx, g)
	if !ok || !l.acquire(ctx, machine, term) {
		return
	}
	defer l.release(machine)
	l.onLeader(ctx, machine, term)
}

// awaitMachine returns the machine of a group once the node serves it, or false if ctx ends.
func (l *leaderCalls) awaitMachine(ctx context.Context, g core.GroupID) (string, bool) {
	select {
	case <-l.started:
	case <-ctx.Done():
		return "", false
	}
	for {
		if machine, ok := l.nameOf(g); ok && (l.mayCall == nil || l.mayCall()) {
			return machine, true
		}
		if sleep.For(ctx, leaderCallRetry) != nil {
			return "", false
		}
	}
}

// acquire waits until no call for a machine is running, and records a new one. It returns false if
// ctx ends first.
func (l *leaderCalls) acquire(ctx context.Context, machine string, term core.Term) bool {
	late := time.After(leaderCallWait)
	for {
		l.mu.Lock()
		earlier := l.running[machine]
		isFree := earlier == nil && ctx.Err() == nil
		if isFree {
			l.running[machine] = make(chan struct{})
		}
		l.mu.Unlock()
		if isFree {
			return true
		}
		select {
		case <-earlier:
		case <-late:
			l.log.Warn("OnLeader is not called for this term until its earlier call returns",
				"machine", machine, "term", term)
		case <-ctx.Done():
			return false
		}
	}
}

func (l *leaderCalls) release(machine string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.running[machine])
	delete(l.running, machine)
}
