package effects

import (
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of skips. They decide what entries do, so they must never change.
const (
	// maxSkips is the number of skips in the state: one for each schedule and reason.
	maxSkips = 4 * MaxSchedules
	// maxCounted is the number of times that are counted at once. It bounds the work of an entry
	// after any pause, or any error of a clock.
	maxCounted = 1000
)

// Reason says why times of a schedule have not run.
type Reason string

// The reasons.
const (
	Missed  Reason = "missed"   // they passed before an earlier time had run
	GivenUp Reason = "given_up" // their runs failed while MaxHeldRuns were held
	Changed Reason = "changed"  // they were overdue when the schedule was changed or removed
	Dropped Reason = "dropped"  // see SkipOverdue

	Replaced Reason = "replaced" // by a newer held run, in a store that does not track runs
)

// Skip is a range of times of one schedule that have not run, and are not held. It stays in the
// state until DropSkip.
type Skip struct {
	ID      TimerID // Due is the first time
	Command string
	Reason  Reason
	Last    int64 // the last time, in milliseconds
	Count   int64

	HasMore bool // there are more times than Count; see maxCounted
	HasGaps bool // some times within the range do not belong to it; see maxSkips

	following int64 // the time of the schedule after Last
}

func (k *Skip) encode() []byte {
	b := value.AppendString(value.AppendArray(nil, 7), k.Command)
	b = value.AppendString(b, string(k.Reason))
	for _, n := range []int64{k.Last, k.Count, k.following} {
		b = value.AppendNumber(b, float64(n))
	}
	return value.AppendBool(value.AppendBool(b, k.HasMore), k.HasGaps)
}

func skipOf(p state.Pair) Skip {
	f := fieldsOf(p.Val)
	return Skip{
		ID: timerOf(p.Key), Command: f.text(), Reason: Reason(f.text()), Last: f.number(),
		Count: f.number(), following: f.number(), HasMore: f.flag(), HasGaps: f.flag(),
	}
}

// Skips returns the skips of a view, which may be nil, in the order of their first times.
func Skips(v *state.View) (all []Skip) {
	if tracksRuns(v) {
		for _, p := range v.Page(nil, skippedAt, "", "", maxSkips) {
			all = append(all, skipOf(p))
		}
	}
	return all
}

// TakeSkipped returns the times that were skipped since its last call.
func (s *Store) TakeSkipped() (news []Skipped) {
	news, s.skipped = s.skipped, nil
	return news
}

// Skipped is what one step has added to the skips.
type Skipped struct {
	Skip
	Within TimerID // the skip in the state that has these times; zero: it tracks no runs
}

// DropSkip deletes a skip, commits, and reports whether it was there.
func (s *Store) DropSkip(id TimerID) bool {
	if !tracksRuns(s.live) {
		return false
	}
	_, ok := s.live.Get(skippedAt, id.appendKey(nil))
	if ok {
		s.writeSkip(id, nil)
		s.Commit()
	}
	return ok
}

func (s *Store) writeSkip(id TimerID, row []byte) {
	s.space.Set(skippedAt, id.appendKey(nil), row)
	s.heldChanges++
}

// extend adds the times of a schedule that follow its timer, until now.
func (k *Skip) extend(c *scheduled, now int64, next NextTime) error {
	for after := c.covered(); ; after = k.Last {
		due, err := next(c.Schedule, after)
		if err != nil || due > now {
			return err
		}
		if k.Count == maxCounted {
			k.HasMore = true
			k.Last, err = lastTime(c.Schedule, due, now, next)
			return err
		}
		if k.Count == 0 {
			k.ID.Due = due
		}
		k.Last, k.Count = due, k.Count+1
	}
}

// lastTime returns the last time of a schedule until now, by bisection. last is one of them.
func lastTime(of Schedule, last, now int64, next NextTime) (int64, error) {
	for hi := now; last < hi; { // the result is from last to hi
		middle := last + (hi-last)/2
		due, err := next(of, middle)
		switch {
		case err != nil:
			return 0, err
		case due <= hi:
			last = due
		default:
			hi = middle
		}
	}
	return last, nil
}

// record adds times of a schedule to the skip that they continue, or else as a new one.
func (s *Store) record(c *scheduled, k Skip, next NextTime) (err error) {
	k.Command = c.Command
	if k.following, err = next(c.Schedule, k.Last); err != nil {
		return err
	}
	all, stored := Skips(s.live), k
	if i := lastLike(all, &k); i >= 0 && all[i].following == k.ID.Due {
		stored = all[i].join(&k)
	}
	if stored.ID == k.ID && len(all) == maxSkips {
		stored = s.makeRoom(all, k)
	}
	s.writeSkip(stored.ID, stored.encode())
	s.skipped = append(s.skipped, Skipped{k, stored.ID})
	return nil
}

// lastLike returns the position of the last skip with the command and the reason of k, or -1.
func lastLike(all []Skip, k *Skip) int {
	for i, other := range slices.Backward(all) {
		if other.Command == k.Command && other.Reason == k.Reason {
			return i
		}
	}
	return -1
}

// join returns a skip with the times of a later one.
func (k Skip) join(later *Skip) Skip {
	k.Last, k.Count, k.following = max(k.Last, later.Last), k.Count+later.Count, later.following
	k.HasMore, k.HasGaps = k.HasMore || later.HasMore, k.HasGaps || later.HasGaps
	return k
}

// makeRoom joins the two oldest skips that are alike, of all and k, and returns the skip to store
// for k. If none are alike, some are of schedules that are gone, and it deletes the oldest.
func (s *Store) makeRoom(all []Skip, k Skip) Skip {
	all = append(all, k)
	for later := range all {
		i := lastLike(all[:later], &all[later])
		if i < 0 {
			continue
		}
		joined := all[i].join(&all[later])
		joined.HasGaps = true
		if later == maxSkips {
			return joined
		}
		s.writeSkip(all[later].ID, nil)
		s.writeSkip(joined.ID, joined.encode())
		return k
	}
	s.writeSkip(all[0].ID, nil)
	return k
}

// checkSkip returns an error unless record can have made the pair.
func checkSkip(live *state.View, p state.Pair) error {
	if !isTimerKey(p.Key) || live.Len(skippedAt) > maxSkips {
		return errors.New("not the key of a skip, or one too many")
	}
	if k := skipOf(p); string(k.encode()) != p.Val || k.Count < 1 || k.Last < k.ID.Due {
		return errors.New("not a skip")
	}
	return nil
}
