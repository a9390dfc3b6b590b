package behaviour

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const (
	minuteMS = 60_000
	// firstMinute is the first whole minute of a living machine: 2023-11-14T22:14:00Z.
	firstMinute = 1_700_000_040_000

	everyMinute = `"* * * * *"`
	catchingUp  = everyMinute + ", catch_up = true"
)

// biller returns a script with a schedule, unless that is empty. Its runs append their times to a
// list, unless the mode makes them fail.
func biller(version int, schedule string) Source {
	if schedule != "" {
		schedule = "bill = { " + schedule + " }"
	}
	return Source{Name: "biller.lua", Text: fmt.Appendf(nil, `local billed = state.map("billed")
local mode = state.value("mode", "run")
return { name = "biller", version = %d, schedules = { %s },
  commands = { mode = function(m) mode:set(m) end },
  queries = { billed = function()
    local all = { 0 }
    for _, due in billed:pairs() do all[#all + 1] = due end
    return all
  end },
  internal = { bill = function(due)
    if mode:get() == "crash" then error("bug") end
    if mode:get() == "chain" then timer.at(due, "bill", 1) end
    if mode:get() == "full" then return mode:set(("x"):rep(20000)) end
    if mode:get() ~= "run" then fail("no_rate") end
    billed:set(billed:len() + 1, due)
  end } }`, version, schedule)}
}

// passMinutes lets time pass without an entry, and then fires all that is due.
func (l *living) passMinutes(n int) {
	l.index += core.Index(n * minuteMS)
	for due, ok := l.NextTimer(); ok && due <= l.now(); due, ok = l.NextTimer() {
		l.do(Fire())
	}
}

// billed returns the times that have run, in the order of their runs, as minutes from firstMinute.
func (l *living) billed() (minutes []int64) {
	answer, _ := DecodeValue(l.Query(encode(l.t, "billed")).Value)
	for _, due := range answer.([]any)[1:] {
		minutes = append(minutes, (due.(int64)-firstMinute)/minuteMS)
	}
	return minutes
}

func (l *living) wantBilled(want ...int64) {
	l.t.Helper()
	if got := l.billed(); !slices.Equal(got, want) {
		l.t.Errorf("got the runs %v, want %v", got, want)
	}
}

// wantSkipped compares the skips, each as "REASON FIRST-LAST COUNT".
func (l *living) wantSkipped(want ...string) {
	l.t.Helper()
	var got []string
	for _, k := range effects.Skips(effectsOf(l).Live()) {
		got = append(got, fmt.Sprintf("%s %d-%d %d", k.Reason, (k.ID.Due-firstMinute)/minuteMS,
			(k.Last-firstMinute)/minuteMS, k.Count))
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("got the skips %q, want %q", got, want)
	}
}

func (l *living) retryHeld() {
	for _, t := range slices.Collect(effects.HeldTimers(effectsOf(l).Live(), nil)) {
		l.do(EncodeRetryTimer(t.ID.String()))
	}
}

func TestHeldRunsReplaceEachOtherOnlyInVersion8(t *testing.T) {
	for language, want := range map[uint32][]int64{8: {2}, 9: {0, 1, 2}} {
		l := installedIn(t, biller(1, everyMinute), language)
		l.call("mode", "crash")
		for range 3 {
			l.passMinutes(1)
			l.restart()
		}
		l.call("mode", "run")
		l.do(pushOver(t, l.Machine, biller(2, everyMinute)))
		l.passMinutes(0)
		l.wantBilled(want...)
		l.wantTimers(1, 0)
	}
}

func TestVersion8TellsOfItsLossesOutsideTheState(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 8)
	l.call("mode", "crash")
	failed := l.failedTimers()
	l.passMinutes(3)
	l.passMinutes(1)
	for _, want := range []string{"2 times from", "22:14:00Z, replaced by a newer held run"} {
		if !strings.Contains(fmt.Sprint(*failed), want) {
			t.Errorf("got %v, want %q", *failed, want)
		}
	}
	if events := l.ask(names.Events); strings.Contains(events, skippedCode) {
		t.Errorf("got the events %s", events)
	}
	l.wantSkipped()
}

func TestRunThatEndsByFailWaitsForAnOperator(t *testing.T) {
	for _, mode := range []string{"fail", "chain"} {
		l := installedIn(t, biller(1, `"14 22 14 11 *"`), 9)
		l.call("mode", mode)
		l.passMinutes(1)
		l.retryHeld()
		l.restart()
		l.wantAnswer(`"failures":2,"id":"1700000040000-1-0","message":"","refused":true,"run":true`,
			names.Timers, 9)
		l.call("mode", "run")
		l.do(pushOver(t, l.Machine, biller(2, `"14 22 14 11 *"`)))
		l.passMinutes(200)
		l.wantBilled()
		if s := l.TimerStatus(); s.Held != 1 || s.Refused != 1 || s.Code != "no_rate" {
			t.Errorf("%s: got %+v, want a refused run", mode, s)
		}
		l.retryHeld()
		l.wantBilled(0)
		if s := l.TimerStatus(); s != (core.TimerStatus{}) {
			t.Errorf("%s: got %+v after the retry", mode, s)
		}
	}
}

func TestRunsBeyondTheLimitAreGivenUp(t *testing.T) {
	for _, mode := range []string{"fail", "crash", "full"} {
		l := installedIn(t, biller(1, catchingUp), 9)
		l.call("mode", mode)
		l.limitTo(1)
		l.passMinutes(102)
		l.restart()
		l.passMinutes(1)
		l.wantTimers(1, 100)
		l.wantSkipped("given_up 100-102 3")
		const want = "bill: 3 times from 2023-11-14T23:54:00Z to 2023-11-14T23:56:00Z, given up"
		s := l.TimerStatus().GivenUp
		if s == nil || s.Count != 3 || !strings.Contains(s.Ranges[0], want) {
			t.Errorf("%s: got %+v, want %s", mode, s, want)
		}
		l.SetMaxSize("biller", 0)
		l.call("mode", "run")
		l.retryHeld()
		if got := l.billed(); len(got) != 100 || got[0] != 0 {
			t.Errorf("%s: got %v, want the first 100 times", mode, got)
		}
	}
}

func TestMissedTimesGiveOneRunAndAReport(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 9)
	failed := l.failedTimers()
	l.passMinutes(4)
	if len(*failed) != 1 || (*failed)[0].Fate != TimerSkipped {
		t.Fatalf("got %+v, want one report", *failed)
	}
	l.restart()
	l.wantBilled(0)
	l.wantAnswer(`"code":"skipped","command":"bill","count":3,"first":1700000100000`, names.Events)
	l.passMinutes(5_000_000)
	l.wantBilled(0, 4)
	l.wantSkipped("missed 1-3 3", "missed 5-5000003 1000")
	id := (*failed)[0].ID
	l.wantAnswer(`"skipped":[{"command":"bill","count":1000,`, names.Timers, 9, "skipped", id)
	l.wantAnswer(`more than 1000 times from`, names.Timers, 9)
	l.wantNoTrace(EncodeRetryTimer(id), "no_timer: "+id+" reports skipped times")
	l.want(EncodeDropTimer(id), "null")
	if s := l.TimerStatus().Skipped; s == nil || s.Count != 1000 {
		t.Errorf("got %+v after the drop", s)
	}
}

func TestOldSkipsAreJoined(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 9)
	for range 300 {
		l.passMinutes(2)
	}
	l.restart()
	l.wantAnswer("45 of the times from", names.Timers, 1)
	if s := l.TimerStatus().Skipped; s.Count != 300 || len(s.Ranges)+s.MoreRanges != 256 {
		t.Errorf("got %+v, want 300 times in 256 ranges", s)
	}
}

func TestScheduleCatchesUpInOrderOverSeveralEntries(t *testing.T) {
	l := installedIn(t, biller(1, catchingUp), 9)
	l.index += 2500 * minuteMS
	l.want(Fire(), "1000")
	l.restart()
	l.do(pushOver(t, l.Machine, biller(2, catchingUp)))
	l.want(Fire(), "1000")
	l.wantNoTrace(encode(t, names.Timers, "skip", "other"), `no_timer: there is no schedule "other"`)
	l.want(encode(t, names.Timers, "skip", "bill"), "null")
	l.passMinutes(1)
	l.wantSkipped("dropped 2000-2499 500")
	if got := l.billed(); len(got) != 2001 || !slices.IsSorted(got) || got[2000] != 2500 {
		t.Errorf("got %d runs that end with %v", len(got), got[len(got)-2:])
	}
}

func TestSkipPlansAScheduleAgainAfterTheTimeWasSetBack(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 9)
	skip := encode(t, names.Timers, "skip", "bill")
	l.wantNoTrace(skip, "null")
	ahead := commandEntry(l.index+1, Fire())
	ahead.Time += 1000 * minuteMS * 1e6
	apply(t, l.Machine, []core.Entry{ahead})
	l.index++
	l.restart()
	l.passMinutes(2)
	l.wantBilled(0)
	l.Resume(commandEntry(l.index, nil).Time)
	if s := l.TimerStatus(); s.Stalled != "bill" || s.StalledUntil < ahead.Time/1e6 {
		t.Errorf("got %+v, want the stalled schedule", s)
	}
	l.want(skip, "null")
	if s := l.TimerStatus(); s.Stalled != "" {
		t.Errorf("got %+v after the cure", s)
	}
	l.restart()
	l.passMinutes(1)
	l.passMinutes(1)
	l.wantBilled(0, 2, 3)
	l.wantTimers(1, 0)
	l.passMinutes(2)
	l.restart()
	l.wantSkipped("missed 1-999 999", "missed 5-5 1")
}

func TestOverdueTimesOfAChangedScheduleAreReported(t *testing.T) {
	for schedule, want := range map[string]string{
		"": "changed 0-9 10", `"*/2 * * * *", catch_up = true`: "changed 1-9 9",
	} {
		l := installedIn(t, biller(1, catchingUp), 9)
		l.index += 10 * minuteMS
		l.do(pushOver(t, l.Machine, biller(2, schedule)))
		l.restart()
		l.passMinutes(3)
		l.wantSkipped(want)
		if schedule != "" {
			l.wantBilled(0, 10, 12)
		}
	}
}

func TestRunsAreTrackedFromAnUpgradeAndAfterItsRollback(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 8)
	l.wantNoTrace(encode(t, names.Timers, "skip", "bill"), `bad_arguments: @timers cannot "skip"`)
	l.call("mode", "crash")
	l.passMinutes(1)
	l.call("mode", "fail")
	l.upgradeTo(9)
	l.passMinutes(1)
	l.do(rollbackOf(t, l.Machine))
	l.restart()
	l.passMinutes(2)
	l.wantTimers(1, 3)
	l.wantSkipped("missed 3-3 1")
}

func TestHeldRunFitsALaterFunction(t *testing.T) {
	const schedule = `schedules = { ring = { "14 22 14 11 *" } },`
	without := ringer(1, crashes, schedule)
	without.Text = bytes.Replace(without.Text, []byte("function(n) e"), []byte("function() e"), 1)
	l := installedIn(t, without, 9)
	l.passMinutes(1)
	l.do(pushOver(t, l.Machine, ringer(2, rings, "")))
	l.passMinutes(0)
	l.wantAnswer(fmt.Sprint(firstMinute), "last")
}

func TestCatchUpNeedsVersion9AndABoolean(t *testing.T) {
	wrong := map[uint32]string{8: catchingUp, 9: everyMinute + ", catch_up = 1"}
	for language, schedule := range wrong {
		_, err := New(biller(1, schedule), Config{Language: language})
		if err == nil || !strings.Contains(err.Error(), "in the field 'catch_up'") {
			t.Errorf("version %d: got %v", language, err)
		}
	}
}

// TestEveryTimeHasOneFate draws outages, failures, pushes and rollbacks, and compares the times
// that have run, are held or are skipped with those of the schedules that were in force.
func TestEveryTimeHasOneFate(t *testing.T) {
	for seed := range uint64(20) {
		rng, version := rand.New(rand.NewPCG(seed, 0)), 1
		l := installedIn(t, biller(1, everyMinute), 9)
		periods, want, until := []int64{1}, map[int64]int{}, int64(firstMinute-1)
		for range 60 {
			l.index += core.Index(rng.IntN(minuteMS << rng.IntN(7)))
			period := periods[len(periods)-1] * minuteMS
			for ; period > 0 && (until/period+1)*period <= l.now()+1; until = (until/period + 1) * period {
				want[(until/period+1)*period]++
			}
			until = l.now() + 1
			switch rng.IntN(8) {
			case 0:
				version, periods = version+1, append(periods, rng.Int64N(4))
				schedule := fmt.Sprintf(`"*/%d * * * *", catch_up = %t`, periods[len(periods)-1],
					rng.IntN(2) == 0)
				if periods[len(periods)-1] == 0 {
					schedule = ""
				}
				l.want(pushOver(t, l.Machine, biller(version, schedule)), "{")
			case 1:
				if strings.HasPrefix(l.do(rollbackOf(t, l.Machine)), "{") {
					periods = periods[:len(periods)-1]
				}
			case 2:
				l.call("mode", []string{"run", "crash", "fail"}[rng.IntN(3)])
			case 3:
				l.restart()
			default:
				l.do(Fire())
			}
		}
		l.passMinutes(0)
		l.wantFates(seed, want, until)
	}
}

// wantFates checks that the times until one have as many fates as want says.
func (l *living) wantFates(seed uint64, want map[int64]int, until int64) {
	for _, minute := range l.billed() {
		want[firstMinute+minute*minuteMS]--
	}
	for held := range effects.HeldTimers(effectsOf(l).Live(), nil) {
		want[held.ID.Due]--
	}
	for _, k := range effects.Skips(effectsOf(l).Live()) {
		count := int64(0)
		for due := k.ID.Due; due <= k.Last; due += minuteMS {
			count, want[due] = count+int64(want[due]), 0
		}
		if count != k.Count {
			l.t.Errorf("seed %d: %+v covers %d times without another fate", seed, k, count)
		}
	}
	for due, n := range want {
		if n != 0 && due <= until {
			l.t.Errorf("seed %d: the time %d lacks %d fates", seed, due, n)
		}
	}
}

func TestDamagedSkipsAreRefusedOrRun(t *testing.T) {
	l := installedIn(t, biller(1, everyMinute), 9)
	l.call("mode", "fail")
	l.passMinutes(3)
	good := snapshotOf(t, l.Machine)
	for i := bytes.LastIndex(good, []byte("@held")); i < len(good); i++ {
		bad := bytes.Clone(good)
		bad[i] ^= 1
		if err := l.Restore(bytes.NewReader(bad)); err == nil {
			_, _ = l.Apply(nil, []core.Entry{commandEntry(1_000_000, Fire())})
		} else if !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("byte %d: got %v, want ErrCorrupt", i, err)
		}
	}
}
