package session

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Op is the operation that an entry performs on a session.
type Op uint8

// The operations.
const (
	OpOpen    Op = 1 // open a session; the result is its ID, see DecodeID
	OpCommand Op = 2 // apply a command
	OpClose   Op = 3 // delete the session
	// OpKeyed applies a command unless its key is known. Nodes of version 0.1 reject it, so it must
	// not get into the log while the group can have any: see core.RequestKeyed.
	OpKeyed Op = 4
)

// orderedBit is set in the encoded Op of a header that is Ordered.
const orderedBit = 0x10

// MaxNumber is the largest session ID and sequence number.
const MaxNumber = 1<<63 - 1

// Header precedes the command in the Data of a core.EntrySession.
type Header struct {
	Op       Op
	Session  uint64          // the ID, up to MaxNumber; zero for OpOpen
	Sequence uint64          // number of the command in its session, 1 … MaxNumber; else zero
	Done     uint64          // the client has the results of all commands up to this one
	Key      core.CommandKey // for OpKeyed, which has no other field but Age
	Age      KeyAge          // of Key

	// Ordered gives the header the field After. Below core.LevelOrder, such an entry gets CodeHeader
	// and changes nothing, so OpOpen with Ordered tells a client whether it can use After.
	Ordered bool
	// After is an earlier command of the session; zero: none. Until that has a result or is done,
	// this command gets CodeWindow. A sequence of commands that each name the one before is applied
	// in order, however its entries are lost, delayed or repeated on their way to the log.
	After uint64
}

// ErrHeader is returned by Decode for malformed data.
var ErrHeader = errors.New("session: invalid header")

// AppendBinary appends the encoding of h to dst. The command follows it.
//
//	0  op        1 byte, plus 0x10 if Ordered
//	1  session   uvarint
//	   sequence  uvarint
//	   done      uvarint
//	   after     uvarint, only if Ordered
//
// OpKeyed has the encodings of its Age and its Key instead, and is the only one for which there can
// be an error. This makes Header an encoding.BinaryAppender.
func (h Header) AppendBinary(dst []byte) ([]byte, error) {
	if h.Op == OpKeyed {
		return h.Key.AppendBinary(h.Age.Append(dst))
	}
	op := byte(h.Op)
	if h.Ordered {
		op |= orderedBit
	}
	dst = append(dst, op)
	dst = binary.AppendUvarint(dst, h.Session)
	dst = binary.AppendUvarint(dst, h.Sequence)
	dst = binary.AppendUvarint(dst, h.Done)
	if h.Ordered {
		dst = binary.AppendUvarint(dst, h.After)
	}
	return dst, nil
}

// Decode decodes a header and returns the bytes after it. Its error wraps ErrHeader.
func Decode(src []byte) (Header, []byte, error) {
	var h Header
	command, err := h.decode(src)
	if err != nil {
		return Header{}, nil, err
	}
	return h, command, nil
}

// decode is Decode into a zero Header, which saves Apply a copy for each command.
func (h *Header) decode(src []byte) ([]byte, error) {
	if len(src) == 0 || Op(src[0]&^orderedBit) < OpOpen || Op(src[0]&^orderedBit) > OpClose {
		age, rest := cutKeyAge(src)
		k, command, ok := core.DecodeCommandKey(rest)
		if !ok {
			return nil, fmt.Errorf("%w: no operation", ErrHeader)
		}
		h.Op, h.Key, h.Age = OpKeyed, k, age
		return command, nil
	}
	h.Op, h.Ordered, src = Op(src[0]&^orderedBit), src[0]&orderedBit != 0, src[1:]
	var fields [4]uint64
	count := len(fields)
	if !h.Ordered {
		count--
	}
	for i := range count {
		v, n := binary.Uvarint(src)
		if n <= 0 {
			return nil, fmt.Errorf("%w: cut short", ErrHeader)
		}
		fields[i], src = v, src[n:]
	}
	h.Session, h.Sequence, h.Done, h.After = fields[0], fields[1], fields[2], fields[3]
	if (h.Op == OpOpen) != (h.Session == 0) || (h.Op == OpCommand) != (h.Sequence > 0) ||
		max(h.Done, h.After) >= max(h.Sequence, 1) || max(h.Session, h.Sequence) > MaxNumber {
		return nil, fmt.Errorf("%w: fields that do not go together: %+v", ErrHeader, *h)
	}
	return src, nil
}

// DecodeID decodes the result of OpOpen.
func DecodeID(reply []byte) (uint64, error) {
	if len(reply) != 8 {
		return 0, fmt.Errorf("session: reply to open has %d bytes, want 8", len(reply))
	}
	return binary.BigEndian.Uint64(reply), nil
}
