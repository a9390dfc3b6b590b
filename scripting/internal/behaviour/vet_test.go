package behaviour

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// vetted returns a script whose command has a body, in line 3.
func vetted(version int, body string) Source {
	return Source{Name: "x.lua", Text: fmt.Appendf(nil, `local m = state.map("m")
local decimal, query = library("decimal", 2), function(k) return m:has(k) end
return { name = "x", version = %d, commands = { f = function(k, n) %s end },
  queries = { q = query } }`, version, body)}
}

func TestOnlyWhatIsSureToGiveWrongDataIsAnError(t *testing.T) {
	for body, want := range map[string]string{
		`local r = m:get(k) r.n = r.n + 1`:            "lost-change",
		`local r = m:get(k) r.n = r.n + 1 return r.n`: "lost-change",
		`local r = m:get(k) r.on = true return r.id`:  "lost-change",
		`m:get(k).n = 1`:                                                "lost-change",
		`m:set(ctx.index(), n)`:                                         "entry-as-key",
		`return m:page { after = k, limit = 9 }`:                        "lost-cursor",
		`local rows, at = m:page { limit = 9 } return rows, at`:         "lost-cursor",
		`return decimal.add(k, n) > "10"`:                               "decimal-compared",
		`m:set(k, { a = 1, a = 2 })`:                                    "repeated-key",
		`return m:get(k, 0)`:                                            "ignored-argument",
		`return math.log(n, 2)`:                                         "ignored-argument",
		`local join = string.rep return join(k, 2, ",")`:                "ignored-argument",
		`return m:len { prefx = { k } }`:                                "unknown-option",
		`m:set(k, nil)`:                                                 "written-nil",
		`m:remove {}`:                                                   "unbounded-remove",
		`m:set(k, nil) -- tidelock: ignore written-nil` + "\n":          "",
		`m:set(k, nil) -- tidelock: ignore lost-change` + "\n":          "written-nil",
		`m:set(k, nil)` + "\n-- tidelock: ignore-file\n":                "",
		`m:set(k)` + "\n-- tidelock: ignore-file written-nil\n":         "",
		`m:set(k)` + "\n-- tidelock: ignore-file lost-change\n":         "written-nil",
		`local r = m:get(k) r.s = r.s:lower() return r.s == n`:          "",
		`local r = m:get(k) if not r.n then r.n = 0 end return r.n`:     "",
		`m:set(ctx.index(), true)`:                                      "",
		`m:set(ctx.index(), (m:get(ctx.index()) or 0) + n)`:             "",
		`return m:page { limit = 3 }`:                                   "",
		`return { a = true, a = true }`:                                 "",
		`return ctx:now()`:                                              "",
		`local spec = { show = tostring } return spec.show(k, n)`:       "",
		`local o = { limit = 3, title = k } return m:len(o)`:            "",
		`local function id(v) return v.id or v end return id("a" .. k)`: "",
	} {
		src := vetted(1, body)
		if _, err := New(src, Config{Language: NewestLanguage}); err != nil {
			t.Errorf("%s: New: %v", body, err)
		}
		got := fmt.Sprint(Vet(src, NewestLanguage))
		if want == "" && got != "<nil>" || want != "" && !(strings.HasPrefix(got, "x.lua:3: ") &&
			strings.Contains(got, "-- tidelock: ignore "+want)) {
			t.Errorf("%s: got %s, want %q", body, got, want)
		}
		for _, f := range CheckIn(src, 12) {
			if !f.Warning {
				t.Errorf("%s: in version 12: got the error %v", body, f.ScriptError)
			}
		}
	}
}

func TestFunctionOfQueriesMayChangeItsCopy(t *testing.T) {
	const text = `local m = state.map("m")
local function next(k) local r = m:get(k) r.n = r.n + 1 return r.n end
return { name = "x", version = 1, commands = { f = function(k) %s end },
  queries = { q = function(k) return next(k) end } }`
	for body, isRefused := range map[string]bool{"m:delete(k)": false, "return next(k)": true} {
		err := Vet(Source{Name: "x.lua", Text: fmt.Appendf(nil, text, body)}, NewestLanguage)
		if (err != nil) != isRefused {
			t.Errorf("%s: got %v", body, err)
		}
	}
}

func TestCommentExemptsOnlyItsFile(t *testing.T) {
	const repeated = "local t = { a = 1, a = 2 }\n"
	src, err := ReadSourceFS(fstest.MapFS{
		"lib.lua": {Data: []byte("-- tidelock: ignore-file\n" + repeated + "return t")},
		"x.lua": {Data: []byte(repeated + `local lib = require "lib"
return { name = "x", version = 1, commands = { f = function() return { t, lib } end } }`)},
	}, "x.lua")
	if found := Check(src); err != nil || len(found) != 1 || found[0].File != "x.lua" {
		t.Errorf("got %v, %v", found, err)
	}
}

func TestLeaderRefusesAMistakeThatApplyAccepts(t *testing.T) {
	const lost = `local r = m:get(k) r.n = r.n + 1`
	w := newWarned(t, 12, string(vetted(2, lost).Text))
	from, next := scriptOf(w).Hash, vetted(3, lost)
	check := func(isRefused bool, what string) func([]byte, error) {
		return func(data []byte, err error) {
			t.Helper()
			if f := w.Admit(data); err != nil || (f != nil) != isRefused ||
				f != nil && (f.Code != Refused || !strings.Contains(f.Message, "ignore lost-change")) {
				t.Errorf("%s: got %v, %v", what, f, err)
			}
		}
	}
	check(false, "push in 12")(EncodePushIn(next, from, 12))
	check(true, "push")(EncodePushIn(next, from, 13))
	check(true, "plan")(EncodePlan(next, 13))
	check(true, "builds")(EncodePrepareIn(next, from, 13))
	check(true, "upgrade")(EncodeUpgrade(from, 13))
	check(true, "plan of an upgrade")(EncodeUpgradePlan(13))
	check(false, "copy")(EncodeInstallIn(next, 13))

	w.apply(EncodePushIn(next, from, 13))
	from = scriptOf(w).Hash
	if scriptOf(w).Language != 13 {
		t.Fatal("Apply has refused the push")
	}
	earlier := Earlier{Source: vetted(1, lost), Language: 13}
	check(true, "push that names no language")(EncodePush(vetted(4, lost), from))
	check(false, "mended push")(EncodePush(vetted(4, lost+" m:set(k, r)"), from))
	check(false, "rollback")(EncodeRollback(from))
	check(false, "builds of a rollback")(EncodePrepareIn(Source{}, from, 13))
	check(false, "history")(encodeHistory(earlier, from))
	check(false, "plan of a rollback")(encodeRollbackPlan([]Earlier{earlier}, false))
}

func TestScriptIsVettedBesideTheLeader(t *testing.T) {
	w := newWarned(t, 13, string(vetted(1, "").Text))
	unseen := func() []byte { // all machines share the verdicts
		push, _ := EncodePush(vetted(2, "m:remove {} --"+t.TempDir()+"\n"), scriptOf(w).Hash)
		return push
	}
	if w.Admit(unseen()) == nil {
		t.Error("Admit has not waited for the verdict")
	}
	push := unseen()
	synctest.Test(t, func(t *testing.T) {
		if !w.IsVetting(push) {
			t.Error("the leader would wait for the checker")
		}
		synctest.Wait()
		if w.IsVetting(push) || w.Admit(push) == nil {
			t.Error("the verdict is missing")
		}
	})
}

func TestReturnThatNowFailsIsNoted(t *testing.T) {
	for body, isNoted := range map[string]bool{
		`return nil, "no"`:                                   true,
		`return false, k`:                                    true,
		`return pcall(query, k)`:                             true,
		`local ok, err = pcall(query, k) return ok, err`:     true,
		`local function g() return nil, "no" end return g()`: true,
		`return nil, { message = "no" }`:                     true,
		`return nil`:                                         false,
		`return nil, 1`:                                      false,
		`return true, "yes"`:                                 false,
		`return query(k)`:                                    false,
		`return k, n`:                                        true,
		`return m:has(k), n`:                                 true,
		`local r = m:get(k) return r.ok, r.reason`:           true,
		`return nil, { k }`:                                  true,
		`return k, m:has(k)`:                                 false,
		`return m:len(), n`:                                  false,
		`return k or 0, n`:                                   false,
		`local t = {} return t, n`:                           false,
		`return (pcall(query, k))`:                           false,
	} {
		src := vetted(2, body)
		notes := Notes(src, NewestLanguage)
		if (len(notes) == 1 && notes[0].Line == 3) != isNoted || len(Notes(src, 12)) != len(notes) ||
			Check(src) != nil {
			t.Errorf("%s: got %v and %v", body, notes, Check(src))
		}
		for _, language := range []uint32{12, 13} {
			got := newWarned(t, language, string(vetted(1, "").Text)).losses(string(src.Text))
			if strings.Contains(got, "failing-return") != (isNoted && language == 12) {
				t.Errorf("%s: push from version %d: got %s", body, language, got)
			}
		}
	}
}

func TestAllowThatNowGuardsQueriesIsNoted(t *testing.T) {
	const text = `return { name = "x", version = %d, commands = { f = function() end },
  allow = function(user, name) return name == %q end, queries = { q = function() end } }`
	for _, name := range []string{"f", "q"} {
		src := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2, name)}
		if notes := Notes(src, NewestLanguage); len(notes) != 1 || notes[0].Line != 2 {
			t.Errorf("%s: got %v", name, notes)
		}
		for _, language := range []uint32{12, 13} {
			got := newWarned(t, language, fmt.Sprintf(text, 1, name)).losses(string(src.Text))
			if strings.Contains(got, "new.lua:2: since") != (language == 12) {
				t.Errorf("%s: push from version %d: got %s", name, language, got)
			}
		}
	}
}

func TestNotes(t *testing.T) {
	const text = `local m = state.map("m", { indexes = { by = { "a", "b" } } })
local function refuse() return { status = 409 } end
%s
local function f(a, b) %s end
return { name = "x", version = 1, %s }`
	const (
		command = "commands = { f = f }"
		query   = "commands = { c = function() end }, queries = { f = f }"
		get     = `routes = { ["GET /a"] = f }`
		hook    = `routes = { ["POST /a"] = { webhook = "w", run = f } }`
	)
	for _, c := range []struct{ as, comment, body, want string }{
		{get, "", `return nil, "no"`, "failing-return"},
		{query, "", `return nil, "no"`, ""},
		{command, "---@param b? integer", `return a, b`, ""},
		{command, "---@param a string", `return a, b`, ""},
		{command, "---@param a? string", `return a, b`, "failing-return"},
		{query, "", `return m:range { by = "by", prefix = { a, b } }`, "untyped-bound"},
		{query, "", `return m:range { by = "by", prefix = { a, 1 } }`, ""},
		{query, "", `return m:range { from = a, limit = b }`, ""},
		{command, "", `m:remove { to = a }`, "untyped-bound"},
		{command, "", `m:get(a) local o = { to = a } o.limit = 5 m:remove(o)`, "untyped-bound"},
		{command, "---@param a integer", `m:remove { to = a }`, ""},
		{command, "", `if a then m:remove { to = a } end`, ""},
		{command, "", `a = a or 0 m:remove { to = a }`, ""},
		{command, "", `m:set(a, b)`, ""},
		{hook, "", `return { status = 300 }`, "undone-webhook"},
		{hook, "", `return refuse()`, "undone-webhook"},
		{hook, "", `return { status = 299 }`, ""},
		{get, "", `return { status = 404 }`, ""},
	} {
		src := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, c.comment, c.body, c.as)}
		var got string
		for _, note := range Notes(src, NewestLanguage) {
			got += note.Name()
		}
		if _, err := New(src, Config{Language: NewestLanguage}); err != nil || got != c.want {
			t.Errorf("%s %s: got %q, %v, want %q", c.comment, c.body, got, err, c.want)
		}
	}
}

func TestLibraryIsRequiredInQuotesSoThatItHasAKey(t *testing.T) {
	for _, draw := range []string{`r("math").random(100)`, `require("ma" .. "th").random(100)`} {
		for head, want := range map[string]string{
			`require "math"`: "true", "": "error: x.lua:2: module 'math' was not read",
		} {
			text := fmt.Appendf(nil, `local r = require %s
return { name = "x", version = 1, commands = { f = function() return %s > 0 end } }`, head, draw)
			seededIn(t, Source{Name: "x.lua", Text: text}, 13, 1).want(encode(t, "f"), want)
		}
	}
}

// TestCheckerIsNearLinear checks scripts of 200 KiB, for which a quadratic rule needs minutes.
func TestCheckerIsNearLinear(t *testing.T) {
	const text = `local m = state.map("m")
local function g(k) %s end
---@param n? integer
local function f(k, n) %s end
return { name = "x", version = 1, commands = { f = f } }`
	many := func(part string) string { return strings.Repeat(part, 100<<10/len(part)) }
	for name, c := range map[string]struct{ g, f string }{
		"repeated-key": {"", "return {" + many("a=1,") + many("a=1,") + "}"},
		"lost-change":  {"", "local r = m:get(k) " + many("r.a=1 ") + many("if r.a then end ")},
		"entry-as-key": {"", many("m:set(ctx.index(),k) ") + many("m:get(k) ")},
		"optional-nil": {"", many("do local c=n end ") + many("m:remove{to=n} ")},
		"untyped":      {"", many("m:get(k) ") + many("m:remove{to=k} ")},
		"returns":      {many("do return k end "), many("do return g(k) end ")},
	} {
		src, began := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, c.g, c.f)}, time.Now()
		for _, f := range append(Check(src), Notes(src, NewestLanguage)...) {
			if f.Name() == "" {
				t.Fatalf("%s: %v", name, f.ScriptError)
			}
		}
		t.Log(name, time.Since(began))
		if took := time.Since(began); took > time.Minute/2 {
			t.Errorf("%s: took %v", name, took)
		}
	}
}
