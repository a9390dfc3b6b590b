package script

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// typedApp returns a version of a script whose rows have a checked type.
func typedApp(version int, row, fields string) string {
	return fmt.Sprintf(`---@type tidelock.Map<%s>
local rows = state.map("rows", { checked = true })
return { name = "app", version = %d, %s commands = {
  put = function(k, row) rows:set(k, row) end,
  touch = function(k) rows:set(k, rows:get(k)) end } }`, row, version, fields)
}

// on runs a command of the group script on a machine or a pattern.
func (f tenants) on(machine string, words ...string) connecttest.Outcome {
	words = append(append([]string{"script"}, words...), "--on-machine="+machine)
	return f.Run(f.t.Context(), New, words...)
}

// calls calls a command, and returns the output.
func (f tenants) calls(machine string, words ...string) connecttest.Outcome {
	words = append(append([]string{"call"}, words...), "--on-machine="+machine)
	return f.Run(f.t.Context(), call.New, words...)
}

func (f tenants) must(got connecttest.Outcome) string {
	f.t.Helper()
	if got.Code != exit.OK {
		f.t.Fatalf("got %+v", got)
	}
	return got.Out
}

func TestRollbackIsRefusedIfRowsWouldNotFit(t *testing.T) {
	const (
		old, added = "{ n?: integer }", "{ n?: integer, at?: integer }"
		misfit     = "rows of 'rows' that do not fit their type: 2; "
		each       = "rollback = function() for k, r in rows:pairs() do rows:set(k, %s) end end,"
		small      = "invariant = function() return rows:len() < 2 end,"
	)
	mends, breaks := fmt.Sprintf(each, "{ n = 1 }"), fmt.Sprintf(each, "{ n = 'x' }")
	second := func(row, fields string) []string { return []string{typedApp(2, row, fields)} }
	for name, c := range map[string]struct {
		language           uint32
		fields             string // of version 1
		pushes             []string
		row, flag, refusal string
	}{
		"added field":          {12, "", second(added, ""), `{"at":1}`, "", ""},
		"added field in 11":    {11, "", second(added, ""), `{"at":1}`, "", misfit},
		"mended in 11":         {11, "", second(added, mends), `{"at":1}`, "", ""},
		"renamed field":        {12, "", second("{ m?: integer }", ""), `{"m":1}`, "", misfit},
		"other type":           {12, "", second("string", ""), `"x"`, "", misfit},
		"mended":               {12, "", second("string", mends), `"x"`, "", ""},
		"function is left out": {12, "", second("string", mends), `"x"`, "--skip-function", misfit},
		"function breaks rows": {12, "", second(old, breaks), `{"n":1}`, "", misfit},
		"invariant breaks":     {12, small, second(old, ""), `{"n":1}`, "", "the invariant fails"},
		"invariant was broken": {12, small, second(old, small), `{"n":1}`, "", ""},
		"last step does not fit": {12, "", append(second("string", ""), typedApp(3, "string", "")),
			`"x"`, "", misfit},
		"last step mends": {12, "", append(second("string", mends), typedApp(3, "boolean", "")),
			`true`, "", ""},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := tenants{new(connecttest.Fleet), t}
				f.AddIn(t, "t-1", typedApp(1, old, c.fields), c.language)
				for _, source := range c.pushes {
					f.must(f.push(t.Context(), source))
				}
				f.must(f.calls("t-1", "put", "a", c.row))
				f.must(f.calls("t-1", "put", "b", c.row))
				before := f.must(f.on("t-1", "show"))
				for _, flags := range []string{"--plan", "--plan --skip-checks", ""} {
					wantText(t, f.must(f.on("t-1", "show")), before, 1)
					got := f.on(target, strings.Fields("rollback --to=1 "+c.flag+" "+flags)...)
					want := exit.OK
					if c.refusal != "" && !strings.Contains(flags, "skip") {
						want = exit.Refused
					}
					if got.Code != want || !strings.Contains(got.Out+got.Err, c.refusal) {
						t.Fatalf("with %q: got %+v, want code %d and %q", flags, got, want, c.refusal)
					}
				}
				if c.refusal == "" {
					f.must(f.calls("t-1", "touch", "a"))
					return
				}
				wantText(t, f.must(f.on("t-1", "show")), before, 1)
				got := f.on(target, strings.Fields("rollback --to=1 --skip-checks "+c.flag)...)
				wantText(t, f.must(got), "version=1", 1)
				wantText(t, got.Err, "warning: version 1 cannot run on this data: "+c.refusal, 1)
			})
		}
	}
}

func TestRollbackCountsTheRowsOfAMapThatNoPlanReads(t *testing.T) {
	const fill = `migrate = function() local row = {} for i = 1, 500 do row[i] = i end
		row[501] = "x" for i = 1, 3000 do rows:set(i, row) end end, limits = { steps = 50000000,
		bytes = 200000000 },`
	f := tenants{new(connecttest.Fleet), t}
	f.Add(t, "t-1", "", typedApp(1, "integer[]", ""), directory.Ready)
	f.must(f.push(t.Context(), typedApp(2, "any", fill)))
	wantText(t, f.on("t-1", "rollback").Out, "do not fit their type: 3000; ", 1)
}

// priced returns a version of a script that stores prices in a unit, and whose function rollback
// undoes only its own change of the unit.
func priced(version, unit, former int) string {
	return fmt.Sprintf(`local price = state.value("price", 0)
return { name = "app", version = %d, commands = {
    set = function(euros) price:set(euros * %d) end,
    want = function(euros) assert(price:get() == euros * %[2]d) end },
  migrate = function() price:set(price:get() / %[3]d * %[2]d) end,
  rollback = function() price:set(price:get() / %[2]d * %[3]d) end }`, version, unit, former)
}

var prices = []string{1: priced(1, 1, 1), priced(2, 10, 1), priced(3, 1000, 10)}

// signUp creates a tenant with a version of prices, and stores a price.
func (f tenants) signUp(name, template string, version int) {
	f.Add(f.t, name, template, prices[version], directory.Ready)
	f.must(f.calls(name, "set", "30"))
}

// newShops returns a template that has had three versions, and a tenant that was created with each.
func newShops(t *testing.T, template string) tenants {
	f := tenants{new(connecttest.Fleet), t}
	f.signUp(template, "", 1)
	for version := 1; version <= 3; version++ {
		if version > 1 {
			f.must(f.on(template, "push", script(t, prices[version])))
			f.must(f.push(t.Context(), prices[version]))
		}
		f.signUp(fmt.Sprint("t-", version), template, version)
	}
	return f
}

func (f tenants) wantBack(names ...string) {
	f.t.Helper()
	for _, name := range names {
		wantText(f.t, f.must(f.on(name, "show", "--source")), prices[1], 1)
		f.must(f.calls(name, "want", "30"))
	}
}

func TestNewTenantsGoBackWithTheOthers(t *testing.T) {
	for _, template := range []string{"t-0", "outside"} {
		for _, targets := range [][]string{{"t-*"}, {"t-3", "t-2", "t-1"}} {
			f := newShops(t, template)
			before := f.must(f.on("t-3", "show"))
			for _, target := range targets {
				if out := f.must(f.on(target, "rollback", "--to=1", "--plan")); !strings.Contains(out,
					"from=3 version=1") {
					t.Errorf("the plan on %s prints %s", target, out)
				}
			}
			wantText(t, f.must(f.on("t-3", "show")), before, 1)
			for _, target := range targets {
				f.must(f.on(target, "rollback", "--to=1"))
			}
			f.wantBack("t-1", "t-2", "t-3")
		}
	}
}

func TestNewTenantGoesBackAfterAnInterruption(t *testing.T) {
	f := newShops(t, "t-0")
	ctx, interrupt := context.WithCancel(t.Context())
	f.at("t-2", "@rollback", func(do func() error) error { interrupt(); return do() })
	f.want(f.rollback(ctx, "--to=1"), exit.Unavailable,
		"pending:3 changed:1 pending:3 pending:3 cancelled")
	f.Around = nil
	f.must(f.rollback(t.Context(), "--to=1"))
	f.wantBack("t-0", "t-1", "t-2", "t-3")
}

func TestTenantThatSignsUpDuringARollbackGoesBack(t *testing.T) {
	f := newShops(t, "t-0")
	f.at("t-0", "@rollback", func(do func() error) error {
		f.Add(t, "t-4", "t-0", prices[3], directory.Ready)
		return do()
	})
	f.want(f.rollback(t.Context(), "--to=1"), exit.OK, strings.Repeat("changed:1 ", 4)+"changed:1")
}

func TestTenantAfterItsTemplateHasGoneBack(t *testing.T) {
	f := newShops(t, "t-0")
	f.must(f.on("t-0", "rollback"))
	f.must(f.on("t-3", "rollback"))
	f.must(f.on("t-0", "rollback"))
	f.must(f.on("t-3", "rollback"))
	f.wantBack("t-3")

	f.signUp("t-4", "t-0", 3) // the template no longer shows that there was a version 2
	wantText(t, f.on("t-4", "rollback", "--to=1").Out, "push each version up to 3 to it again", 1)
	f.must(f.on("t-0", "push", script(t, prices[2])))
	f.must(f.on("t-0", "push", script(t, prices[3])))
	f.must(f.on("t-4", "rollback", "--to=1"))
	f.wantBack("t-4")
}

func TestMatchedMachineThatHasSkippedAVersionIsNotFollowed(t *testing.T) {
	f := tenants{new(connecttest.Fleet), t}
	f.signUp("t-1", "", 1)
	f.signUp("t-2", "", 1)
	f.must(f.on("t-2", "push", script(t, prices[2])))
	f.must(f.push(t.Context(), prices[3], "--skip-checks"))
	f.signUp("t-3", "", 3)
	f.must(f.rollback(t.Context(), "--to=1"))
	f.wantBack("t-2", "t-3")
}

func TestRollbackSaysThatTheTemplateMayNotBeRead(t *testing.T) {
	f := newShops(t, "outside")
	f.at("outside", "@script", func(func() error) error {
		return &core.Failure{Code: core.CodeForbidden, Message: "no right"}
	})
	wantText(t, f.on("t-3", "rollback").Out, "its template outside cannot be read: no right", 1)
	f.must(f.rollback(t.Context(), "--to=1")) // from t-1
	f.wantBack("t-3")
}

func TestTemplateGoesBackLastAndOnlyWithAllTenants(t *testing.T) {
	f := newTenants(t, 0)
	f.Add(t, "t-0", "", typedApp(1, "integer", ""), directory.Ready)
	f.Add(t, "t-1", "t-0", typedApp(1, "integer", ""), directory.Ready)
	f.Add(t, "t-2", "t-0", typedApp(1, "integer", ""), directory.Ready)
	f.must(f.push(t.Context(), typedApp(2, "integer|string", "")))
	f.must(f.calls("t-1", "put", "a", "text"))
	got := f.rollback(t.Context(), "--to=1")
	f.want(got, exit.Refused, "pending:2 failed:2:refused changed:1")
	wantText(t, got.Err, "the templates go back last", 1)

	f.must(f.calls("t-1", "put", "a", "5"))
	var order []string
	f.Around = func(machine, call string, do func() error) error {
		if call == "@rollback" {
			order = append(order, machine)
		}
		return do()
	}
	f.want(f.rollback(t.Context(), "--to=1"), exit.OK, "changed:1 changed:1 unchanged:1")
	if order[len(order)-1] != "t-0" {
		t.Errorf("got the order %v, want the template last", order)
	}
}

func TestSkippingWarnsOnlyOfAFunctionThatExists(t *testing.T) {
	for fields, want := range map[string]int{"": 0, "rollback = function() end,": 1} {
		f := newTenants(t, 0)
		f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
		f.must(f.push(t.Context(), typedApp(2, "integer", fields)))
		for _, flag := range []string{"--plan", "--to=1"} {
			got := f.on("t-1", "rollback", "--skip-function", "--output=json", flag)
			wantText(t, f.must(got), `"warnings"`, want)
		}
	}
}
