package effects

import (
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// MaxSchedules is the maximum number of schedules of a script. Their timers may exceed MaxTimers.
const MaxSchedules = 64

// Schedule calls a command at the times of a cron expression.
type Schedule struct {
	Command string // also the name of the schedule
	Cron    string
	Zone    string
	Version int // of the library time

	CatchUp bool // each time runs, however late
}

// hasTimesOf reports whether two schedules differ at most in CatchUp.
func (c Schedule) hasTimesOf(other Schedule) bool {
	other.CatchUp = c.CatchUp
	return c == other
}

// NextTime returns the first time of a schedule after a time, in milliseconds.
type NextTime func(of Schedule, after int64) (int64, error)

// scheduled is the row of a schedule.
type scheduled struct {
	Schedule
	next TimerID // always pending
	held TimerID // the newest run that was held; it may have ended since. Zero: none
	last TimerID // the newest run

	// since is zero, unless the times were changed while next was due, or setNext has delayed next.
	// The later times begin after it.
	since int64
}

func (c *scheduled) encode() []byte {
	length, isLong := 6, c.CatchUp || c.since != 0
	if isLong {
		length += 2
	}
	b := value.AppendNumber(value.AppendArray(nil, length), float64(c.Version))
	for _, s := range []string{c.Cron, c.Zone, c.next.String(), c.held.String(), c.last.String()} {
		b = value.AppendString(b, s)
	}
	if isLong {
		b = value.AppendNumber(value.AppendBool(b, c.CatchUp), float64(c.since))
	}
	return b
}

func scheduledOf(command, val string) scheduled {
	f := fieldsOf(val)
	c := scheduled{Schedule: Schedule{
		Command: command, Version: int(f.number()), Cron: f.text(), Zone: f.text(),
	}}
	for _, id := range []*TimerID{&c.next, &c.held, &c.last} {
		*id, _ = ParseTimer(f.text()) // checkSchedule finds errors
	}
	c.CatchUp, c.since = f.flag(), f.number()
	return c
}

func findSchedule(v *state.View, command string) (c scheduled, ok bool) {
	val, ok := v.Get(schedulesAt, state.StringKey(nil, command))
	if !ok {
		return c, false
	}
	return scheduledOf(command, val), true
}

func (s *Store) writeSchedule(c *scheduled) {
	s.space.Set(schedulesAt, state.StringKey(nil, c.Command), c.encode())
}

// hasSchedules reports whether there are any.
func (s *Store) hasSchedules() bool { return s.holds && s.live.Len(schedulesAt) > 0 }

// isScheduled reports whether a pending timer is the next one of a schedule.
func (s *Store) isScheduled(t *Timer) bool {
	return s.hasSchedules() && isScheduledIn(s.live, t)
}

func isScheduledIn(v *state.View, t *Timer) bool {
	c, ok := findSchedule(v, t.Command())
	return ok && c.next == t.ID
}

// IsScheduled reports whether a timer of a view is the next one of a schedule.
func IsScheduled(v *state.View, t *Timer) bool { return HoldsIn(v) && isScheduledIn(v, t) }

// SetSchedules replaces the schedules, and commits. One with the same times keeps its timer, and
// so does a changed one whose timer is due. The held runs of a schedule that ends stay held.
// See TakeSkipped for the overdue times that this leaves out.
//
// Before the first entry no time is known, and next is nil. The timers are then due at once; see
// IsStart.
func (s *Store) SetSchedules(all []Schedule, now int64, next NextTime) error {
	if !s.holds {
		return nil
	}
	for _, p := range s.live.Page(nil, schedulesAt, "", "", MaxSchedules) {
		c := scheduledOf(p.Key[len(firstString):], p.Val)
		if !slices.ContainsFunc(all, func(x Schedule) bool { return x.Command == c.Command }) {
			if err := s.skipDue(&c, Changed, now, next); err != nil {
				return err
			}
			s.space.Set(timersAt, c.next.appendKey(nil), nil)
			s.space.Set(schedulesAt, raw(p.Key), nil)
			s.changed = true
		}
	}
	for _, wanted := range all {
		c, exists := findSchedule(s.live, wanted.Command)
		keeps := exists && (c.hasTimesOf(wanted) || c.next.Due <= now)
		if err := s.changeTimes(&c, wanted, now, next); err != nil {
			return err
		}
		c.Schedule = wanted
		if keeps {
			s.writeSchedule(&c)
			continue
		}
		if exists {
			s.space.Set(timersAt, c.next.appendKey(nil), nil)
		}
		if err := s.setNext(&c, now, next); err != nil {
			return err
		}
	}
	s.Commit()
	return nil
}

// setNext sets the timer of a schedule that has none, and stores the schedule. Other zone
// rules can move its time to that of the newest run, or before. The timer is then due a millisecond
// after that run, so that no two runs have the same time.
func (s *Store) setNext(c *scheduled, now int64, next NextTime) (err error) {
	wasMoved := c.since != 0
	c.next, c.since = TimerID{Index: s.index, Number: s.timers}, 0
	if next != nil {
		if c.next.Due, err = next(c.Schedule, now); err != nil {
			return err
		}
	}
	if wasMoved && c.next.Due != 0 && c.next.Due <= c.last.Due {
		c.next.Due, c.since = c.last.Due+1, c.next.Due
	}
	s.timers++
	s.space.Set(timersAt, c.next.appendKey(nil), runCall(c.Command, c.next.Due))
	s.changed = true
	s.writeSchedule(c)
	return nil
}

// IsStart reports whether the timer of a schedule only finds its first time, and runs no command.
func (t *Timer) IsStart() bool { return t.ID.Due == 0 }

// ContinueSchedule reports whether a timer that TakeDue has returned belongs to a schedule. If so,
// it sets the next one and commits, so that no failure of the command ends the schedule. Times that
// have passed are left out, unless the schedule catches up; see TakeSkipped.
func (s *Store) ContinueSchedule(t *Timer, now int64, next NextTime) (bool, error) {
	if !s.isScheduled(t) {
		return false, nil
	}
	c, _ := findSchedule(s.live, t.Command())
	c.last = t.ID
	after, err := s.beginRun(&c, t, now, next)
	if err != nil {
		return true, err
	}
	err = s.setNext(&c, after, next)
	s.Commit()
	return true, err
}

// replaceHeldRun drops the held run of a schedule if t is a newer one, which has just been held.
// It does nothing once the store tracks runs.
func (s *Store) replaceHeldRun(t *Timer) {
	c, ok := findSchedule(s.live, t.Command())
	if !ok || t.IsRun || c.last != t.ID || c.held == t.ID {
		return
	}
	if older, ok := s.findHeld(c.held); ok {
		s.writeHeld(&older, nil, -1)
		k := Skip{ID: older.ID, Command: c.Command, Reason: Replaced, Last: older.ID.Due, Count: 1}
		s.skipped = append(s.skipped, Skipped{Skip: k})
	}
	c.held = t.ID
	s.writeSchedule(&c)
}

// checkSchedule returns an error unless SetSchedules can have made the pair.
func checkSchedule(live *state.View, p state.Pair) error {
	command, _, isString := state.SplitKey(p.Key)
	c := scheduledOf(command, p.Val)
	if !isString || string(c.encode()) != p.Val {
		return errors.New("not a schedule")
	}
	key := c.next.appendKey(nil)
	val, ok := live.Get(timersAt, key)
	if t := pendingOf(state.Pair{Key: string(key), Val: val}); !ok || t.Command() != command {
		return errors.New("a schedule without its timer")
	}
	return nil
}
