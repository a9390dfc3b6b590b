package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// maxMachines bounds the machines for which one API keeps something.
	maxMachines = 4096
	// machineIdleTime is how long that is kept at least after its last use, while there is room.
	machineIdleTime = time.Minute
)

// IsDefault reports whether the name in a request stands for core.DefaultMachine.
func IsDefault(name string) bool { return name == "" || name == core.DefaultMachine }

// OnMachine is core.Host.OnMachine within DefaultTimeout, for the client of ctx and a name that is
// not IsDefault. A service that is not a Host has no such machine. A client that g does not know
// gets the refusal that a machine would give it, so that it does not learn which names exist. g may
// be nil.
func OnMachine(
	ctx context.Context, s core.Service, g core.Guard, name string,
) (core.MachineService, error) {
	if err := directory.CheckName(name); err != nil {
		return nil, Malformed("machine: %v", err)
	}
	view, err := resolve(ctx, s, name)
	if err != nil {
		return nil, unlessStranger(ctx, g, name, err)
	}
	return view, nil
}

// resolve asks a service for a machine.
func resolve(ctx context.Context, s core.Service, name string) (core.MachineService, error) {
	host, ok := s.(core.Host)
	if !ok {
		return nil, NoMachine("there is no machine %s: this server has only the machine %s",
			name, core.DefaultMachine)
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	view, err := host.OnMachine(ctx, name)
	if errors.Is(err, core.ErrNoMachine) {
		return nil, NoMachine("there is no machine %s; see tidelock machine list", name)
	}
	if err != nil && OutcomeOf(err).Carried != No { // whatever the host has tried, it was no request
		return nil, fmt.Errorf("%w: find machine %s: %v", client.ErrUnavailable, name, err)
	}
	return view, asNoLeader(err)
}

// unlessStranger returns err if g knows the client, whatever its rights are, and else why not. An
// end user must also have a grant for the machine, because the names are those of other tenants.
func unlessStranger(ctx context.Context, g core.Guard, name string, err error) error {
	describe := access.Operation(access.Describe)
	if from := core.CredentialsOf(ctx); from != nil && access.IsJWT(from.Token) {
		describe.Machine = name
		return cmp.Or(Authorize(ctx, g, describe), err)
	}
	refusal := Authorize(ctx, g, describe)
	if refusal == nil || errors.Is(refusal, &core.Failure{Code: core.CodeForbidden}) {
		return err
	}
	return refusal
}

// NoMachine returns a core.ErrNoMachine with a text of its own.
func NoMachine(format string, args ...any) error {
	return noMachineError(fmt.Sprintf(format, args...))
}

type noMachineError string

func (e noMachineError) Error() string        { return string(e) }
func (e noMachineError) Is(target error) bool { return target == core.ErrNoMachine }

// Machine is what an API keeps for one machine. Its fields are not modified.
type Machine struct {
	Name    string       // empty: core.DefaultMachine
	Service core.Service // wrapped by Batched
	Guard   core.Guard   // nil: there is no access control
	Streams *Streams     // end with an error when the machine ends

	script    atomic.Pointer[knownScript]       // the most recently decoded script
	times     atomic.Pointer[Times]             // see LastTimes
	confirmed atomic.Pointer[confirmedLanguage] // see Language
	owner     *Machines                         // nil for the default machine, like view
	view      core.MachineService               // the service that Service wraps
	evicted   chan struct{}                     // closed when the machine is evicted

	users    int // guarded by owner.mu, like released
	released time.Time
}

// Release ends a use that Machines.Use has begun.
func (m *Machine) Release() {
	if m.owner == nil {
		return
	}
	m.owner.mu.Lock()
	defer m.owner.mu.Unlock()
	m.users, m.released = m.users-1, time.Now()
}

// History returns the history of a machine other than the default one, whose history can change.
func (m *Machine) History() core.History { return m.view.History() }

// Guarded is the function Guarded with the guard of the machine. A client without valid credentials
// gets no other error than for a machine that does not exist.
func (m *Machine) Guarded(ctx context.Context, route string, handle func() error) error {
	err := m.unlessReplaced(ctx, Guarded(ctx, m.Guard, route, handle))
	if err == nil || m.owner == nil || isRefusal(err) || OutcomeOf(err).Carried == Yes ||
		errors.Is(err, core.ErrUnknownOutcome) {
		return err
	}
	refusal := Authorize(ctx, m.Guard, access.Operation(access.Describe))
	if errors.Is(refusal, &core.Failure{Code: core.CodeUnauthenticated}) {
		return refusal
	}
	return err
}

// unlessReplaced returns err, unless that says that the group of a request has gone while the name
// may still exist, as after a recovery. Clients take core.ErrNoMachine as final.
func (m *Machine) unlessReplaced(ctx context.Context, err error) error {
	if m.owner == nil || !errors.Is(err, core.ErrNoMachine) || errors.Is(err, core.ErrUnknownOutcome) {
		return err
	}
	if _, isResolved := errors.AsType[noMachineError](err); isResolved {
		return err
	}
	next, failed := resolve(ctx, m.owner.host, m.Name)
	switch {
	case failed != nil:
		return failed
	case next.History().ID != m.view.History().ID:
		return fmt.Errorf("%w: machine %s was recovered or created again", client.ErrRestored, m.Name)
	}
	return err
}

// Machines keeps a Machine for each name that the clients of one API use: from its first use until
// the machine is dropped, or has not been used for a minute or two. Its methods may be called from
// several goroutines.
type Machines struct {
	host    core.Service
	first   *Machine        // core.DefaultMachine
	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	kept map[core.MachineService]*Machine
}

// NewMachines returns the machines of a service, which may be a core.Host. g is the guard of the
// default machine, or nil.
func NewMachines(s core.Service, g core.Guard) *Machines {
	ms := &Machines{
		host: s, first: &Machine{Service: Batched(s), Guard: g, Streams: NewGuardedStreams(s, g)},
		kept: map[core.MachineService]*Machine{},
	}
	ms.ctx, ms.cancel = context.WithCancel(context.Background())
	return ms
}

// Default returns the default machine. It needs no Release.
func (ms *Machines) Default() *Machine { return ms.first }

// Use returns the machine of a name for the client of ctx, until its Release. Errors are those of
// OnMachine, and core.ErrBusy if too many machines are in use.
func (ms *Machines) Use(ctx context.Context, name string) (*Machine, error) {
	m, err := ms.Find(ctx, name)
	if err != nil {
		return nil, ms.Refusal(ctx, name, err)
	}
	return m, nil
}

// Find is Use for a request of several clients. Each may only see the Refusal for its error.
func (ms *Machines) Find(ctx context.Context, name string) (*Machine, error) {
	if IsDefault(name) {
		return ms.first, nil
	}
	view, err := OnMachine(ctx, ms.host, nil, name)
	if err != nil {
		return nil, err
	}
	return ms.use(name, view)
}

// Refusal returns what the client of ctx may learn of an error of Find.
func (ms *Machines) Refusal(ctx context.Context, name string, err error) error {
	if directory.CheckName(name) != nil { // no machine can have the name
		return err
	}
	return unlessStranger(ctx, ms.first.Guard, name, err)
}

// Close ends all streams. After it no goroutine of ms runs. Other requests are still served.
func (ms *Machines) Close() {
	ms.mu.Lock()
	ms.cancel()
	ms.mu.Unlock()
	ms.first.Streams.Close()
	ms.running.Wait()
}

// use counts a user of the Machine of a view, which it makes if there is none.
func (ms *Machines) use(name string, view core.MachineService) (*Machine, error) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if m := ms.kept[view]; m != nil {
		m.users++
		return m, nil
	}
	if len(ms.kept) >= maxMachines && !ms.evict() {
		return nil, fmt.Errorf("%w: %d machines are in use through this API", core.ErrBusy, maxMachines)
	}
	m := &Machine{
		Name: name, Service: Batched(view), Guard: view,
		Streams: NewGuardedStreams(view, ms.first.Guard),
		owner:   ms, view: view, evicted: make(chan struct{}), users: 1,
	}
	if ms.ctx.Err() != nil {
		m.Streams.Close()
		return m, nil
	}
	ms.kept[view] = m
	ms.running.Go(func() { ms.keep(m) }) // ends with Close
	return m, nil
}

// evict forgets the machine that has been unused longest, if any is. The caller holds mu.
func (ms *Machines) evict() bool {
	var oldest *Machine
	for _, m := range ms.kept {
		if m.users == 0 && (oldest == nil || m.released.Before(oldest.released)) {
			oldest = m
		}
	}
	if oldest != nil {
		delete(ms.kept, oldest.view)
		close(oldest.evicted)
	}
	return oldest != nil
}

// keep waits until a machine is no longer to be kept, and then ends its streams.
func (ms *Machines) keep(m *Machine) {
	defer m.Streams.Close()
	defer ms.forgetIf(m, func() bool { return true })
	isIdle := func() bool { return m.users == 0 && time.Since(m.released) >= machineIdleTime }
	for {
		select {
		case <-time.After(machineIdleTime):
			if ms.forgetIf(m, isIdle) {
				return
			}
		case <-m.view.Dropped():
			if !ms.forgetIf(m, func() bool { return m.users == 0 }) {
				m.Streams.cancel(ms.fateOf(m))
			}
			return
		case <-m.evicted:
			return
		case <-ms.ctx.Done():
			return
		}
	}
}

// forgetIf forgets a machine if a condition holds under mu, and reports that.
func (ms *Machines) forgetIf(m *Machine, holds func() bool) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if !holds() {
		return false
	}
	if ms.kept[m.view] == m {
		delete(ms.kept, m.view)
	}
	return true
}

// fateOf returns the error for the streams of a machine whose service has ended. That also happens
// when the node stops, so only the host can say that the machine is gone.
func (ms *Machines) fateOf(m *Machine) error {
	next, err := resolve(ms.ctx, ms.host, m.Name)
	switch {
	case errors.Is(err, core.ErrNoMachine):
		return NoMachine("the machine %s was dropped", m.Name)
	case err == nil && next.History().ID != m.view.History().ID:
		return NoMachine("the machine %s was replaced by another with the same name", m.Name)
	}
	return fmt.Errorf("%w: the machine %s is no longer served here", ErrStalled, m.Name)
}
