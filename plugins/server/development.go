package server

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Development has settings for a throwaway cluster, such as that of tidelock dev. The zero value
// changes nothing.
type Development struct {
	// Language is the newest version of the language in which the first script is installed; default
	// the newest that all nodes know.
	Language uint32
	// Printer receives the output of the script instead of the log; see scripting.Machine.UsePrinter.
	Printer scripting.Printer
	// UserOf returns the results of ctx.user() and ctx.claims() for the token of a call while
	// access control is off, or empty strings. It is called from several goroutines; default no
	// user.
	UserOf func(token string) (user, claims string)
	// UnsignedRoutes lets the program submit the call @route with Node.Do, as if its signature were
	// checked, and lets scripts name webhooks that the configuration lacks.
	UnsignedRoutes bool
	// RouteConnections replaces the limit of the port for routes; zero: it follows from the memory.
	RouteConnections int
	// ShrinkTables divides the limits of sessions and idempotency keys, so that tests reach them
	// soon. It must be the same on all nodes, at every start; default 1.
	ShrinkTables int
	// RemoveAfter replaces the silence after which a leader with discovery removes a learner, so that
	// tests need not wait for it; default 24 hours.
	RemoveAfter time.Duration
	// Budget is the memory for clients, for tests that shrink or watch it; default core.NewBudget(0).
	Budget *core.Budget
	// Memory returns the memory limit of the node, or zero for none, and the bytes that it uses beside
	// the states of its Lua machines. It is for tests of several nodes in one process; default the
	// limit and the use of the process.
	Memory func() (limit, used int64)
	// OpenLibrary replaces or hides registered libraries, for tests of nodes with different programs
	// in one process; default plugins.OpenLibrary.
	OpenLibrary func(name string, version int) (core.Library, error)
}
