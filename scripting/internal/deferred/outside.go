package deferred

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// A script stores its calls to outside services in the outbox; see script.OutboxName. The machine
// never sends them, so replays and plans cannot. A caller on the leader reads them by @calls,
// sends them, and proposes @answer.

// Outbox summarizes the calls to outside services.
type Outbox struct {
	Services []string             // the services that the running script declares
	Loads    []script.ServiceLoad // one per service that has calls, by name
	Made     core.Index           // the entry that first installed a script with a service
	History  core.HistoryID       // calls are sent only in this history; zero: none yet

	// HasMigrated reports that calls of the entry Made, and so of migrate, are pending. It is set only
	// while History is zero.
	HasMigrated bool
}

// Outside ends the calls to outside services, and publishes their summary.
type Outside struct {
	*current.State
	execute Executor // runs an answer's command

	outboxAt  int // the number of script.OutboxName, or -1
	outbox    atomic.Pointer[Outbox]
	outboxSum uint64          // the digest of that collection when outbox was made
	onOutbox  func()          // may be nil
	onDrop    func(id string) // may be nil

	deadline  atomic.Int64                             // firstDeadline when outbox was made
	onTimeout func(*script.OutsideCall, *core.Failure) // may be nil
}

// NewOutside returns the Outside of a state. execute runs the command that gets an answer.
func NewOutside(st *current.State, execute Executor) (o Outside) {
	o.State, o.execute = st, execute
	o.deadline.Store(effects.Never)
	return
}

// OnOutbox has f called after each batch that may have changed the outbox.
func (o *Outside) OnOutbox(f func()) { o.onOutbox = f }

// OnDrop has f called for each call that an operator drops.
func (o *Outside) OnDrop(f func(id string)) { o.onDrop = f }

// Outbox returns the summary as of the last batch, or nil. It may be called from any goroutine.
func (o *Outside) Outbox() *Outbox { return o.outbox.Load() }

// HasOutbox reports whether a script of the machine has had a service.
func (o *Outside) HasOutbox() bool { return o.outboxAt >= 0 }

// box returns the outbox, which must exist.
func (o *Outside) box() script.Outbox {
	return script.Outbox{View: o.Live, Space: o.Space, At: o.outboxAt}
}

// FindOutbox finds the outbox after the collections were arranged.
func (o *Outside) FindOutbox() { o.outboxAt = slices.Index(o.Space.Names(), script.OutboxName) }

// PublishOutbox updates the result of Outbox, if the calls or the services have changed.
func (o *Outside) PublishOutbox() {
	if o.outboxAt < 0 {
		if o.outbox.Load() != nil {
			o.outbox.Store(nil)
			o.deadline.Store(effects.Never)
		}
		return
	}
	was, sum := o.outbox.Load(), o.Live.DigestOf(state.Reads(1)<<(o.outboxAt%64))
	if was != nil && sum == o.outboxSum && slices.Equal(was.Services, o.Writer.Services) {
		return
	}
	now := Outbox{Services: o.Writer.Services, Loads: o.box().Loads()}
	now.Made, now.History, _ = o.box().Origin()
	hasCallOfMigrate := func(l script.ServiceLoad) bool {
		prefix := script.CallsKey(script.PendingCalls, l.Service)
		first := o.Live.Page(nil, o.outboxAt, prefix, prefix+state.BehindRank, 1)
		return len(first) > 0 && script.DecodeOutsideCall(first[0]).Made.Index == now.Made
	}
	now.HasMigrated = now.History == 0 && slices.ContainsFunc(now.Loads, hasCallOfMigrate)
	deadline, _ := o.firstDeadline()
	o.deadline.Store(deadline)
	o.outboxSum = sum
	o.outbox.Store(&now)
	staysEmpty := was != nil && len(now.Loads)+len(was.Loads) == 0
	if o.onOutbox != nil && !staysEmpty {
		o.onOutbox()
	}
}
