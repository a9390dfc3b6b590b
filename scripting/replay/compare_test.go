package replay_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// deskScript has a command for each thing that a call can do.
const deskScript = `
local orders = state.map("orders")
local total, random, mail = state.value("total", 0), state.random(), service("mail")
local keys = state.map("keys", { expires = true, changes = true })
local commands, internal = {}, {}

-- Opens an order.
function commands.open(id, item)
  total:set(total:get() + 1)
  orders:set(id, { item = item, status = "open" })
  return total:get()
end
function commands.pay(id)
  local order = orders:get(id) or fail("unknown", id)
  order.paid = true
  orders:set(id, order)
  emit("paid", id)
end
function commands.take(id) return orders:get(id) or wait({ "a b" }, 500) end
function commands.later(id) return timer.at(ctx.time() + 100, "close", id) end
function commands.soon() timer.at(ctx.time() + 1, "tick") end
function commands.cancel(timer_id) timer.cancel(timer_id) end
function commands.lease(key) keys:set(key, 1) keys:expire(key, ctx.time() + 50) end
function commands.put(key, v) keys:set(key, v) end
function commands.look(key) return { keys:has(key), keys:changed(key) } end
function commands.token() return { random:token(), math.random(1000), random:token() } end
function commands.who() return { ctx.user(), ctx.claims() } end
function commands.caught()
  return select(2, pcall(function() orders:set("x", 1) error("no") end))
end
function commands.crash() return orders.x.y end
function commands.spin() orders:set("spun", 1) while true do end end
function commands.send() return mail:request({ body = '{"id":9007199254740993}' }, "sent") end
function commands.empty() return { list = {} } end
function internal.close(id) orders:set(id, { status = "closed" }) end
function internal.sent(answer) orders:set("sent", answer.status) end
function internal.tick(due) total:set(due or 0) end

return { name = "desk", version = 1, commands = commands, internal = internal,
  limits = { steps = 20000 },
  schedules = { tick = { "0 * * * *" } },
  allow = function(user) return user ~= "eve" end,
  queries = { count = function() return orders:len() end },
  routes = {
    ["POST /hook"] = { webhook = "shop", run = function(r) orders:set("hook", r.body) end },
    ["POST /orders/{id}"] = { public = true, headers = { "x-item" }, run = function(r)
      orders:set(r.params.id, { item = r.headers["x-item"] })
    end },
  },
}`

// deskTape returns a log whose first entry has started the schedule.
func deskTape(t *testing.T) *tape {
	p := newTape(t, tapeSource(t, deskScript), scripting.NewestLanguage)
	p.add(scripting.Fire())
	return p
}

// edited returns the script of the tape with some edits; see tapeSource.
func (p *tape) edited(edits ...string) scripting.Source {
	p.t.Helper()
	return tapeSource(p.t, string(p.src.Text), edits...)
}

func (p *tape) post(path, delivery string) {
	p.t.Helper()
	table, err := reserved.DecodeRoutes(p.machine.Query(reserved.EncodeRoutes()).Value, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	m, _, _ := table.Match("POST", path)
	p.fails("", m.Encode(reserved.RouteRequest{
		Body: []byte("body"), Delivery: delivery, Header: func(name string) string { return name },
	}))
}

func TestMisspelledFieldIsReportedOnceForEachCall(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a", "tea")
	p.call("pay", "a") // it writes the field again, as the real call has left it
	p.add(tapeBatch(false, p.command("open", "b"), p.command("pay", "b"), p.command("open", "c")))
	p.add(tapeBatch(true, p.command("open", "d"), p.query("count"), p.command("pay", "unknown"),
		p.command("pay", "d")))
	p.isNeutral()
	const fields = " open: orders.status, orders.stauts"
	r := p.differs(p.edited(`status = "open"`, `stauts = "open"`), 1,
		"2"+fields, "4"+fields, "4"+fields, "5"+fields)
	if g := r.Groups; r.Calls != 9 || len(g) != 1 || g[0].Calls != 4 || g[0].Index != 2 ||
		slices.Contains(r.NotRun, "pay") || !slices.Contains(r.NotRun, "POST /hook") {
		t.Errorf("got %+v", r)
	}
	p.differs(p.edited("orders:len()", "-1"), 1, "5 count: result")
	p.differs(p.edited("total:get() + 1", `total:get() + (id == "b" and 2 or 1)`), 1,
		"4 open: result, total")
}

func TestFailedTransactionLeavesNothingInTheCandidate(t *testing.T) {
	p := deskTape(t)
	p.fails(scripting.Limit, tapeBatch(true, p.command("open", "a"), p.command("later", "a"),
		p.query("count"), p.command("spin")))
	p.add(tapeBatch(true, batch.Item{Kind: batch.Check, Data: p.encode("count")},
		batch.Item{Kind: batch.Want, Data: value.AppendNumber(nil, 0)}, p.command("open", "b"),
		p.query("count")))
	p.fails("unknown", p.encode("pay", "a"))
	p.isNeutral()
}

func TestEachKindOfEffectIsCompared(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a")                    // 2
	p.call("pay", "a")                     // 3
	p.call("cancel", p.call("later", "a")) // 4, 5
	p.call("later", "b")                   // 6
	p.call("lease", "k")                   // 7
	p.call("look", "k")                    // 8
	p.advance(200)                         // 9: the row expires; 10: close
	p.call("look", "k")                    // 11
	p.add(tapeBatch(false, p.command("token"), p.command("token")))
	p.add(scripting.EncodeAnswer(p.call("send").(string), 200, nil))            // 13, 14
	p.fails(reserved.Wait, p.encode(reserved.Wait, p.encode("take", "absent"))) // 15
	p.call("caught")                                                            // 16
	p.fails(scripting.Error, p.encode("crash"))                                 // 17
	p.user, p.claims = "ann", `{"role":"clerk"}`
	p.call("who") // 18
	p.user, p.claims = "eve", ""
	p.fails(core.CodeForbidden, p.encode("who")) // 19
	p.isNeutral()
	p.differs(p.edited("\n", strings.Repeat("\n-- More.", 100)+"\n"), 1)
	for _, c := range [][]string{
		{`emit("paid", id)`, `emit("payed", id)`, "3 pay: event paid, event payed"},
		{"+ 100", "+ 101", "4 later: result, timer close", "6 later: result, timer close"},
		{"timer.cancel(timer_id)", "", "5 cancel: cancelled timer close"},
		{"+ 50", "+ 5000", "7 lease: the expiry in keys"},
		{`"closed"`, `"done"`, "10 close: orders.status"},
		{"{ random:token(),", "{ random:token() and 1,", "12 token: result", "12 token: result"},
		{"993", "992", "13 send: request to mail"},
		{"answer.status", "0", "14 sent: orders"},
		{"500", "600", "15 take: wait"},
		{`"a b"`, `"a", "b"`, "15 take: wait"},
		{`error("no")`, `error("yes")`, "16 caught: result"},
		{"orders.x.y", "nil", "17 crash: no longer fails with error"},
		{`"eve"`, `"ann"`, "18 who: now fails with forbidden", "19 who: no longer fails with forbidden"},
	} {
		p.differs(p.edited(c[0], c[1]), 1, c[2:]...)
	}
}

func TestRevisionsAreCompared(t *testing.T) {
	p := deskTape(t)
	p.call("put", "k", 1)
	p.call("put", "k", 1)
	p.call("look", "k")
	p.isNeutral()
	p.differs(p.edited("keys:set(key, v)", "if keys:get(key) ~= v then keys:set(key, v) end"), 1,
		"3 put: the revision in keys")
	p.differs(p.edited("return { keys:has", "local v = keys:changed(key) keys:set(key, 1) "+
		"do return { true, v } end return { keys:has"), 1, "4 look: the revision in keys")

	p = deskTape(t)
	p.call("open", "a")
	p.call("pay", "a")
	p.call("pay", "a")
	p.differs(p.edited(`"orders")`, `"orders", { changes = true })`, `emit("paid", id)`,
		`emit("paid", id) assert(orders:changed(id) == ctx.index())`, "order.paid = true",
		"order.paid = orders:changed(id) == ctx.index() - 1"), 1)
}

func TestArgumentsAreBoundAndCheckedByTheCandidate(t *testing.T) {
	p := deskTape(t)
	named := byname.Call{Function: "open", Arguments: []byname.Argument{
		{Name: "id", Value: value.AppendString(nil, "a")},
		{Name: "item", Value: value.AppendString(nil, "tea")},
	}}.Append(nil)
	p.fails("", named)
	p.fails("", p.encode(reserved.Wait, named))
	p.call("open", 7, "tea")
	p.isNeutral()
	const refused = " open: now fails with bad_arguments"
	p.differs(p.edited("open(id, item)", "open(id, what)", "item = item", "item = what"), 1,
		"2"+refused, "3"+refused)
	p.differs(p.edited("open(id, item)", "open(item, id)"), 1, "4 open: orders")
	p.differs(p.edited("-- Opens an order.", "---@param id string"), 1, "4"+refused)
}

func TestSchedulesPassTheirTimeOnlyIfTheFunctionHasChanged(t *testing.T) {
	p := deskTape(t)
	p.call("soon")
	p.advance(3600_000) // 3: the timer, without an argument; 4: the schedule
	p.isNeutral()
	p.differs(p.edited("tick(due) total:set(due or 0)", "tick() total:set(0)"), 1, "4 tick: total")
	if r := p.differs(p.edited("0 * * * *", "1 * * * *"), 1); !r.OtherSchedules {
		t.Errorf("got %+v", r)
	}
}

func TestRequestsAreMatchedByTheRoutesOfTheCandidate(t *testing.T) {
	p := deskTape(t)
	p.post("/hook", "first")
	p.post("/hook", "first") // it runs nothing
	p.post("/orders/a", "")
	p.post("/orders/new", "")
	p.isNeutral()
	const orders = " POST /orders/{id}: "
	p.differs(p.edited("r.body", "r.path"), 1, "2 POST /hook: orders")
	p.differs(p.edited(`"shop"`, `"other"`), 1, "2 POST /hook: now fails with no_route",
		"3 POST /hook: now fails with no_route")
	p.differs(p.edited(`headers = { "x-item" },`, ""), 1, "4"+orders+"orders.item",
		"5"+orders+"orders.item")
	p.differs(p.edited("routes = {", `routes = {
  ["POST /orders/new"] = { public = true, run = function() end },`), 1,
		"5"+orders+"orders")
	r := p.differs(p.edited("{id}", "{key}", "params.id", "params.key"), 1)
	if slices.ContainsFunc(r.NotRun, func(f string) bool { return strings.HasPrefix(f, "POST") }) {
		t.Errorf("got %q as not run", r.NotRun)
	}
}

func TestNewUniqueIndexRefusesOnlyTheCallsThatBreakIt(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a", "tea")
	p.call("open", "b", "tea") // 3
	p.call("open", "c", "milk")
	p.add(tapeBatch(true, p.command("open", "d", "tea"), p.command("open", "e", "rice"))) // 5
	p.call("open", "f", []any{1})                                                         // 6
	p.call("open", "g", "salt")
	p.add(tapeBatch(true, p.command("open", "b", "oil"), p.command("spin")))
	p.call("open", "h", "oil")
	p.call("open", "i", "oil") // 10
	p.call("open", "i", "nuts")
	p.call("open", "j", "figs")
	unique := p.edited(`"orders")`, `"orders", { indexes = { item = { "item", unique = true } } })`)
	const duplicate = " open: now fails with duplicate"
	p.differs(unique, 1, "3"+duplicate, "5"+duplicate, "6 open: now fails with error", "10"+duplicate)
	f, ok := errors.AsType[*core.Failure](p.compare(unique, 4).err)
	if !ok || f.Code != scripting.Duplicate {
		t.Errorf("got %v, want the refusal of a push", f)
	}
}

func TestRowsAreComparedInTheFormOfTheCandidate(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a")
	p.call("open", "b")
	p.call("pay", "a")
	p.call("open", "c") // 5
	p.call("pay", "c")
	converts := func(body string, edits ...string) scripting.Source {
		return p.edited(append(edits, "version = 1,", converting(body))...)
	}
	p.differs(converts("o.n = (o.n or 0) + 1", `status = "open"`, `status = "open", n = 1`), 4)
	p.differs(converts("o.state, o.status = o.state or o.status", "status = \"open\"",
		"state = \"open\""), 4)
	// No conversion follows the script's own write, so the field stays missing.
	p.differs(converts(`o.status = o.status or "open"`, `, status = "open"`, ""), 4,
		"5 open: orders.status")
}

// converting returns the fields of a version 2 with a statement that converts an order.
func converting(statement string) string {
	return `version = 2, migrations = { { name = "m", rollback = false, discards = { "orders" },
	  convert = { orders = function(o) ` + statement + ` return o end } } },`
}

func TestMigrateRunsBeforeTheFirstCall(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a")
	p.call("token")
	p.call("open", "b")
	p.call("open", "c")
	migrates := p.edited("version = 1,", `version = 2, migrations = { { name = "m", rollback = false,
    discards = { "total" }, migrate = function() if orders:len() == 0 then return end
    total:set(10) emit("migrated", 1) timer.at(1, "tick") mail:call(random:token()) end } },`)
	if r := p.differs(migrates, 3, "4 open: result, total"); !r.Migrated {
		t.Errorf("got %+v", r)
	}
}

func TestComparisonBeginsAgainAfterAPushOrRollback(t *testing.T) {
	p := deskTape(t)
	p.call("open", "a")
	second := p.edited("version = 1", "version = 2", "local orders", `state.map("first") local orders`)
	p.push(second)
	p.call("open", "b")
	running, _ := p.machine.Running()
	p.fails(scripting.Version, p.must(scripting.EncodePushIn(p.src, running.Hash, p.language)))
	p.call("open", "c")
	third := p.edited("version = 1", "version = 3", `"open" }`, `"new" }`)
	if r := p.compare(third, 1); r.err != nil || r.Push != 3 || r.From != 4 || r.Differ != 2 {
		t.Errorf("got %+v", r)
	}
	if r := p.compare(p.src, 1); r.err == nil {
		t.Errorf("got %+v for an earlier version", r)
	}
	p.fails("", p.must(scripting.EncodeRollback(running.Hash)))
	p.call("pay", "c")
	if r := p.differs(p.src, 1); r.Push != 7 || r.Calls != 1 {
		t.Errorf("got %+v", r)
	}
	p.explain(replay.Options{})
	p.explain(replay.Options{Script: &third})
}

func TestCandidateFollowsANewSeed(t *testing.T) {
	p := deskTape(t)
	p.call("token")
	p.fails("", scripting.WithSeed(scripting.EncodeSeed(), scripting.Seed{2}))
	p.call("token")
	p.isNeutral()
}

func TestGroupsKeepAllTheirFieldsApart(t *testing.T) {
	p := deskTape(t)
	for _, last := range []string{"y", "z", "y"} {
		row := map[string]any{}
		for _, field := range strings.Fields("a b c d e f g h " + last) {
			row[field] = 1
		}
		p.call("put", "k", row)
	}
	r := p.compare(p.edited("keys:set(key, v)", "keys:set(key, {})"), 1)
	if len(r.Groups) != 2 || r.Groups[0].Calls != 2 {
		t.Errorf("got %+v", r.Groups)
	}
}

func TestBothSidesOfADifferenceHaveTheirOwnText(t *testing.T) {
	p := deskTape(t)
	p.call("empty")
	p.call("send")
	p.call("open", strings.Repeat("x", 300))
	p.call("pay", strings.Repeat("x", 300))
	r := p.compare(p.edited("list = {}", "list = json.object()", "993", "992", `"paid", id`,
		`"paid", id .. "y"`), 1)
	for _, g := range r.Groups {
		if d := g.Example[0]; d.Was == d.Now {
			t.Errorf("got %v", d)
		}
	}
	if r.Differ != 3 {
		t.Errorf("got %q", r.details)
	}
}
