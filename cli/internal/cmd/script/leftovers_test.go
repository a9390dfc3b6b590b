package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	eachRow = "for k, n in rows:pairs() do rows:set(k, n * 100) end"
	scales  = "migrate = function(from) if from < 2 then " + eachRow + " end end,"
)

func TestPushRefusesToRepeatAMigrationThatARollbackHasLeft(t *testing.T) {
	const undoes = "rollback = function() rows:set('a', 5) end,"
	migrate := func(body string) string { return "migrate = function(from) " + body + " end," }
	idle, recomputes := migrate("if from < 1 then "+eachRow+" end"), migrate(`rows:set("n", 0)
		for k in rows:pairs() do rows:set("n", rows:get("n") + 1) end`)
	draws := migrate(`rows:set("t", ctx.time() + math.random(1e9))
		rows:set(random:token(), 1)`)
	app := func(version int, fields string) string {
		return "local random, mail, id = state.random(), service('mail'), state.value('id')\n" +
			typedApp(version, "integer", "internal = { ring = function() end }, "+fields)
	}
	for name, c := range map[string]struct {
		first, flag string
		version     int
		second      string
		refusal     string
	}{
		"same file":            {scales, "", 2, scales, "each run changes 'rows' again"},
		"later version":        {scales, "", 7, scales, "each run changes 'rows' again"},
		"function is left out": {scales + undoes, "--skip-function", 2, scales, "changes 'rows'"},
		"function is for another version": {scales + "rollback = function(to) if to < 1 then " +
			"rows:set('a', 5) end end,", "", 2, scales, "changes 'rows'"},
		"function writes other rows": {scales + "rollback = function() rows:set('b', 0) end,", "", 2,
			scales, "changes 'rows'"},
		"function leaves a timer": {migrate(`timer.at(1e9, "ring")`) + undoes, "", 2,
			migrate(`timer.at(1e9, "ring")`), "the timers"},
		"function cancels a timer": {migrate(`id:set(timer.at(1e9, "ring"))`) +
			`rollback = function() timer.cancel(id:get()) id:set(nil) end,`, "", 2,
			migrate(`timer.at(1e9, "ring")`), ""},
		"timer":        {scales, "", 2, migrate(`timer.at(1e9, "ring")`), "the timers"},
		"event":        {scales, "", 2, migrate(`emit("bonus", {})`), "the events"},
		"outside call": {scales, "", 2, migrate(`mail:call({})`), "the outside calls"},
		"second run fails": {scales, "", 2, migrate(`assert(not rows:get("b")) rows:set("b", 1)`),
			"fails if it runs twice"},
		"taken back":         {scales + undoes, "", 2, scales + undoes, ""},
		"recomputes":         {recomputes, "", 2, recomputes, ""},
		"time and draws":     {scales, "", 2, draws, ""},
		"first had no work":  {idle, "", 2, scales, ""},
		"second has no work": {scales, "", 3, idle, ""},
		"second has none":    {scales, "", 3, "", ""},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := tenants{new(connecttest.Fleet), t}
				f.Adjust = withMail
				f.AddIn(t, "t-1", app(1, ""), 12)
				f.must(f.calls("t-1", "put", "a", "5"))
				f.must(f.push(t.Context(), app(2, c.first)))
				f.must(f.on(target, strings.Fields("rollback --to=1 "+c.flag)...))
				f.wantRepetition(target, app(c.version, c.second), c.refusal)
				later := ""
				if isLeft := c.first == scales || c.first == recomputes; isLeft && c.refusal == "" {
					later = "each run changes 'rows' again"
				}
				f.wantRepetition(target, app(8, migrate(eachRow)), later)
			})
		}
	}
}

func TestPushWarnsOfAMigrationThatMayHarmOnceAndThenSettles(t *testing.T) {
	each := func(body string) string { return "for k, r in rows:pairs() do " + body + " end" }
	for name, c := range map[string]struct{ row, body, warning string }{
		"changed field": {`{"euros":5}`, each("rows:set(k, { cents = (r.euros or 0) * 100 })"),
			"overwrites cents in 'rows'"},
		"removed field": {`{"phone":"1"}`, each("rows:set(k, { mobile = r.phone })"),
			"overwrites mobile in 'rows'"},
		"scalar": {`"yes"`, each(`rows:set(k, r == "yes")`), "does not recompute"},
		"deleted row": {`"yes"`, each(`if r == "yes" then rows:set(k, 1) else rows:delete(k) end`),
			"deletes rows of 'rows'"},
		"emptied source": {`5`, `sum:set(0) ` + each("sum:set(sum:get() + r * 100) rows:set(k, 0)"),
			"does not recompute"},
		"deleted source": {`5`, `sum:set((rows:get("a") or 0) * 100) rows:delete("a")`,
			"does not recompute"},
		"emptied text": {`"ann"`, `sum:set(#rows:get("a")) rows:set("a", "")`, "does not recompute"},
		"sum and marks": {`5`, `sum:set(0) rows:delete("old") rows:set("mark", "v2") ` +
			each(`sum:set(sum:get() + (tonumber(r) or 0))`), ""},
		"added field":  {`{"n":1}`, each("r.tag = r.tag or 1 rows:set(k, r)"), ""},
		"outdated sum": {`5`, `sum:set(0) ` + each("sum:set(sum:get() + r)"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTenants(t, 0)
			second := "local sum = state.value('sum', 0)\n" +
				typedApp(2, "any", "migrate = function() "+c.body+" end,")
			f.Add(t, "t-1", "", typedApp(1, "any", ""), directory.Ready)
			f.must(f.calls("t-1", "put", "a", c.row))
			f.must(f.on("t-1", "push", script(t, second)))
			f.must(f.on("t-1", "rollback"))
			if c.warning == "" { // so that migrate has work
				f.must(f.calls("t-1", "put", "b", c.row))
			}
			f.wantDoubt(second, c.warning)
		})
	}
}

func TestMigrationThatSkipsMigratedRowsIsRepeated(t *testing.T) {
	f, second := newTenants(t, 0), typedApp(2, "any", `migrate = function()
		for k, r in rows:pairs() do
			if not r.in_cents then rows:set(k, { n = r.n * 100, in_cents = true }) end
		end end,`)
	f.Add(t, "t-1", "", typedApp(1, "any", ""), directory.Ready)
	f.must(f.calls("t-1", "put", "a", `{"n":5}`))
	f.must(f.on("t-1", "push", script(t, second)))
	f.must(f.on("t-1", "rollback"))
	f.must(f.calls("t-1", "put", "b", `{"n":7}`))
	f.wantDoubt(second, "")

	f.must(f.calls("t-1", "put", "c", `{"n":9}`)) // without the mark, so the rollback is recorded
	f.must(f.on("t-1", "rollback"))
	f.wantDoubt(second, "overwrites n in 'rows'")

	const doubles = "migrate = function() rows:set('a', { n = rows:get('a').n * 2 }) end,"
	f.wantRepetition("t-1", typedApp(3, "any", doubles), "") // the author has been warned
}

// wantDoubt installs a source on t-1. If there are words, the push must warn with them, and
// --strict must refuse it first.
func (f tenants) wantDoubt(source, words string) {
	f.t.Helper()
	file, warnings, want := script(f.t, source), 0, exit.OK
	if words != "" {
		warnings, want = 1, exit.Refused
	}
	got := f.on("t-1", "push", file, "--strict")
	if got.Code != want || !strings.Contains(got.Err, words) {
		f.t.Fatalf("with --strict: got %+v, want the exit code %d and %q", got, want, words)
	}
	if want != exit.OK {
		got = f.on("t-1", "push", file)
		f.must(got)
	}
	wantText(f.t, got.Err, stayedMigrated, warnings)
}

func TestMigrationStaysLeftUntilAPushHasReportedIt(t *testing.T) {
	const (
		always = "migrate = function() " + eachRow + " end,"
		idle   = "migrate = function(from) if from < 1 then " + eachRow + " end end,"
		adds   = "migrate = function() rows:set('b', rows:get('b') or 1) end,"
		again  = "each run changes 'rows' again"
	)
	for name, c := range map[string]struct{ second, secondRefusal, fourth, refusal string }{
		"hotfixes":          {"", "", always, again},
		"guarded by from":   {"", "", scales, ""},
		"idle migrate":      {idle, "", always, again},
		"unrelated migrate": {adds, "", always, again},
		"reported migrate":  {scales, again, always, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTenants(t, 0)
			f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
			f.must(f.calls("t-1", "put", "a", "5"))
			f.must(f.on("t-1", "push", script(t, typedApp(2, "integer", always))))
			f.must(f.on("t-1", "rollback"))
			f.wantRepetition("t-1", typedApp(2, "integer", c.second), c.secondRefusal)
			f.wantRepetition("t-1", typedApp(3, "integer", ""), "")
			f.wantRepetition("t-1", typedApp(4, "integer", c.fourth), c.refusal)
		})
	}
}

func TestRollbackOfAnAcceptedPushResumesTheTrials(t *testing.T) {
	const reverses = "rollback = function() rows:set('a', rows:get('a') / 100) end,"
	for _, target := range []string{"t-1", "t-*"} {
		f := newTenants(t, 0)
		f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
		f.must(f.calls("t-1", "put", "a", "5"))
		f.must(f.on("t-1", "push", script(t, typedApp(2, "integer", scales))))
		f.must(f.on("t-1", "rollback"))
		f.wantRepetition(target, typedApp(3, "integer", scales+reverses), "changes 'rows'")
		always := "migrate = function() " + eachRow + " end,"
		deliberately := "\n-- tidelock: ignore repeated-rollback\n" + reverses
		f.wantRepetition(target, typedApp(4, "integer", always+deliberately), "")
		f.must(f.on("t-1", "rollback", "--to=1"))
		f.wantRepetition(target, typedApp(5, "integer", scales), "changes 'rows'")
	}
}

func TestPushWarnsOfAConvertThatOverwritesMigratedData(t *testing.T) {
	const scalesField = "migrate = function() rows:set('a', { n = rows:get('a').n * 100 }) end,"
	for body, warning := range map[string]string{
		"if not r.c then r.n, r.c = r.n * 100, true end": "overwrites values in 'rows'",
		"r.c = true": "",
	} {
		f, convert := newTenants(t, 0), "convert = { rows = function(r) "+body+" return r end },"
		f.Add(t, "t-1", "", typedApp(1, "any", ""), directory.Ready)
		f.must(f.calls("t-1", "put", "a", `{"n":5}`))
		f.must(f.on("t-1", "push", script(t, typedApp(2, "any", scalesField))))
		f.must(f.on("t-1", "rollback"))
		f.wantDoubt(typedApp(3, "any", convert), warning)
		for f.Machine("t-1").IsWorking() {
			f.check(f.Call("t-1", "@fire"))
		}
		later := f.on("t-1", "push", script(t, typedApp(4, "any",
			"convert = { rows = function(r) r.n = 1 return r end },")))
		f.must(later)
		if isWarned := strings.Contains(later.Err, stayedMigrated); isWarned != (warning == "") {
			t.Errorf("%s: got %s, want the warning once for each rollback", body, later.Err)
		}
	}
}

// withMail configures the service mail.
func withMail(_ string, s *core.NodeStatus) {
	s.Services = []core.ServiceStatus{{Name: "mail", IsConfigured: true}}
}

// wantRepetition installs a source, whose plan and push must first be refused with some words, if
// there are any.
func (f tenants) wantRepetition(target, source, refusal string) {
	f.t.Helper()
	words := []string{"push", script(f.t, source)}
	if target == "t-*" {
		words = append(words, "--observe=0s")
	}
	for _, flag := range []string{"--plan", "--wait"} {
		got := f.on(target, append(words, flag)...)
		isRefused := got.Code == exit.Refused && strings.Contains(got.Out, stayedMigrated) &&
			strings.Contains(got.Out, refusal) && strings.Contains(got.Err, stayedMigrated)
		isSilent := got.Code == exit.OK && !strings.Contains(got.Err, stayedMigrated)
		if refusal != "" && !isRefused || refusal == "" && !isSilent {
			f.t.Fatalf("with %s: got %+v, want the refusal %q", flag, got, refusal)
		}
	}
	if refusal != "" {
		got := f.on(target, append(words, "--skip-checks")...)
		f.must(got)
		wantText(f.t, got.Err, stayedMigrated, 1)
	}
}

func TestTenantThatSignedUpWithAVersionIsNotMigratedToIt(t *testing.T) {
	f, second := newTenants(t, 0), typedApp(2, "integer", scales)
	f.Add(t, "t-0", "", typedApp(1, "integer", ""), directory.Ready)
	f.must(f.push(t.Context(), second))
	f.Add(t, "t-1", "t-0", second, directory.Ready)
	f.must(f.calls("t-1", "put", "a", "500"))
	f.must(f.rollback(t.Context(), "--to=1"))
	f.wantRepetition("t-*", second, "changes 'rows'")
}

// A tenant that begins with a version lacks the mark that the migrate of that version sets.
func TestMarkOfAMigrationDoesNotHideItsRepetition(t *testing.T) {
	for row, body := range map[string]string{
		`500`: eachRow, `{"n":500}`: "for k, r in rows:pairs() do rows:set(k, { n = r.n * 100 }) end",
	} {
		for _, mark := range []string{"state.value('done')", "state.value('done', false)"} {
			f, second := newTenants(t, 0), "local done = "+mark+"\n"+typedApp(2, "any",
				"migrate = function() if done:get() then return end done:set(true) "+body+" end,")
			f.Add(t, "t-0", "", typedApp(1, "any", ""), directory.Ready)
			f.must(f.push(t.Context(), second))
			f.Add(t, "t-1", "t-0", second, directory.Ready)
			f.must(f.calls("t-1", "put", "a", row))
			f.must(f.rollback(t.Context(), "--to=1"))
			f.wantDoubt(second, "overwrites")
		}
	}
}

func TestPushWarnsIfConvertGivesDifferentScalarsOneValue(t *testing.T) {
	for value, want := range map[string]exit.Code{"r.txet": exit.Refused, "r": exit.OK} {
		f := newTenants(t, 0)
		f.Add(t, "t-1", "", typedApp(1, "any", ""), directory.Ready)
		f.must(f.calls("t-1", "put", "a", "tea"))
		f.must(f.calls("t-1", "put", "b", "milk"))
		got := f.on("t-1", "push", "--strict", script(t, typedApp(2, "any", "convert = { rows = "+
			"function(r) return type(r) == 'table' and r or { text = "+value+" } end },")))
		if warns := strings.Contains(got.Err, "2 different values"); got.Code != want ||
			warns != (want == exit.Refused) {
			t.Errorf("text = %s: got %+v, want the exit code %d", value, got, want)
		}
	}
}

func TestPushRefusesAMigrationIfTheLogCannotBeSearched(t *testing.T) {
	c := cluster(nil)
	others := c.Answer
	c.Answer = func(call string) (any, error) {
		if nameOf(call) == "@losses" {
			return map[string]any{"notes": []any{"version 2 was rolled back, and " + stayedMigrated}}, nil
		}
		return others(call)
	}
	c.Backups = []connecttest.Backup{{Err: client.ErrInvalid}}
	got := c.Run(t, New, "", "script", "push", script(t, app(2, scales)))
	if got.Code != exit.Refused {
		t.Errorf("got %+v, want a refusal", got)
	}
}

func TestPushWarnsOfFieldsThatARollbackHasLeft(t *testing.T) {
	const (
		old, both = "{ phone: string }", "{ phone: string, mobile: string }"
		warning   = "the field mobile is left in 2 rows of 'rows'"
	)
	copies := func(value string) string {
		return "convert = { rows = function(r) r.mobile = " + value + " return r end },"
	}
	for name, c := range map[string]struct {
		row, fields string
		want        int
	}{
		"convert keeps it":      {both, copies("r.mobile or r.phone"), 1},
		"no convert":            {"{ phone: string, mobile?: string }", "", 1},
		"convert overwrites it": {both, copies("r.phone"), 0},
		"not declared again":    {old, "", 0},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := newTenants(t, 0)
				f.Add(t, "t-1", "", typedApp(1, old, ""), directory.Ready)
				wantText(t, f.must(f.push(t.Context(), typedApp(2, both, ""))), "is left", 0)
				for _, key := range []string{"a", "b"} {
					f.must(f.calls("t-1", "put", key, `{"phone":"1","mobile":"1"}`))
				}
				f.must(f.on("t-1", "rollback"))
				f.must(f.calls("t-1", "put", "c", `{"phone":"2"}`))
				got := f.on(target, "push", script(t, typedApp(2, c.row, c.fields)), "--plan")
				f.must(got)
				wantText(t, got.Err, warning, c.want)
				wantText(t, got.Err, "is left", c.want)
			})
		}
	}
}

func TestPushWarnsOfANestedFieldUnlessConvertOverwritesIt(t *testing.T) {
	const old, both = "{ c: { phone: string } }", "{ c: { phone: string, mobile: string } }"
	for value, want := range map[string]int{"r.c.phone": 0, "r.c.mobile or r.c.phone": 1} {
		f := newTenants(t, 0)
		second := script(t, typedApp(2, both,
			"convert = { rows = function(r) r.c.mobile = "+value+" return r end },"))
		f.Add(t, "t-1", "", typedApp(1, old, ""), directory.Ready)
		f.must(f.on("t-1", "push", second))
		f.must(f.calls("t-1", "put", "a", `{"c":{"phone":"1","mobile":"1"}}`))
		f.must(f.on("t-1", "rollback"))
		got := f.on("t-1", "push", second)
		f.must(got)
		wantText(t, got.Err, "mobile is left in 1 row", want)
	}
}
