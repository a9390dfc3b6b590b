package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// reminders returns a version of a script with the functions in internal.
func reminders(version int, internal string) string {
	return fmt.Sprintf(`return { name = "notes", version = %d, internal = { %s }, commands = {
	later = function(key, ms) return timer.at(ctx.time() + ms, "remind", key) end } }`,
		version, internal)
}

func TestHeldTimersAreReportedAndResolved(t *testing.T) {
	const remind = `remind = function(key) if key == "bad" then fail("duplicate", "secret") end end`
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.CreateMachine("notes", reminders(1, remind), 1)
		says := func(line, want string) {
			t.Helper()
			operator(h).says("123", line+" --on-machine notes", want)
		}
		push := func(version int, internal, want string) {
			t.Helper()
			text := []byte(reminders(version, internal))
			if err := os.WriteFile(filepath.Join(h.Dir, "notes.lua"), text, 0o600); err != nil {
				t.Fatal(err)
			}
			says("script push DIR/notes.lua", want)
		}
		for _, key := range []string{"a", "b", "bad"} {
			says("call later "+key+" 5000", "index=")
		}
		push(2, "", "warning: version 2 has no command 'remind', so it cannot run 3 timers")
		h.Pass(6 * time.Second)
		operator(h).says("123", "cluster why", "has 3 held timers")
		operator(h).says("123", "cluster why", "timers list --held --on-machine notes")
		says("timers list", "unknown_command: notes has no 'remind'")
		says("script logs --errors", "it is held")
		says("timers retry --command remind", "has failed again, and it is held")
		says("script rollback", "OK version=1")
		h.Pass(time.Second)
		says("timers list remind --held --output json", `"arguments":["bad"],"failures":3`)
		says("timers drop", "either the ids of timers or --command")
		says("timers drop 1-1-0", "there is no timer 1-1-0")
		says("call later c 3600000", "index=")
		says("timers drop --command remind --pending --held", `["bad"]`)
		says("timers drop --command remind", "OK index=")
		says("timers drop --command remind", "has no held timers\nkept 1 pending timer;")
		says("timers drop --command remind --confirm", "--confirm needs --pending")
		says("timers drop 1-1-0 --command remind --pending", "either the ids of timers or --command")
		says("timers drop --command remind --pending", "nothing was dropped")
		says("timers drop --command remind --pending --output json", `"arguments":["c"]`)
		says("timers drop --command remind --pending --confirm", "OK index=")
		says("timers drop --command remind --pending --confirm", "has no pending timers")
		says("timers retry --command remind", "has no held timers")
		operator(h).says("123", "cluster why", "nothing is wrong")
	})
}

func TestDropSaysThatAScheduleGoesOn(t *testing.T) {
	const script = `return { name = "s", version = 1, commands = {
	soon = function() timer.at(ctx.time() + 60000, "tick") end },
	internal = { tick = function() end }, schedules = { tick = { "0 0 29 2 *" } } }`
	withHosting(t, Options{Nodes: 1, Script: script}, func(t *testing.T, h hosting) {
		operator(h).says("1", "call soon", "OK")
		const drop = "timers drop --command tick --pending"
		if plan := operator(h).run("1", drop); strings.Count(plan, " tick ") != 1 {
			t.Errorf("got %s, want a plan without the timer of the schedule", plan)
		}
		operator(h).says("1", drop+" --confirm", "warning: the schedule tick goes on")
		operator(h).says("1", drop+" --confirm", `"no_timer","message":"tick has no timer but`)
	})
}

func TestSkippedTimesAndRefusedRunsAreReportedAndResolved(t *testing.T) {
	const script = `return { name = "s", version = 1, commands = { ping = function() end },
	internal = { bill = function() fail("no_rate") end }, schedules = { bill = { "0 * * * *" } } }`
	withHosting(t, Options{Nodes: 1, Script: script}, func(_ *testing.T, h hosting) {
		says := func(line, want string) { operator(h).says("1", line, want) }
		says("call ping", "OK")
		h.Host(1).SetClock(3*time.Hour + time.Minute)
		says("call ping", "OK")
		h.Pass(time.Minute)
		says("timers list --held", "operator")
		says("timers list", "2 times from")
		says("cluster why", "bill: 2 times from")
		says("script logs --errors", "missed while no timer could fire")
		says("timers retry --command bill", "held until an operator retries or drops it")
		says("timers skip other", "there is no schedule")
		says("timers drop --skipped", "--skipped needs --command")
		says("timers drop --command bill --held", "OK index=")
		says("timers list --skipped --output json", `"reason":"missed"`)
		says("timers drop --command bill --skipped", "OK index=")
		says("timers drop --command bill --skipped", "has no skipped times")
	})
}
