package core

import (
	"runtime/debug"
	"sync/atomic"
)

const (
	// The bounds of the default limit of a Budget.
	minBudgetBytes, maxBudgetBytes = 32 << 20, 256 << 20
	// SmallBytes is the size up to which a request or reply is served even if a Budget is exceeded.
	SmallBytes = 64 << 10
)

// Budget counts the memory that the clients of all APIs of a process hold together: replies that
// they have not read, and requests that are not finished. Each API counts its own, and refuses or
// drops clients while the limit is exceeded. The methods may be called from several goroutines.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// NewBudget returns a budget with a limit. The default, for zero, is a quarter of the memory limit
// of the runtime, at least 32 MiB and at most 256 MiB.
func NewBudget(limitBytes int) *Budget {
	if limitBytes > 0 {
		return &Budget{limit: int64(limitBytes)}
	}
	memory := debug.SetMemoryLimit(-1) // returns the limit without changing it
	return &Budget{limit: min(max(memory/4, minBudgetBytes), maxBudgetBytes)}
}

// Add counts n more bytes, or fewer if n is negative, and returns the bytes in use.
func (b *Budget) Add(n int) int64 { return b.used.Add(int64(n)) }

// Used returns the bytes in use.
func (b *Budget) Used() int64 { return b.used.Load() }

// Limit returns the limit in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Allows reports whether a client may hold n bytes: they are few, or the limit is not exceeded.
func (b *Budget) Allows(n int) bool { return n <= SmallBytes || b.Used() <= b.limit }

// IsFarExceeded reports whether more than 5/4 of the limit is in use.
func (b *Budget) IsFarExceeded() bool { return b.Used() > b.limit+b.limit/4 }
