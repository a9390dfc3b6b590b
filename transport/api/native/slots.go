package native

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const (
	// slotShare divides the limit of the budget into that of the slots of all connections.
	slotShare = 16
	// slotBytes is the memory of a slot beside its encoded credentials.
	slotBytes = 256
)

// slot has credentials that a client has sent by wire.OpRemember.
type slot struct {
	credentials *core.Credentials
	bytes       int64 // counted in Server.slotBytes
}

// remember handles a wire.OpRemember.
func (c *conn) remember(r *wire.Request) error {
	if r.ID > wire.MaxSlots || len(r.Credentials) > wire.MaxSlotBytes {
		return fmt.Errorf("%w request: %d bytes for slot %d", wire.ErrMalformed, len(r.Credentials), r.ID)
	}
	if err := c.identify(r.Credentials); err != nil {
		return err
	}
	c.forget(uint16(r.ID))
	s := slot{c.from.credentials, int64(len(r.Credentials) + slotBytes)}
	if c.server.slotBytes.Add(s.bytes) > c.server.budget.Limit()/slotShare {
		c.server.slotBytes.Add(-s.bytes)
		return nil
	}
	if c.slots == nil {
		c.slots = map[uint16]slot{}
	}
	c.slots[uint16(r.ID)] = s
	return nil
}

// forget empties a slot.
func (c *conn) forget(number uint16) {
	c.server.slotBytes.Add(-c.slots[number].bytes)
	delete(c.slots, number)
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
