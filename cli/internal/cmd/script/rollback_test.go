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
	"github.com/tidelock-raft/tidelock/transport/client"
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
		small      = "invariant = function() return rows:len() < 2 end,"
		mends      = `migrations = { { name = "text",
			convert = { rows = function(r) return tostring(r.n) end },
			revert = { rows = function(s) return { n = tonumber(s) } end } } },`
	)
	second := func(row, fields string) []string { return []string{typedApp(2, row, fields)} }
	for name, c := range map[string]struct {
		fields       string // of version 1
		pushes       []string
		row, refusal string
	}{
		"added field":          {"", second(added, ""), `{"at":1}`, ""},
		"renamed field":        {"", second("{ m?: integer }", ""), `{"m":1}`, misfit},
		"other type":           {"", second("string", ""), `"x"`, misfit},
		"mended":               {"", second("string", mends), `"1"`, ""},
		"invariant breaks":     {small, second(old, ""), `{"n":1}`, "the invariant fails"},
		"invariant was broken": {small, second(old, small), `{"n":1}`, ""},
		"last step does not fit": {"", append(second("string", ""), typedApp(3, "string", "")),
			`"x"`, misfit},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := tenants{new(connecttest.Fleet), t}
				f.Add(t, "t-1", "", typedApp(1, old, c.fields), directory.Ready)
				for _, source := range c.pushes {
					f.must(f.push(t.Context(), source))
				}
				f.must(f.calls("t-1", "put", "a", c.row))
				f.must(f.calls("t-1", "put", "b", c.row))
				before := f.must(f.on("t-1", "show"))
				for _, flag := range []string{"--plan", "--plan=false"} {
					wantText(t, f.must(f.on("t-1", "show")), before, 1)
					got := f.on(target, "rollback", "--to=1", flag)
					if (got.Code == exit.Refused) != (c.refusal != "") ||
						!strings.Contains(got.Out+got.Err, c.refusal) {
						t.Fatalf("with %s: got %+v, want %q", flag, got, c.refusal)
					}
				}
				if c.refusal == "" {
					wantText(t, f.must(f.on("t-1", "show")), "before", 0)
					f.must(f.calls("t-1", "touch", "a"))
				}
			})
		}
	}
}

// priced returns a version of a script that stores prices in a unit. Each version after the first
// has a further migration.
func priced(version int) string {
	var list string
	for v := 2; v <= version; v++ {
		list += fmt.Sprintf(`{ name = "v%d", convert = { prices = function(n) return n * 10 end },
			revert = { prices = function(n) return n / 10 end } },`, v)
	}
	return fmt.Sprintf(`local prices, unit = state.map("prices"), 10 ^ (%d - 1)
return { name = "app", version = %[1]d, migrations = { %s }, commands = {
    set = function(euros) prices:set("tea", euros * unit) end,
    want = function(euros) assert(prices:get("tea") == euros * unit) end } }`, version, list)
}

var prices = []string{1: priced(1), priced(2), priced(3)}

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
	f.at("t-2", "@push", func(do func() error) error { interrupt(); return do() })
	f.want(f.rollback(ctx, "--to=1"), exit.Unavailable,
		"pending:3 changed:1 changed:1 pending:3 cancelled")
	f.Around = nil
	f.must(f.rollback(t.Context(), "--to=1"))
	f.wantBack("t-0", "t-1", "t-2", "t-3")
}

func TestTenantThatSignsUpDuringARollbackGoesBack(t *testing.T) {
	f := newShops(t, "t-0")
	f.at("t-0", "@push", func(do func() error) error {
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
	wantText(t, f.on("t-4", "rollback").Out, "nor has its template t-0", 1)
	f.must(f.on("t-4", "rollback", "--to=1"))
	f.wantBack("t-4")
}

func TestRollbackBorrowsNoneOfTwoTextsWithOneVersion(t *testing.T) {
	f := newTenants(t, 1)
	f.Add(t, "t-2", "", app(1, "x = nil"), directory.Ready)
	f.must(f.push(t.Context(), app(2, "")))
	f.Add(t, "t-3", "", app(2, ""), directory.Ready)
	f.want(f.rollback(t.Context(), "--to=1"), exit.Failed, "pending:2 pending:2 failed:2:no_history")
	f.want(f.rollback(t.Context(), "--to=1", "--except=t-2"), exit.OK, "changed:1 changed:1")
}

func TestRollbackSaysThatTheTemplateMayNotBeRead(t *testing.T) {
	f := newShops(t, "outside")
	f.at("outside", "@script", func(func() error) error {
		return &core.Failure{Code: core.CodeForbidden, Message: "no right"}
	})
	wantText(t, f.on("t-3", "rollback").Out, "its template cannot be read: no right", 1)
	f.must(f.rollback(t.Context(), "--to=1")) // from t-1
	f.wantBack("t-3")
}

func TestTemplateGoesBackLastAndOnlyWithAllTenants(t *testing.T) {
	f := newTenants(t, 0)
	f.Add(t, "t-0", "", typedApp(1, "integer", ""), directory.Ready)
	f.Add(t, "t-1", "t-0", typedApp(1, "integer", ""), directory.Ready)
	f.Add(t, "t-2", "t-0", typedApp(1, "integer", ""), directory.Ready)
	f.must(f.push(t.Context(), typedApp(2, "integer|string", "")))
	f.at("t-1", "@push", func(func() error) error { return client.ErrUnavailable })
	got := f.rollback(t.Context(), "--to=1")
	f.want(got, exit.Unavailable, "pending:2 failed:2:unavailable changed:1")
	wantText(t, got.Err, "the templates go back last", 1)

	var order []string
	f.Around = func(machine, call string, do func() error) error {
		if call == "@push" {
			order = append(order, machine)
		}
		return do()
	}
	f.want(f.rollback(t.Context(), "--to=1"), exit.OK, "changed:1 changed:1 unchanged:1")
	if order[len(order)-1] != "t-0" {
		t.Errorf("got the order %v, want the template last", order)
	}
}

func TestRollbackLosesOnlyWhatItDiscards(t *testing.T) {
	const notes = `migrations = { { name = "notes",
		convert = { rows = function(r) r.note = "" return r end },
		revert = { rows = function(r) r.note = nil return r end } } },`
	f := newPhoneBooks(t)
	f.must(f.push(t.Context(), typedApp(2, "table", notes)))
	f.must(f.calls("t-2", "put", "b", `{"note":"by Friday"}`))
	got := f.rollback(t.Context(), "--to=1", "--skip-checks")
	f.want(got, exit.Failed, "pending:2 failed:2:refused")
	wantText(t, got.Out, "--discard rows.note", 1)
	wantText(t, got.Err, "no machine was changed", 1)
	f.want(f.rollback(t.Context(), "--to=1", "--discard=*"), exit.Usage, "")

	got = f.rollback(t.Context(), "--to=1", "--discard=rows.phone", "--discard=rows.note")
	f.want(got, exit.OK, "changed:1 changed:1")
	wantText(t, got.Err, "migrations to reverse: notes\n", 1)
	wantText(t, f.Calls("t-2")+" ", "@push ", 1)
}

func TestClusterBeforeItsUpgradeHasOnlyThePlainRollback(t *testing.T) {
	f := newTenants(t, 0)
	f.Adjust = func(_ string, s *core.NodeStatus) { s.Groups[0].FeatureLevel = core.ServedLevel }
	f.AddIn(t, "t-1", app(1, ""), 12)
	f.Machine("t-1").SetLevel(core.ServedLevel)
	f.must(f.push(t.Context(), app(2, "")))
	f.must(f.push(t.Context(), app(3, "")))
	for _, line := range []string{
		"rollback --to=1", "rollback --plan", "rollback --discard=rows",
		"push --assume=m " + script(t, app(4, "")),
		"push " + script(t, app(4, `migrations = { { name = "start", since = 3 } },`)),
		"push " + script(t, app(4, "migrate = function() end,")),
	} {
		got := f.on("t-1", strings.Fields(line)...)
		if got.Code != exit.Failed || !strings.Contains(got.Out, "tidelock cluster upgrade") {
			t.Errorf("%s: got %+v", line, got)
		}
	}
	wantText(t, f.must(f.on("t-1", "rollback")), "version=2", 1)
	f.want(f.rollback(t.Context(), "--to=1"), exit.OK, "changed:1")
}

func TestMachineTellsAnUpgradeFromAPush(t *testing.T) {
	f := newTenants(t, 0)
	f.AddIn(t, "t-1", app(1, ""), 11)
	want := func(version int, language uint32) {
		t.Helper()
		if v, l := f.Machine("t-1").Previous(); v != version || l != language {
			t.Errorf("got version %d and language %d, want %d and %d", v, l, version, language)
		}
	}
	want(0, 0)
	f.must(f.on("t-1", "upgrade"))
	want(1, 11)
	f.must(f.on("t-1", "rollback"))
	f.must(f.push(t.Context(), app(2, "")))
	want(1, 0)
}
