package core

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

const (
	// The bounds of the default limit of a Budget.
	minBudgetBytes, maxBudgetBytes = 32 << 20, 256 << 20
	// SmallBytes is the size up to which a request or reply is served when larger ones are refused.
	SmallBytes = 64 << 10
	// connectionBytes is the memory of a connection that no Hold counts: stacks and first buffers.
	connectionBytes = 32 << 10
)

// Budget counts the memory that the clients of all APIs of a process hold together: replies that
// they have not read, and requests that are not finished. An API accounts for its share with one
// Hold for each request or connection. The methods may be called from several goroutines.
type Budget struct {
	whole    *Budget // that it is a Part of; nil: none
	limit    int64
	refusal  error
	used     atomic.Int64
	refusals atomic.Uint64

	freeConnections int64        // how many connections do not count; see AddConnections
	overhead        atomic.Int64 // the part of used that is for the others

	hasMachines atomic.Bool  // a Hold was charged to a machine other than the default
	ofDefault   atomic.Int64 // the part of used that is charged to the default machine

	overShare, overMachineShare error // wrap refusal
	*holdings                         // a pointer keeps Budget comparable
}

// holdings is what the users of a Budget hold.
type holdings struct {
	mu     sync.Mutex
	held   map[Credentials]holding // by the Key of those that Hold.ChargeTo has named
	owned  map[string]int64        // the sums of held by owner
	owners TokenOwners             // may be nil

	machines map[string]int64 // the bytes of each machine but the default

	connections int64
}

// NewBudget returns a budget with a limit. The default, for zero, is a quarter of the memory limit
// of the runtime, at least 32 MiB and at most 256 MiB.
func NewBudget(limitBytes int) *Budget {
	limit := int64(limitBytes)
	memory := debug.SetMemoryLimit(-1) // returns the limit without changing it
	if limit <= 0 {
		limit = min(max(memory/4, minBudgetBytes), maxBudgetBytes)
	}
	refusal := fmt.Errorf("%w: the requests and unread replies of all clients would hold more than "+
		"%d bytes", ErrBusy, limit)
	return &Budget{
		limit: limit, refusal: refusal, freeConnections: memory / 4 / connectionBytes,
		holdings: &holdings{
			held: map[Credentials]holding{}, owned: map[string]int64{}, machines: map[string]int64{},
		},
		overMachineShare: fmt.Errorf("%w, counting what is kept free for other machines", refusal),
		overShare:        fmt.Errorf("%w, counting what is kept free for users who use less", refusal),
	}
}

// Part returns a budget for a group of clients, with a lower limit and with shares of its own. What
// they hold also counts in b, and has to fit into both.
func (b *Budget) Part(limitBytes int) *Budget {
	part := NewBudget(max(limitBytes, 1))
	part.whole = b
	return part
}

// Add counts n more bytes, or fewer if n is negative, and returns the bytes in use.
func (b *Budget) Add(n int) int64 {
	if b.whole != nil {
		b.whole.Add(n)
	}
	return b.used.Add(int64(n))
}

// Connections returns the sum of the calls of AddConnections.
func (b *Budget) Connections() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return int(b.connections)
}

// AddConnections counts n more open connections, or fewer if n is negative. They have a quarter of
// the memory limit of the runtime for themselves, at 32 KiB each. What they need beyond that counts
// as in use, up to half of the limit, so that they leave room for requests.
func (b *Budget) AddConnections(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.connections += int64(n)
	overhead := min(max(b.connections-b.freeConnections, 0)*connectionBytes, b.limit/2)
	b.used.Add(overhead - b.overhead.Swap(overhead))
}

// tryTake counts n more bytes for a Hold that then has own, unless the total would exceed so many
// eighths of the limit, and the limit by more than spare.
func (b *Budget) tryTake(n, own int, eighths, spare int64) bool {
	most := max(b.limit/8*eighths, b.limit/4+b.overhead.Load()+int64(own))
	if spare > 0 {
		most = max(most, b.limit+spare)
	}
	if !b.tryAdd(n, most) {
		return false
	}
	if b.whole != nil && !b.whole.tryTake(n, own, eighths, spare) {
		b.used.Add(-int64(n))
		return false
	}
	return true
}

// tryAdd counts n more bytes, unless the total would exceed most.
func (b *Budget) tryAdd(n int, most int64) bool {
	for {
		used := b.used.Load()
		if used+int64(n) > most {
			b.refusals.Add(1)
			return false
		}
		if b.used.CompareAndSwap(used, used+int64(n)) {
			return true
		}
	}
}

// chargeMachine counts n more bytes for a machine, or fewer, and returns what it holds then.
func (b *Budget) chargeMachine(name string, n int) int64 {
	switch name {
	case "":
		return 0
	case DefaultMachine:
		return b.ofDefault.Add(int64(n))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.machines[name] + int64(n)
	b.machines[name] = own
	if own == 0 {
		delete(b.machines, name)
	}
	return own
}

// Refusal returns the ErrBusy for a client that is refused memory. It returns the same value each
// time. The refusal of a user who exceeds a share wraps it.
func (b *Budget) Refusal() error { return b.refusal }

// Refusals returns how often a Hold was refused for lack of room.
func (b *Budget) Refusals() uint64 { return b.refusals.Load() }

// IsShort reports whether more than 5/8 of the limit is in use. APIs then drop slow clients, which
// would keep large requests from beginning: see Hold.Buffer.
func (b *Budget) IsShort() bool {
	return b.Used() > b.limit/8*5 || b.whole != nil && b.whole.IsShort()
}

// Used returns the bytes in use.
func (b *Budget) Used() int64 { return b.used.Load() }

// Limit returns the limit in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Allows reports whether a client may hold n bytes: n is small, or the limit is not exceeded.
func (b *Budget) Allows(n int) bool { return n <= SmallBytes || b.Used() <= b.limit }

// IsFarExceeded reports whether more than 5/4 of the limit is in use.
func (b *Budget) IsFarExceeded() bool { return b.Used() > b.limit+b.limit/4 }
