package client

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// appendFrame appends a request to out. It sends long credentials once, and then the number of
// their slot. The caller holds mu.
func (c *conn) appendFrame(r wire.Request) {
	n := len(r.Credentials)
	if c.slots == nil || n <= core.MaxCredentialLength || n > wire.MaxSlotBytes {
		c.out = r.AppendFrame(c.out)
		return
	}
	key := &r.Credentials[0]
	slot, isKnown := c.slots[key]
	if !isKnown {
		if len(c.slots) == wire.MaxSlots {
			clear(c.slots)
		}
		slot = uint16(len(c.slots) + 1)
		c.slots[key] = slot
		remember := wire.Request{ID: uint64(slot), Op: wire.OpRemember, Credentials: r.Credentials}
		c.out = remember.AppendFrame(c.out)
	}
	var buf [2]byte
	r.Credentials = wire.AppendSlot(buf[:0], slot)
	c.out = r.AppendFrame(c.out)
}

// stopSlots makes all further requests carry their credentials.
func (c *conn) stopSlots() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots = nil
}
