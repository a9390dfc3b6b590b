// Package lookup resolves host names for all code that dials by name.
//
// Package net waits 5 s for each name server, and cancels a lookup with the dial that needs it. An
// attempt with a shorter time limit would never reach the second server. Here a lookup outlives its
// caller, and the last answer is used while lookups are slow or fail. There is no other caching:
// each use of a name begins a lookup, unless one is running.
//
// Read next: dial.go for connecting, endpoint.go for one address of a name.
package lookup

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lookupTime bounds a lookup. It allows for several name servers, attempts and search domains.
	lookupTime = 2 * time.Minute
	// patience is how long a lookup is awaited if there is an earlier answer.
	patience = 250 * time.Millisecond
	// maxHosts bounds the hosts whose answers are kept, and maxAddresses the addresses of each.
	maxHosts, maxAddresses = 4096, 4096
)

// ErrPending is wrapped by the error of a caller that has stopped waiting for a lookup. The lookup
// continues, and a later call gets its answer.
var ErrPending = errors.New("no name server has answered yet")

// systemRegistry has the answers of the system's resolver. All clients and transports of a process
// share them, because many live shorter than a slow lookup.
var systemRegistry = newResolver(askSystem)

// Func returns the addresses of a host, as net.Resolver.LookupHost does.
type Func = func(ctx context.Context, host string) ([]string, error)

// Resolver runs lookups and keeps their last answers. Its methods may be called from several
// goroutines.
type Resolver struct {
	resolve Func
	life    context.Context    // ends with Close
	cancel  context.CancelFunc // nil in the resolver of the process, which is never closed
	running sync.WaitGroup
	changes atomic.Uint64

	mu    sync.Mutex
	hosts map[string]*record
}

// record is what is known about a host. Resolver.mu guards it.
type record struct {
	addresses []string      // the last answer, never modified; nil: none
	err       error         // of the last lookup
	isSlow    bool          // the last lookup took longer than patience
	began     time.Time     // of the latest lookup
	done      chan struct{} // closed when the running lookup ends; nil: none runs
}

// New returns a resolver that asks resolve or, if that is nil, the resolver of the process.
func New(resolve Func) *Resolver {
	if resolve == nil {
		return systemRegistry
	}
	r := newResolver(resolve)
	r.life, r.cancel = context.WithCancel(r.life)
	return r
}

func newResolver(resolve Func) *Resolver {
	return &Resolver{resolve: resolve, life: context.Background(), hosts: map[string]*record{}}
}

// Close ends the running lookups. It does nothing to the resolver of the process.
func (r *Resolver) Close() {
	if r.cancel == nil {
		return
	}
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}

// LookupHost returns the addresses of a host, at least one, which must not be modified. If the
// lookup is slow or fails, they are those of the last answer. "No such host" is an answer: the
// former addresses may belong to other hosts by now.
func (r *Resolver) LookupHost(ctx context.Context, host string) ([]string, error) {
	r.mu.Lock()
	h := r.begin(host)
	done, limit := h.done, h.waitTime(ctx)
	r.mu.Unlock()
	if done == nil {
		return nil, net.ErrClosed
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case h.addresses != nil:
		return h.addresses, nil
	case h.done != done, h.err != nil && !errors.Is(ctx.Err(), context.Canceled):
		return nil, h.err
	}
	return nil, &net.DNSError{
		Name: host, Err: ErrPending.Error(), UnwrapErr: errors.Join(ErrPending, ctx.Err()),
		IsTimeout: true, IsTemporary: true,
	}
}

// waitTime returns how long a caller waits for the running lookup.
func (h *record) waitTime(ctx context.Context) time.Duration {
	switch {
	case h.addresses == nil:
		return lookupTime
	case h.isSlow:
		return 0
	}
	limit := patience - time.Since(h.began)
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/4) // the rest is for connecting
	}
	return limit
}

// Refresh begins a lookup of a host, unless one has begun within age. It does not wait.
func (r *Resolver) Refresh(host string, age time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.hosts[host]; h == nil || time.Since(h.began) >= age {
		r.begin(host)
	}
}

// Last returns the last answer for a host, or nil. It must not be modified.
func (r *Resolver) Last(host string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.hosts[host]; h != nil {
		return h.addresses
	}
	return nil
}

// Changes returns a number that grows whenever a host gets another set of addresses.
func (r *Resolver) Changes() uint64 { return r.changes.Load() }

// begin returns the record of a host, with a running lookup unless r is closed. The caller holds
// mu.
func (r *Resolver) begin(host string) *record {
	h := r.hosts[host]
	if h == nil {
		maps.DeleteFunc(r.hosts, func(string, *record) bool { return len(r.hosts) >= maxHosts })
		h = new(record)
		r.hosts[host] = h
	}
	if h.done == nil && r.life.Err() == nil {
		h.done, h.began = make(chan struct{}), time.Now()
		if r.cancel == nil {
			go r.run(host, h) // ends within lookupTime
		} else {
			r.running.Go(func() { r.run(host, h) }) // ends with Close at the latest
		}
	}
	return h
}

func (r *Resolver) run(host string, h *record) {
	ctx, cancel := context.WithTimeout(r.life, lookupTime)
	defer cancel()
	found, err := r.resolve(ctx, host)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Name: host, Err: "the name has no address", IsNotFound: true}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if isNotFound(err) {
		h.addresses = nil
	} else if err == nil {
		found = distinct(found[:min(len(found), maxAddresses)])
		if !IsSameSet(found, h.addresses) {
			r.changes.Add(1)
		}
		h.addresses = found
	}
	h.err, h.isSlow = err, time.Since(h.began) > patience
	close(h.done)
	h.done = nil
}

// distinct returns a copy of a list without repetitions, in the same order.
func distinct(list []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool {
		isRepeated := seen[s]
		seen[s] = true
		return isRepeated
	})
}

// IsSameSet reports whether two answers have the same addresses. Name servers rotate them.
func IsSameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
