package guard

import (
	"context"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// waits counts the commands that wait in an API against the quota of bytes. They have a count of
// their own: otherwise they could keep out their own polls, and the command that would wake them.
type waits struct{ guard *Guard }

// waitingCommand is a command that waits. Its last two fields are guarded by quotas.mu.
type waitingCommand struct {
	guard   *Guard
	bytes   int64
	usage   *usage // that it counts in; nil: none
	isEnded bool
}

// CountWaiting counts a command of the client of ctx while it waits, until end is called. The error
// is an access.ErrQuota. Other refusals are left to the command's next call.
func (w waits) CountWaiting(ctx context.Context, bytes int) (end func(), err error) {
	if !w.guard.policy().Enabled {
		return func() {}, nil
	}
	c := &waitingCommand{guard: w.guard, bytes: int64(bytes)}
	check := access.Request{Check: new(access.Operation(access.Describe))}
	reply := ask(ctx, c, core.Request{
		Kind: core.RequestAccess, Data: access.Encode(check), Credentials: core.CredentialsOf(ctx),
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
	if q.Bytes == 0 || c.usage != nil || c.isEnded {
		return nil
	}
	u := c.guard.usageOf(user, now)
	if u.waiting > 0 && u.waiting+c.bytes > q.Bytes {
		return exceeded(user, q.Bytes, "bytes of waiting commands")
	}
	u.waiting, c.usage = u.waiting+c.bytes, u
	return nil
}

func (c *waitingCommand) end() {
	c.guard.quotas.mu.Lock()
	defer c.guard.quotas.mu.Unlock()
	if c.usage != nil {
		c.usage.waiting -= c.bytes
	}
	c.usage, c.isEnded = nil, true
}
