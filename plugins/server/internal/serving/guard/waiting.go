package guard

import (
	"context"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// waits counts the commands and streams that wait in an API against the quotas of connections and
// of bytes. Their bytes have a count of their own: otherwise they could keep out their own polls,
// and the command that would wake them.
type waits struct{ guard *Guard }

// waitingCommand is a command that waits, or a stream. Its last two fields are guarded by
// quotas.mu.
type waitingCommand struct {
	guard   *Guard
	address string // of its connection; empty: none
	bytes   int64
	usage   *usage // that it counts in; nil: none
	isEnded bool
}

// CountWaiting counts a command of the client of ctx, or with zero bytes a stream, until end is
// called. The error is an access.ErrQuota. Other refusals are left to its next call.
func (w waits) CountWaiting(ctx context.Context, bytes int) (end func(), err error) {
	from := core.CredentialsOf(ctx)
	if !w.guard.policy().Enabled || from == nil || from.Address == "" && bytes == 0 {
		return func() {}, nil
	}
	c := &waitingCommand{guard: w.guard, address: from.Address, bytes: int64(bytes)}
	check := access.Request{Check: new(access.Operation(access.Describe))}
	reply := ask(ctx, c, core.Request{
		Kind: core.RequestAccess, Data: access.Encode(check), Credentials: from,
	})
	if errors.Is(reply.Err, access.ErrQuota) {
		c.end()
		return nil, reply.Err
	}
	return c.end, nil
}

// Submit implements core.Service, for the request that identifies the user.
func (c *waitingCommand) Submit(requests []core.Request) {
	b := c.guard.newBatch()
	for i := range requests {
		b.add(&call{guard: c.guard, request: requests[i], waiting: c})
	}
	b.submit()
}

// Status implements core.Service.
func (c *waitingCommand) Status() core.NodeStatus { return c.guard.Status() }

// count counts the command for a user, once. A single command always fits.
func (c *waitingCommand) count(user string, q access.Quota, now core.Instant) error {
	c.guard.quotas.mu.Lock()
	defer c.guard.quotas.mu.Unlock()
	if c.usage != nil || c.isEnded {
		return nil
	}
	u := c.guard.usageOf(user, now)
	if !u.hasRoomFor(c.address, q) {
		return exceeded(user, q.Connections, connectionsInUse)
	}
	if q.Bytes > 0 && c.bytes > 0 && u.waiting > 0 && u.waiting+c.bytes > q.Bytes {
		return exceeded(user, q.Bytes, "bytes of waiting commands")
	}
	u.connect(c.address, 1)
	u.waiting, c.usage = u.waiting+c.bytes, u
	return nil
}

func (c *waitingCommand) end() {
	c.guard.quotas.mu.Lock()
	defer c.guard.quotas.mu.Unlock()
	if c.usage != nil {
		c.usage.waiting -= c.bytes
		c.usage.connect(c.address, -1)
	}
	c.usage, c.isEnded = nil, true
}
