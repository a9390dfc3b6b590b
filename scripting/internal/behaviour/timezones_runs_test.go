package behaviour

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// inTokyo returns a schedule for biller.
func inTokyo(cron string, catchesUp bool) string {
	return fmt.Sprintf("%q, zone = %q, catch_up = %t", cron, tokyo, catchesUp)
}

// nineInTokyo is the first 9:00 there of a living machine, in minutes from firstMinute.
const nineInTokyo, dayMinutes = 106, 24 * 60

func TestOverdueTimerStaysWithNewZoneRules(t *testing.T) {
	const nine, day = nineInTokyo, dayMinutes
	for _, c := range []struct {
		name      string
		hours     int32
		catchesUp bool
		billed    []int64
		skipped   []string
	}{
		{"behind", 8, false, []int64{nine, nine + 90}, nil},
		{"behind, catching up", 8, true, []int64{nine, nine + 90}, nil},
		{"ahead", 10, false, []int64{nine}, []string{"missed 76-76 1"}},
		{"ahead, catching up", 10, true, []int64{nine, nine}, nil}, // a millisecond apart,
	} {
		t.Run(c.name, func(t *testing.T) {
			l := installedIn(t, biller(1, inTokyo("0,30 9 * * *", c.catchesUp)), 9)
			l.passUntil("2023-11-15 00:10:00")
			l.do(tokyoAt(t, "2030a", c.hours))
			l.restart()
			l.passMinutes(0)
			l.passMinutes(day / 2)
			l.wantBilled(c.billed...)
			l.wantSkipped(c.skipped...)
		})
	}
}

func TestTimesOfAChangedScheduleStaySkippedWithNewZoneRules(t *testing.T) {
	const nine, day = nineInTokyo, dayMinutes
	l := installedIn(t, biller(1, inTokyo("0 9 * * *", true)), 9)
	l.passUntil("2023-11-17 06:00:00")
	l.do(pushOver(t, l.Machine, biller(2, inTokyo("0 10 * * *", true))))
	l.do(tokyoAt(t, "2030a", 8))
	l.passMinutes(day)
	l.wantBilled(nine, nine+3*day+120)
	l.wantSkipped(fmt.Sprintf("changed %d-%d 2", nine+day, nine+2*day))
}

func TestSkippedTimeDoesNotReturnWithNewZoneRules(t *testing.T) {
	l := installedIn(t, biller(1, inTokyo("0 9 * * *", true)), 9)
	l.passUntil("2023-11-15 00:10:00")
	l.do(tokyoAt(t, "2030a", 8))
	l.want(encode(t, names.Timers, "skip", "bill"), "null")
	l.wantDue("2023-11-16 01:00:00")
	l.wantSkipped("dropped 106-106 1")
}

func TestSkipDoesNotRepeatARunThatNewZoneRulesHaveMoved(t *testing.T) {
	l := installedIn(t, biller(1, inTokyo("0 9 * * *", false)), 9)
	l.passUntil("2023-11-15 00:10:00")
	l.want(Fire(), "1")
	l.do(tokyoAt(t, "2030a", 8)) // it is 8:10, so 9:00 comes again
	l.Resume(l.now() * 1e6)
	if s := l.TimerStatus(); s.Stalled != "" {
		t.Errorf("got %+v, want no stalled schedule", s)
	}
	l.wantNoTrace(encode(t, names.Timers, "skip", "bill"), "null")
	l.wantDue("2023-11-16 01:00:00")
}

func TestSkipPlansAMovedScheduleAgainAfterTheTimeWasSetBack(t *testing.T) {
	l := installedIn(t, biller(1, inTokyo("0 9 * * *", false)), 9)
	for _, data := range [][]byte{Fire(), tokyoAt(t, "2030a", 8)} {
		l.index++
		ahead := commandEntry(l.index, data)
		ahead.Time += 10 * dayMinutes * minuteMS * 1e6
		apply(t, l.Machine, []core.Entry{ahead})
	}
	l.restart()
	l.want(encode(t, names.Timers, "skip", "bill"), "null")
	l.wantDue("2023-11-15 01:00:00")
}

func TestOverdueTimerStaysInAnotherLanguage(t *testing.T) {
	l := installedIn(t, office(1, "", "America/Vancouver"), 8)
	l.passUntil("2027-01-11 18:00:00")
	l.do(Fire())
	l.passUntil("2027-01-12 17:10:00")
	l.upgradeTo(9)
	l.wantDue("2027-01-12 17:00:00")
	l.want(Fire(), "1")
	l.passUntil("2027-01-13 16:10:00")
	l.do(rollbackOf(t, l.Machine))
	l.wantDue("2027-01-13 16:00:00")
	l.restart()
	l.want(Fire(), "1")
	l.wantDue("2027-01-14 17:00:00")
	l.wantSkipped()
}

func TestCatchUpDoesNotRepeatARunWithAnotherVersionOfTime(t *testing.T) {
	// 9:00 is 17:00 in UTC by version 1, and 16:00 by version 2.
	const daily = `"0 9 * * *", zone = "America/Vancouver"`
	old := biller(1, daily)
	old.Text = append([]byte(`library("time", 1) `), old.Text...)
	l := installedIn(t, old, 9)
	l.passUntil("2027-01-11 18:00:00")
	l.do(Fire())
	l.passUntil("2027-01-12 16:30:00")
	l.do(pushOver(t, l.Machine, biller(2, daily+", catch_up = true")))
	l.wantDue("2027-01-12 16:00:00")
	l.want(Fire(), "1")
	l.do(rollbackOf(t, l.Machine))
	l.wantDue("2027-01-13 17:00:00")
	l.passUntil("2027-01-13 15:30:00")
	l.do(pushOver(t, l.Machine, biller(3, daily+", catch_up = true")))
	l.passMinutes(45)
	l.do(rollbackOf(t, l.Machine))
	l.wantDue("2027-01-14 17:00:00")
}

// TestEveryLocalDayHasOneFate draws outages, failures, pushes and zone rules for a daily schedule.
// Its times stay within their day in UTC under all of these rules.
func TestEveryLocalDayHasOneFate(t *testing.T) {
	const dayMS = dayMinutes * minuteMS
	var updates [][]byte
	for hours := range int32(7) {
		updates = append(updates, tokyoAt(t, "2030a", 6+hours))
	}
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		l := installedIn(t, biller(1, inTokyo("0 21 * * *", true)), 9)
		first := l.now()/dayMS + 1
		for step := range 60 {
			l.index += core.Index(rng.IntN(dayMS / 8 << rng.IntN(6)))
			switch rng.IntN(8) {
			case 0:
				l.want(pushOver(t, l.Machine, biller(step+2, inTokyo("0 21 * * *", rng.IntN(2) == 0))), "{")
			case 1:
				l.call("mode", []string{"run", "crash", "fail"}[rng.IntN(3)])
			case 2:
				l.restart()
			case 3:
				l.want(encode(t, names.Timers, "skip", "bill"), "null")
			case 4, 5:
				l.want(updates[rng.IntN(len(updates))], "{")
			default:
				l.do(Fire())
			}
		}
		l.passMinutes(0)
		var got, want []int64
		for _, minute := range l.billed() {
			got = append(got, (firstMinute+minute*minuteMS)/dayMS)
		}
		for held := range effects.HeldTimers(effectsOf(l).Live(), nil) {
			got = append(got, held.ID.Due/dayMS)
		}
		for _, k := range effects.Skips(effectsOf(l).Live()) {
			for i := range k.Count {
				got = append(got, k.ID.Due/dayMS+i)
			}
		}
		for next := range effects.ScheduledTimers(effectsOf(l).Live()) {
			for day := first; day < next.ID.Due/dayMS; day++ {
				want = append(want, day)
			}
		}
		slices.Sort(got)
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("seed %d: got fates for the days %v, want %v", seed, got, want)
		}
	}
}

func TestRunsHaveAscendingTimesWhenAZoneMovesAhead(t *testing.T) {
	for _, isOverdue := range []bool{false, true} {
		l := installedIn(t, biller(1, inTokyo("0,30 9-11 * * *", true)), 9)
		l.passUntil("2023-11-15 00:40:00")
		l.passMinutes(0)
		l.passUntil("2023-11-15 01:10:00") // 10:10, and 11:10 by the new rules
		if !isOverdue {
			l.passMinutes(0)
		}
		l.do(tokyoAt(t, "2030a", 10))
		l.restart()
		l.passMinutes(60)
		const nine, half = firstMinute + nineInTokyo*minuteMS, 30 * minuteMS
		l.wantAnswer(fmt.Sprintf("[0,%d,%d,%d,%d,%d,%d]", nine, nine+half, nine+2*half, nine+2*half+1,
			nine+2*half+2, nine+3*half), "billed")
		l.wantSkipped()
		l.wantDue("2023-11-15 23:00:00")
	}
}
