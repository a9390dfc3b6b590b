package luatest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const versioned = `local rows, bank = state.map("rows"), service("bank")
return { name = "m", version = %d, %s
  commands = {
    fill = function(n, v) for k = 1, n do rows:set(k, { v = v }) end end,
    pay = function(k) bank:call({ k = k }, "settled", k) end,
  },
  queries = { get = function(k) return rows:get(k) end },
  internal = { settled = function(answer, k) print("got", k, answer.body)
    rows:set(k, json.decode(answer.body)) end } }`

func TestCallsAndVersionsInTests(t *testing.T) {
	const converts = `migrations = { { name = "w", convert = { rows = function(r) ` +
		`r.w = r.v + 1 return r end }, revert = { rows = function(r) r.w = nil return r end } } },`
	for body, want := range map[string]string{
		`t.call("pay", 7) local c = t.calls("bank")[1]
		 t.equal({ c.body, c.command }, { '{"k":7}', "settled" })
		 t.answer(c, 200, { v = 1 }) t.equal(t.query("get", 7), { v = 1 })
		 t.equal(t.calls(), {})`: "got 7",
		`t.call("pay", 7) t.answer(t.calls()[1], 200, "{")`: "the request is held: error: m.lua:9",
		`t.call("pay", 7) t.answer(t.calls()[1], 303, "{")`: "the request is held: error: m.lua:9",
		`t.call("pay", 7) t.answer(t.calls()[1], 425, "{")`: "the request is held: error: m.lua:9",
		`t.call("pay", 7) t.answer(t.calls()[1], 500)`:      "after others a request is sent again",
		`t.calls("bnak")`: "want a service of the script",
		`t.call("pay", 7) t.answer(t.calls()[1], 200, json.object())`: "got 7 {}",
		`t.answer("bank:1-1", 200)`:                                   "is not pending",
		`t.call("pay", 7) t.start("v1.lua")`:                          "before the first command",
		`t.start("../v1.lua")`:                                        "in the directory of the test",
		`t.start("v1.lua") t.call("fill", 1, "x")
		 t.push()`: "convert.rows of 'w' fails for the row 1",
		`t.start("v1.lua") t.call("fill", 1, 1) t.push() print(t.query("get", 1).w)
		 t.rollback() print(t.query("get", 1).w)`: "2nil",
		`t.start("v1.lua") t.push() t.call("fill", 1, 1) t.rollback()`: "--discard rows.w",
		`t.start("v1.lua") t.push() t.call("fill", 1, 1)
		 t.rollback("rows.w") print("back")`: "back",
		`t.rollback(1)`: "want fields or collections",
		`t.start("old.lua") t.call("fill", 1, 1)
		 t.push("since.lua") print(t.query("get", 1).w)`: "2",
		`t.start("v1.lua") t.call("fill", 10001, 1) t.push() t.equal(t.query("get", 10001).w, 2)
		 t.check(t.step()) t.restore() t.push("v3.lua") print(t.query("get", 10001).w)`: "20",
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"v1.lua": fmt.Sprintf(versioned, 1, ""), "m.lua": fmt.Sprintf(versioned, 2, converts),
			"old.lua": fmt.Sprintf(versioned, 1, "migrate = function() end,"),
			"since.lua": fmt.Sprintf(versioned, 2,
				strings.Replace(converts, "{", `{ { name = "start", since = 1 },`, 1)),
			"v3.lua": fmt.Sprintf(versioned, 3, strings.TrimSuffix(converts, " },")+`, { name = "ten",
			  rollback = false, discards = { "rows.w" },
			  convert = { rows = function(r) r.w = r.w * 10 return r end } } },`),
			"m_test.lua": "return { tests = { it = function(t) " + body + " end } }",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f, err := Load(filepath.Join(dir, "m_test.lua"))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := f.Run(f.Tests[0], func(line string) { got += line }); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s:\ngot %s, want %s", body, got, want)
		}
	}
}
