package effects

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// retryPauses are the milliseconds between a failure of a timer and its next retry.
var retryPauses = [...]int64{10_000, 60_000, 600_000, 3_600_000}

const (
	// maxHeldMessage is the number of bytes that a held timer keeps of the message of its failure.
	maxHeldMessage = 256
	// maxPassed is the number of held timers that one call of TakeRetry passes over in a round.
	maxPassed = 1000
)

// Timer is a timer that is pending or held, or was taken to be run.
type Timer struct {
	ID   TimerID
	Call []byte // the command and its arguments, encoded
	User string // to whose share it is charged; empty: none

	IsRun     bool // of a schedule, in a store that tracks runs
	IsRefused bool // a run that has ended by fail; only TakeHeld takes it

	// The other fields are zero until it has been held.
	Failures int
	Failure  core.Failure // the last one
	FailedAt core.Index   // the entry of that
	Retries  int          // how many of retryPauses have begun
	RetryAt  int64        // milliseconds; Never: all retries have failed
}

// Command returns the name of the command of the timer.
func (t *Timer) Command() string {
	r := value.NewReader(t.Call)
	_, _ = r.Next() // the call has been checked
	name, _ := r.Next()
	return string(name.Bytes)
}

// encode returns the row of a held timer.
func (t *Timer) encode() []byte {
	retryAt := t.RetryAt
	if retryAt == Never {
		retryAt = 0
	}
	length := 8
	if t.IsRun {
		length += 2
	}
	b := value.AppendString(value.AppendArray(nil, length), t.User)
	for _, s := range []string{string(t.Call), t.Failure.Code, t.Failure.Message} {
		b = value.AppendString(b, s)
	}
	for _, n := range []int64{int64(t.Failures), int64(t.FailedAt), int64(t.Retries), retryAt} {
		b = value.AppendNumber(b, float64(n))
	}
	if t.IsRun {
		b = value.AppendBool(value.AppendBool(b, true), t.IsRefused)
	}
	return b
}

// fields reads the elements of a stored array. Those that are missing or of another kind are zero.
type fields struct{ r value.Reader }

func fieldsOf(val string) *fields {
	f := &fields{value.NewReader(raw(val))}
	f.r.Array()
	return f
}

func (f *fields) text() string {
	t, _ := f.r.Next()
	return string(t.Bytes)
}

func (f *fields) flag() bool {
	t, _ := f.r.Next()
	return t.Bool
}

func (f *fields) number() int64 {
	t, _ := f.r.Next()
	n, _ := value.Integer(t.Number)
	return n
}

// heldOf decodes the row of a held timer. The result shares no memory with it.
func heldOf(p state.Pair) Timer {
	f := fieldsOf(p.Val)
	t := Timer{
		ID: timerOf(p.Key), User: f.text(), Call: []byte(f.text()),
		Failure:  core.Failure{Code: f.text(), Message: f.text()},
		Failures: int(f.number()), FailedAt: core.Index(f.number()), Retries: int(f.number()),
		RetryAt: f.number(), IsRun: f.flag(), IsRefused: f.flag(),
	}
	if t.RetryAt == 0 {
		t.RetryAt = Never
	}
	return t
}

// retryKey returns the key of a held timer in the queue of retries: RetryAt, then its own key.
func (t *Timer) retryKey() []byte {
	return t.ID.appendKey(TimerID{Due: t.RetryAt}.appendKey(nil)[:retryPrefix])
}

// retryPrefix is the length of a key of the queue of retries, without the timer's own key.
const retryPrefix = len(firstString) + 8

// BeginHolding makes the store hold timers and have schedules from now on. Nothing ends that. It is
// called between commands.
func (s *Store) BeginHolding() {
	if !s.holds {
		_, _ = s.space.Arrange(holdingNames) // these few collections fit
		s.live, s.holds = s.space.Live(), true
	}
}

// Holds reports whether BeginHolding was called for this state.
func (s *Store) Holds() bool { return s.holds }

// HoldsIn is Holds for a view, which may be nil.
func HoldsIn(v *state.View) bool { return v != nil && len(v.Names()) > heldAt }

// HeldCount returns the number of held timers.
func (s *Store) HeldCount() int {
	if !s.holds {
		return 0
	}
	return s.live.Len(heldAt)
}

// HeldChanges returns a number that changes whenever the held timers or the skips may have.
func (s *Store) HeldChanges() uint64 { return s.heldChanges }

// TimersSet returns how many timers the current entry has set, including those rolled back.
func (s *Store) TimersSet() uint32 { return s.timers }

// HoldTimer holds a timer that was taken and has failed at the time now, and commits. The timer
// keeps the room that it had, so no limit applies. A failure before RetryAt uses up no retry.
func (s *Store) HoldTimer(t *Timer, f *core.Failure, now int64) {
	t.Failures, t.FailedAt = t.Failures+1, s.index
	t.Failure = core.Failure{Code: f.Code, Message: f.Message[:min(len(f.Message), maxHeldMessage)]}
	switch {
	case t.IsRefused:
		t.Retries, t.RetryAt = max(t.Retries, 1), Never
	case t.Failures > 1 && t.RetryAt > now:
	case t.Retries < len(retryPauses):
		t.RetryAt, t.Retries = now+retryPauses[t.Retries], t.Retries+1
	default:
		t.RetryAt = Never
	}
	s.writeHeld(t, t.encode(), 1)
	s.replaceHeldRun(t)
	s.Commit()
}

// writeHeld adds the row of a held timer if n is 1, and removes it if n is -1 and row is nil.
func (s *Store) writeHeld(t *Timer, row []byte, n int) {
	s.charge(t.User, n)
	if t.waitsForRoom() {
		s.charge(waitingUser, n)
	}
	for _, name := range t.counters() {
		s.charge(name, n)
	}
	s.space.Set(heldAt, t.ID.appendKey(nil), row)
	if t.RetryAt != Never {
		var queued []byte
		if row != nil {
			queued = value.AppendBool(nil, true)
		}
		s.space.Set(retriesAt, t.retryKey(), queued)
	}
	s.changed = true
	s.heldChanges++
}

// findHeld returns a held timer.
func (s *Store) findHeld(id TimerID) (t Timer, ok bool) {
	if !s.holds {
		return t, false
	}
	key := id.appendKey(nil)
	val, ok := s.live.Get(heldAt, key)
	if !ok {
		return t, false
	}
	return heldOf(state.Pair{Key: string(key), Val: val}), true
}

// TakeHeld removes a held timer, commits, and returns it.
func (s *Store) TakeHeld(id TimerID) (t Timer, ok bool) {
	if t, ok = s.findHeld(id); ok {
		s.writeHeld(&t, nil, -1)
		s.Commit()
	}
	return t, ok
}

// round is the retry of all held timers that follows a change of the script. A cursor spreads it
// over several entries.
type round struct {
	index core.Index // of the change; timers that have failed since are passed over
	time  int64      // of the change, in milliseconds
	next  string     // the key at which the round continues
}

// roundKey returns the key of the round among the retries.
func roundKey() []byte { return state.IntegerKey(nil, 0) }

func (s *Store) findRound() (r round, ok bool) {
	val, ok := s.live.Get(retriesAt, roundKey())
	if !ok {
		return r, false
	}
	f := fieldsOf(val)
	return round{core.Index(f.number()), f.number(), f.text()}, true
}

// setRound stores a round, or ends it if no held timer is left for it.
func (s *Store) setRound(r round) {
	var row []byte
	if s.page = s.live.Page(s.page[:0], heldAt, r.next, "", 1); len(s.page) > 0 {
		row = value.AppendNumber(value.AppendArray(nil, 3), float64(r.index))
		row = value.AppendString(value.AppendNumber(row, float64(r.time)), r.next)
	}
	s.space.Set(retriesAt, roundKey(), row)
	s.changed = true
}

// RetryAll makes every held timer but the refused runs due once, and commits.
func (s *Store) RetryAll(now int64) {
	if s.HeldCount() > 0 {
		s.setRound(round{index: s.index, time: now})
		s.Commit()
	}
}

// TakeRetry is TakeHeld for the next timer whose retry is due. If it returns false, NextTimer may
// still be due.
func (s *Store) TakeRetry(now int64) (t Timer, ok bool) {
	if !s.holds || s.due.Load() > now {
		return t, false
	}
	if at, id := s.firstRetry(); at <= now {
		return s.TakeHeld(id)
	}
	r, isOn := s.findRound()
	if !isOn {
		return t, false
	}
	for passed := 0; !ok && passed < maxPassed; passed++ {
		if s.page = s.live.Page(s.page[:0], heldAt, r.next, "", 1); len(s.page) == 0 {
			break
		}
		t, r.next = heldOf(s.page[0]), s.page[0].Key+"\x00"
		ok = t.FailedAt < r.index && !t.IsRefused
	}
	s.setRound(r)
	if ok {
		s.writeHeld(&t, nil, -1)
	}
	s.Commit()
	return t, ok
}

// firstRetry returns the time of the first retry, or Never, and its timer.
func (s *Store) firstRetry() (at int64, id TimerID) {
	if s.page = s.live.Page(s.page[:0], retriesAt, firstString, "", 1); len(s.page) == 0 {
		return Never, id
	}
	key := s.page[0].Key
	return timerOf(key).Due, timerOf(key[retryPrefix:])
}

// nextRetry returns when TakeRetry has work, or Never.
func (s *Store) nextRetry() int64 {
	if !s.holds {
		return Never
	}
	at, _ := s.firstRetry()
	if r, ok := s.findRound(); ok {
		at = min(at, r.time)
	}
	return at
}

// checkHeld returns an error unless HoldTimer can have made the pair.
func checkHeld(live *state.View, p state.Pair, checkCall func([]byte) error) error {
	if !isTimerKey(p.Key) {
		return errors.New("not the key of a timer")
	}
	t := heldOf(p)
	if err := checkTimer(state.Pair{Key: p.Key, Val: string(t.Call)}, checkCall); err != nil {
		return err
	}
	_, isPending := live.Get(timersAt, raw(p.Key))
	_, isQueued := live.Get(retriesAt, t.retryKey())
	switch {
	case string(t.encode()) != p.Val || t.Failures < 1 || t.Retries < 1:
		return fmt.Errorf("timer %s: not a held timer", t.ID)
	case isPending:
		return fmt.Errorf("timer %s: both pending and held", t.ID)
	case t.RetryAt != Never && !isQueued:
		return fmt.Errorf("timer %s: its retry is missing", t.ID)
	}
	return nil
}

// checkRetry returns an error unless the pair is the round, or the retry of a held timer.
func checkRetry(live *state.View, p state.Pair) error {
	if p.Key == string(roundKey()) {
		return nil // any fields make a round that ends
	}
	key := p.Key[min(retryPrefix, len(p.Key)):]
	val, ok := live.Get(heldAt, raw(key))
	if !ok || !strings.HasPrefix(p.Key, firstString) {
		return errors.New("the retry of no held timer")
	}
	if t := heldOf(state.Pair{Key: key, Val: val}); string(t.retryKey()) != p.Key {
		return fmt.Errorf("timer %s: a retry at another time", t.ID)
	}
	return nil
}
