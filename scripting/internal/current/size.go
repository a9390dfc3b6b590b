package current

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
)

// SizeLimit is the size limit of a machine. It is replicated state.
type SizeLimit struct {
	bytes   int64  // zero: none
	machine string // the name in failures; empty without a limit
}

// NewSizeLimit returns the limit of a machine, which is none unless bytes is positive.
func NewSizeLimit(machine string, bytes int64) SizeLimit {
	if bytes <= 0 {
		return SizeLimit{}
	}
	return SizeLimit{bytes, machine[:min(len(machine), 255)]}
}

// IsSet reports whether there is a limit.
func (l SizeLimit) IsSet() bool { return l.bytes != 0 }

// Limit returns the size limit.
func (st *State) Limit() SizeLimit { return st.limit }

// SetLimit replaces the size limit, which also limits the events.
func (st *State) SetLimit(l SizeLimit) {
	st.limit = l
	st.Effects.SetSizeLimit(l.bytes)
}

// Size returns the size of the state, with the writes that are not committed.
func (st *State) Size() int64 { return st.sizeWith(st.Writer, st.orders) }

// sizeWith is Size under a script, which has these orders.
func (st *State) sizeWith(s *script.Script, orders [][]string) int64 {
	return s.SizeIn(st.Space, orders) + st.Effects.TimerBytes()
}

// Room returns the size that the next writes may lead to, or zero if there is no limit.
func (st *State) Room() int64 {
	if st.limit.bytes == 0 {
		return 0
	}
	return max(st.limit.bytes, st.Size())
}

// webhookReserve: visitors leave 1/webhookReserve of the size limit free, if the script has a
// webhook. It decides which commands fail, so it must never change.
const webhookReserve = 16

// RoomOfCommand is Room for the next command, whose route may be zero. It returns zero within a
// transaction, which is checked as a whole.
func (st *State) RoomOfCommand(route *script.Routed) int64 {
	if st.inTransaction {
		return 0
	}
	return max(st.roomOf(route), st.timerRoom)
}

// roomOf is Room for a route. Only from core.LevelAccounts on does a route have a payer.
func (st *State) roomOf(route *script.Routed) int64 {
	if st.limit.bytes != 0 && route.RouteSpec != nil && len(st.Writer.Routes.Webhooks) > 0 {
		if _, isVisitor := access.NetworkOf(st.Effects.Payer()); isVisitor {
			return max(st.limit.bytes-st.limit.bytes/webhookReserve, st.Size())
		}
	}
	return st.Room()
}

// Exceeds returns a failure if the state is larger than an earlier result of Room.
func (st *State) Exceeds(room int64) *core.Failure {
	if room == 0 {
		return nil
	}
	return st.limit.check(st.Size(), room)
}

// ExceedsUnder is Exceeds for a space that is arranged for another script. A rollback always fits,
// also that of an upgrade of the language, after which more rows may count.
func (st *State) ExceedsUnder(s *script.Script, room int64) *core.Failure {
	undoesUpgrade := s.Version == st.Writer.Version && st.Writer.Rules.Room && !s.Rules.Room
	if room == 0 || stored.IsRollback(s, st.Writer) || undoesUpgrade {
		return nil
	}
	return st.limit.check(st.sizeWith(s, s.Orders()), room)
}

// exemptRoom is how far exempt growth may take the size beyond twice its limit. It decides which
// commands fail, so it must never change.
const exemptRoom = 64 << 20

// extend adds exempt growth to a result of Room. If a sum overflows, room is unchanged.
func (l SizeLimit) extend(room, exempted int64) int64 {
	if room == 0 {
		return 0
	}
	return max(room, min(room+exempted, 2*l.bytes+exemptRoom))
}

// check returns a failure if a size is more than room. Sessions record its text, so that must not
// change, not even the name raft-client.
func (l SizeLimit) check(size, room int64) *core.Failure {
	if size <= room {
		return nil
	}
	var reserve string
	if size <= l.bytes { // see roomOf
		reserve = fmt.Sprintf(", of which visitors leave 1/%d to webhooks", webhookReserve)
	}
	return &core.Failure{Code: script.Full, Message: fmt.Sprintf("machine %s would grow to %d bytes, "+
		"and its limit is %d%s; delete data, or raise the limit: raft-client machine set %[1]s "+
		"--max-size SIZE", l.machine, size, l.bytes, reserve)}
}

// limitMagic begins the size limit in a snapshot.
const limitMagic = "TLOCKMAX"

// Append appends what follows the effects in a snapshot. Without a limit that is nothing.
//
//	0   "TLOCKMAX"
//	8   bytes                8 bytes, little endian; positive
//	16  length of the name   1
//	17  the name of the machine
func (l SizeLimit) Append(dst []byte) []byte {
	if l.bytes == 0 {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, limitMagic...), uint64(l.bytes))
	return append(append(dst, byte(len(l.machine))), l.machine...)
}

// ReadSizeLimit reads what Append wrote, and checks that nothing follows.
func ReadSizeLimit(in *bufio.Reader) (l SizeLimit, err error) {
	const fixed = len(limitMagic) + 8 + 1
	rest, err := io.ReadAll(io.LimitReader(in, int64(fixed+256)))
	if err != nil {
		return l, fmt.Errorf("restore: %w", err)
	}
	if len(rest) >= fixed {
		l = SizeLimit{int64(binary.LittleEndian.Uint64(rest[len(limitMagic):])), string(rest[fixed:])}
	}
	if l.bytes < 0 || len(l.machine) > 255 || string(l.Append(nil)) != string(rest) {
		return l, fmt.Errorf("restore: %w: bytes behind the snapshot", core.ErrCorrupt)
	}
	return l, nil
}

// Digest returns a digest of the limit, which is zero if there is none.
func (l SizeLimit) Digest() uint64 {
	if l.bytes == 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write(l.Append(nil)) // it never fails
	return h.Sum64()
}
