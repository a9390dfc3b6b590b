package redisapi

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

const (
	// argumentBytes is the memory for an argument beside its text: a slice, and a string or a key.
	argumentBytes = 64
	// callBytes is the memory for a call in a pipeline or a transaction, beside its data.
	callBytes = 192
	// callCopies is how often a call is in memory on its way to the service: as it was encoded, in
	// its batch, with its session, and in the entry or frame that the service makes.
	callCopies = 4
)

// lasting counts memory that a client may keep for as long as it likes: a transaction,
// subscriptions, tracked keys, or a blocked command. All of these together get only half of the
// budget, so that they cannot keep requests and replies out.
type lasting struct {
	all   core.Hold // in the budget of all clients
	share core.Hold // in Server.lasting
}

func (s *Server) newLasting() lasting {
	l := lasting{core.Hold{Budget: s.budget}, core.Hold{Budget: s.lasting}}
	l.all.ChargeToMachine(s.machineName())
	return l
}

// machineName returns the machine in whose share of the budget the clients count.
func (s *Server) machineName() string { return cmp.Or(s.config.Machine, core.DefaultMachine) }

// chargeTo counts what l holds in the shares of a user. Only further bytes are refused.
func (l *lasting) chargeTo(who *core.Credentials) {
	_, _ = l.all.ChargeTo(who), l.share.ChargeTo(who)
}

// chargeTo counts the connection and its memory in the shares of a user, who may be nil.
func (c *conn) chargeTo(who *core.Credentials) {
	socket.Claim(c.link, who)
	c.server.hub.mu.Lock()
	c.tracked.chargeTo(who)
	c.server.hub.mu.Unlock()
	for _, h := range [...]*core.Hold{&c.in.hold, &c.w.hold, &c.work} {
		_ = h.ChargeTo(who) // only further bytes are refused
	}
	for _, l := range [...]*lasting{&c.queued, &c.subscribed, &c.in.earlyHold} {
		l.chargeTo(who)
	}
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	_ = c.out.counted.ChargeTo(who)
}

// take counts n more bytes, or returns a core.ErrBusy.
func (l *lasting) take(n int) error {
	size := l.all.Bytes() + n
	if l.share.Take(n, size) != nil {
		return l.all.Budget.Refusal()
	}
	err := l.all.Take(n, size)
	l.share.Set(l.all.Bytes())
	return err
}

// add counts n more bytes, whether there is room or not.
func (l *lasting) add(n int) {
	l.all.Set(l.all.Bytes() + n)
	l.share.Set(l.all.Bytes())
}

func (l *lasting) free(n int) { l.add(-n) }
func (l *lasting) release()   { l.free(l.all.Bytes()) }

// sizeOf returns the bytes of arguments.
func sizeOf(args [][]byte) (size int) {
	for _, arg := range args {
		size += len(arg)
	}
	return size
}

// idleBytes is the largest buffer that a connection keeps for reuse once the budget is half full.
const idleBytes = 4 << 10

func isHalfFull(b *core.Budget) bool { return b.Used() > b.Limit()/2 }
