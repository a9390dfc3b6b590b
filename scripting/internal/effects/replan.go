package effects

// Move finds the first time of a schedule after a time by the former zone rules, and returns the
// time that takes its place by the new ones. It returns zero if the rules of the schedule stay. It
// may change the version of the schedule.
type Move func(c *Schedule, after int64) (int64, error)

// Replan makes the schedules follow other zone rules from now on, and commits. A timer that is due
// stays, since it may be of an earlier expression. The times after it move, so that no local time
// is repeated or left out.
func (s *Store) Replan(now int64, move Move) error {
	if !s.hasSchedules() {
		return nil
	}
	for c := range schedulesIn(s.live) {
		if c.next.Due == 0 { // see IsStart
			continue
		}
		after, stays := c.next.Due-1, c.next.Due <= now || c.since != 0
		if stays {
			after = c.covered()
		}
		due, err := move(&c.Schedule, after)
		switch {
		case err != nil || due == 0:
		case stays:
			c.since = due - 1
			s.writeSchedule(&c)
		case due == c.next.Due:
			s.writeSchedule(&c)
		default:
			c.since = after // not zero, so setNext knows that the time has moved
			s.space.Set(timersAt, c.next.appendKey(nil), nil)
			err = s.setNext(&c, 0, func(Schedule, int64) (int64, error) { return due, nil })
		}
		if err != nil {
			return err
		}
	}
	s.Commit()
	return nil
}
