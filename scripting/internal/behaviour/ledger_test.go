package behaviour

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// The collections of booked, unless a test has others.
const orderMaps = `local orders, other = state.map("orders"), state.map("other")`

// booked returns a script with a list of migrations, whose commands and queries use orders.
func booked(version int, declarations string, migrations ...string) Source {
	list := ""
	if migrations != nil {
		list = "migrations = { " + strings.Join(migrations, ",\n") + " },"
	}
	return Source{Name: "booked.lua", Text: fmt.Appendf(nil, `%s
return { name = "booked", version = %d, %s
  commands = {
    put = function(key, row) orders:set(key, row) end,
    del = function(key) orders:delete(key) end,
    fill = function(lo, hi) for i = lo, hi do orders:set(i, { n = i }) end end,
    prepare = function() if prepare then prepare() end end,
    ring = function() end },
  queries = { get = function(key) return orders:get(key) end } }`,
		"local prepare\n"+declarations, version, list)}
}

// Migrations of which no two commute, and none is idempotent.
const (
	doubling = `{ name = "double", convert = { orders = function(o) o.n = o.n * 2 return o end },
	  revert = { orders = function(o) o.n = o.n / 2 return o end } }`
	tripling = `{ name = "triple", convert = { orders = function(o) o.n = o.n * 3 return o end },
	  revert = { orders = function(o) o.n = o.n / 3 return o end } }`
	raising = `{ name = "raise",
	  migrate = function() local o = orders:get(2) if o then o.n = o.n + 1 orders:set(2, o) end end,
	  rollback = function() local o = orders:get(2) if o then o.n = o.n - 1 orders:set(2, o) end end }`
)

// bookedWith returns a machine at the newest level with so many orders.
func bookedWith(t *testing.T, src Source, language uint32, rows int) *living {
	l := installedIn(t, src, language)
	l.SetLevel(core.LevelLanguage13)
	l.call("fill", 1, rows)
	l.want(encode(t, "prepare"), "null")
	return l
}

// changeTo returns a push of a script or, if its version is not above the running one, a rollback.
func (l *living) changeTo(src Source, version int) Change {
	running := scriptOf(l)
	return Change{
		Source: src, Language: NewestLanguage, Replaces: running.Hash,
		IsRollback: version < running.Version,
	}
}

// deploy carries out a change after its plan, which must leave no trace and end alike. It returns
// the failure, or the migrations of the answer.
func (l *living) deploy(c Change) string {
	l.t.Helper()
	before := string(snapshotOf(l.t, l.Machine))
	var outcomes []string
	for _, encode := range []func() ([]byte, error){c.Plan, c.Command} {
		data, err := encode()
		l.index++
		r := apply(l.t, l.Machine, []core.Entry{commandEntry(l.index, must(l.t, data, err))})[0]
		var answer deploy.Installed
		if r.Failure != nil {
			outcomes = append(outcomes, r.Failure.Error())
		} else if err := DecodeAnswer(r.Value, &answer); err != nil {
			l.t.Fatal(err)
		} else {
			outcomes = append(outcomes, fmt.Sprint("OK ", answer.Migrations))
		}
		if (len(outcomes) == 1 || r.Failure != nil) && string(snapshotOf(l.t, l.Machine)) != before {
			l.t.Errorf("%s: it has left a trace", outcomes)
		}
	}
	if outcomes[0] != outcomes[1] {
		l.t.Errorf("got %s, want what the plan has answered: %s", outcomes[1], outcomes[0])
	}
	return outcomes[1]
}

// wantDeploy pushes, or rolls back to, a version of booked.
func (l *living) wantDeploy(want string, version int, declarations string, migrations ...string) {
	l.t.Helper()
	c := l.changeTo(booked(version, declarations, migrations...), version)
	if got := l.deploy(c); !strings.Contains(got, want) {
		l.t.Errorf("version %d: got %s, want %s", version, got, want)
	}
}

// wantOrders checks the field n of the orders 1, 2 and so on.
func (l *living) wantOrders(want ...int) {
	l.t.Helper()
	for i, n := range want {
		l.wantAnswer(fmt.Sprintf(`{"n":%d}`, n), "get", i+1)
	}
}

func (l *living) wantValue(source, want string) {
	l.t.Helper()
	l.wantAnswer("[[],"+want+"]", "@eval", source)
}

func (l *living) retired(i int) string { return fmt.Sprintf("%q", writerOf(l).Migrations[i].ID()) }

func TestPushAppliesWhatIsMissingAndRollbackReversesIt(t *testing.T) {
	for _, rows := range []int{3, deploy.MaxInEntry + 1} {
		l := bookedWith(t, booked(1, orderMaps), NewestLanguage, rows)
		l.wantDeploy("OK [double raise triple]", 7, orderMaps, doubling, raising, tripling)
		l.wantOrders(6, 15, 18)
		l.wantDeploy("OK []", 8, orderMaps, doubling, raising, tripling)
		l.call("put", 3, map[string]any{"n": 60})
		l.step()
		l.restart()
		l.wantOrders(6, 15, 60)
		l.wantDeploy("OK [triple raise double]", 1, orderMaps)
		l.wantOrders(1, 2, 10)
		l.wantAnswer(fmt.Sprintf(`{"n":%d}`, max(rows, 10)), "get", rows)
		l.wantAnswer(`"history":[]`, "@script")
		l.wantAnswer(`"conversions":[]`, progressQuery)
		l.wantDeploy("OK [double raise]", 2, orderMaps, doubling, raising)
		l.finish()
		l.wantDeploy("OK [triple]", 3, orderMaps, l.retired(0), raising, tripling)
		l.finish()
		l.wantOrders(6, 15, 60)
	}
}

func TestListsMustAgree(t *testing.T) {
	const rate = orderMaps + "\nlocal RATE = "
	scaling := strings.ReplaceAll(doubling, "2", "RATE")
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	l.wantDeploy("OK", 2, rate+"2", scaling)
	l.wantDeploy("OK", 3, rate+"2", scaling, raising)
	first := l.retired(0)
	l.wantDeploy("refused: migration 'double' differs from the one that this machine has applied (it "+
		"uses RATE, which has changed)\n  restore it, or replace it by "+first,
		4, rate+"4", scaling, raising)
	l.wantDeploy("has applied 'raise' after 'double', but the script has 'triple' there\n"+
		"  put 'raise' before 'triple', or first run: tidelock script rollback --to 2",
		4, orderMaps, first, tripling)
	l.wantDeploy("has applied 'double' first, but the script lacks it\n  add "+first, 4, orderMaps)
	l.wantDeploy("has not applied 'old', which is retired", 4, orderMaps, first, raising,
		`"old@0123456789ab"`)
	l.wantDeploy("version 2 needs migration 'triple'", 2, orderMaps, tripling)
	l.wantDeploy("OK []", 4, orderMaps, first, raising)
	l.wantDeploy("migration 'double' is retired, so version 1 cannot", 1, orderMaps)

	c := l.changeTo(booked(5, orderMaps, tripling, doubling), 5)
	c.Assume = "none"
	if !strings.Contains(l.deploy(c), "has no migration 'none'") {
		t.Error("an unknown migration was assumed")
	}
	c.Assume = "triple"
	if l.deploy(c) != "OK [double]" || len(scriptOf(l).Previous) > 0 {
		t.Error("want the rest of the list applied, and no history")
	}
	l.wantOrders(4, 10, 12)
}

func TestNoLossWithoutAName(t *testing.T) {
	const maps = `local orders, other = state.map("orders", { expires = true }), state.map("other")
	  local lines, total = state.map("lines", { of = orders }), state.value("total", 0)
	  local mail = service("mail")
	  prepare = function()
	    orders:set(1, { n = 1, to = { fax = "555", city = "A" } }) lines:of(1):set("a", 1)
	    orders:expire(2, 9e12) total:set(5) other:set("timer", timer.at(9e12, "ring"))
	  end`
	const ifUsed, same = "function() if orders:len() > 0 then ", "function(o) return o end"
	oneWay := func(body string) string {
		return "rollback = false, migrate = " + ifUsed + body + " end end"
	}
	idle := func(body string) string {
		return "rollback = function() end, migrate = " + ifUsed + body + " end end"
	}
	noFax := "convert = { orders = function(o) if o.to then o.to.fax = nil end return o end }"
	for _, c := range []struct{ fields, discard, want string }{
		{noFax + ", rollback = false", "orders.to.fax",
			`migration 'm' loses orders.to.fax in 1 row; in the row 1, "555" becomes nil`},
		{noFax + ", revert = { orders = " + same + " }", "orders.to", "loses orders.to.fax in 1 row"},
		{"convert = { orders = function(o) o.x = 1 return o end }, revert = { orders = " + same + " }",
			"orders.x", "the reverse of 'm' leaves orders.x in 3 rows\n  correct it, or write rollback"},
		{oneWay("orders:set(3, { n = 4 })"), "orders.n",
			"loses orders.n in 1 row; in the row 3, 3 becomes 4"},
		{oneWay("orders:delete(3)"), "orders", "loses 1 row in 'orders'"},
		{oneWay("local o = orders:get(1) orders:delete(1) orders:set(1, o)"), "lines",
			"loses 1 row in 'lines'"},
		{oneWay("local o = orders:get(2) orders:delete(2) orders:set(2, o)"), "orders@expires",
			"loses orders@expires in 1 row"},
		{oneWay("total:set(6)"), "total", "loses the value 'total'; 5 becomes 6"},
		{oneWay(`timer.cancel(other:get("timer"))`), "@timers", "loses 1 timer"},
		{idle("other:set(1, 1) other:set(2, 2)"), "other", "the reverse of 'm' leaves 2 rows in 'other'"},
		{idle(`timer.at(9e12, "ring")`), "@timers", "the reverse of 'm' leaves 1 timer"},
		{idle(`mail:call({})`), "@calls", "the reverse of 'm' leaves 1 outgoing request"},
		{oneWay(`other:set(1, 1) orders:set(3, { n = 3, x = 1 }) timer.at(9e12, "ring")`), "", "OK [m]"},
		{oneWay(`local o = orders:get(1) orders:delete(1) orders:set(1, o) lines:of(1):set("a", 1)`), "",
			"OK [m]"},
	} {
		l := bookedWith(t, booked(1, maps), NewestLanguage, 3)
		l.wantDeploy(c.want, 2, maps, `{ name = "m", `+c.fields+" }")
		if c.discard != "" {
			l.wantDeploy("refused", 2, maps, `{ name = "m", discards = { "order" }, `+c.fields+" }")
			l.wantDeploy("OK [m]", 2, maps, fmt.Sprintf(`{ name = "m", discards = { %q }, %s }`, c.discard,
				c.fields))
		}
	}
}

func TestRollbackLosesOnlyWhatItNames(t *testing.T) {
	const noting = `{ name = "note", convert = { orders = function(o) o.note = "" return o end },
	  revert = { orders = function(o) o.note = nil return o end } }`
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	l.wantDeploy("OK", 2, orderMaps, noting)
	l.call("put", 2, map[string]any{"n": 2, "note": "by Friday"})
	l.wantDeploy("the rollback loses orders.note in 1 row; in the row 2, \"by Friday\" becomes \"\"\n"+
		"  push a mended version, or add --discard orders.note", 1, orderMaps)
	l.wantNoTrace(rollbackOf(t, l.Machine), "refused: the rollback loses")
	c := l.changeTo(booked(1, orderMaps), 1)
	c.Discard = []string{"orders.note"}
	if l.deploy(c) != "OK [note]" {
		t.Error("the rollback was refused with --discard")
	}
	l.wantOrders(1, 2, 3)
	l.wantDeploy("OK", 2, orderMaps, `{ name = "m", rollback = false }`)
	l.wantDeploy("migration 'm' is one-way, so version 1 cannot run on this data", 1, orderMaps)
}

func TestCollectionWithDataStaysDeclared(t *testing.T) {
	const only = `local orders = state.map("orders")`
	const all = `local orders, seats = state.map("orders", { expires = true }), state.map("seats")
	  local fee, unused = state.value("fee", 1), state.value("unused", 1)
	  prepare = function() seats:set(1, 1) fee:set(2) orders:expire(1, 9e12) end`
	l := bookedWith(t, booked(2, all), NewestLanguage, 3)
	names := ""
	for _, c := range [][2]string{
		{"orders@expires", "declares 'orders' without expires, so 1 row would never expire"},
		{"seats", "does not declare 'seats', which has 1 row\n  declare it, or add a migration"},
		{"fee", "does not declare 'fee', which has a value"},
	} {
		l.wantDeploy(c[1], 3, only, `{ name = "m", discards = { "none", `+names+" } }")
		names += fmt.Sprintf("%q,", c[0])
	}
	l.wantDeploy("OK", 1, `local orders = state.map("orders", { expires = true })`)
	l.wantDeploy("OK", 2, all)
	l.wantValue("{ seats:len(), fee:get() }", "[1,2]")
	l.wantDeploy("OK [m]", 3, only, `{ name = "m", discards = { `+names+" } }")
	if got := spaceOf(l).Names(); !slices.Equal(got, []string{"orders"}) {
		t.Errorf("got the collections %v, want only orders", got)
	}
}

func TestSkippedVersionKeepsNoDiscardedRows(t *testing.T) {
	const dropping = `{ name = "drop", discards = { "other" } }`
	const filled = orderMaps + ` prepare = function() other:set(1, "old form") end`
	l := bookedWith(t, booked(1, filled), NewestLanguage, 3)
	l.wantDeploy("migration 'drop' discards 'other', but version 3 declares", 3, orderMaps, dropping)
	l.wantDeploy("discards 'other', but version 3 declares", 3, orderMaps,
		strings.Replace(doubling, "{", `{ discards = { "other" },`, 1))
	l.wantDeploy("OK [drop]", 2, `local orders = state.map("orders")`, dropping)
	l.wantDeploy("OK []", 3, orderMaps, dropping)
	l.wantValue("other:len()", "0")
}

func TestRollbackMayLeaveNoCollection(t *testing.T) {
	const clearing = `{ name = "m", migrate = function() end,
	  rollback = function() for k in orders:pairs() do orders:delete(k) end end }`
	l := bookedWith(t, booked(2, orderMaps, clearing), NewestLanguage, 3)
	c := l.changeTo(booked(1, "local orders"), 1)
	c.Discard = []string{"orders"}
	if l.deploy(c) != "OK [m]" {
		t.Error("the rollback was refused")
	}
}

func TestHiddenMapKeepsItsTimesOfExpiry(t *testing.T) {
	const only, seats = `local orders = state.map("orders")`, ` local seats = state.map("seats"`
	l := bookedWith(t, booked(2, only+seats+`, { expires = true })
	  prepare = function() seats:set(1, 1) seats:expire(1, 9e12) end`), NewestLanguage, 3)
	l.wantDeploy("OK", 1, only)
	l.wantDeploy("declares 'seats' without expires", 2, only+seats+")")
}

func TestMigrationMakesNoDataOfItsOwn(t *testing.T) {
	const counted = orderMaps + ` local last = state.value("last", 0)`
	const withFee = counted + ` local fee = state.value("fee", 1)`
	l := bookedWith(t, booked(1, counted), NewestLanguage, 3)
	for body, want := range map[string]string{
		"if fee:get() == nil then other:set(1, 1) end": "rows",
		"other:set(last:get() + 1, 1)":                 "rows",
		`timer.at(1, "ring")`:                          "timers",
	} {
		l.wantDeploy("migration 'm' adds "+want+" to an empty machine", 2, withFee,
			`{ name = "m", rollback = false, migrate = function() `+body+" end }")
	}
}

func TestNewValueIsNilDuringMigrations(t *testing.T) {
	const values = orderMaps + ` local fee, sum = state.value("fee", 500), state.value("sum", 0)`
	const cents = `{ name = "cents",
	  migrate = function() if fee:get() then fee:set(fee:get() * 100) end sum:set(orders:len()) end,
	  rollback = function() if fee:get() then fee:set(fee:get() / 100) end sum:set(0) end }`
	for _, first := range []string{orderMaps, orderMaps + ` local fee = state.value("fee", 5)`} {
		l := bookedWith(t, booked(1, first), NewestLanguage, 3)
		for range 2 {
			l.wantDeploy("OK [cents]", 3, values, cents)
			l.wantValue("{ fee:get(), sum:get() }", "[500,3]")
			l.wantDeploy("OK [cents]", 1, first)
		}
	}
}

func TestTypesAndIndexesAreCheckedAfterTheLastMigration(t *testing.T) {
	const typed = `---@class Order
---@field n integer

---@type tidelock.Map<Order>
local orders = state.map("orders", { indexes = { by_n = { "n", unique = true } } })`
	setting := func(name, value string) string {
		return fmt.Sprintf(`{ name = %q, rollback = false, discards = { "orders" }, migrate = function()
		  for k in orders:pairs() do orders:set(k, { n = %s }) end end }`, name, value)
	}
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	l.wantDeploy("duplicate: the rows", 2, typed, setting("a", "1"))
	l.wantDeploy("rows of 'orders' that do not fit their type: 3", 2, typed, setting("a", `"x" .. k`))
	l.wantDeploy("OK [a b double]", 2, typed, setting("a", `"x"`), setting("b", "k + 1"), doubling)
	l.wantOrders(4, 6, 8)
	l.wantValue(`orders:range({ by = "by_n" })[3][2].n`, "8")
}

func since(version int, migration string) string {
	return strings.Replace(migration, "{", fmt.Sprintf("{ since = %d,", version), 1)
}

func TestSinceAgreesWithTheRunningList(t *testing.T) {
	l := bookedWith(t, booked(3, orderMaps, since(2, doubling)), NewestLanguage, 3)
	l.wantDeploy("version 3 runs, and has not done that work\n  remove since", 4, orderMaps,
		since(2, doubling), since(3, tripling))
	l.wantDeploy("has had 'double' already\n  keep since = 2", 4, orderMaps, doubling)
	l.wantDeploy("has had 'double' already", 5, orderMaps, since(4, doubling))
	l.wantDeploy("OK [triple]", 4, orderMaps, since(2, doubling), tripling)
	l.wantOrders(3, 6, 9)
}

func TestMachineOfOlderLanguageGetsALedger(t *testing.T) {
	const start = `{ name = "start" }`
	l := bookedWith(t, booked(3, orderMaps), 12, 3)
	l.wantDeploy("version 3 is from before migrations, and the work of versions 4 to 7 is unknown\n"+
		`  begin the list with { name = "start", since = 3 }`, 8, orderMaps, since(7, start))
	l.wantDeploy("has not applied 'start', which is retired", 8, orderMaps, since(2, doubling),
		since(7, start))
	l.wantDeploy("OK [raise triple]", 8, orderMaps, since(3, doubling), since(5, raising), tripling)
	l.wantOrders(3, 9, 9)
	l.wantDeploy("OK []", 9, orderMaps, since(7, start), tripling)
	l.want(rollbackOf(t, l.Machine), "{")
	l.want(rollbackOf(t, l.Machine), "{")
	l.wantOrders(1, 2, 3)
	l.wantDeploy("OK [double]", 4, orderMaps, doubling)
}

func TestPushWithoutAListSkipsOnlyVersionsThatHaveRun(t *testing.T) {
	bookedWith(t, booked(1, orderMaps), NewestLanguage, 0).wantDeploy("OK []", 3, orderMaps)
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	l.wantDeploy("this machine has never run version 2, and version 3 has no list of migrations\n"+
		"  list each change of the data since version 1; if there is none, add migrations = {}",
		3, orderMaps)
	l.wantDeploy("OK []", 2, orderMaps)
	l.wantDeploy("OK []", 3, orderMaps)
	l.want(rollbackOf(t, l.Machine), "{")
	l.want(rollbackOf(t, l.Machine), "{")
	l.restart()
	l.wantDeploy("OK []", 2, orderMaps)
	l.wantDeploy("has never run versions 4 to 5", 6, orderMaps)
	l.wantDeploy("OK []", 4, orderMaps)
	l.wantDeploy("OK []", 10, orderMaps, "")
	l.wantDeploy("OK []", 20, orderMaps)
	l.wantDeploy("OK [double]", 30, orderMaps, doubling)
	l.wantOrders(2, 4, 6)
}

func TestOldFieldsEndAtLevel10(t *testing.T) {
	old := func(version int) Source {
		src := booked(version, orderMaps)
		src.Text = []byte(strings.Replace(string(src.Text), "commands =",
			"migrate = function() other:add(1, 1) end, commands =", 1))
		return src
	}
	l := installedIn(t, booked(1, orderMaps), 12)
	l.want(pushOver(t, l.Machine, old(2)), "{")
	l.want(rollbackOf(t, l.Machine), "{")
	l.want(pushOver(t, l.Machine, old(3)), "{")
	l.SetLevel(core.LevelLanguage13)
	l.wantNoTrace(pushOver(t, l.Machine, old(4)), "refused: migrate, convert and rollback now belong")
	l.wantNoTrace(rollbackOf(t, l.Machine), "refused: version 3 has migrate, convert or rollback")
	l.wantDeploy("a rollback has left the migrate of version 2 in this data", 4, orderMaps)
	c := l.changeTo(booked(4, orderMaps, `{ name = "start", since = 3 }`), 4)
	c.Assume = "start"
	if l.deploy(c) != "OK []" {
		t.Error("the push was refused with --assume")
	}
}

func TestWorkOfAnOldFieldIsNotTakenForNewWork(t *testing.T) {
	old := booked(2, orderMaps)
	old.Text = []byte(strings.Replace(string(old.Text), "commands =",
		"migrate = function() end, commands =", 1))
	l := bookedWith(t, old, 12, 3)
	l.wantDeploy(`begin it with { name = "start", since = 2 }`, 3, orderMaps, doubling)
	l.wantDeploy("no since in the list reaches version 2", 3, orderMaps,
		`{ name = "start", since = 1 }`, doubling)
	l.wantDeploy("OK [triple]", 3, orderMaps, `{ name = "start", since = 1 }`, since(2, doubling),
		tripling)
	l.wantOrders(3, 6, 9)
}

func TestConvertKeepsNullFields(t *testing.T) {
	building := func(from string) string {
		copied := fmt.Sprintf("function(o) return { n = o.n, fax = %s.fax } end", from)
		return fmt.Sprintf(`{ name = "m", convert = { orders = %s }, revert = { orders = %[1]s } }`,
			copied)
	}
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	l.expect(`["put",4,{"fax":null,"n":4}]`, "null")
	l.wantDeploy("migration 'm' loses orders.fax in 1 row; in the row 4, null becomes nil\n"+
		"  copy the field from json.keep_nulls(row)", 2, orderMaps, building("o"))
	l.wantDeploy("OK [m]", 2, orderMaps, building("json.keep_nulls(o)"))
	l.wantValue(`json.encode(orders:get(4))`, `"{\"fax\":null,\"n\":4}"`)
	l.wantDeploy("OK [fill]", 3, orderMaps, building("json.keep_nulls(o)"), `{ name = "fill",
	  rollback = false, convert = { orders = function(o) o.fax = o.fax or "" return o end } }`)
}

func TestPlanReportsTheRowsThatDiscardsDeletes(t *testing.T) {
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	next := booked(2, `local orders = state.map("renamed")`, `{ name = "m", discards = { "orders" } }`)
	data, err := l.changeTo(next, 2).Plan()
	const want = `"by":"discards","changed":0,"collection":"orders","deleted":3`
	if got := l.do(must(t, data, err)); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPlanCountsTheRowsOfEachMigration(t *testing.T) {
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, 3)
	data, err := l.changeTo(booked(2, orderMaps, doubling, tripling), 2).Plan()
	got := l.do(must(t, data, err))
	for _, name := range []string{"double", "triple"} {
		if !strings.Contains(got, `"migration":"`+name+`"`) || strings.Count(got, `"rows":3`) != 2 {
			t.Errorf("got %s, want 3 rows for %s", got, name)
		}
	}
}

func TestThrowawayMachineReversesAChangedMigration(t *testing.T) {
	l := newLiving(t, Default())
	l.AllowSameVersion()
	data, err := EncodeInstallIn(booked(1, orderMaps), NewestLanguage)
	l.do(must(t, data, err))
	l.call("fill", 1, 3)
	l.wantDeploy("OK [double raise]", 1, orderMaps, doubling, raising)
	l.wantDeploy("OK [raise double triple raise]", 1, orderMaps, tripling, raising)
	l.wantOrders(3, 7, 9)
}
