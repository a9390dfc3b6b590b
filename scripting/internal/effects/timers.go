package effects

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// TimerID identifies a timer. Timers fire in the order of their ids.
type TimerID struct {
	Due    int64      // milliseconds
	Index  core.Index // the entry that set the timer
	Number uint32     // within the entry
}

// String returns the id as scripts have it.
func (id TimerID) String() string { return fmt.Sprintf("%d-%d-%d", id.Due, id.Index, id.Number) }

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

// Schedule sets a timer that executes an encoded call.
func (s *Store) Schedule(due int64, call []byte) (TimerID, error) {
	return s.ScheduleFor("", due, call)
}

// ScheduleFor is Schedule within the share of a user, unless that is empty.
func (s *Store) ScheduleFor(user string, due int64, call []byte) (TimerID, error) {
	id, all := TimerID{due, s.index, s.timers}, s.live.Len(timersAt)
	switch {
	case s.isFull():
		return id, s.fullError()
	case len(call) > MaxTimerCall:
		return id, fmt.Errorf("a command of more than %d bytes", MaxTimerCall)
	case all >= MaxTimers:
		return id, fmt.Errorf("more than %d timers", MaxTimers)
	case user == "" || !s.IsCharged(all, MaxTimers):
	case !access.IsWithinShare(s.timersOf[user], all, MaxTimers):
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

// Cancel removes a timer and reports whether it was there.
func (s *Store) Cancel(id TimerID) (bool, error) {
	s.key = id.appendKey(s.key[:0])
	val, ok := s.live.Get(timersAt, s.key)
	if !ok {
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

// TakeDue removes the first timer if it is due, commits, and returns the timer's call.
func (s *Store) TakeDue(now int64) (id TimerID, call []byte, ok bool) {
	if due := s.due.Load(); due == Never || due > now {
		return id, nil, false
	}
	s.page = s.live.Page(s.page[:0], timersAt, "", "", 1)
	_, call = splitTimer(s.page[0].Val)
	id, call = timerOf(s.page[0].Key), bytes.Clone(call)
	s.chargeTimer(s.page[0].Val, -1)
	s.key = id.appendKey(s.key[:0])
	s.space.Set(timersAt, s.key, nil)
	s.changed = true
	s.Commit()
	return id, call, true
}

// TimerBytes returns the size of the timers; see state.Space.Size.
func (s *Store) TimerBytes() int64 { return s.space.SizeOf(timersAt) }

// NextTimer returns when the next timer is due, or Never.
func (s *Store) NextTimer() int64 { return s.due.Load() }

// findFirstTimer finds out when the next timer fires.
func (s *Store) findFirstTimer() {
	s.changed = false
	due := int64(Never)
	if s.page = s.live.Page(s.page[:0], timersAt, "", "", 1); len(s.page) > 0 {
		due = timerOf(s.page[0].Key).Due
	}
	s.due.Store(due)
}

// Timers yields the first timers in a view, each with its encoded call. The view may be nil.
func Timers(v *state.View, limit int) iter.Seq2[TimerID, string] {
	return func(yield func(TimerID, string) bool) {
		if v == nil || limit == 0 {
			return
		}
		for _, p := range v.Page(nil, timersAt, "", "", limit) {
			if _, call := splitTimer(p.Val); !yield(timerOf(p.Key), string(call)) {
				return
			}
		}
	}
}

// CountTimers returns the number of timers in a view, which may be nil.
func CountTimers(v *state.View) int {
	if v == nil {
		return 0
	}
	return v.Len(timersAt)
}
