package luatest

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of following timers after a test or a workload, as each can set the next one.
const (
	maxDrained    = 200                         // responses, and moves of the clock in any case
	maxDrainedMs  = 10 * 365 * 24 * 3600 * 1000 // ten years
	timesPerTimer = 5                           // with its successors or its retries
	maxFollowed   = 10_000                      // timers that add their moves
	maxMadeUp     = 4000                        // timers that fire while a schedule catches up
)

// timersPerPage is the number of timers that one query lists.
const timersPerPage = 1000

// errEndless is the error for timers that keep the clock from moving.
var errEndless = errors.New("endlessly set new ones")

func endlessAt(ms int64) error { return fmt.Errorf("timers fire at %d ms and %w", ms, errEndless) }

// TimesToFollow returns at how many times the timers of a machine fire after a test or a workload,
// besides its schedules. It grows with the pending timers, so that these leave times for the timers
// that they set.
func TimesToFollow(m *scripting.Machine) int {
	return maxDrained + timesPerTimer*min(queryTimers(m, 0).Count, maxFollowed)
}

// FollowTimers fires the timers of a machine from a time on, as they fire after a test, and records
// those that it does not reach. apply applies an entry with a command at a time, in milliseconds.
// Its first error is returned.
func (r *Reach) FollowTimers(
	m *scripting.Machine, now int64, apply func(ms int64, command []byte) (core.Result, error),
) error {
	f := follower{machine: m, reach: r, now: now, apply: apply}
	if err := f.drain(); !errors.Is(err, errEndless) {
		return err
	}
	return nil
}

// follower moves the clock from timer to timer.
//
// Each schedule has maxDrained moves of its own, and the other timers share TimesToFollow. The
// clock passes over the times of a schedule that has used its moves, which then runs as after an
// outage. One that catches up is skipped instead, once maxMadeUp is used.
//
// The timers that the runs of a schedule set may use up the shared moves. So with schedules,
// further moves follow that go straight to the pending timers, and pass over newer ones.
type follower struct {
	machine *scripting.Machine
	reach   *Reach
	now     int64
	apply   func(ms int64, command []byte) (core.Result, error)
	before  func(to int64) // is called before each move; may be nil
	after   func() error   // is called after each move; may be nil

	moves  map[string]int // that each schedule has used
	madeUp int
}

// timerPage is the answer of reserved.Timers.
type timerPage struct {
	Count  int           `msgpack:"count"`
	Timers []listedTimer `msgpack:"timers"`
}

// listedTimer is a pending timer.
type listedTimer struct {
	ID         string `msgpack:"id"`
	Due        int64  `msgpack:"due"`
	Call       []any  `msgpack:"call"` // the command and its arguments
	IsSchedule bool   `msgpack:"schedule"`
	CatchesUp  bool   `msgpack:"catch_up"`
}

func (t listedTimer) command() string { return t.Call[0].(string) }

// queryTimers asks reserved.Timers, which fails only for wrong arguments.
func queryTimers(m *scripting.Machine, args ...any) timerPage {
	query, _ := scripting.EncodeCall(reserved.Timers, args...)
	page, _ := govalue.Decode[timerPage](m.Query(query).Value)
	return page
}

// listTimers returns up to maxFollowed timers of a kind of reserved.Timers.
func listTimers(m *scripting.Machine, kind string) (all []listedTimer) {
	for after := ""; len(all) < maxFollowed; after = all[len(all)-1].ID {
		page := queryTimers(m, timersPerPage, kind, after)
		all = append(all, page.Timers...)
		if len(page.Timers) == 0 || len(all) == page.Count || kind == "schedules" {
			break
		}
	}
	return all
}

func schedulesOf(m *scripting.Machine) []listedTimer { return listTimers(m, "schedules") }

// drain follows the timers for up to ten years, and records those that it does not reach.
func (f *follower) drain() error {
	first := listTimers(f.machine, "pending")
	err := f.follow(f.now + maxDrainedMs)
	if err == nil || errors.Is(err, errEndless) {
		f.reach.noteLeft(f.machine, first, listTimers(f.machine, "pending"))
	}
	return err
}

// follow follows the timers that are due until a time, within the limits.
func (f *follower) follow(end int64) error {
	f.moves = map[string]int{}
	punctual := TimesToFollow(f.machine)
	leaps := 0
	var pending []listedTimer // when the last leaps began
	for schedules := schedulesOf(f.machine); ; {
		to := int64(math.MaxInt64)
		var left *int
		switch other, ok := f.machine.NextUnscheduled(); {
		case ok && punctual > 0:
			to, left = other, &punctual
		case ok && leaps > 0 && len(schedules) > 0:
			if pending = f.stillAhead(pending, end); len(pending) > 0 {
				to, left = pending[0].Due, &leaps
			}
		}
		for _, t := range schedules {
			if f.moves[t.command()] < maxDrained && t.Due < to {
				to, left = t.Due, nil
			}
		}
		if to > end {
			return nil
		}
		if err := f.move(to, schedules); err != nil {
			return err
		}
		if left != nil {
			*left--
		}
		if left == &punctual && punctual == 0 {
			leaps = TimesToFollow(f.machine)
		}
		if len(schedules) > 0 {
			schedules = schedulesOf(f.machine)
		}
	}
}

// stillAhead returns those of some timers that are due after now. Once there are none, it lists the
// pending timers anew: those that are due until a time, and are not of schedules.
func (f *follower) stillAhead(timers []listedTimer, end int64) []listedTimer {
	for len(timers) > 0 && timers[0].Due <= f.now {
		timers = timers[1:]
	}
	if len(timers) > 0 {
		return timers
	}
	return slices.DeleteFunc(listTimers(f.machine, "pending"), func(t listedTimer) bool {
		return t.IsSchedule || t.Due > end
	})
}

// move sets the clock to a time, unless it is later, and fires what is due. schedules is the
// current result of schedulesOf.
func (f *follower) move(to int64, schedules []listedTimer) error {
	f.now = max(f.now, to)
	if f.before != nil {
		f.before(f.now)
	}
	var behind []string // schedules that catch up, and have no moves left
	for _, t := range schedules {
		if t.Due > f.now {
			continue
		}
		if f.moves[t.command()]++; t.CatchesUp && f.moves[t.command()] > maxDrained {
			behind = append(behind, t.command())
		}
	}
	if err := f.fireDue(behind); err != nil || f.after == nil {
		return err
	}
	return f.after()
}

// fireDue appends entries until no timer is due. It skips some schedules once maxMadeUp is used.
func (f *follower) fireDue(behind []string) error {
	for all, atOnce := 0, 0; all < maxFirings && atOnce < maxAtOnce; all, atOnce = all+1, atOnce+1 {
		for ; f.madeUp >= maxMadeUp && len(behind) > 0; behind = behind[1:] {
			skip, _ := scripting.EncodeCall(reserved.Timers, "skip", behind[0]) // texts can be encoded
			if _, err := f.apply(f.now, skip); err != nil {
				return err
			}
		}
		due, ok := f.machine.NextTimer()
		if !ok || due > f.now {
			return nil
		}
		if due == 0 && f.machine.IsWorking() { // that ends by itself
			atOnce = 0
		}
		result, err := f.apply(f.now, scripting.Fire())
		if err != nil {
			return err
		}
		if len(behind) > 0 {
			decoded, _ := scripting.DecodeValue(result.Value) // Fire returns a number
			fired, _ := decoded.(int64)
			f.madeUp += int(fired)
		}
	}
	return endlessAt(f.now)
}

// follower returns a follower of the world's clock, which calls after with each entry.
func (w *world) follower(after func(core.Entry, core.Result) error) *follower {
	apply := func(ms int64, command []byte) (core.Result, error) {
		w.now = ms
		entry, result, err := w.append(command)
		if err != nil {
			return result, err
		}
		return result, after(entry, result)
	}
	return &follower{machine: w.machine, reach: w.file.Reach, now: w.now, apply: apply}
}

// pass is advance within the limits of a follower.
func (w *world) pass(to int64, after func(core.Entry, core.Result) error) error {
	f := w.follower(after)
	if err := f.follow(to); err != nil {
		return err
	}
	err := f.move(to, schedulesOf(w.machine))
	w.now = to
	return err
}
