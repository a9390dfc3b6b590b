package scripting

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Full is the code of the failure of a command that would grow the state beyond its size limit. No
// script can use it.
const Full = script.Full

// sizeLimit is the size limit of a machine. It is replicated state.
type sizeLimit struct {
	bytes   int64  // zero: none
	machine string // the name in failures; empty without a limit
}

// newSizeLimit returns the limit of a machine, which is none unless bytes is positive.
func newSizeLimit(machine string, bytes int64) sizeLimit {
	if bytes <= 0 {
		return sizeLimit{}
	}
	return sizeLimit{bytes, machine[:min(len(machine), 255)]}
}

// IsSet reports whether there is a limit.
func (l sizeLimit) IsSet() bool { return l.bytes != 0 }

// Limit returns the size limit.
func (a *active) Limit() sizeLimit { return a.limit }

// SetLimit replaces the size limit, which also limits the events.
func (a *active) SetLimit(l sizeLimit) {
	a.limit = l
	a.effects.SetSizeLimit(l.bytes)
}

// Size returns the size of the state and its limit, in bytes; a limit of zero is none. The size is
// that of the rows, the indexes and the timers, and is equal on all replicas. It may be called from
// any goroutine.
func (m *Machine) Size() (bytes, limit int64) { return m.footprint.Size() }

// EventBytes returns the bytes of the events that the machine keeps. They are in its snapshots, but
// not in Size. It may be called from any goroutine.
func (m *Machine) EventBytes() int64 { return m.footprint.EventBytes() }

// SetMaxSize limits the size of the state; zero removes the limit. A command then fails with Full
// if it leaves the state larger than the limit, and larger than before. The failure has the name of
// the machine, of at most 255 bytes. Conversions that have stopped are tried again. The oldest
// events are dropped beyond a quarter of the limit, or beyond about 1 MiB if that is more.
//
// The limit is part of the state: all replicas must call SetMaxSize between the same two entries.
func (m *Machine) SetMaxSize(machine string, bytes int64) {
	m.SetLimit(newSizeLimit(machine, bytes))
	m.builder.resumeConversions()
	m.notify()
}

// size returns the size of the state, with the writes that are not committed.
func (a *active) size() int64 { return a.sizeWith(a.writer, a.orders) }

// sizeWith is Size under a script, which has these orders.
func (a *active) sizeWith(s *script.Script, orders [][]string) int64 {
	return s.SizeIn(a.space, orders) + a.effects.TimerBytes()
}

// room returns the size that the next writes may lead to, or zero if there is no limit.
func (a *active) room() int64 {
	if a.limit.bytes == 0 {
		return 0
	}
	return max(a.limit.bytes, a.size())
}

// webhookReserve: visitors leave 1/webhookReserve of the size limit free, if the script has a
// webhook. It decides which commands fail, so it must never change.
const webhookReserve = 16

// RoomOfCommand is Room for the next command, whose route may be zero. It returns zero within a
// transaction, which is checked as a whole.
func (a *active) RoomOfCommand(route *script.Routed) int64 {
	if a.inTransaction {
		return 0
	}
	return max(a.roomOf(route), a.timerRoom)
}

// roomOf is Room for a route. Only from core.LevelAccounts on does a route have a payer.
func (a *active) roomOf(route *script.Routed) int64 {
	if a.limit.bytes != 0 && route.RouteSpec != nil && len(a.writer.Routes.Webhooks) > 0 {
		if _, isVisitor := access.NetworkOf(a.effects.Payer()); isVisitor {
			return max(a.limit.bytes-a.limit.bytes/webhookReserve, a.size())
		}
	}
	return a.room()
}

// exceeds returns a failure if the state is larger than an earlier result of Room.
func (a *active) exceeds(room int64) *core.Failure {
	if room == 0 {
		return nil
	}
	return a.limit.check(a.size(), room)
}

// exceedsUnder is Exceeds for a space that is arranged for another script. A rollback always fits,
// also that of an upgrade of the language, after which more rows may count.
func (a *active) exceedsUnder(s *script.Script, room int64) *core.Failure {
	undoesUpgrade := s.Version == a.writer.Version && a.writer.Rules.Room && !s.Rules.Room
	if room == 0 || isRollback(s, a.writer) || undoesUpgrade {
		return nil
	}
	return a.limit.check(a.sizeWith(s, s.Orders()), room)
}

// exemptRoom is how far exempt growth may take the size beyond twice its limit. It decides which
// commands fail, so it must never change.
const exemptRoom = 64 << 20

// extend adds exempt growth to a result of Room. If a sum overflows, room is unchanged.
func (l sizeLimit) extend(room, exempted int64) int64 {
	if room == 0 {
		return 0
	}
	return max(room, min(room+exempted, 2*l.bytes+exemptRoom))
}

// check returns a failure if a size is more than room. Sessions record its text, so that must not
// change.
func (l sizeLimit) check(size, room int64) *core.Failure {
	if size <= room {
		return nil
	}
	var reserve string
	if size <= l.bytes { // see roomOf
		reserve = fmt.Sprintf(", of which visitors leave 1/%d to webhooks", webhookReserve)
	}
	return &core.Failure{Code: Full, Message: fmt.Sprintf("machine %s would grow to %d bytes, and "+
		"its limit is %d%s; delete data, or raise the limit: raft-client machine set %[1]s "+
		"--max-size SIZE", l.machine, size, l.bytes, reserve)}
}

// limitMagic begins the size limit in a snapshot.
const limitMagic = "TLOCKMAX"

// append appends what follows the effects in a snapshot. Without a limit that is nothing.
//
//	0   "TLOCKMAX"
//	8   bytes                8 bytes, little endian; positive
//	16  length of the name   1
//	17  the name of the machine
func (l sizeLimit) append(dst []byte) []byte {
	if l.bytes == 0 {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, limitMagic...), uint64(l.bytes))
	return append(append(dst, byte(len(l.machine))), l.machine...)
}

// readSizeLimit reads what Append wrote, and checks that nothing follows.
func readSizeLimit(in *bufio.Reader) (l sizeLimit, err error) {
	const fixed = len(limitMagic) + 8 + 1
	rest, err := io.ReadAll(io.LimitReader(in, int64(fixed+256)))
	if err != nil {
		return l, fmt.Errorf("restore: %w", err)
	}
	if len(rest) >= fixed {
		l = sizeLimit{int64(binary.LittleEndian.Uint64(rest[len(limitMagic):])), string(rest[fixed:])}
	}
	if l.bytes < 0 || len(l.machine) > 255 || string(l.append(nil)) != string(rest) {
		return l, fmt.Errorf("restore: %w: bytes behind the snapshot", core.ErrCorrupt)
	}
	return l, nil
}

// digest returns a digest of the limit, which is zero if there is none.
func (l sizeLimit) digest() uint64 {
	if l.bytes == 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write(l.append(nil)) // it never fails
	return h.Sum64()
}
