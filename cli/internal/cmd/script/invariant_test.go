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
		if isOnlyInPlan && flag == "" {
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
		breaks   = `migrate = function() total:set(0) end,`
		harmless = `migrate = function() rows:delete(1) total:set(total:get() - 1) end,`
		mends    = `migrate = function() total:set(2000) end,`
		outdated = `migrate = function(from) if from < 1 then total:set(0) end end,`
		doubles  = `convert = { rows = function(row) row.n = 2 return row end },`
		adds     = `convert = { rows = function(row) row.m = 2 return row end },`
		doubt    = "invariant is not checked: "
		fails    = "the invariant fails after migrate: wrong total; nothing has changed; correct " +
			"migrate, or the rows if they were wrong before; --skip-checks pushes anyway only if"
	)
	for name, c := range map[string]struct {
		fields, flag string
		code         exit.Code
		says         string
	}{
		"no writes":          {"", "", exit.OK, onlyInPlan + doubt},
		"harmful migrate":    {breaks, "", exit.Refused, fails},
		"harmless migrate":   {harmless, "", exit.OK, ""},
		"outdated migrate":   {outdated, "", exit.OK, ""},
		"harmless convert":   {adds, "", exit.OK, ""},
		"migrate mends":      {doubles + mends, "", exit.OK, ""},
		"migrate mends not":  {doubles + harmless, "", exit.Refused, fails},
		"skipped":            {breaks, "--skip-checks", exit.OK, doubt},
		"skipped, no writes": {outdated, "--skip-checks", exit.OK, onlyInPlan + doubt},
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

func TestRefusedRollbackNamesItsFunction(t *testing.T) {
	const (
		invariant = `invariant = function() return rows:len() == 0 end,`
		breaks    = `rollback = function() rows:set("a", 1) end,`
		advice    = "; the function rollback has run in the plan and may be the cause; try " +
			"--skip-function --plan first"
	)
	for _, target := range []string{"t-1", "t-*"} {
		for _, versions := range [][]string{{breaks}, {breaks, ""}} {
			t.Run(fmt.Sprint(len(versions), " back on ", target), func(t *testing.T) {
				f := tenants{new(connecttest.Fleet), t}
				f.AddIn(t, "t-1", typedApp(1, "integer", invariant), scripting.NewestLanguage)
				for i, fields := range versions {
					f.must(f.push(t.Context(), typedApp(2+i, "integer", fields)))
				}
				f.wantOnLedger(target, "rollback --to=1", exit.Refused, advice)
				got := f.on(target, "rollback", "--to=1", "--skip-function", "--plan")
				wantText(t, f.must(got)+got.Err, "the data stays as it was converted", 1)

				f.must(f.calls("t-1", "put", "b", "1"))
				got = f.on(target, "rollback", "--to=1", "--skip-function")
				if all := got.Out + got.Err; got.Code != exit.Refused || strings.Contains(all, advice) {
					t.Errorf("without the function: got %+v", got)
				}
			})
		}
	}
}

func TestRollbackChecksTheInvariantOfALargeMachine(t *testing.T) {
	const breaks = `rollback = function() total:set(0) end,`
	spoil := func(f tenants) { f.must(f.calls("t-1", "spoil")) }
	for name, c := range map[string]struct {
		prepare      func(tenants)
		fields, flag string // of version 2
		code         exit.Code
		says         string
	}{
		"harmless":          {nil, "", "", exit.OK, ""},
		"harmful function":  {nil, breaks, "", exit.Refused, "fails: wrong total; the function rollback"},
		"without function":  {nil, breaks, "--skip-function", exit.OK, ""},
		"was broken before": {spoil, "", "", exit.OK, ""},
		"skipped":           {nil, breaks, "--skip-checks", exit.OK, "invariant is not checked: "},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := largeLedger(t)
				f.must(f.push(t.Context(), ledger(2, c.fields)))
				f.must(f.push(t.Context(), ledger(3, "")))
				if c.prepare != nil {
					c.prepare(f)
				}
				f.wantOnLedger(target, "rollback --to=1 "+c.flag, c.code, c.says)
			})
		}
	}
}
