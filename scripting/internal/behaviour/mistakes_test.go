package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// threeOrders has three rows after the command fill. Its command run has a given body, in which the
// variable missing is nil.
const threeOrders = `local m = state.map("m", { indexes = { i = { "shop", "customer" } } })
local inner, v = state.map("inner", { of = m }), state.value("v", 1)
return { name = "x", version = 1, queries = { count = function() return m:len() end }, commands = {
  fill = function()
    for id = 1, 3 do m:set(id, { shop = "tea", customer = id }) end
    inner:of(1):set("a", 1)
  end,
  run = function(missing, document) %s end,
} }`

// runOnOrders runs a body in threeOrders, and returns its outcome and the rows that are left.
func runOnOrders(t *testing.T, language uint32, body string) (outcome, rows string) {
	t.Helper()
	w := newWarned(t, language, fmt.Sprintf(threeOrders, body))
	w.apply(EncodeCall("fill"))
	const call = `["run",null,{"from":2,"to":null}]`
	outcome = w.outcome(w.apply(jsonvalue.Exact(0).Parse(nil, []byte(call))))
	return outcome, w.outcome(w.Query(encode(t, "count")))
}

func TestNilNeverWidensOrDeletes(t *testing.T) {
	const inPrefix, noValue = "the prefix has nil for customer", "to delete the row, call delete"
	for _, c := range []struct{ body, want, rowsIn12 string }{
		{`return m:keys { by = "i", prefix = { "tea", missing } }`, inPrefix, "3"},
		{`return m:count { by = "i", prefix = { "tea", (function() return nil end)() } }`, inPrefix, "3"},
		{`return m:rank(1, { by = "i", prefix = { "tea", missing } })`, inPrefix, "3"},
		{`local p = { "tea" } p[2] = missing return m:first { by = "i", prefix = p }`, inPrefix, "3"},
		{`local p = { "tea" } table.insert(p, missing) m:page { by = "i", prefix = p }`, inPrefix, "3"},
		{`local p = {} p[2] = missing p[1] = "tea" m:remove { by = "i", prefix = p }`, inPrefix, "0"},
		{`m:remove { by = "i", prefix = { [1] = "tea", [2] = missing } }`, inPrefix, "0"},
		{`m:remove { by = "i", prefix = { "tea", missing } }`, inPrefix, "0"},
		{`m:remove { by = "i", prefix = missing, limit = 9 }`, "prefix is nil", "0"},
		{`m:remove { to = missing }`, "to is nil", "0"},
		{`m:remove { from = 2, to = missing }`, "to is nil", "1"},
		{`m:remove { from = missing, to = 2 }`, "from is nil", "1"},
		{`m:remove { from = 2, ["t" .. "o"] = missing }`, "to is nil", "1"},
		{`m:remove { from = 1, limit = missing }`, "limit is nil", "0"},
		{`m:remove { from = 1, skip = missing }`, "skip is nil", "0"},
		{`m:remove { from = 1, after = missing }`, "after is nil", "0"},
		{`m:remove { from = 1, through = missing }`, "through is nil", "0"},
		{`local o = { from = 2 } o.to = missing m:remove(o)`, "to is nil", "1"},
		{`m:remove(document)`, "to is nil", "1"},
		{`m:remove {}`, "all = true", "0"},
		{`m:remove { by = "i", reverse = true }`, "all = true", "0"},
		{`inner:of(1):remove {}`, "all = true", "3"},
		{`inner:of(1):remove_value(1, { limit = missing })`, "limit is nil", "3"},
		{`m:set(1, missing)`, noValue, "2"},
		{`m:set(1)`, noValue, "2"},
		{`m:set(1, json.null)`, noValue, "2"},
		{`m:set_all { json.null }`, noValue, "2"},
		{`inner:of(1):set("a", missing)`, noValue, "3"},
		{`v:set(missing)`, "to delete the value, call delete()", "3"},
		{`v:set()`, "to delete the value, call delete()", "3"},
		{`v:set(json.null)`, "to delete the value, call delete()", "3"},
	} {
		got, rows := runOnOrders(t, NewestLanguage, `m:set(4, { shop = "x" }) `+c.body)
		if !strings.Contains(got, "x.lua:8:") || !strings.Contains(got, c.want) || rows != "3" {
			t.Errorf("%s: got %s and %s rows, want %q and 3", c.body, got, rows, c.want)
		}
		if got, rows := runOnOrders(t, 12, c.body); strings.Contains(got, "x.lua") || rows != c.rowsIn12 {
			t.Errorf("%s in version 12: got %s and %s rows, want %s", c.body, got, rows, c.rowsIn12)
		}
	}
}

func TestOnlyCommandsOfVersion13DeleteAValue(t *testing.T) {
	src := Source{Name: "motto.lua", Text: []byte(`local motto = state.value("motto", "first")
local function hush() motto:delete() end
return { name = "motto", version = 1, commands = { hush = hush },
  queries = { hush_too = hush, get = function() return { motto:get() } end } }`)}
	l := installedIn(t, src, NewestLanguage)
	l.wantAnswer("a query", "hush_too")
	l.wantAnswer(`["first"]`, "get")
	l.call("hush")
	l.restart()
	l.wantAnswer(`[]`, "get")
	installedIn(t, src, 12).want(encode(t, "hush"), "error: motto.lua:2: state.value 'motto' has no")
}

func TestAbsentBoundsOfReadsAndExplicitRemovalsAreLegal(t *testing.T) {
	for body, want := range map[string]string{
		`return m:keys { from = missing, to = missing, after = missing, limit = missing }`: "[1 2 3]",

		`return m:keys { by = "i", prefix = missing and { missing } }`:                  "[1 2 3]",
		`return m:keys(missing, missing)`:                                               "[1 2 3]",
		`local p = { "tea", missing } p[2] = 2 return m:keys { by = "i", prefix = p }`:  "[2]",
		`local p = { "tea", 2 } table.remove(p) return m:keys { by = "i", prefix = p }`: "[1 2 3]",

		`local o = { to = missing } o.to = 2 return m:remove(o)`:                     "2",
		`return m:remove { to = 1, reverse = missing, open = missing }`:              "1",
		`m:set(1, { to = missing, x = 1 }) return m:remove { from = 3, by = "key" }`: "1",

		`return m:remove { all = true }`: "3",
		`return m:remove { limit = 2 }`:  "2",
		`v:delete() return v:get()`:      "<nil>",
	} {
		if got, _ := runOnOrders(t, NewestLanguage, body); got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

func TestWrongOptionsOfARangeAreNamed(t *testing.T) {
	for body, want := range map[string]string{
		`m:remove { all = true, to = 1 }`:             "cannot go with to",
		`m:remove { all = false }`:                    "has no bound",
		`m:keys { by = "i", prefix = { json.null } }`: "the prefix has null for shop",
		`m:keys { all = true }`:                       "no option 'all'",
	} {
		if got, _ := runOnOrders(t, NewestLanguage, body); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

func TestCommandThatReturnsAMessageHasFailed(t *testing.T) {
	const noMessage = "run has returned an error without a message"
	failure := func(code, message string) string {
		return (&core.Failure{Code: code, Message: message}).Error()
	}
	for body, want := range map[string]string{
		`return nil, "no funds"`:                           failure("failed", "no funds"),
		`return false, "no_funds", 3`:                      failure("failed", "no_funds"),
		`return (function() return nil, "no funds" end)()`: failure("failed", "no funds"),
		`return nil, { message = "no funds" }`:             failure("failed", "no funds"),
		`return pcall(fail, "no_funds", "3 are missing")`:  failure("no_funds", "3 are missing"),
		`return nil, { code = "no_funds" }`:                failure("no_funds", noMessage),
		`return nil, { error = "no funds" }`:               failure("failed", noMessage),
		`return pcall(error, "no funds", 0)`:               failure("failed", "no funds"),
	} {
		if got, rows := runOnOrders(t, NewestLanguage, "m:delete(1) "+body); got != want || rows != "3" {
			t.Errorf("%s: got %s and %s rows, want %s and 3", body, got, rows, want)
		}
		if got, rows := runOnOrders(t, 12, "m:delete(1) "+body); rows != "2" {
			t.Errorf("%s in version 12: got %s and %s rows, want 2", body, got, rows)
		}
	}
	for body, want := range map[string]string{
		`return nil`: "<nil>", `return false`: "false", `return false, 0`: "false",
		`return 0, "text"`: "0",
		`local _ = (function() return nil, "earlier" end)()`:            "<nil>",
		`local _ = (function() return nil, "earlier" end)() return nil`: "<nil>",
	} {
		if got, rows := runOnOrders(t, NewestLanguage, "m:delete(1) "+body); got != want || rows != "2" {
			t.Errorf("%s: got %s and %s rows, want %s and 2", body, got, rows, want)
		}
	}
}

func TestAllowGuardsQueries(t *testing.T) {
	const notes = `local notes = state.map("notes")
return { name = "x", version = 1,
  allow = function(user, name, id) return name == "write" or notes:get(id) == user end,
  commands = { write = function(id, owner) notes:set(id, owner) end },
  queries = {
    read = function(id) return notes:get(id) end,
    find = function(id) return nil, "a query may return a message" end,
  } }`
	for _, c := range []struct {
		language          uint32
		user, query, want string
	}{
		{NewestLanguage, "ann", "read", "ann"},
		{NewestLanguage, "ann", "find", "<nil>"},
		{NewestLanguage, "bo", "read", "does not allow user bo this call of read"},
		{NewestLanguage, "", "read", "does not allow an anonymous client"},
		{12, "bo", "read", "ann"},
	} {
		w := newWarned(t, c.language, notes)
		w.apply(EncodeCall("write", "n1", "ann"))
		s, from := writerOf(w.Machine), script.Caller{User: c.user}
		got := w.outcome(s.Query(spaceOf(w.Machine).Live(), encode(t, c.query, "n1"), from))
		if !strings.Contains(got, c.want) {
			t.Errorf("%v: got %s", c, got)
		}
		if _, ok := s.Lookups["read"]; ok != (c.language == 12) {
			t.Errorf("version %d: got %v for a lookup without allow", c.language, ok)
		}
	}
}
