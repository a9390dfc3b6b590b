package try

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// shop is a machine with a version, the fields of a row, further commands, and further fields.
func shop(version, row, commands, fields string) string {
	return `local orders = state.map("orders")
return { name = "shop", version = ` + version + `, commands = {
  place = function(id, n) orders:set(id, { ` + row + ` }) end, ` + commands + ` }, ` + fields + ` }`
}

// shopCase tests version 2 of shop, which stores cents, beside a version 1 that stores a price.
type shopCase struct {
	name                   string
	commands, fields       string // of version 2
	old, oldTests          string // v1.lua, if not the usual one; v1_test.lua, if there is one
	test, more, workload   string // the body of a test; further fields; the call of the workload
	flags, want, wantNever string
	code                   exit.Code
}

func (c shopCase) run(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"shop.lua": shop("2", "cents = n", c.commands, c.fields), "v1_test.lua": c.oldTests,
		"v1.lua": cmp.Or(c.old, shop("1", "price = n", "", "")),
		"shop_test.lua": "return { tests = { it = function(t) " + c.test + " end }, " + c.more +
			"workload = function(r) return " + cmp.Or(c.workload, `{ "place", r(9), 5 }`) + " end }",
	} {
		if text == "" {
			continue
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, out, err := command(t.Context(), append(strings.Fields(c.flags), "shop.lua")...)
	if out += err; code != c.code || !strings.Contains(out, c.want) ||
		c.wantNever != "" && strings.Contains(out, c.wantNever) {
		t.Errorf("got %d %s\nwant %d %s, without %q", code, out, c.code, c.want, c.wantNever)
	}
}

// migration returns the field migrations with one that has these fields.
func migration(fields string) string { return `migrations = { { name = "m", ` + fields + ` } },` }

const (
	toCents  = `convert = { orders = function(o) return { cents = o.price } end }, `
	toPrice  = `revert = { orders = function(o) return { price = o.cents } end }`
	allCents = `invariant = function() for _, o in orders:pairs() do assert(o.cents) end end,`
	hasPrice = `invariant = function() for _, o in orders:pairs() do assert(o.price) end end`
	random   = "--random 40 "
	upgrade  = random + "--from v1.lua"
)

func TestMigrationsRunOnTheRowsOfTheEarlierTests(t *testing.T) {
	const from, place = "--from v1.lua", `t.call("place", 1, 5)`
	const own = `return { tests = { a = function(t) t.call("place", 1, 0.5) end,
	  b = function(t) t.call("place", 2, 2) t.check(false) end, reads = function() end } }`
	good := migration(toCents + toPrice)
	rounds := migration(strings.Replace(toCents, "o.price", "math.floor(o.price)", 1) + toPrice)
	for _, c := range []shopCase{
		{name: "own tests", fields: good + allCents, oldTests: own, flags: from,
			want: "migrations: 2 ok\n", wantNever: "migrations.m"},
		{name: "the same tests", fields: good, test: place, more: `from = "v1.lua", `,
			want: "migrations: 1 ok\n"},
		{name: "loss", fields: rounds, oldTests: own, flags: from, code: exit.Failed,
			want: "v1_test.lua:1: after 'a' on v1.lua, the push is refused: refused: migration 'm' loses"},
		{name: "forgotten", fields: allCents, oldTests: own, flags: from, code: exit.Failed,
			want: "the invariant"},
		{name: "one way", fields: migration(toCents + `rollback = false, discards = { "orders" }`),
			test: place, flags: from, want: "migrations: 1 ok\n"},
		{name: "no rows", fields: good, flags: from,
			want: "no test leaves rows in v1.lua\nnote  shop.lua: never ran commands.place, migrations.m"},
		{name: "old fields", old: shop("1", "price = n", "", "migrate = function() end"), flags: from,
			fields: strings.Replace(good, "{ {", `{ { name = "start", since = 1 }, {`, 1), oldTests: own,
			want: "migrations: 2 ok\n"},
		{name: "selected", fields: rounds, oldTests: own, flags: from + " --run ^it", want: "1 passed"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestUpgrade(t *testing.T) {
	crashes := migration(`rollback = false,
	  migrate = function() for _, o in orders:pairs() do o.a = o.b.c end end`)
	// Only the workload of version 2 writes cents, so the push does not reach the statement.
	reverse := func(statement string) string {
		return migration(`migrate = function() end, rollback = function()
		  for _, o in orders:pairs() do if o.cents then ` + statement + ` end end end`)
	}
	strict := shop("1", "price = n", "", hasPrice)
	renamed := strings.Replace(shop("1", "price = n", "", ""), "place", "order", 1)
	for _, c := range []shopCase{
		{name: "good", fields: migration(toCents+toPrice) + allCents, flags: upgrade, old: strict,
			want: "upgrade: 40 ok\n3 p"},
		{name: "discards", flags: upgrade, want: "upgrade: 40 ok\n3 p", fields: migration(
			`convert = { orders = function(o) o.cents = 0 return o end },
			revert = { orders = function(o) o.cents = nil return o end }`)},
		{name: "one way", fields: migration(toCents + `rollback = false, discards = { "orders" }`),
			old: strict, flags: upgrade, want: "upgrade: 40 ok\n3 p"},
		{name: "crash", fields: crashes, more: `from = "v1.lua", `, flags: random, code: exit.Failed,
			want: "t.start(\"v1.lua\")\n          t.call(\"place\""},
		{name: "forgotten", fields: allCents, flags: upgrade, code: exit.Failed, want: "t.push()\n"},
		{name: "old rows", flags: upgrade, code: exit.Failed, want: "the push is refused: ",
			fields: migration(`rollback = false, convert = { orders = function(o) return o.cents+0 end }`)},
		{name: "old timers", flags: upgrade, code: exit.Failed, want: "the timer of gone had a script " +
			"error",
			old: shop("1", `id = timer.at(ctx.time() + 1e10, "gone")`, "gone = function() end", "")},
		{name: "old faults", flags: upgrade, want: "upgrade: 40 ok",
			old: shop("1", "a = id > 5 and n.x", "", "invariant = function() return false end")},
		{name: "no rows", old: renamed, flags: upgrade, code: exit.Failed, want: "in v1_test.lua"},
		{name: "own workload", old: renamed, fields: crashes, flags: upgrade, code: exit.Failed,
			oldTests: `return { workload = function() return { "order", 1, 2 } end }`,
			want:     `t.call("order", 1, 2)`},
		{name: "rollback crashes", fields: reverse(`error("oh")`), flags: upgrade, code: exit.Failed,
			want: "t.rollback(\"*\")\n"},
		{name: "rollback refuses", fields: reverse(`fail("no")`), flags: upgrade,
			want: "1 rollback:no\n3 passed"},
		{name: "rollback forgets", old: strict, fields: reverse(""), flags: upgrade, code: exit.Failed,
			want: "the earlier invariant"},
		{name: "no migration", old: strict, flags: upgrade, want: "1 rollback:breaks_invariant"},
		{name: "no migration is a warning", old: strict, flags: upgrade,
			want: "warning: shop.lua: after a rollback, the invariant of v1.lua does not hold"},
		{name: "same version", flags: random + "--from shop.lua", code: exit.Refused, want: "below 2"},
		{name: "missing", flags: random + "--from v0.lua", code: exit.Refused, want: "v0.lua"},
		{name: "outside", more: `from = "../v1.lua", `, code: exit.Refused, want: "or below it"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestTimersAreFollowed(t *testing.T) {
	const tick = `tick = function(n) if n == 3 then orders:set(1, { a = LAST }) end
	  timer.at(ctx.time() + 864e5, "tick", n + 1) end`
	with := func(last string) string { return strings.Replace(tick, "LAST", last, 1) }
	const start = `t.call("tick", 0) `
	for _, c := range []shopCase{
		{name: "crash", commands: with("n.x"), test: start, code: exit.Failed,
			want: "259200000 ms after the end of the test, the timer of tick had a script error"},
		{name: "invariant", commands: with("1"), fields: allCents, test: start, code: exit.Failed,
			want: "the invariant does not hold"},
		{name: "expected", commands: with("n.x"), test: start + `t.advance(3e8) t.events("@timer")`},
		{name: "behind many others", code: exit.Failed, want: "the timer of last had a script error",
			test: `t.call("arm")`, commands: `last = function() error("x") end,
			  arm = function() for i = 1, 300 do timer.at(ctx.time() + i, "first") end end,
			  first = function() timer.at(ctx.time() + 864e5, "last") end`},
		{name: "endless", commands: with(`print("late")`), test: start, flags: "-v", wantNever: "late"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestFunctionsThatNeverRanAreNamed(t *testing.T) {
	const arm = `arm = function() timer.at(ctx.time() + 1e6, "ring") end`
	all := migration(toCents+toPrice) + `queries = { get = function() end },
	  internal = { ring = function() end }`
	for _, c := range []shopCase{
		{name: "none", want: "note  shop.lua: never ran commands.arm, commands.place, queries.get, " +
			"internal.ring, migrations.m\n1 passed"},
		{name: "JSON", test: `t.call("arm") t.call("place", 1, 2) t.query("get")`,
			flags: "--output json", want: `"not_run":["migrations.m"]`},
		{name: "versions", test: `t.start("v1.lua") t.call("place", 1, 2) t.push() t.rollback()`,
			want: "never ran commands.arm, commands.place, queries.get, internal.ring\n"},
		{name: "refused", test: `t.fails("bad_arguments", "arm", 1)`, want: "ran commands.arm"},
		{name: "upgrade", test: `t.call("arm") t.query("get")`, flags: upgrade, wantNever: "never"},
		{name: "selected", flags: "--run it", wantNever: "never"},
	} {
		c.commands, c.fields = arm, all
		t.Run(c.name, c.run)
	}
}

func TestTestFilesHaveTheGlobalsOfScripts(t *testing.T) {
	for _, c := range []shopCase{
		{name: "built in", test: `t.equal(sha1("abc"):sub(1, 8), "a9993e36")
		   t.equal(compile("return a + 1", { a = 1 })(), 2)`},
		{name: "their own", test: `t.equal(strict, 7) end, [(function() strict = strict or 7
		   return "b" end)()] = function()`},
	} {
		t.Run(c.name, c.run)
	}
}

func TestWarningsArePrinted(t *testing.T) {
	for _, c := range []shopCase{
		{name: "of check", commands: `log = function() orders:set(ctx.index(), 1) end`,
			want: "warning: shop.lua:3: ctx.index() is equal"},
		{name: "of a run", commands: `has = function(id) return orders:has(id) end`,
			test: `t.call("place", 1, 5) t.call("has", "1")`, want: "warning: shop.lua:3: 'orders' has no"},
		{name: "none", wantNever: "warning"},
	} {
		t.Run(c.name, c.run)
	}
}
