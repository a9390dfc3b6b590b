package native

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// channelIdleTime is how long a channel is kept without a request. Its client opens another when it
// needs one.
const channelIdleTime = time.Minute

// newChannel returns a conn that is a channel of t. It gets no turn with the writer before
// openChannel, so that it counts in the limits while its machine is looked for.
func newChannel(t *trunk, id uint64, machine string) *conn {
	s := t.server
	c := &conn{server: s, service: s.service, guard: s.config.Guard, trunk: t, id: id, hasTurn: true}
	c.name, c.room.L = machine, &c.mu
	c.finalReply = wire.Reply{Outcome: wire.OutcomeClosed}
	c.held.Budget = s.budget.Budget
	return c
}

// openChannel answers the binding of a channel with the outcome of Server.find. Without a machine
// and an error, the channel is for the default machine.
func (c *conn) openChannel(machine core.MachineService, err error) {
	isDefault := machine == nil && err == nil
	origin := c.server.origin()
	if !isDefault {
		origin = c.server.originOfMachine(c.name, machine, err)
	}
	greeting := (&wire.Reply{Outcome: wire.OutcomeOrigin, Value: origin.Encode()}).AppendFrame(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.greeting, c.sendsOrigin, c.sentHistory = greeting, isDefault, origin.ID
	switch {
	case c.phase == closed:
	case err != nil:
		c.finishLocked()
	default:
		if !isDefault {
			c.machine, c.service, c.guard = machine, machine, machine
		}
		c.held.ChargeToMachine(c.name)
		c.enterLocked(open)
	}
	c.hasTurn = false
	c.wakeWriter()
}

// isBinding reports whether the machine of a channel is still looked for.
func (c *conn) isBinding() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.phase == handshaking
}

// beginBatch returns how many more requests a channel may submit, or false if it has ended. It
// waits only for a client that leaves its replies unread, and never for the machine.
func (c *conn) beginBatch() (window int, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.phase < finished && c.encoded > c.server.config.MaxInFlight {
		c.room.Wait()
	}
	if c.phase == open {
		c.looks = 0
		if c.isDropped() {
			c.endLocked()
		}
	}
	c.chargeChannel()
	return c.server.config.MaxInFlight - (c.inFlight - c.encoded), c.phase < finished
}

// chargeChannel counts a channel in the shares of the user of its trunk. A gateway has a share for
// each machine, so that one cannot keep the others out. The caller is the reader, and holds mu.
func (c *conn) chargeChannel() {
	user := c.trunk.first
	if c.first == user {
		return
	}
	c.first = user
	if c.trunk.users == severalUsers {
		user = &core.Credentials{Gateway: user.Gateway + " " + c.name}
	}
	_ = c.held.ChargeTo(user) // only further bytes are refused
}

// takeTurn removes a buffer of replies from the queue of a channel; it may be empty. isLast reports
// whether the channel ends with it.
func (c *conn) takeTurn() (p replyBuffer, isLast bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == closed {
		final := wire.Reply{Outcome: wire.OutcomeUnknown, Message: c.cause.Error()}
		return replyBuffer{final.AppendFrame(nil), 0}, true
	}
	p, _ = c.nextBuffer()
	if c.phase == finished && len(c.out) == 0 {
		return p, true
	}
	c.hasTurn = false
	if len(c.out) > 0 || c.phase == draining && c.inFlight == c.encoded {
		c.wakeWriter()
	}
	return p, false
}

// endIfUnused frees the unused buffers of a channel, and ends the channel if it is idle or its
// machine was dropped. It is called once in lookPause.
func (c *conn) endIfUnused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.freeBuffers()
	c.looks++
	if c.phase == open && c.inFlight > 0 {
		c.looks = 0
	}
	switch waited := time.Duration(c.looks) * lookPause; {
	case c.phase == open && (waited > channelIdleTime || c.isDropped()):
		c.endLocked()
	case c.phase == draining && waited > c.server.config.Grace && c.isDropped():
		c.closeLocked(errDropped)
	}
}

// isDropped reports whether the machine of a channel was dropped. The caller holds mu.
func (c *conn) isDropped() bool {
	if c.machine == nil {
		return false
	}
	select {
	case <-c.machine.Dropped():
		return true
	default:
		return false
	}
}

// endLocked ends an open channel after the replies to its requests. If it has none, it answers no
// more requests, not even for a status.
func (c *conn) endLocked() {
	if c.inFlight == c.encoded {
		c.finishLocked()
	} else {
		c.enterLocked(draining)
	}
}
