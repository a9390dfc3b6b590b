package native

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// Replied implements core.Caller.
func (c *caller) Replied(token uint64, from core.Reply) {
	if from.Err != nil && c.machine != nil {
		from.Err = c.withoutNoMachine(from.Err)
	}
	reply := c.encode(token, from)
	if reply.Leader != 0 {
		reply.API = c.server.config.APIAddr(reply.Leader)
	}
	c.reply(&reply, c.kind, c.bytes)
}

// encode converts a reply. It replaces a value beyond MaxReplyBytes by OutcomeReplyTooLarge.
func (c *conn) encode(id uint64, from core.Reply) wire.Reply {
	reply := wire.Reply{ID: id}
	reply.SetResult(from)
	if n, limit := len(reply.Value), c.server.config.MaxReplyBytes; n > limit {
		reply.Outcome, reply.Value = wire.OutcomeReplyTooLarge, nil
		reply.Message = fmt.Sprintf("%d bytes, limit %d", n, limit)
	}
	return reply
}

// replyBuffer is a buffer of replies.
type replyBuffer struct {
	buf     []byte
	replies int
}

// reply queues a reply for the writer, or its refusal if the budget has no room for it. The request
// was of the given kind, and has counted with asked bytes.
func (c *conn) reply(r *wire.Reply, kind core.RequestKind, asked int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked -= asked
	if c.phase >= finished {
		c.updateBudget()
		return
	}
	if err := c.makeRoom(r, kind); err != nil {
		r.Outcome, r.Code, r.Message, r.Value = wire.OutcomeBusy, "", err.Error(), nil
		if kind != core.RequestQuery {
			r.Outcome = wire.OutcomeReplyTooLarge
		} else {
			r.Index = 0 // of a refusal, it is a time
		}
	}
	c.out = r.AppendFrame(c.out)
	c.packed++
	c.encoded++
	c.updateBudget()
	if c.pending+len(c.out) > c.server.config.MaxPendingBytes {
		c.server.budget.dropped.Add(1)
		c.closeLocked(errBacklog) // interrupts a write under way
		return
	}
	c.wakeWriter()
}

// makeRoom makes room in out for a reply. One that would make out larger than partBytes begins a
// new buffer, so that large replies are not copied when a buffer grows, and each buffer is freed
// after its write.
func (c *conn) makeRoom(r *wire.Reply, kind core.RequestKind) error {
	size := len(r.Value) + len(r.Code) + len(r.Message)
	n, used := size+len(r.API)+wire.MaxHeadBytes, len(c.out)
	if size <= freeBytes && used < partBytes || used+n <= cap(c.out) {
		return nil
	}
	if kind == core.RequestQuery && size > core.SmallBytes &&
		c.pending+used > 0 && c.pending+used+size > c.server.config.MaxPendingBytes/2 {
		return errCrowded // or one client of a gateway could have the connection of all closed
	}
	isFull := used > 0 && used+size > partBytes
	room := max(used+n, min(2*used, partBytes))
	more := room - cap(c.out)
	if isFull {
		room, more = n, n
	}
	if size > freeBytes && r.Outcome == wire.OutcomeOK { // an error says what has happened
		if err := c.checkBacklog(kind, more); err != nil {
			return err
		}
		if err := c.take(kind, more, size); err != nil {
			return err
		}
	}
	if !isFull {
		c.out = append(make([]byte, 0, room), c.out...)
		return nil
	}
	c.full = append(c.full, replyBuffer{c.out, c.packed})
	c.pending, c.pendingRoom = c.pending+used, c.pendingRoom+cap(c.out)
	if c.out, c.packed, c.spare = c.spare, 0, nil; cap(c.out) < room {
		c.out = make([]byte, 0, room)
	}
	return nil
}

// write writes queued replies until the final reply or the end of the connection.
func (c *conn) write() {
	for last := false; !last; {
		var p replyBuffer
		if p, last = c.takeBuffer(); p.buf == nil {
			return
		}
		err := c.send(p.buf)
		c.written(p)
		if err != nil {
			c.close(fmt.Errorf("write replies: %w", err))
			return
		}
	}
	c.closeWrite()
}

// takeBuffer waits for replies and removes a buffer of them from the queue. The buffer is nil if
// the connection has ended. last reports whether it includes the final reply.
func (c *conn) takeBuffer() (p replyBuffer, last bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.phase < closed && len(c.out) == 0 && !(c.phase == draining && c.inFlight == 0) {
		c.work.Wait()
	}
	return c.nextBuffer()
}

// nextBuffer is takeBuffer without waiting. The caller holds mu.
func (c *conn) nextBuffer() (p replyBuffer, last bool) {
	originFrame := c.originFrame()
	switch {
	case c.phase == closed:
		return replyBuffer{}, false
	case originFrame != nil:
		p = replyBuffer{originFrame, 0}
	case len(c.full) > 0:
		p = c.full[0]
		c.full[0] = replyBuffer{}
		c.full = c.full[1:]
		c.pending, c.pendingRoom = c.pending-len(p.buf), c.pendingRoom-cap(p.buf)
	default:
		if last = c.phase == draining && c.inFlight == c.encoded; last {
			c.finishLocked()
		}
		p = replyBuffer{c.out, c.packed}
		c.out, c.packed, c.spare = c.spare, 0, nil
	}
	c.encoded -= p.replies
	c.writing = cap(p.buf)
	c.updateBudget()
	return p, last
}

// finishLocked queues the final reply.
func (c *conn) finishLocked() {
	c.out = c.finalReply.AppendFrame(c.out)
	c.enterLocked(finished)
}

// originFrame returns a frame with the Origin if the history has changed since the last one, else
// nil. It is written before the replies that were given in the new history.
func (c *conn) originFrame() []byte {
	if greeting := c.greeting; greeting != nil {
		c.greeting = nil
		return greeting
	}
	if !c.sendsOrigin || c.server.config.History().ID == c.sentHistory {
		return nil
	}
	origin := c.server.origin()
	c.sentHistory = origin.ID
	reply := wire.Reply{Outcome: wire.OutcomeOrigin, Value: origin.Encode()}
	return reply.AppendFrame(nil)
}

// send writes a buffer in parts, each within StallTimeout.
func (c *conn) send(buf []byte) error {
	for len(buf) > 0 {
		if !c.extendDeadline() {
			return core.ErrClosed
		}
		n, err := c.link.Write(buf[:min(len(buf), partBytes)])
		if err != nil {
			return err
		}
		buf = buf[n:]
	}
	return nil
}

// extendDeadline starts the time limit for the next part. It returns false if the connection has
// ended.
func (c *conn) extendDeadline() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == closed {
		return false
	}
	c.wroteAt = time.Now()
	_ = c.link.SetWriteDeadline(c.wroteAt.Add(c.server.config.StallTimeout))
	return true
}

// written removes written replies from the requests in flight and keeps their buffer for reuse.
func (c *conn) written(p replyBuffer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing = 0
	if cap(p.buf) <= keptBytes && c.phase < closed &&
		(cap(p.buf) <= ownBytes/4 || !c.IsShort()) {
		c.spare = p.buf[:0]
	}
	c.updateBudget()
	c.inFlight -= p.replies
	c.room.Signal()
}

// closeWrite closes the sending side and gives the client linger to close the other. A full close
// with unread requests would reset the connection, and the client could lose the final reply.
func (c *conn) closeWrite() {
	if half, ok := c.link.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	c.limit(closed, c.link.SetReadDeadline, linger)
}
