package effects

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// waitingUser is the name under which Store.timersOf counts the held timers that lack room. No user
// has it.
const waitingUser = "\x00room"

// waitingMessage replaces the message of a refusal, which would take room in each timer.
const waitingMessage = "waits for room"

// HoldForRoom is Store.HoldTimer for a timer that a bound has refused. It gets no time for a retry.
func (s *Store) HoldForRoom(t *Timer, code string) {
	t.Failures, t.FailedAt = t.Failures+1, s.index
	t.Failure = core.Failure{Code: code, Message: waitingMessage}
	t.Retries, t.RetryAt, t.IsRefused = max(t.Retries, 1), Never, false
	s.writeHeld(t, t.encode(), 1)
	s.replaceHeldRun(t)
	s.Commit()
}

// WaitingTimers returns the number of held timers whose last run lacked room.
func (s *Store) WaitingTimers() int { return s.timersOf[waitingUser] }

// RetryWaiting is Store.RetryAll if timers lack room, unless such a round has yet to end.
func (s *Store) RetryWaiting(now int64) {
	if s.WaitingTimers() == 0 {
		return
	}
	if _, isOn := s.findRound(); !isOn {
		s.RetryAll(now)
	}
}

// waitsForRoom reports whether the last run of a held timer lacked room.
func (t *Timer) waitsForRoom() bool { return reserved.IsNoRoom(t.Failure.Code) }
