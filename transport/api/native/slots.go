package native

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const (
	// slotShare limits the slots of all connections to the budget's limit / slotShare.
	slotShare = 16
	// slotBytes is the memory of a slot beside its encoded credentials.
	slotBytes = 256
)

// slot has credentials that a client has sent by wire.OpRemember.
type slot struct {
	credentials *core.Credentials
	bytes       int64 // counted in Server.slotBytes until the conn is closed
}

// remember handles a wire.OpRemember. An error ends the connection.
func (c *conn) remember(r *wire.Request) error {
	_, isInSlot := wire.DecodeSlot(r.Credentials)
	if n := len(r.Credentials); isInSlot || r.ID > wire.MaxSlots || n > wire.MaxSlotBytes {
		return fmt.Errorf("%w request: %d bytes for slot %d", wire.ErrMalformed, n, r.ID)
	}
	reader := c
	if c.trunk != nil {
		reader = c.trunk.conn
	}
	if err := reader.identify(r.Credentials); err != nil {
		return err
	}
	c.fillSlot(uint16(r.ID), slot{reader.from.credentials, int64(len(r.Credentials) + slotBytes)})
	return nil
}

// fillSlot replaces the credentials in a slot, or empties the slot if the server has no room.
func (c *conn) fillSlot(number uint16, s slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == closed { // no request is submitted any more, and the slots no longer count
		return
	}
	c.server.slotBytes.Add(-c.slots[number].bytes)
	delete(c.slots, number)
	if c.server.slotBytes.Add(s.bytes) > c.server.budget.Limit()/slotShare {
		c.server.slotBytes.Add(-s.bytes)
		return
	}
	if c.slots == nil {
		c.slots = map[uint16]slot{}
	}
	c.slots[number] = s
}

// addFromSlot is add for a request that has the credentials in a slot.
func (c *conn) addFromSlot(r *wire.Request, number uint16) {
	s, isFull := c.slots[number]
	if !isFull {
		c.answers = append(c.answers, wire.Reply{
			ID: r.ID, Outcome: wire.OutcomeBusy, Code: wire.CodeEmptySlot,
			Message: "the node has no room to remember the token",
		})
		return
	}
	c.from.encoded, c.from.credentials = append(c.from.encoded[:0], r.Credentials...), s.credentials
	c.add(r)
}
