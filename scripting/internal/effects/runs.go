package effects

import (
	"cmp"
	"iter"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A run is a timer of a schedule that has fired. Once a store tracks runs, each time of a schedule
// runs, is held, or is part of a Skip. Before that, a held run replaces the earlier one of its
// schedule, and only TakeSkipped tells of that and of missed times.

// MaxHeldRuns is the number of runs of one schedule that are held. Later ones that fail are given
// up. It decides what entries do, so it must never change.
const MaxHeldRuns = 100

// The names under which Store.timersOf counts held runs. No user has them.
const (
	runsPrefix  = "\x00runs " // and the command
	refusedUser = "\x00refused"
)

// TrackRuns makes a store that holds timers track runs, if it has schedules or is about to get
// some. Nothing ends that. It is called between commands, and commits.
func (s *Store) TrackRuns(wanted []Schedule) {
	if tracksRuns(s.live) || len(wanted) == 0 && !s.hasSchedules() {
		return
	}
	_, _ = s.space.Arrange(trackingNames) // these few collections fit
	s.live = s.space.Live()
	for c := range schedulesIn(s.live) {
		if t, ok := s.TakeHeld(c.held); ok {
			t.IsRun, t.Call = true, runCall(c.Command, t.ID.Due)
			s.writeHeld(&t, t.encode(), 1)
			s.Commit()
		}
	}
}

func tracksRuns(v *state.View) bool { return v != nil && len(v.Names()) > skippedAt }

// runCall returns the call of the run for a time.
func runCall(command string, due int64) []byte {
	return value.AppendNumber(value.AppendString(value.AppendArray(nil, 2), command), float64(due))
}

// schedulesIn yields the schedules of a view, which may be nil, in the order of their names.
func schedulesIn(v *state.View) iter.Seq[scheduled] {
	return func(yield func(scheduled) bool) {
		if !HoldsIn(v) {
			return
		}
		for _, p := range v.Page(nil, schedulesAt, "", "", MaxSchedules) {
			if !yield(scheduledOf(p.Key[len(firstString):], p.Val)) {
				return
			}
		}
	}
}

// ScheduledTimers yields the next timer of each schedule of a view, which may be nil.
func ScheduledTimers(v *state.View) iter.Seq[Timer] {
	return func(yield func(Timer) bool) {
		for c := range schedulesIn(v) {
			if !yield(Timer{ID: c.next, Call: runCall(c.Command, c.next.Due)}) {
				return
			}
		}
	}
}

// CatchesUp reports whether a command has a schedule with CatchUp, in a view that holds timers.
func CatchesUp(v *state.View, command string) bool {
	c, _ := findSchedule(v, command)
	return c.CatchUp
}

// NextUnscheduled is NextTimer without the timers of schedules and the retries of their runs.
func (s *Store) NextUnscheduled() int64 {
	if !s.hasSchedules() {
		return s.NextTimer()
	}
	next := int64(Never)
	if r, ok := s.findRound(); ok {
		next = r.time
	}
	for t := range Timers(s.live, nil) {
		if !isScheduledIn(s.live, &t) {
			next = min(next, t.ID.Due)
			break
		}
	}
	for lo := firstString; ; lo = s.page[0].Key + "\x00" {
		if s.page = s.live.Page(s.page[:0], retriesAt, lo, "", 1); len(s.page) == 0 {
			return next
		}
		t, _ := s.findHeld(timerOf(s.page[0].Key[retryPrefix:]))
		if c, _ := findSchedule(s.live, t.Command()); !t.IsRun && c.held != t.ID {
			return min(next, t.RetryAt)
		}
	}
}

// counters returns the names under which Store.timersOf counts a held timer as a run.
func (t *Timer) counters() []string {
	switch {
	case t.IsRefused:
		return []string{runsPrefix + t.Command(), refusedUser}
	case t.IsRun:
		return []string{runsPrefix + t.Command()}
	}
	return nil
}

// RefusedRuns returns the number of held runs that wait for an operator.
func (s *Store) RefusedRuns() int { return s.timersOf[refusedUser] }

// GiveUp reports whether a timer that has failed is a run beyond MaxHeldRuns. If so, it records its
// time as skipped, and commits.
func (s *Store) GiveUp(t *Timer, next NextTime) (bool, error) {
	if !t.IsRun || t.Failures > 0 || s.timersOf[runsPrefix+t.Command()] < MaxHeldRuns {
		return false, nil
	}
	c, _ := findSchedule(s.live, t.Command()) // it has just fired
	err := s.record(&c, Skip{ID: t.ID, Reason: GivenUp, Last: t.ID.Due, Count: 1}, next)
	s.Commit()
	return true, err
}

// SkipOverdue skips the times of a schedule that are due, and commits. If none is due, it calls
// bringForward. ok is false unless the store tracks runs and has the schedule.
func (s *Store) SkipOverdue(command string, now int64, next NextTime) (ok bool, err error) {
	if !tracksRuns(s.live) {
		return false, nil
	}
	c, ok := findSchedule(s.live, command)
	if !ok {
		return false, nil
	}
	if c.next.Due > now {
		return true, s.bringForward(&c, now, next)
	}
	if err = s.skipDue(&c, Dropped, now, next); err == nil {
		s.space.Set(timersAt, c.next.appendKey(nil), nil)
		err = s.setNext(&c, max(now, c.covered()), next)
	}
	s.Commit()
	return true, err
}

// bringForward sets the timer of a stalled schedule to its next time, and commits. Times that have
// run early then run again, so only an operator asks for this.
func (s *Store) bringForward(c *scheduled, now int64, next NextTime) error {
	if !c.isStalled(now, next) {
		return nil
	}
	s.space.Set(timersAt, c.next.appendKey(nil), nil)
	c.since = 0 // or setNext would wait for the newest run
	err := s.setNext(c, now, next)
	s.Commit()
	return err
}

// maxZoneMove is more than other zone rules can move a time, in milliseconds. It decides what
// entries do, so it must never change.
const maxZoneMove = 27 * 3_600_000

// isStalled reports whether the timer of a schedule lies beyond its next time, as after a restore
// that has set the time of the log back. It is not if it leaves out only one time, which may have
// run under other zone rules.
func (c *scheduled) isStalled(now int64, next NextTime) bool {
	due, err := next(c.Schedule, now)
	if err != nil || due >= c.next.Due {
		return false
	}
	second, err := next(c.Schedule, due)
	return err == nil && second < c.next.Due || c.last.Due > now || due-c.last.Due > maxZoneMove
}

// Stalled returns the command of the first stalled schedule and the time of its timer. The command
// is empty if there is none.
func (s *Store) Stalled(now int64, next NextTime) (command string, due int64) {
	for c := range schedulesIn(s.live) {
		if c.isStalled(now, next) {
			return c.Command, c.next.Due
		}
	}
	return "", 0
}

// beginRun takes the timer of a schedule that has fired, and returns the time after which the next
// one is due. It records the times that this leaves out.
func (s *Store) beginRun(c *scheduled, t *Timer, now int64, next NextTime) (int64, error) {
	if t.IsStart() {
		return now, nil
	}
	if !tracksRuns(s.live) {
		k := Skip{Command: c.Command, Reason: Missed}
		err := k.extend(c, now, next)
		if k.Count > 0 {
			s.skipped = append(s.skipped, Skipped{Skip: k})
		}
		return now, err
	}
	t.IsRun = true
	if c.CatchUp {
		return c.covered(), nil
	}
	return max(now, c.covered()), s.skipLater(c, Missed, now, next)
}

// covered returns the time up to which no time of a schedule is left, besides its next timer.
func (c *scheduled) covered() int64 { return cmp.Or(c.since, c.next.Due) }

// isDue reports whether a schedule has a time to account for.
func (c *scheduled) isDue(s *Store, now int64) bool {
	return tracksRuns(s.live) && c.next.Due != 0 && c.next.Due <= now
}

// changeTimes prepares a schedule for other times. If its timer is due, that stays. The times after
// it are skipped until now, and the new ones begin then.
func (s *Store) changeTimes(c *scheduled, wanted Schedule, now int64, next NextTime) error {
	if !c.isDue(s, now) || c.hasTimesOf(wanted) {
		return nil
	}
	err := s.skipLater(c, Changed, now, next)
	c.since = now
	return err
}

// skipDue records the timer of a schedule and its later times until now as skipped, if it is due.
func (s *Store) skipDue(c *scheduled, why Reason, now int64, next NextTime) error {
	if !c.isDue(s, now) {
		return nil
	}
	k := Skip{ID: c.next, Reason: why, Last: c.next.Due, Count: 1}
	if c.since != 0 { // the timer is one of earlier times, which the later ones do not continue
		return cmp.Or(s.record(c, k, next), s.skipLater(c, why, now, next))
	}
	if err := k.extend(c, now, next); err != nil {
		return err
	}
	return s.record(c, k, next)
}

// skipLater records the times of a schedule after its timer and until now as skipped, if any.
func (s *Store) skipLater(c *scheduled, why Reason, now int64, next NextTime) error {
	k := Skip{ID: TimerID{Index: s.index, Number: s.timers}, Reason: why}
	if err := k.extend(c, now, next); err != nil || k.Count == 0 {
		return err
	}
	s.timers++
	return s.record(c, k, next)
}
