package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// maxMachines bounds the machines that have a gateway, each with a channel to every node.
	maxMachines = 1024
	// maxOpening bounds the names that are looked for at a time. Any client can send one.
	maxOpening = 16
	// idleTime is how long the gateway of a machine is kept without a request. Where there is no room
	// for another, leastIdleTime counts, in which even an idle stream has one.
	idleTime, leastIdleTime = 5 * time.Minute, 2 * api.AliveTime
	// goneTime is how long the requests under way have to learn that their machine is gone. Closing
	// its gateway at once would make the outcomes of commands unknown.
	goneTime = time.Second
)

// machines has a gateway for each machine that clients use, apart from the default one.
type machines struct {
	config  client.Config
	ctx     context.Context // ends with Close of the host
	opening chan struct{}   // semaphore: one element per lookup of a name
	running sync.WaitGroup  // one goroutine per machine

	mu     sync.Mutex
	byName map[string]*machine
	wrap   func(core.Service) core.Service // nil: none
}

// machine is the core.MachineService of a gateway.
type machine struct {
	opened chan struct{} // closed when either err or the next three are set
	err    error

	gateway *Gateway
	service core.Service // wraps gateway
	history core.History

	ctx  context.Context // ends with the service
	end  context.CancelFunc
	used atomic.Int64 // time of last use, in Unix ns

	host    *Gateway              // of the default machine
	round   atomic.Pointer[round] // the last poll
	changes atomic.Uint64         // counts the calls of changed
	demand  chan struct{}         // holds an element if a poll is wanted
}

// WrapMachines puts a layer, such as one for metrics, in front of each machine that OnMachine finds
// from now on.
func (g *Gateway) WrapMachines(wrap func(core.Service) core.Service) {
	g.machines.mu.Lock()
	defer g.machines.mu.Unlock()
	g.machines.wrap = wrap
}

// OnMachine implements core.Host. The service also ends after five minutes without a request or a
// call of OnMachine.
func (g *Gateway) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	for mayBeOld := true; ; mayBeOld = false {
		m, isNew, err := g.machineOf(name)
		if err != nil {
			return nil, err
		}
		select {
		case <-m.opened:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: find machine %s: %w", client.ErrUnavailable, name, ctx.Err())
		}
		if m.err == nil {
			m.refreshIf(ctx, m.isInDoubt)
			if mayBeOld && m.ctx.Err() != nil {
				continue
			}
			return m, nil
		}
		// A search that began before this call may have missed a machine that existed by then.
		if isNew || !mayBeOld || !errors.Is(m.err, core.ErrNoMachine) {
			return nil, m.err
		}
	}
}

// machineOf returns the machine of a name. It begins to open one if there is none.
func (g *Gateway) machineOf(name string) (m *machine, isNew bool, err error) {
	ms := g.machines
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if m = ms.byName[name]; m != nil && m.ctx.Err() == nil {
		m.touch()
		return m, false, nil
	}
	if ms.ctx.Err() != nil {
		return nil, false, core.ErrClosed
	}
	if m == nil && len(ms.byName) >= maxMachines && !ms.evict() {
		return nil, false, fmt.Errorf("%w: %d machines are in use through this gateway", core.ErrBusy,
			maxMachines)
	}
	m = &machine{opened: make(chan struct{}), host: g, demand: make(chan struct{}, 1)}
	m.ctx, m.end = context.WithCancel(ms.ctx)
	m.touch()
	ms.byName[name] = m
	wrap := ms.wrap
	ms.running.Go(func() { g.runMachine(name, m, wrap) }) // ends with m.ctx
	return m, true, nil
}

// evict ends a machine that has been unused for leastIdleTime, if any has. The caller holds mu.
func (ms *machines) evict() bool {
	for name, m := range ms.byName {
		if m.idle() >= leastIdleTime {
			m.end()
			delete(ms.byName, name)
			return true
		}
	}
	return false
}

// forget ends a machine.
func (ms *machines) forget(name string, m *machine) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m.end()
	if ms.byName[name] == m {
		delete(ms.byName, name)
	}
}

// wait returns when all machines have ended, after ctx has.
func (ms *machines) wait() {
	ms.mu.Lock()
	clear(ms.byName) // the next holder of mu sees the end of ctx, and starts no goroutine
	ms.mu.Unlock()
	ms.running.Wait()
}

// runMachine opens the gateway of a machine, and closes it when the machine is gone or idle.
func (g *Gateway) runMachine(name string, m *machine, wrap func(core.Service) core.Service) {
	p, err := g.openMachine(name, m)
	m.err = err
	if err != nil {
		g.machines.forget(name, m)
		close(m.opened)
		return
	}
	defer p.close()
	m.gateway, m.service, m.history = p.Gateway, p.Gateway, p.History()
	if wrap != nil {
		m.service = wrap(m.gateway)
	}
	close(m.opened)
	isGone := m.pollOnDemand(p)
	g.machines.forget(name, m)
	if isGone {
		_ = sleep.For(g.machines.ctx, goneTime)
	}
}

// openMachine returns the poller of a new gateway for a machine, once a node has answered for it.
func (g *Gateway) openMachine(name string, m *machine) (*poller, error) {
	select {
	case g.machines.opening <- struct{}{}:
		defer func() { <-g.machines.opening }()
	case <-m.ctx.Done():
		return nil, core.ErrClosed
	}
	v := g.view.Load()
	if len(v.ids) == 0 { // or the endpoints of another cluster could answer
		return nil, cmp.Or(v.split, fmt.Errorf("%w: %s", client.ErrUnavailable, v.best.status.Unreached))
	}
	config := g.machines.config
	config.Machine, config.Cluster, config.Endpoints = name, v.origin.Cluster, g.client.Endpoints()
	config.Changed = m.changed
	c, err := g.client.Share(config)
	if err != nil {
		return nil, err
	}
	own, p, _ := newGateway(c)
	own.passwords, own.host = g.passwords, g // for the nodes, all are one host
	if err := m.find(p); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// close closes the gateway of a machine, and waits for the requests of its last poll.
func (p *poller) close() {
	_ = p.Close() // only fails requests
	p.asking.Wait()
}

func (m *machine) touch()              { m.used.Store(time.Now().UnixNano()) }
func (m *machine) idle() time.Duration { return time.Since(time.Unix(0, m.used.Load())) }

// Submit implements core.Service.
func (m *machine) Submit(requests []core.Request) {
	m.touch()
	last := m.round.Load()
	needsNewerView := m.isOld(last) && m.needsView(requests)
	if needsNewerView || m.isInDoubt(last) {
		m.demandPoll()
	}
	m.service.Submit(requests)
}

// needsView reports whether the view decides where some requests go, or that they are refused.
func (m *machine) needsView(requests []core.Request) bool {
	return slices.ContainsFunc(requests, isRoutedByView) || m.gateway.missesMajority()
}

// isRoutedByView reports whether the gateway chooses the node for a request, and not its client.
func isRoutedByView(r core.Request) bool { return r.Node != 0 || isSpread(&r) }

// Status implements core.Service.
func (m *machine) Status() core.NodeStatus {
	m.refreshIf(m.ctx, m.isOld)
	return m.gateway.Status()
}

// StatusFor implements core.Guard.
func (m *machine) StatusFor(ctx context.Context) (core.NodeStatus, error) {
	m.refreshIf(ctx, m.isOld)
	return m.gateway.StatusFor(ctx)
}

// Authorize implements core.Guard.
func (m *machine) Authorize(ctx context.Context, a core.Action) error {
	return m.gateway.Authorize(ctx, a)
}

// DescribeFor implements api.RemoteDescriber.
func (m *machine) DescribeFor(ctx context.Context) (core.Description, error) {
	return m.gateway.DescribeFor(ctx)
}

// History implements core.MachineService.
func (m *machine) History() core.History { return m.history }

// Dropped implements core.MachineService.
func (m *machine) Dropped() <-chan struct{} { return m.ctx.Done() }
