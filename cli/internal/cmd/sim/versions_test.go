package sim

import (
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestVersionsAndLateTimers(t *testing.T) {
	const (
		workload = `return { workload = function(r) return { "put", r(9) } end }`
		migrate  = `migrations = { { name = "m", rollback = false,
		  migrate = function() for _, row in rows:pairs() do row.a.b = 1 end end } }`
		convert = `migrations = { { name = "m", convert = { rows = function(row) return { row } end },
		  revert = { rows = function(row) return row[1] or row end } } }`
	)
	machine := func(version, fields string) string {
		return `local rows = state.map("rows") return { name = "m", version = ` + version + `,
  commands = { put = function(k) rows:set(k, {}) timer.at(ctx.time() + 864e5, "ring") end },
  internal = { ring = function() rows:set("rung", {}) end, mute = function() end }, ` + fields + `}`
	}
	for _, c := range []struct {
		fields, tests, flags string
		code                 exit.Code
		text                 string
	}{
		{migrate, workload, "", exit.OK, "\nnever ran: internal.mute, migrations.m\n"},
		{migrate, workload, "--from v1.lua", exit.Failed, "t.push()\nto repeat it: tidelock sim m.lua " +
			"--seed 1 --seeds 1 --nodes 1..1 --from v1.lua"},
		{convert, strings.Replace(workload, "{", `{ from = "v1.lua",`, 1),
			"--output json", exit.OK, `"not_run":["internal.mute"]`},
		{migrate, "", "--from v1.lua", exit.Usage, "needs a workload"},
		{`invariant = function() return not rows:get("rung") end`, workload, "", exit.Failed,
			"later, the invariant does not hold"},
	} {
		t.Chdir(t.TempDir())
		files := map[string]string{"m.lua": machine("2", c.fields), "v1.lua": machine("1", "")}
		if c.tests != "" {
			files["m_test.lua"] = c.tests
		}
		for name, text := range files {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		words := strings.Fields("--seeds 1 --nodes 1 --faults none --no-shrink " + c.flags)
		code, out, err := command(t.Context(), append(words, "m.lua")...)
		if code != c.code || !strings.Contains(out+err, c.text) {
			t.Errorf("%+v: got %d %s%s", c, code, out, err)
		}
	}
}

func TestTimersBehindManyOthersAreFollowed(t *testing.T) {
	t.Chdir(t.TempDir())
	const script = `local armed = state.value("armed") return { name = "m", version = 1,
  commands = { arm = function()
    for i = 1, armed:get() and 0 or 300 do timer.at(ctx.time() + 864e5 + i, "first") end
    armed:set(true)
  end },
  internal = { first = function() timer.at(ctx.time() + 864e5, "last") end,
    last = function() error("x") end } }`
	if err := os.WriteFile("m.lua", []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	words := strings.Fields("--seeds 1 --nodes 1 --faults none --no-shrink m.lua")
	code, out, err := command(t.Context(), words...)
	if code != exit.Failed || !strings.Contains(out, "the timer of last had a script error") {
		t.Errorf("got %d %s%s", code, out, err)
	}
}

func TestTimersBesideAScheduleAreFollowedOrNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	for days, want := range map[string]string{
		"90": "the timer of last had a script error", "9000": "did not reach: a timer of last",
	} {
		script := `return { name = "m", version = 1, schedules = { sweep = { "0 * * * *" } },
  commands = { arm = function() timer.at(ctx.time() + ` + days + ` * 864e5, "last") end },
  internal = { sweep = function() end, last = function() error("x") end } }`
		if err := os.WriteFile("m.lua", []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		words := strings.Fields("--seeds 1 --nodes 1 --faults none --no-shrink m.lua")
		if code, out, err := command(t.Context(), words...); !strings.Contains(out, want) {
			t.Errorf("got %d %s%s, want %s", code, out, err, want)
		}
	}
}
