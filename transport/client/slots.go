package client

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// oldMaxToken is the size of the longest token that a server before 0.10 decodes.
const oldMaxToken = 8 << 10

// appendFrame appends a request to out. It sends long credentials once, and then the number of
// their slot. A status request has only one attempt, so it does not risk an empty slot. The caller
// holds mu.
func (c *conn) appendFrame(r *wire.Request) {
	n := len(r.Credentials)
	if n > c.maxToken {
		c.out = c.withinLimit(*r).AppendFrame(c.out)
		return
	}
	fitsSlot := n > core.MaxCredentialLength && n <= wire.MaxSlotBytes
	if !fitsSlot || c.slots == nil || r.Op == wire.OpStatus {
		c.out = r.AppendFrame(c.out)
		return
	}
	short := *r
	short.Credentials = c.slotOf(r.Credentials)
	c.out = short.AppendFrame(c.out)
}

// withinLimit replaces a token that the server cannot decode. It would close the connection, which
// may carry the requests of many users.
func (c *conn) withinLimit(r wire.Request) *wire.Request {
	from, _ := wire.DecodeCredentials(r.Credentials, "") // this client has encoded them
	if short := access.WithinLimit(from.Token, c.maxToken); short != from.Token {
		r.Credentials, _ = wire.EncodeCredentials(core.Credentials{Token: short})
	}
	return &r
}

// slotOf returns the encoded slot of credentials. If they have none, it appends the frame that
// fills one.
func (c *conn) slotOf(credentials []byte) []byte {
	if slot, ok := c.slots[&credentials[0]]; ok {
		return slot
	}
	if len(c.slots) == wire.MaxSlots {
		clear(c.slots)
	}
	number := uint16(len(c.slots) + 1)
	remember := wire.Request{ID: uint64(number), Op: wire.OpRemember, Credentials: credentials}
	c.out = remember.AppendFrame(c.out)
	slot := wire.AppendSlot(nil, number)
	c.slots[&credentials[0]] = slot
	return slot
}

// adopt records whether the server is too old: it states the size of its tokens from 0.10 on.
func (c *conn) adopt(o wire.Origin) {
	c.isTooOld, c.maxToken = o.MaxToken == 0, cmp.Or(o.MaxToken, oldMaxToken)
	c.slots = map[*byte][]byte{}
}

// stopSlots makes all further requests carry their credentials.
func (c *conn) stopSlots() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots = nil
}
