package behaviour

import (
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// The scripts in testdata/warnings end each line that must get a warning with "-- want NAME". The
// other lines must get none.
func TestWarningsAreAtTheirLines(t *testing.T) {
	paths, _ := filepath.Glob("../../testdata/warnings/*.lua")
	if len(paths) == 0 {
		t.Fatal("no scripts")
	}
	wanted := regexp.MustCompile(`-- want ([a-z -]+)$`)
	for _, path := range paths {
		src, err := ReadSource(path)
		if err != nil {
			t.Fatal(err)
		}
		var got, want []string
		for i, line := range strings.Split(string(src.Text), "\n") {
			if found := wanted.FindStringSubmatch(line); found != nil {
				for name := range strings.FieldsSeq(found[1]) {
					want = append(want, fmt.Sprint(i+1, " ", name))
				}
			}
		}
		found := Check(src)
		for _, f := range found {
			got = append(got, fmt.Sprint(f.Line, " ", f.Name()))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s:\ngot  %q\nwant %q\n%v", path, got, want, found)
		}
	}
}

func TestPushCountsTheRowsThatANewIndexLeavesOut(t *testing.T) {
	const text = `local m = state.map("m", {})
return { name = "x", version = 1, commands = { fill = function()
  for i = 1, 3000 do m:set(i, i > 1000 and i <= 1080 and {} or { a = i, tags = { 1, 2 } }) end
end } }`
	for _, index := range []string{`{ "a", unique = true }`, `{ "tags", each = "tags" }`} {
		w := newWarned(t, NewestLanguage, text)
		w.apply(EncodeCall("fill"))
		next := strings.NewReplacer(`"m", {}`, `"m", { indexes = { i = `+index+` } }`,
			"version = 1", "version = 2").Replace(text)
		check := func(when string) {
			const want = "new.lua:1: the index 'i' leaves out 80 of 3000 rows of 'm'"
			if got := w.losses(next); !strings.Contains(got, want) {
				t.Errorf("%s %s: got %s, want %s", index, when, got, want)
			}
		}
		check("without a build")
		w.apply(EncodePrepare(Source{Name: "x.lua", Text: []byte(next)}, scriptOf(w).Hash))
		for w.IsWorking() {
			check("during its build")
			w.apply(Fire(), nil)
		}
		check("after its build")
	}
}

func TestPushCountsTheRowsThatANewOrderLeavesOut(t *testing.T) {
	const text = `local m = state.map("m", { %s })
return { name = "x", version = %d, commands = { fill = function()
  m:set_all { a = { score = 1, id = 1 }, b = { id = 2 }, c = { score = "9", id = 3 } }
end } }`
	for _, c := range []struct{ old, next, want string }{
		{``, `order = "score"`, `new.lua:1: the order 'score' leaves out 1 of 3 rows .*partial-index`},
		{`order = "id"`, `order = "score"`, `leaves out 1 of 3 rows`},
		{``, `order = "value"`, `leaves out 3 of 3 rows .*empty-index`},
		{`order = "score"`, `order = "score", scan = true`, ``},
		{``, `order = "id"`, ``},
	} {
		w := newWarned(t, NewestLanguage, fmt.Sprintf(text, c.old, 1))
		w.apply(EncodeCall("fill"))
		got := w.losses(fmt.Sprintf(text, c.next, 2))
		if !regexp.MustCompile(c.want).MatchString(got) ||
			c.want == "" && strings.Contains(got, "leaves out") {
			t.Errorf("from {%s} to {%s}: got %s, want %q", c.old, c.next, got, c.want)
		}
	}
}

func TestExamplesAndBuiltInMachinesHaveNoWarning(t *testing.T) {
	paths, _ := filepath.Glob("../../../examples/*/*.lua")
	paths = slices.DeleteFunc(paths, func(path string) bool {
		name := filepath.Base(path)
		return !strings.HasPrefix(name, filepath.Base(filepath.Dir(path))) ||
			strings.HasSuffix(name, "_test.lua")
	})
	if len(paths) < 10 {
		t.Fatalf("got only the examples %v", paths)
	}
	for _, path := range append(paths, "kv", "redis") {
		src, err := ReadSource(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range Check(src) {
			if f.Warning {
				t.Errorf("%s: %v", path, f.ScriptError)
			}
		}
	}
}

// warned is a machine that keeps its output.
type warned struct {
	*Machine
	t     *testing.T
	index core.Index
	lines []string
}

func newWarned(t *testing.T, language uint32, text string) *warned {
	t.Helper()
	m, err := New(Source{Name: "x.lua", Text: []byte(text)}, Config{Readers: 1, Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	w := &warned{Machine: m, t: t}
	m.UsePrinter(w)
	return w
}

func (w *warned) Accepts(bool) bool { return true }

func (w *warned) Print(o Output) {
	if o.Warning != "" {
		w.lines = append(w.lines, o.Place+" "+o.Warning)
	}
}

func (w *warned) apply(data []byte, err error) core.Result {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	w.index++
	e := core.Entry{Kind: core.EntryCommand, Data: data}
	e.Index = w.index
	results, err := w.Apply(nil, []core.Entry{e})
	if err != nil {
		w.t.Fatal(err)
	}
	return results[0]
}

// outcome formats a result.
func (w *warned) outcome(r core.Result) string {
	if r.Failure != nil {
		return r.Failure.Error()
	}
	v, _ := DecodeValue(r.Value)
	return fmt.Sprint(v)
}

func (w *warned) losses(text string) string {
	data, _ := EncodeCall("@losses", "new.lua", text, NewestLanguage)
	return w.outcome(w.Query(data))
}

func TestRunningScriptWarnsOnceOfANilPrefixAndOfAKeyOfTheOtherType(t *testing.T) {
	w := newWarned(t, 12, `local m = state.map("m", { indexes = { i = { "a", "b" } } })
return { name = "x", version = 1, commands = {
  put = function(k) m:set(k, { a = 1, b = 2 }) return 1 end,
  find = function(a, b) return m:keys { by = "i", prefix = { a, b } } end,
  short = function(a) return m:keys { by = "i", prefix = { a } } end,
  meant = function(a) m:keys { by = "i", prefix = { a, nil } } end, -- tidelock: ignore nil-prefix
  get = function(k) return { m:get(k) } end,
  has = function(k) return m:has(k) end,
} }`)
	for _, call := range [][]any{
		{"put", 1}, {"put", "2"}, {"find", 1, 2}, {"short", 1}, {"meant", 1}, {"get", 1}, {"get", "3"},
		{"get", "01"}, {"has", 3},
	} {
		w.apply(EncodeCall(call[0].(string), call[1:]...))
		if w.lines != nil {
			t.Fatalf("%v: got %q", call, w.lines)
		}
	}
	for range 2 {
		w.apply(EncodeCall("find", 1))
		w.apply(EncodeCall("get", "1"))
		w.apply(EncodeCall("has", 2))
	}
	want := []string{"x.lua:4 nil-prefix", "x.lua:7 key-type", "x.lua:8 key-type"}
	if !slices.Equal(w.lines, want) {
		t.Errorf("got %q, want %q", w.lines, want)
	}
}

func TestPushWarnsOfIndexesAndWebhooks(t *testing.T) {
	const text = `local m = state.map("m", { indexes = { i = { "mail" } } })
return { name = "x", version = 1,
  commands = { put = function(k) m:set(k, { mail = k, age = 1 }) end },
  routes = { ["POST /in/{a}"] = { webhook = "h", run = function() end } },
}`
	w := newWarned(t, NewestLanguage, text)
	w.apply(EncodeCall("put", "a"))
	edited := func(edits ...string) string {
		return strings.NewReplacer(append(edits, "version = 1", "version = 2")...).Replace(text)
	}
	converts := oneWay("convert = { m = function(r) r.email = r.mail return r end }") + "routes"
	for next, want := range map[string]string{
		edited(`"mail"`, `"email"`):                     "'m' for lack of email",
		edited(`"mail"`, `"email"`, "routes", converts): "map[warnings:[]]",
		edited(`"mail"`, `"age"`):                       "map[warnings:[]]",
		edited("/in/", "/hook/"):                        "new.lua:4: POST /hook/{a} lacks the ids",
		edited("{a}", "{b}"):                            "map[warnings:[]]",
	} {
		if got := w.losses(next); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", next, got, want)
		}
	}
	src := Source{Name: "x.lua", Text: []byte(edited("/in/", "/hook/"))}
	w.apply(EncodePushIn(src, scriptOf(w).Hash, NewestLanguage))
	if got := w.losses(""); !strings.Contains(got, "[moved-webhook]") {
		t.Errorf("a rollback: got %s, want a moved webhook", got)
	}
}

func TestPushChecksTheInvariantAfterMigrate(t *testing.T) {
	const text = `local n = state.value("n", 0)
return { name = "x", version = %d, commands = { set = function(v) n:set(v) end },
  invariant = function() %s end, migrate = function() %s end }`
	const holds, endless = `assert(n:get() >= 0, "negative")`, `while true do end`
	for _, c := range []struct {
		language                       uint32
		invariant, migrate, plan, push string
	}{
		{9, holds, "n:set(1)", "invariant:holds", "version:2"},
		{9, holds, "n:set(-1)", "fails after migrate", "fails after migrate"},
		{9, "return false", "", "invariant:fails", "invariant:fails"},
		{9, endless, "n:set(-1)", "invariant:is not checked", "invariant:is not checked"},
		{8, holds, "n:set(-1)", "version:2", "version:2"},
	} {
		w := newWarned(t, c.language, fmt.Sprintf(text, 1, holds, ""))
		src := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2, c.invariant, c.migrate)}
		plan := w.outcome(w.apply(EncodePlan(src, c.language)))
		push := w.outcome(w.apply(EncodePushIn(src, scriptOf(w).Hash, c.language)))
		if !strings.Contains(plan, c.plan) || !strings.Contains(push, c.push) ||
			c.language < 9 && strings.Contains(plan+push, "invariant") {
			t.Errorf("%+v: got the plan %s and the push %s", c, plan, push)
		}
	}
}

func TestCheckedNumberRefusesNaN(t *testing.T) {
	const text = TypesDirective + `
local commands = {}
---@param n number
---@param list? number[]
function commands.pay(n, list, other) end
return { name = "x", version = 1, commands = commands }`
	for language, refuses := range map[uint32]bool{8: false, 9: true} {
		w := newWarned(t, language, text)
		for i, args := range [][]any{{math.NaN()}, {1, []any{1, math.NaN()}}, {1, nil, math.NaN()}} {
			data, _ := EncodeCall("pay", args...)
			if got := w.Admit(data); (got != nil) != (refuses && i < 2) {
				t.Errorf("language %d, %v: got %v", language, args, got)
			}
		}
	}
}

func TestQueryThatOnlyLooksUpAKeyWarnsOfItsType(t *testing.T) {
	w := newWarned(t, NewestLanguage, `local m = state.map("m")
return { name = "x", version = 1, commands = { put = function(k) m:set(k, 1) end },
  queries = { get = function(k) return m:get(k) end } }`)
	w.apply(EncodeCall("put", 1))
	v, err := w.View()
	if err != nil {
		t.Fatal(err)
	}
	defer v.Release()
	for _, key := range []string{"2", "01", "1"} {
		r := v.Query(encode(t, "get", key))
		if got := w.outcome(r); got != "<nil>" || (w.lines != nil) != (key == "1") {
			t.Errorf("%s: got %s and the warnings %q", key, got, w.lines)
		}
	}
}

func TestWarningsSurviveUnusualScripts(t *testing.T) {
	const head = `local m, t = state.map("m"), {} function t:f(a) return m:page {} end `
	for _, fields := range []string{
		`commands = { a = t.f, b = function(...) end, c = function(...) end }`,
		`commands = { a = tostring }`, `commands = {}, migrate = tostring`,
		`commands = {}, migrate = t.f, internal = { a = t.f }`,
		`commands = {}, internal = { a = tostring }`, `commands = {}, routes = { ["POST /"] = tostring }`,
		`commands = { a = function() local r = m:get(1); (r).a, (m:get(2)).b = 1 timer.at() fail() end }`,
		`commands = { a = function() m:set() assert() library() table.insert() pcall() wait() end }`,
	} {
		text := head + `return { name = "x", version = 2, ` + fields + " }"
		for _, language := range []uint32{5, NewestLanguage} {
			found := CheckIn(Source{Name: "x.lua", Text: []byte(text)}, language)
			if slices.ContainsFunc(found, func(f Finding) bool { return !f.Warning }) {
				continue
			}
			w := newWarned(t, language, strings.Replace(text, "version = 2", "version = 1", 1))
			if got := w.losses(text); !strings.Contains(got, "warnings:[]]") {
				t.Errorf("%s in language %d: got %s", fields, language, got)
			}
		}
	}
}

func TestPushNamesTheLinesThatItsLanguageChanges(t *testing.T) {
	const text = `local m, time, decimal = state.map("m"), library("time", 1), library("decimal", 1)
return { name = "x", version = 1, commands = { f = function(text)
  local ok, err = pcall(json.decode, text)
  if not ok then m:set(1, type(err) == "table" and err.code or "crash") end
  local _, late = pcall(time.parse, text)
  local _, inexact = pcall(decimal.round, text, text)
  local _, same = pcall(time.parse, text)
  return { late.message, inexact.code, same.code,
    m:first { reverse = true },
    m:pairs(1, 2, 3), ctx.random(1, 6) }
end } }`
	const caught = "3 caught-error 5 caught-error 6 caught-error"
	const added = "9 new-argument 10 new-argument 10 new-argument"
	ignored := strings.ReplaceAll(added, "new", "ignored")
	line := regexp.MustCompile(`new\.lua:(\d+):.*? \[([a-z-]+)\]`)
	for versions, want := range map[[2]uint32]string{
		{8, 10}: caught + " " + added, {9, 10}: added, {8, 9}: caught + " " + ignored,
		{9, 9}: ignored, {10, 10}: "",
	} {
		w := newWarned(t, versions[0], text)
		texts := []string{strings.Replace(text, "version = 1", "version = 2", 1)}
		if versions[0] < versions[1] { // script upgrade
			texts = append(texts, text)
		}
		for _, next := range texts {
			var got []string
			answer := w.outcome(w.Query(encode(t, "@losses", "new.lua", next, versions[1])))
			for _, found := range line.FindAllStringSubmatch(answer, -1) {
				got = append(got, found[1:]...)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%v: got %s, want %s", versions, answer, want)
			}
		}
	}
}

func TestNamesAreFollowedIntoModules(t *testing.T) {
	src := Source{Name: "x.lua", Text: bundle.Bundle([]bundle.File{
		{Text: []byte(`local db = require "db"
return { name = "x", version = 1, commands = { f = function() db.users:gte(1) end,
  g = function() return db.fnid("email") end,
  h = function() return db.find("emial") end } }`)},
		{Module: "db", Text: []byte(`local db = {}
db.users = state.map("users", { indexes = { email = { "email" } } })
function db.find(index) return db.users:range { by = index, limt = 1 } end
return db`)},
	})}
	var got []string
	for _, f := range Check(src) {
		got = append(got, f.Error())
	}
	want := []string{
		"db.lua:3: range has no option 'limt'; did you mean 'limit'? [unknown-option]",
		"x.lua:2: state.map 'users' has no method 'gte'; did you mean 'get'? [undefined-name]",
		"x.lua:3: db has no field 'fnid'; did you mean 'find'? [undefined-name]",
		"x.lua:4: the map 'users' has no index 'emial'; did you mean 'email'? [undefined-name]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
