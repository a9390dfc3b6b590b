package effects

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// TimerID identifies a timer. Timers fire in the order of their ids.
type TimerID struct {
	Due    int64      // milliseconds
	Index  core.Index // the entry that set the timer
	Number uint32     // within the entry
}

// String returns the id as scripts have it.
func (id TimerID) String() string { return fmt.Sprintf("%d-%d-%d", id.Due, id.Index, id.Number) }

// Compare returns -1, 0 or 1 if the id is before, equal to or after another.
func (id TimerID) Compare(other TimerID) int {
	return bytes.Compare(id.appendKey(nil), other.appendKey(nil))
}

// ParseTimer parses the result of String.
func ParseTimer(s string) (id TimerID, ok bool) {
	n, err := fmt.Sscanf(s, "%d-%d-%d", &id.Due, &id.Index, &id.Number)
	return id, err == nil && n == 3 && id.String() == s
}

// appendKey appends the key of a timer. Keys sort as their ids do.
func (id TimerID) appendKey(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, firstString...), uint64(id.Due)^1<<63)
	dst = binary.BigEndian.AppendUint64(dst, uint64(id.Index))
	return binary.BigEndian.AppendUint32(dst, id.Number)
}

// timerOf decodes a key that appendKey has made.
func timerOf(key string) TimerID {
	b := raw(key)
	return TimerID{
		int64(binary.BigEndian.Uint64(b[1:]) ^ 1<<63),
		core.Index(binary.BigEndian.Uint64(b[9:])), binary.BigEndian.Uint32(b[17:]),
	}
}

// isTimerKey reports whether appendKey can have made a key.
func isTimerKey(key string) bool {
	return len(key) == len(firstString)+20 && key[:len(firstString)] == firstString
}

// pendingOf decodes the row of a pending timer. The result shares no memory with it.
func pendingOf(p state.Pair) Timer {
	user, call := splitTimer(p.Val)
	return Timer{ID: timerOf(p.Key), Call: bytes.Clone(call), User: string(user)}
}

// Schedule sets a timer that executes an encoded call.
func (s *Store) Schedule(due int64, call []byte) (TimerID, error) {
	return s.ScheduleFor("", due, call)
}

// ScheduleFor is Schedule within the share of a user, unless that is empty.
func (s *Store) ScheduleFor(user string, due int64, call []byte) (TimerID, error) {
	id, all := TimerID{due, s.index, s.timers}, s.live.Len(timersAt)+s.HeldCount()
	switch {
	case s.isFull():
		return id, s.fullError()
	case len(call) > MaxTimerCall:
		return id, fmt.Errorf("a command of more than %d bytes", MaxTimerCall)
	case all >= MaxTimers:
		return id, fmt.Errorf("more than %d timers", MaxTimers)
	case user == "" || !s.IsCharged(all, MaxTimers):
	case !s.mayAddTimer(user, all):
		return id, fmt.Errorf("user %s has used its share of the %d timers", user, MaxTimers)
	default:
		call = appendCharged(nil, user, call)
		s.chargeTimer(string(call), 1)
	}
	s.timers++
	s.key = id.appendKey(s.key[:0])
	s.changed = true
	s.space.Set(timersAt, s.key, call)
	return id, nil
}

// Cancel removes a pending or held timer, and reports whether it was there. The next timer of a
// schedule stays.
func (s *Store) Cancel(id TimerID) (bool, error) {
	s.key = id.appendKey(s.key[:0])
	val, ok := s.live.Get(timersAt, s.key)
	if !ok {
		return s.cancelHeld(id)
	}
	if s.hasSchedules() && s.isScheduled(&Timer{ID: id, Call: callOf(val)}) {
		return false, nil
	}
	if s.isFull() {
		return false, s.fullError()
	}
	s.changed = true
	s.chargeTimer(val, -1)
	s.space.Set(timersAt, s.key, nil)
	return true, nil
}

func callOf(val string) []byte {
	_, call := splitTimer(val)
	return call
}

func (s *Store) cancelHeld(id TimerID) (bool, error) {
	t, ok := s.findHeld(id)
	if !ok {
		return false, nil
	}
	if s.isFull() {
		return false, s.fullError()
	}
	s.writeHeld(&t, nil, -1)
	return true, nil
}

// IsPending reports whether a timer is set and has not fired.
func (s *Store) IsPending(id TimerID) bool {
	_, ok := s.live.Get(timersAt, id.appendKey(nil))
	return ok
}

// TakeDue removes the first pending timer if it is due, commits, and returns it.
func (s *Store) TakeDue(now int64) (t Timer, ok bool) {
	if s.first == Never || s.first > now {
		return t, false
	}
	s.page = s.live.Page(s.page[:0], timersAt, "", "", 1)
	t = pendingOf(s.page[0])
	s.charge(t.User, -1)
	s.key = t.ID.appendKey(s.key[:0])
	s.space.Set(timersAt, s.key, nil)
	s.changed = true
	s.Commit()
	return t, true
}

// TimerBytes returns the size of the pending and held timers; see state.Space.Size.
func (s *Store) TimerBytes() int64 {
	if !s.holds {
		return s.space.SizeOf(timersAt)
	}
	return s.space.SizeOf(timersAt) + s.space.SizeOf(heldAt)
}

// NextTimer returns when the next timer or retry is due, or Never.
func (s *Store) NextTimer() int64 { return s.due.Load() }

// findFirstTimer finds out when the next timer fires.
func (s *Store) findFirstTimer() {
	s.changed, s.first = false, Never
	if s.page = s.live.Page(s.page[:0], timersAt, "", "", 1); len(s.page) > 0 {
		s.first = timerOf(s.page[0].Key).Due
	}
	s.due.Store(min(s.first, s.nextRetry()))
}

// Timers yields the pending timers of a view in the order of their ids, after one if that is not
// nil. The view may be nil.
func Timers(v *state.View, after *TimerID) iter.Seq[Timer] {
	return timersIn(v, timersAt, after, pendingOf)
}

// HeldTimers is Timers for the held timers.
func HeldTimers(v *state.View, after *TimerID) iter.Seq[Timer] {
	if !HoldsIn(v) {
		v = nil
	}
	return timersIn(v, heldAt, after, heldOf)
}

func timersIn(
	v *state.View, number int, after *TimerID, decode func(state.Pair) Timer,
) iter.Seq[Timer] {
	return func(yield func(Timer) bool) {
		var page []state.Pair
		lo := ""
		if after != nil {
			lo = string(after.appendKey(nil)) + "\x00"
		}
		for ; v != nil; lo = page[len(page)-1].Key + "\x00" {
			if page = v.Page(page[:0], number, lo, "", pageSize); len(page) == 0 {
				return
			}
			for _, p := range page {
				if !yield(decode(p)) {
					return
				}
			}
		}
	}
}

// CountTimers returns the number of pending and of held timers in a view, which may be nil.
func CountTimers(v *state.View) (pending, held int) {
	if v == nil {
		return 0, 0
	}
	if HoldsIn(v) {
		held = v.Len(heldAt)
	}
	return v.Len(timersAt), held
}
