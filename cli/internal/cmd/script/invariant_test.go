package script

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
)

// ledger returns a version of a script whose invariant exceeds the limits of a call on the rows of
// largeLedger.
func ledger(version int, fields string) string {
	return fmt.Sprintf(`local rows, total = state.map("rows"), state.value("total", 0)
return { name = "app", version = %d, limits = { steps = 2000 }, %s
  commands = {
    fill = function(lo)
      for k = lo, lo + 19 do rows:set(k, { n = 1 }) end
      total:set(total:get() + 20)
    end,
    spoil = function() total:set(0) end },
  invariant = function()
    local sum = 0
    for _, row in rows:pairs() do sum = sum + row.n end
    assert(sum == total:get(), "wrong total")
  end }`, version, fields)
}

func largeLedger(t *testing.T) tenants {
	f := tenants{new(connecttest.Fleet), t}
	f.AddIn(t, "t-1", ledger(1, ""), scripting.NewestLanguage)
	for lo := 0; lo < 1000; lo += 20 {
		f.must(f.calls("t-1", "fill", fmt.Sprint(lo)))
	}
	return f
}

// onlyInPlan begins a text that only the plan has to say.
const onlyInPlan = "plan: "

// wantOnLedger runs a command with and without --plan. text is empty if nothing is doubted.
func (f tenants) wantOnLedger(target, command string, code exit.Code, text string) {
	f.t.Helper()
	for _, flag := range []string{" --plan", ""} {
		says, isOnlyInPlan := strings.CutPrefix(text, onlyInPlan)
		if isOnlyInPlan && (flag == "" || target == "t-*") {
			says = ""
		}
		got := f.on(target, strings.Fields(command+flag)...)
		all := got.Out + got.Err
		if got.Code != code || !strings.Contains(all, says) ||
			strings.Contains(all, "invariant is not checked") && !strings.Contains(says, "not checked") {
			f.t.Errorf("with %q: got %+v, want code %d and %q", flag, got, code, says)
		}
	}
}

func TestPushChecksTheInvariantOfALargeMachine(t *testing.T) {
	const (
		discards = `discards = { "rows", "total" }, `
		doubles  = `convert = { rows = function(row) row.n = 2 return row end }, `
		doubt    = "invariant is not checked: "
		fails    = "wrong total; nothing has changed; correct the migration"
	)
	migrating := func(fields, body string) string {
		return oneWay(discards + fields + `migrate = function() if rows:len() > 0 then ` + body +
			` end end`)
	}
	breaks, idle := migrating("", "total:set(0)"), oneWay(`migrate = function() end`)
	harmless := "rows:delete(1) total:set(total:get() - 1)"
	for name, c := range map[string]struct {
		fields, flag string
		code         exit.Code
		says         string
	}{
		"no writes":          {"", "", exit.OK, onlyInPlan + doubt},
		"harmful migrate":    {breaks, "", exit.Refused, fails},
		"harmless migrate":   {migrating("", harmless), "", exit.OK, ""},
		"migrate mends":      {migrating(doubles, "total:set(2000)"), "", exit.OK, ""},
		"migrate mends not":  {migrating(doubles, harmless), "", exit.Refused, fails},
		"skipped":            {breaks, "--skip-checks", exit.OK, doubt},
		"skipped, no writes": {idle, "--skip-checks", exit.OK, onlyInPlan + doubt},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := largeLedger(t)
				command := "push " + script(t, ledger(2, c.fields)) + " " + c.flag
				if target == "t-*" {
					command += " --observe=0s"
				}
				f.wantOnLedger(target, command, c.code, c.says)
			})
		}
	}
}

func TestRollbackChecksTheInvariantOfALargeMachine(t *testing.T) {
	lax := strings.Replace(ledger(2, ""), `local sum = 0`, "do return end local sum = 0", 1)
	for name, c := range map[string]struct {
		second, call, flag string
		code               exit.Code
		says               string
	}{
		"harmless":          {ledger(2, ""), "", "", exit.OK, ""},
		"breaks":            {lax, "spoil", "", exit.Refused, "fails: wrong total; correct the rows"},
		"was broken before": {ledger(2, ""), "spoil", "", exit.OK, ""},
		"skipped":           {lax, "spoil", "--skip-checks", exit.OK, "invariant is not checked: "},
	} {
		for _, target := range bothWays {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := largeLedger(t)
				f.must(f.push(t.Context(), c.second))
				if c.call != "" {
					f.must(f.calls("t-1", c.call))
				}
				f.wantOnLedger(target, "rollback --to=1 "+c.flag, c.code, c.says)
			})
		}
	}
}
