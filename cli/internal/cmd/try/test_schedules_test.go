package try

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestDistantTimersAreReachedBesideASchedule(t *testing.T) {
	const (
		arm     = `arm = function() timer.at(ctx.time() + 90 * 864e5, "last") end, idle = function() end`
		minutes = `"* * * * *"`
	)
	beside := func(sweep, schedule string) string {
		return `internal = { last = function() error("x") end, sweep = function(due) ` + sweep +
			` end }, schedules = { sweep = { ` + schedule + ` } }`
	}
	const inOrder = `if (orders:get(0) or due - 6e4) ~= due - 6e4 then error("gap") end
	  orders:set(0, due)`
	for name, fields := range map[string]string{
		"hourly":      beside("", `"0 * * * *"`),
		"refusing":    beside(`fail("no")`, minutes),
		"catching up": beside(inOrder, minutes+", catch_up = true"),
		"with timers": beside(`timer.at(ctx.time() + 1, "idle")`, minutes),
		"far timers":  beside(`timer.at(ctx.time() + 864e5, "idle")`, minutes),
	} {
		t.Run(name, shopCase{commands: arm, fields: fields, test: `t.call("arm")`, code: exit.Failed,
			want: "7776000000 ms after the end of the test, the timer of last had a script error"}.run)
	}
	hourly := beside("", `"0 * * * *"`)
	for _, c := range []shopCase{
		{name: "version 8", commands: arm, fields: hourly, test: `t.call("arm")`, flags: "--language 8",
			code: exit.Failed, want: "the timer of last had a script error"},
		{name: "random", commands: arm, fields: hourly, workload: `{ "arm" }`, code: exit.Failed,
			flags: "--random 5 --run random", want: "t.advance(7776000000)\n0 passed"},
		{name: "rare schedule", code: exit.Failed, want: "the timer of last had a script error",
			fields: `internal = { last = function() error("x") end, sweep = function() end },
			  schedules = { last = { "0 0 29 2 *" }, sweep = { ` + minutes + ` } }`},
		{name: "not reached", test: `t.call("arm")`, want: "did not reach a timer of last\n",
			commands: `arm = function() timer.at(2 ^ 50, "last") end`, fields: hourly},
		{name: "reached", wantNever: "did not reach", fields: hourly},
	} {
		t.Run(c.name, c.run)
	}
}

func TestAdvancePassesAnyNumberOfTimesOfASchedule(t *testing.T) {
	shopCase{
		commands: `arm = function() timer.at(ctx.time() + 900 * 864e5, "place", 1, 2) end,
		  has = function() return orders:has(1) end`,
		fields: `internal = { sweep = function() end }, schedules = { sweep = { "* * * * *" } }`,
		test:   `t.call("arm") t.advance(901 * 864e5) t.equal(t.call("has"), false)`,
		code:   exit.Failed, // the note may explain a failure
		want:   "got true, want false\nnote  shop.lua: did not reach every time of the schedules",
	}.run(t)
}
