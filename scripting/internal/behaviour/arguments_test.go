package behaviour

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// selections has 20 orders, and a command that runs a statement in line 5.
const selections = `local m = state.map("m", { order = "at", expires = true, indexes = {
  by = { "customer", "at" }, paid = { "paid" }, agent = { "agent" } } })
local inner, empty, v = state.map("inner", { of = m }), state.map("empty"), state.value("v")
return { name = "x", version = 1, commands = { run = function(...)
  %s
end, fill = function()
  for id = 1, 20 do
    m:set(id, { at = 1000 - 10 * id, customer = id %% 2, paid = id > 5, agent = false })
  end
  inner:of(1):set("a", 1)
  inner:of(2):set(1, 1)
end }, queries = { left = function() return m:len() end } }`

func newSelections(t *testing.T, language uint32, statement string) *warned {
	t.Helper()
	w := newWarned(t, language, fmt.Sprintf(selections, statement))
	if r := w.apply(EncodeCall("fill")); r.Failure != nil {
		t.Fatal(r.Failure)
	}
	return w
}

func TestSiblingsOfRangeSelectItsRows(t *testing.T) {
	w := newSelections(t, NewestLanguage, `local o, n = ..., 0
		local rows = m:keys(o)
		for key, row in m:pairs(o) do
			n = n + 1
			assert(key == rows[n] and row.at == 1000 - 10 * key, "pairs")
			assert(m:at(n, o) == key and m:rank(key, o) == n, "at and rank")
		end
		assert(n == #rows and m:len(o) == n and m:at(n + 1, o) == nil, "the number")
		assert(m:first(o) == rows[1] and m:last(o) == rows[n], "first and last")
		for key = 1, 20 do n = n - (m:rank(key, o) and 1 or 0) end
		assert(n == 0, "a rank outside")
		return #rows`)
	random, nonEmpty := rand.New(rand.NewPCG(1, 2)), 0
	for range 500 {
		options, least, step := map[string]any{}, 0, 1
		switch random.IntN(3) {
		case 1:
			options["by"], least, step = "at", 790, 10
		case 2:
			options["by"], options["prefix"], least, step = "by", []any{random.IntN(3)}, 790, 10
		}
		for _, o := range []struct {
			name  string
			value any
		}{
			{"from", least + step*random.IntN(15)}, {"to", least + step*(8+random.IntN(15))},
			{"open", "both"}, {"skip", random.IntN(4)}, {"limit", random.IntN(9)}, {"reverse", true},
		} {
			if random.IntN(2) == 0 {
				options[o.name] = o.value
			}
		}
		r := w.apply(EncodeCall("run", options))
		if r.Failure != nil || w.lines != nil {
			t.Fatalf("%v: got %v and the warnings %q", options, r.Failure, w.lines)
		}
		if w.outcome(r) != "0" {
			nonEmpty++
		}
	}
	if nonEmpty < 250 {
		t.Errorf("only %d selections had rows", nonEmpty)
	}
}

func TestLoopOverOptionsShowsTheRowsOfItsBeginning(t *testing.T) {
	w := newSelections(t, NewestLanguage, `local n = 0
		for id = 21, 300 do m:set(id, { at = id }) end
		for key, row in m:pairs { by = "at", reverse = true } do
			n = n + 1
			m:delete(key - 1)
			m:set(1000 + n, { at = row.at - 1 })
		end
		local escaped
		pcall(function() m:set(1, { at = 1 }) escaped = m:pairs { by = "at" } error("undo") end)
		return { n, (select(2, pcall(escaped))) }`)
	if got := w.outcome(w.apply(EncodeCall("run"))); !strings.HasPrefix(got, "[300 ") ||
		!strings.Contains(got, "pcall has undone") {
		t.Errorf("got %s", got)
	}
}

func TestArgumentIsUsedOrWarnedOf(t *testing.T) {
	const ignored, unknown = " x.lua:5 ignored-argument", " x.lua:5 unknown-option"
	const count = `local n = 0 for _ in m:pairs(1, 9, %s) do n = n + 1 end return n`
	for _, c := range []struct{ statement, in9, in10 string }{
		{`return (m:first { by = "at" })`, "1" + ignored, "20"},
		{`return (m:last { by = "at" })`, "20" + ignored, "1"},
		{`return m:len { from = 16 }`, "20" + ignored, "5"},
		{`return m:len { form = 16 }`, "20" + ignored, "20" + unknown},
		{`return (m:first(5))`, "1" + ignored, "1" + ignored},
		{fmt.Sprintf(count, "3"), "8" + ignored, "3"},
		{fmt.Sprintf(count, "true"), "8" + ignored, "8" + ignored},
		{`return ctx.random(1, 1) + ctx.random(1, 1e9) > 2`, "false" + ignored, "true"},
		{fmt.Sprintf(count, "(math.modf(3.5))"), "8" + ignored, "3"},
		{`local function count(...) local n = 0 for _ in m:pairs(...) do n = n + 1 end return n end ` +
			`return count(1, 9, 3)`, "8", "3"},
		{`empty:set(9, 2) local n = 0 for _ in m:pairs(1, empty:last()) do n = n + 1 end return n`,
			"8", "8" + ignored},
		{`return ctx.random(assert(1, "no bound"))`, "1", "1" + ignored},
		{`return #m:keys({ from = 11 }, 3)`, "10" + ignored, ""},
		{`return m:get(0, "default")`, "<nil>" + ignored, ""},
		{`m:set(1, { at = 1 }, { expires = 5 })`, "<nil>" + ignored, ""},
		{`return v:get(0)`, "<nil>" + ignored, ""},
		{`emit("topic", 1, 2)`, "<nil>" + ignored, ""},
		{`return ("a"):rep(2, ",")`, "aa" + ignored, ""},
		{`return math.log(1, 2)`, "0" + ignored, ""},
		{`return json.decode("1", true)`, "1" + ignored, ""},
		{`return m:has(1, nil)`, "true", ""},
		{`return json.decode(("1"):gsub("x", ""))`, "1", ""},
		{`return m:has(unpack { 1, 2 })`, "true", ""},
		{`local f = ({ math.floor })[1] return f(1, 2)`, "1", ""},
		{`return compile("return math.abs(1, 2)", { math = math })()`, "1", ""},
		{`return m:has(1, 2) -- tidelock: ignore ignored-argument`, "true", ""},
	} {
		for language, want := range map[uint32]string{9: c.in9, 10: c.in10} {
			if want == "" {
				want = c.in9
			}
			w := newSelections(t, language, c.statement)
			got := w.outcome(w.apply(EncodeCall("run")))
			if got = strings.Join(append([]string{got}, w.lines...), " "); got != want {
				t.Errorf("%s in language %d: got %s, want %s", c.statement, language, got, want)
			}
		}
	}
}

func TestBoundOfATypeThatNoRowHasIsReported(t *testing.T) {
	for options, isWrong := range map[string]bool{
		`m:%s { to = "10" }`:                                true,
		`m:%s { from = "10" }`:                              true,
		`m:%s { to = "" }`:                                  true,
		`m:%s { by = "at", to = "900" }`:                    true,
		`m:%s { by = "by", to = true }`:                     true,
		`m:%s { by = "by", prefix = { "1" } }`:              true,
		`m:%s { by = "by", prefix = { 1, "990" } }`:         true,
		`m:%s { by = "by", prefix = { 1 }, to = "900" }`:    true,
		`m:%s { by = "by", prefix = { 1, 990 }, to = "1" }`: true,
		`m:%s { by = "paid", prefix = { "true" } }`:         true,
		`m:%s { by = "agent", prefix = { "false" } }`:       true,
		`inner:of(1):%s { to = 5 }`:                         true,

		`m:%s { from = 100 }`:                               false,
		`m:%s { from = "" }`:                                false,
		`m:%s { by = "by", prefix = { 7, "900" } }`:         false,
		`m:%s { by = "by", prefix = { false } }`:            false,
		`m:%s { by = "agent", prefix = { "ann" } }`:         false,
		`m:set("a", 1) m:%s { from = "b" }`:                 false,
		`inner:of(2):%s { to = 0 }`:                         false,
		`inner:of(3):%s { to = 0 } empty:count { to = "" }`: false,
	} {
		for _, method := range []string{"count", "page", "remove"} {
			for _, language := range []uint32{9, 10} {
				w := newSelections(t, language, fmt.Sprintf(options, method))
				r := w.apply(EncodeCall("run"))
				fails := isWrong && method == "remove" && language == 10
				warns := fmt.Sprint(w.lines) == "[x.lua:5 key-type]"
				if (r.Failure != nil) != fails || warns != (isWrong && !fails) {
					t.Errorf(options+" in language %d: got %v and the warnings %q", method, language,
						r.Failure, w.lines)
				}
				if left := w.outcome(w.Query(encode(t, "left"))); fails && left != "20" {
					t.Errorf(options+" has left %s rows", method, left)
				}
			}
		}
	}
	for _, call := range []string{
		`range("1")`, `keys(nil, "5")`, `pairs("1", "5")`, `expiring("1")`, `delete("1")`,
		`expire("1", 5)`, `expires("1")`, `rank("1")`, `rename("1", 30)`,
	} {
		w := newSelections(t, NewestLanguage, "m:"+call)
		w.apply(EncodeCall("run"))
		if fmt.Sprint(w.lines) != "[x.lua:5 key-type]" {
			t.Errorf("%s: got the warnings %q", call, w.lines)
		}
	}
}

func TestRemoveWarnsOfRowsOfAnotherTypeThanItsBound(t *testing.T) {
	for options, want := range map[string]string{
		`to = "1"`:                             "20 x.lua:5 key-type",
		`to = "z", reverse = true, limit = 2`:  "2 x.lua:5 key-type",
		`from = 20`:                            "2 x.lua:5 key-type",
		`from = 20, reverse = true, limit = 1`: "1 x.lua:5 key-type",
		`to = "z", reverse = true, limit = 1`:  "1",
		`from = 20, limit = 1`:                 "1",
		`from = 20, to = 1000`:                 "1",
		`from = ""`:                            "1",
		`to = 3`:                               "3",
		`from = 20, open = "from", skip = 1`:   "0",
	} {
		for _, language := range []uint32{9, 10} {
			w := newSelections(t, language, `m:set("meta", 1) return m:remove { `+options+` }`)
			got := w.outcome(w.apply(EncodeCall("run")))
			if got = strings.Join(append([]string{got}, w.lines...), " "); got != want {
				t.Errorf("%s in language %d: got %s, want %s", options, language, got, want)
			}
		}
	}
}

func TestLimitThatIsTextIsCalledAString(t *testing.T) {
	for language, want := range map[uint32]string{9: "not 0", 10: `not the string "0"`} {
		w := newSelections(t, language, `return select(2, pcall(m.keys, m, { limit = "0" }))`)
		if got := w.outcome(w.apply(EncodeCall("run"))); !strings.HasSuffix(got, "from 0 on, "+want) {
			t.Errorf("language %d: got %s, want %s", language, got, want)
		}
	}
}

// A node that has seen a type in an order, and one without a printer, must fail alike.
func TestRemoveFailsWhateverANodeHasSeen(t *testing.T) {
	const statement = `if ... then m:set("a", 1) m:count { to = "b" } m:delete("a") return end
		m:remove { to = "b" }`
	seen, quiet := newSelections(t, 10, statement), newSelections(t, 10, statement)
	quiet.UsePrinter(nil)
	seen.apply(EncodeCall("run", true))
	for _, w := range []*warned{seen, quiet} {
		if got := w.outcome(w.apply(EncodeCall("run"))); !strings.Contains(got, "only numbers") {
			t.Errorf("got %s", got)
		}
	}
}
