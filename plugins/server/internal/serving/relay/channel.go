package relay

import (
	"encoding/binary"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
)

// The types of message.
const (
	typeHello = 1 + iota
	typeWelcome
	typePiece
	typeAck
	typePing
	typeUnknown
)

const (
	// maxPieceBytes bounds the Data of a message.
	maxPieceBytes = 64 << 10
	// The window bounds the pieces that are not acknowledged, and with them what a heartbeat can have
	// ahead of it in the queue of the transport.
	windowPieces, windowBytes = 256, 512 << 10
	// resendTicks is how long a message may be without an answer before it is sent again.
	resendTicks = 4
)

// A piece has chunks of frames, which it takes from two lanes. Within a lane, frames keep their
// order. Large results take the second, so that they delay no others.
//
//	lane    1 byte
//	length  uvarint
//	left    uvarint: the bytes of the frame in later chunks
//	bytes
const (
	laneOrdered, laneBulk = 0, 1
	maxChunkHeadBytes     = 1 + 2*binary.MaxVarintLen32
)

var errChunk = errors.New("malformed chunk")

// frame is a frame to be sent, in two parts so that the body is copied only into pieces.
type frame struct {
	head, body []byte // the bytes not yet put in a piece
}

// left returns the number of bytes that are in no piece. Unless that is zero, the receiver cannot
// have acted on the frame.
func (f *frame) left() int { return len(f.head) + len(f.body) }

// channel is one end of a session. It passes each frame on once, or else stalls.
//
// Invariants:
//  1. unacked[i] is the piece with the number acked+1+i.
//  2. The keys of early are above received+1 and at most received+windowPieces.
type channel struct {
	addr     core.Addr
	envelope core.Message // Kind, Group, From, To, and as Token the session; zero: none yet
	outbox   []core.Message

	lanes        [2][]*frame
	queuedBytes  int // of the frames in lanes
	unacked      [][]byte
	unackedBytes int
	acked        uint64
	suspectUpTo  uint64 // pieces up to this one were sent before a loss
	stalled      int    // ticks since a piece was acknowledged, while some are not

	maxFrameBytes int // the largest frame that it accepts
	received      uint64
	early         map[uint64][]byte
	partial       [2][]byte // the beginning of a frame; its capacity is the size of the whole
	owed          amount    // pieces received since the last acknowledgment
	isAckDue      bool
	silent        int // ticks since the last message
}

func newChannel(kind core.MessageKind, from, to core.NodeID, addr core.Addr, limit int) channel {
	return channel{
		addr: addr, maxFrameBytes: limit, early: map[uint64][]byte{},
		envelope: core.Message{Kind: kind, Group: core.DefaultGroup, From: from, To: to},
	}
}

// put queues a frame.
func (c *channel) put(lane int, f *frame) {
	c.lanes[lane], c.queuedBytes = append(c.lanes[lane], f), c.queuedBytes+f.left()
}

// post queues a message of the session, which also acknowledges what was received.
func (c *channel) post(number uint64, data []byte) {
	m := c.envelope
	m.Round, m.Offset, m.Data = c.received, int64(number), data
	c.outbox, c.owed, c.isAckDue = append(c.outbox, m), amount{}, false
}

// greet queues a hello or a welcome.
func (c *channel) greet(kind byte, nonce uint64) {
	m := c.envelope
	m.Round, m.Data = nonce, []byte{kind}
	c.outbox = append(c.outbox, m)
}

// flush sends the queued messages, and as many new pieces as the window has room for.
func (c *channel) flush(t core.Transport) {
	for c.envelope.Token != 0 && c.queuedBytes > 0 &&
		len(c.unacked) < windowPieces && c.unackedBytes < windowBytes {
		piece := c.cut()
		c.unacked, c.unackedBytes = append(c.unacked, piece), c.unackedBytes+len(piece)
		c.post(c.acked+uint64(len(c.unacked)), piece)
	}
	if c.isAckDue {
		c.post(0, []byte{typeAck})
	}
	if len(c.outbox) > 0 {
		t.Send(c.addr, c.outbox)
		clear(c.outbox)
		c.outbox = c.outbox[:0]
	}
}

// cut takes the next piece from the lanes. Each gets at least half of it.
func (c *channel) cut() []byte {
	heads := maxChunkHeadBytes * (len(c.lanes[laneOrdered]) + len(c.lanes[laneBulk]))
	piece := append(make([]byte, 0, min(maxPieceBytes, 1+c.queuedBytes+heads)), typePiece)
	if len(c.lanes[laneBulk]) > 0 {
		piece = c.fill(c.fill(piece, laneOrdered, maxPieceBytes/2), laneBulk, maxPieceBytes)
	}
	return c.fill(piece, laneOrdered, maxPieceBytes)
}

// fill appends chunks of a lane to a piece, up to a size.
func (c *channel) fill(piece []byte, lane, size int) []byte {
	for len(c.lanes[lane]) > 0 && len(piece)+maxChunkHeadBytes < size {
		f := c.lanes[lane][0]
		n := min(f.left(), size-len(piece)-maxChunkHeadBytes)
		piece = binary.AppendUvarint(append(piece, byte(lane)), uint64(n))
		piece = binary.AppendUvarint(piece, uint64(f.left()-n))
		ofHead := min(n, len(f.head))
		piece = append(append(piece, f.head[:ofHead]...), f.body[:n-ofHead]...)
		f.head, f.body, c.queuedBytes = f.head[ofHead:], f.body[n-ofHead:], c.queuedBytes-n
		if f.left() == 0 {
			c.lanes[lane][0], c.lanes[lane] = nil, c.lanes[lane][1:]
		}
	}
	return piece
}

// tick repeats the oldest piece if its acknowledgment is overdue.
func (c *channel) tick() {
	c.silent++
	c.isAckDue = c.isAckDue || c.owed.calls > 0
	if len(c.unacked) == 0 {
		return
	}
	if c.stalled++; c.stalled%resendTicks == 0 {
		c.suspectUpTo = c.acked + uint64(len(c.unacked))
		c.post(c.acked+1, c.unacked[0])
	}
}

// receive handles a piece, an ack or a ping, and calls handle for each frame that is complete now.
// After an error the channel is unusable.
func (c *channel) receive(m *core.Message, handle func(frame []byte) error) error {
	c.silent = 0
	c.acknowledge(m.Round)
	number := uint64(m.Offset)
	switch {
	case m.Data[0] != typePiece:
		c.isAckDue = c.isAckDue || m.Data[0] == typePing
		return nil
	case number <= c.received || number > c.received+windowPieces:
		c.isAckDue = true
		return nil
	}
	c.early[number] = m.Data[1:]
	c.isAckDue = c.isAckDue || len(c.early) > 1
	for piece, ok := c.early[c.received+1]; ok; piece, ok = c.early[c.received+1] {
		c.received++
		delete(c.early, c.received)
		c.owed = amount{c.owed.calls + 1, c.owed.bytes + len(piece)}
		if err := c.unpack(piece, handle); err != nil {
			return err
		}
	}
	c.isAckDue = c.isAckDue || c.owed.calls >= windowPieces/4 || c.owed.bytes >= windowBytes/4
	return nil
}

// acknowledge releases the pieces up to a number. If the next was sent before a loss, it is
// probably lost too, and is repeated at once.
func (c *channel) acknowledge(number uint64) {
	if number <= c.acked || number > c.acked+uint64(len(c.unacked)) {
		return
	}
	for ; c.acked < number; c.acked++ {
		c.unackedBytes -= len(c.unacked[0])
		c.unacked[0], c.unacked = nil, c.unacked[1:]
	}
	c.stalled = 0
	if c.acked < c.suspectUpTo {
		c.post(c.acked+1, c.unacked[0])
	}
}

// unpack reads the chunks of a piece.
func (c *channel) unpack(piece []byte, handle func(frame []byte) error) error {
	for len(piece) > 0 {
		lane := piece[0]
		length, n := binary.Uvarint(piece[1:])
		left, k := binary.Uvarint(piece[1+max(n, 0):])
		if lane > laneBulk || n <= 0 || k <= 0 || length > uint64(len(piece)-1-n-k) ||
			left > uint64(c.maxFrameBytes)-length {
			return errChunk
		}
		end := 1 + n + k + int(length)
		whole, err := c.join(lane, piece[1+n+k:end:end], int(left))
		if err == nil && left == 0 {
			err = handle(whole)
		}
		if err != nil {
			return err
		}
		piece = piece[end:]
	}
	return nil
}

// join adds a chunk to the frame of its lane, and returns the frame so far.
func (c *channel) join(lane byte, chunk []byte, left int) ([]byte, error) {
	begun := c.partial[lane]
	switch {
	case begun == nil && left == 0:
		return chunk, nil
	case begun == nil:
		begun = garbage.Grow(nil, len(chunk)+left, false)
	case len(begun)+len(chunk)+left != cap(begun):
		return nil, errChunk
	}
	begun = append(begun, chunk...)
	c.partial[lane] = begun
	if left == 0 {
		c.partial[lane] = nil
	}
	return begun, nil
}
