package behaviour

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// ringer returns a script whose timers run ring. fields are further fields of its table.
func ringer(version int, ring, fields string) Source {
	return Source{Name: "alarms.lua", Text: fmt.Appendf(nil, `local rung = state.map("rung")
local keys = state.map("keys", { indexes = { u = { "u", unique = true } } })
return { name = "alarms", version = %d, %s
  commands = {
    set = function(n, ms) for i = 1, n do timer.at(ctx.time() + (ms or 0), "ring", i) end end,
    cancel = function(id) return timer.cancel(id) end,
    regret = function(id) timer.cancel(id) fail("no") end,
  },
  queries = { rung = function() return rung:get(1) end, last = function() return rung:get(2) end },
  internal = { ring = function(n) %s end, idle = function() rung:add(1, 1) end } }`,
		version, fields, ring)}
}

const rings, crashes = `rung:add(1, 1) rung:set(2, n)`, `error("bug")`

// failedTimers collects the failures of timers.
func (l *living) failedTimers() *[]FailedTimer {
	var all []FailedTimer
	l.OnFailedTimer(func(t FailedTimer) { all = append(all, t) })
	return &all
}

func TestFailureDecidesTheFateOfATimer(t *testing.T) {
	for ring, want := range map[string]TimerFate{
		crashes:                   TimerHeld,
		`while true do end`:       TimerHeld,
		`fail("bad_arguments")`:   TimerHeld,
		`fail("outbox_full")`:     TimerHeld,
		`fail("no")`:              TimerEnded,
		`emit("a", 1) fail("no")`: TimerEnded,

		`timer.at(0, "idle") fail("no")`:                               TimerHeld,
		`pcall(function() timer.at(0, "idle") error() end) fail("no")`: TimerHeld,
		`keys:set(1, { u = 1 }) keys:set(2, { u = 1 })`:                TimerHeld,
		`rung:set("big", ("x"):rep(20000))`:                            TimerHeld,
	} {
		for language, want := range map[uint32]TimerFate{8: want, 7: map[TimerFate]TimerFate{
			TimerHeld: TimerLost, TimerEnded: TimerEnded}[want]} {
			l := installedIn(t, ringer(1, ring, "limits = { steps = 9000 },"), language)
			failed := l.failedTimers()
			l.limitTo(10_000)
			l.call("set", 1)
			l.fireNext()
			status := l.TimerStatus()
			if len(*failed) != 1 || (*failed)[0].Fate != want || status.Held == 1 != (want == TimerHeld) ||
				status.Lost == 1 != (want == TimerLost) {
				t.Errorf("%s in %d: got %+v and %+v, want %s", ring, language, *failed, status, want)
			}
		}
	}
}

func TestHeldTimerIsRetriedFourTimesAndAfterEachChange(t *testing.T) {
	l := installedIn(t, ringer(1, crashes, ""), 8)
	l.call("set", 1)
	var pauses []int64
	for _, ok := l.NextTimer(); ok; _, ok = l.NextTimer() {
		pauses = append(pauses, l.fireNext())
		l.restart()
		l.wantTimers(0, 1)
	}
	if want := []int64{1, 10_000, 60_000, 600_000, 3_600_000}; !slices.Equal(pauses, want) {
		t.Errorf("got the pauses %v, want %v", pauses, want)
	}
	l.wantAnswer(`"code":"error","due":1700000000002,"failures":5,"id":"1700000000002-2-0",`+
		`"message":"alarms.lua:10: bug"}`, names.Timers, 9, "held", "")
	l.wantAnswer(`"held":true,"message":"alarms.lua:10: bug","retry":1700000010003`, names.Events)
	l.do(pushOver(t, l.Machine, ringer(2, crashes, "")))
	l.restart()
	l.want(Fire(), "1")
	l.want(Fire(), "0")
	l.wantNoTrace(planOf(t, ringer(3, rings, "")), "{")
	l.do(pushOver(t, l.Machine, ringer(3, rings, "")))
	l.want(Fire(), "1")
	l.wantAnswer("1", "rung")
	l.wantTimers(0, 0)
	if _, ok := l.NextTimer(); ok {
		t.Error("a timer is left")
	}
}

func TestRetriesOfManyTimersTakeSeveralEntriesAndDelayNoOther(t *testing.T) {
	l := installedIn(t, ringer(1, crashes, ""), 8)
	l.call("set", 2500)
	for _, want := range []string{"1000", "1000", "500", "0"} {
		l.want(Fire(), want)
	}
	l.do(pushOver(t, l.Machine, ringer(2, rings, "")))
	l.want(Fire(), "1000")
	l.restart()
	l.call("set", 1000)
	l.want(Fire(), "1000")
	l.wantTimers(0, 1500)
	l.want(Fire(), "1000")
	l.want(Fire(), "500")
	l.wantAnswer("3500", "rung")
	l.wantTimers(0, 0)
}

func TestOperatorAndScriptResolveHeldTimers(t *testing.T) {
	l := installedIn(t, ringer(1, crashes, ""), 8)
	l.call("set", 3)
	l.call("set", 1, 5000)
	l.fireNext()
	id := func(n int) string { return fmt.Sprint("1700000000002-2-", n) }
	l.wantNoTrace(encode(t, "regret", id(0)), "no")
	l.want(encode(t, "cancel", id(0)), "true")
	l.wantNoTrace(encode(t, "cancel", id(0)), "false")
	due, _ := l.NextTimer()
	l.want(EncodeRetryTimer(id(1)), "timer_failed: the timer "+id(1)+" has failed again, and it is")
	l.wantAnswer(`"failures":2,"id":"`+id(1)+`","message":"alarms.lua:10: bug","retry":1700000010004`,
		names.Timers, 1)
	l.want(EncodeDropTimer(id(1)), "null")
	l.wantNoTrace(EncodeDropTimer(id(1)), "no_timer: there is no timer")
	l.wantNoTrace(EncodeRetryTimer("x"), `no_timer: "x" is not`)
	l.wantNoTrace(encode(t, names.Timers, "fire", id(2)), BadArguments)
	pending := fmt.Sprint(due, "-3-0")
	l.wantNoTrace(EncodeRetryTimer(pending), "no_timer: the timer "+pending+" is not held")
	l.want(EncodeDropTimer(pending), "null")
	l.do(pushOver(t, l.Machine, ringer(2, rings, "")))
	l.want(EncodeRetryTimer(id(2)), "null")
	l.want(Fire(), "0")
	l.wantAnswer("1", "rung")
	l.wantTimers(0, 0)
}

func TestOneEntryDropsManyTimersFromVersion13(t *testing.T) {
	for language, want := range map[uint32]string{12: BadArguments, 13: "[true,false,false,true]"} {
		l := installedIn(t, ringer(1, rings, ""), language)
		l.call("set", 3, 5000)
		due, _ := l.NextTimer()
		id := func(n int) string { return fmt.Sprint(due, "-2-", n) }
		l.wantNoTrace(encode(t, names.Timers, "drop", id(0), 5), BadArguments)
		l.want(encode(t, names.Timers, "drop", id(0), id(0), "x", id(2)), want)
		l.wantTimers(map[uint32]int{12: 3, 13: 1}[language], 0)
	}
}

func TestHoldingOutlivesARollbackToVersion7(t *testing.T) {
	l := installedIn(t, ringer(1, crashes, ""), 7)
	l.wantNoTrace(EncodeDropTimer("1-1-0"), "unknown_command: alarms has no '@timers'")
	l.call("set", 1)
	l.fireNext()
	if got := l.TimerStatus(); got != (core.TimerStatus{Lost: 1, Command: "ring", Code: Error}) {
		t.Errorf("got %+v", got)
	}
	data, err := EncodePushIn(ringer(2, rings, ""), scriptOf(l).Hash, 8)
	l.do(must(t, data, err))
	if got := l.TimerStatus(); got != (core.TimerStatus{}) {
		t.Errorf("after the push: got %+v", got)
	}
	l.do(rollbackOf(t, l.Machine))
	l.restart()
	l.call("set", 1)
	l.fireNext()
	l.wantTimers(0, 1)
}

func TestChangeOfTheScriptWarnsOfWhatItLoses(t *testing.T) {
	source := func(version int, options, ring, rest string) Source {
		return Source{Name: "w.lua", Text: fmt.Appendf(nil, `local m = state.map("m", { %s })
local bank = service("bank")
return { name = "w", version = %d, internal = { %s }, %s commands = { fill = function()
  for i = 1, 2 do timer.at(2 ^ 50, "ring", 1, 2) end
  m:set(1, 1) m:expire(1, 2 ^ 50) bank:call(1, "ring", 1) end } }`, options, version, ring, rest)}
	}
	const ring, expires = "ring = function(a, b) end", "expires = true"
	for _, c := range []struct {
		language uint32
		next     Source
		want     []string
	}{
		{7, source(2, expires, ring, ""), nil},
		{7, source(2, expires, "", ""), []string{
			"version 2 has no command 'ring', so it cannot run 2 timers; such timers are lost",
			"has no internal function 'ring', so it cannot take the answers to 1 outside call"}},
		{8, source(2, "", "ring = function(a) end", ""), []string{
			"takes only 1 argument in 'ring', so it cannot run 2 timers; such timers are held",
			"has no schedule 'ring'", "takes only 1 argument in 'ring', so it cannot take",
			"declares 'm' without expires, so 1 row will never expire"}},
	} {
		rest := map[uint32]string{8: `schedules = { ring = { "0 0 1 1 *" } },`}[c.language]
		l := installedIn(t, source(1, expires, ring, rest), c.language)
		l.want(encode(t, "fill"), "null")
		r := l.Query(encode(t, names.Losses, "w.lua", string(c.next.Text), c.language))
		answer, _ := DecodeValue(r.Value)
		fields, _ := answer.(map[string]any)
		got, isList := fields["warnings"].([]any)
		if !isList || !slices.EqualFunc(got, c.want, func(got any, want string) bool {
			return strings.Contains(fmt.Sprint(got), want)
		}) {
			t.Errorf("got %q, %v; want %q", got, r.Failure, c.want)
		}
	}
}

func TestScheduleRunsOnceForMissedTimesAndHoldsItsNewestFailure(t *testing.T) {
	const daily = `schedules = { ring = { "0 9 * * 1-5", zone = "Europe/Berlin" } },`
	const wednesday, day = 1_700_035_200_000, 24 * 3600 * 1000 // 2023-11-15 08:00 UTC
	l := installedIn(t, ringer(1, rings, daily), 8)
	first := fmt.Sprint(wednesday, "-1-0")
	l.wantNoTrace(encode(t, "cancel", first), "false")
	l.wantNoTrace(EncodeDropTimer(first), "no_timer: the timer "+first+" is the next one of a")
	l.do(pushOver(t, l.Machine, ringer(2, rings, daily)))
	l.wantAnswer(`"id":"`+first+`","schedule":true`, names.Timers, 9)
	l.index += 3 * day
	l.restart()
	l.want(Fire(), "1")
	l.wantAnswer(fmt.Sprint(wednesday), "last")
	if due, _ := l.NextTimer(); due != wednesday+5*day {
		t.Errorf("got %d, want Monday", due)
	}
	l.do(pushOver(t, l.Machine, ringer(3, crashes, daily)))
	for range 3 * 5 { // three days, each with its retries
		l.fireNext()
		l.restart()
		l.wantTimers(1, 1)
	}
	l.do(pushOver(t, l.Machine, ringer(4, rings, "")))
	l.fireNext()
	l.wantAnswer(fmt.Sprint(wednesday+7*day), "last")
	l.wantTimers(0, 0)
}

func TestScheduleOfANewMachineBeginsWithTheFirstEntry(t *testing.T) {
	src := ringer(1, rings, `schedules = { idle = { "* * * * *" } },`)
	l := &living{Machine: machineIn(t, src, 8), t: t}
	l.want(Fire(), "0")
	if passed := l.fireNext(); passed != 40_000-1 {
		t.Errorf("it runs after %d ms", passed)
	}
	l.wantAnswer("1", "rung")
}

func TestWrongSchedulesAreRefused(t *testing.T) {
	for schedules, want := range map[string]string{
		`1`:                             "schedules is a number",
		`{ set = { "* * * * *" } }`:     "has a field 'set', and internal has no such function",
		`{ { "* * * * *" } }`:           "has a field '1'",
		`{ ring = "* * * * *" }`:        "schedules.ring is a string",
		`{ ring = {} }`:                 "schedules.ring: ",
		`{ ring = { "0 0 30 2 *" } }`:   "schedules.ring: ",
		`{ ring = { "* * * * *", 2 } }`: "has a number in the field '2'",

		`{ ring = { "* * * * *", zone = "Mars" } }`: "schedules.ring: ",
	} {
		_, err := New(ringer(1, rings, "schedules = "+schedules+","), Config{Language: 8})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", schedules, err, want)
		}
	}
	for n, isRefused := range map[int]bool{64: false, 65: true} {
		_, err := New(Source{Name: "many.lua", Text: fmt.Appendf(nil, `local f, s = {}, {}
for i = 1, %d do f["f" .. i], s["f" .. i] = function() end, { "* * * * *" } end
return { name = "m", version = 1, commands = { a = f.f1 }, internal = f, schedules = s }`, n)},
			Config{Language: 8})
		if err != nil != isRefused {
			t.Errorf("%d schedules: got %v", n, err)
		}
	}
}

// TestDamagedHeldTimersAreRefusedOrRun changes each byte of the timers in a snapshot. Its checksum
// is not what is tested, so a restored machine only has to go on.
func TestDamagedHeldTimersAreRefusedOrRun(t *testing.T) {
	l := installedIn(t, ringer(1, crashes, `schedules = { idle = { "* * * * *" } },`), 8)
	l.call("set", 2)
	l.fireNext()
	l.do(pushOver(t, l.Machine, ringer(2, crashes, `schedules = { idle = { "* * * * *" } },`)))
	good := snapshotOf(t, l.Machine)
	for i := bytes.LastIndex(good, []byte("@timers")); i < len(good); i++ {
		bad := bytes.Clone(good)
		bad[i] ^= 1
		if err := l.Restore(bytes.NewReader(bad)); err == nil {
			_, _ = l.Apply(nil, []core.Entry{commandEntry(100_000, Fire())})
		} else if !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("byte %d: got %v, want ErrCorrupt", i, err)
		}
	}
}
