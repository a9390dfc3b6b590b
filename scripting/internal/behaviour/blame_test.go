package behaviour_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// blamed returns a machine whose command run and two routes execute statements in line 4. x is the
// argument of run, and for the routes the value that the command store has stored.
func blamed(t *testing.T, language uint32, statements string) *routed {
	text := `local decimal, time, api = library("decimal", 1), library("time", 1), service("api")
	local stored, sums, encoding = state.value("stored"), state.map("sums"), library("encoding", 1)
	local ZONE, config = "Europe/Berln", { rate = "1,19" }
	local function run(x) ` + statements + ` end
	local function route() return run(stored:get()) end
	return { name = "b", version = 1, routes = { ["GET /"] = route, ["POST /"] = route },
	  commands = { run = run, store = function(x) stored:set(x) end,
	    later = function(x) timer.at(0, "run", x) end } }`
	m, err := scripting.New(scripting.Source{Name: "b.lua", Text: []byte(text)},
		scripting.Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	return &routed{TB: t, Machine: m, ms: 1e12}
}

// command returns the failure of a command, or its result.
func (m *routed) command(call ...any) string {
	data, err := value.FromAny(nil, call)
	if err != nil {
		m.Fatal(err)
	}
	r := m.submit(data)
	if r.Failure != nil {
		return r.Failure.Error()
	}
	result, _ := value.ToAny(r.Value)
	return fmt.Sprint(result)
}

func TestFailureBlamesClientOrScript(t *testing.T) {
	const client, script = "bad_arguments", "error"
	for _, c := range []struct {
		statements string
		x          any
		in8, in9   string
	}{
		{`decimal.div("100.00", x)`, 3, client, script},
		{`return decimal.mul(x, x)`, "0.123456789", client, script},
		{`decimal.round(x, 18)`, 1, client, script},
		{`decimal.round(x, 1.5)`, 1, client, script},
		{`decimal.div(x, 0, 2)`, 1, client, script},
		{`decimal.mul(x, config.rate, 2)`, 1, client, script},
		{`time.format(x, ZONE)`, 1, client, script},
		{`time.add(x, { days = 1.5 })`, 1, client, script},
		{`time.next("0 25 * * *", x)`, 1, client, script},
		{`sums:add(x, "one")`, 1, script, script},
		{`json.decode(x)`, 1, script, script},

		{`decimal.add(x, 1)`, "one", client, client},
		{`decimal.add(x, 1)`, "1e-30", client, client},
		{`decimal.mul(x, 10)`, "9e18", client, client},
		{`decimal.div(1, x, 2)`, 0, client, client},
		{`time.format(0, x)`, "Europe/Berln", client, client},
		{`local ZONE = x time.format(0, ZONE)`, "Mars", client, client},
		{`time.add(0, { days = x })`, 1.5, client, client},
		{`time.next(x, 0)`, "0 25 * * *", client, client},
		{`time.next("0 9 * * *", 0, x)`, "Mars", client, client},
		{`assert(pcall(time.format, 0, x))`, "Mars", client, client},
		{`encoding.from_hex("0g")`, 1, client, client},

		{`json.decode(x)`, "{", script, client},
		{`json.decode(x)`, "\xff", script, client},
		{`json.decode(x)`, strings.Repeat("[", 40), script, client},
		{`local _, e = pcall(json.decode, x) error(e)`, "", script, client},
		{`msgpack.unpack(x)`, "\xc1", script, client},
		{`cjson.decode(x)`, "{", script, client},
		{`cmsgpack.unpack(x)`, "\x92", script, client},
		{`struct.unpack(">I4", x)`, "a", script, client},
		{`struct.unpack("s", x)`, "a", script, client},
		{`sums:add(1, x)`, "one", script, client},
		{`pcall(cjson.decode, x) error("another")`, "{", script, script},
	} {
		got := blamed(t, 9, c.statements).command("run", c.x)
		if !strings.HasPrefix(got, c.in9+": b.lua:4: ") {
			t.Errorf("%s with %q: got %s, want %s with the line", c.statements, c.x, got, c.in9)
		}
		got = blamed(t, 8, c.statements).command("run", c.x)
		if !strings.HasPrefix(got, c.in8) || c.in8 == client && strings.Contains(got, "b.lua") {
			t.Errorf("%s with %q in version 8: got %s, want %s", c.statements, c.x, got, c.in8)
		}
	}
}

func TestVersion2OfTimeBlamesClientOrScript(t *testing.T) {
	for statements, want := range map[string]string{
		`time2.format(0, ZONE)`:             "error",
		`time2.at({ year = 2026 }, "Mars")`: "error",
		`time2.next("0 9 * * *", 0, ZONE)`:  "error",
		`time2.next("0 25 * * *", #x)`:      "error",
		`time2.next("@reboot", #x)`:         "error",
		`time2.format(0, x)`:                "bad_arguments",
		`time2.next(x, 0)`:                  "bad_arguments",
		`time2.next("@daily", 0, x)`:        "bad_arguments",
		`time2.parse(x)`:                    "bad_arguments",
	} {
		m, err := scripting.New(scripting.Source{Name: "b.lua", Text: []byte(`
			local time2, ZONE = library("time", 2), "Europe/Berln"
			return { name = "b", version = 1, commands = { run = function(x) ` + statements + ` end } }`),
		}, scripting.Config{Language: 9})
		if err != nil {
			t.Fatal(err)
		}
		got := (&routed{TB: t, Machine: m, ms: 1e12}).command("run", "Mars")
		if !strings.HasPrefix(got, want+": b.lua:3: ") {
			t.Errorf("%s: got %s, want %s with the line", statements, got, want)
		}
	}
}

func TestCaughtErrorOfADecoderWorksAsTheStringOfVersion8(t *testing.T) {
	for _, use := range []string{
		`return "not JSON: " .. e .. "!"`, `return tostring(e)`, `return e:match("json.*")`,
		`return string.format("%s", e)`, `fail("no_json", e)`, `return table.concat({ e, e }, "+")`,
	} {
		statements := `local _, e = pcall(json.decode, x) ` + use
		got, want := blamed(t, 9, statements).command("run", "{"),
			blamed(t, 8, statements).command("run", "{")
		if got != want || !strings.Contains(got, "ends too early") {
			t.Errorf("%s: got %s, want %s", use, got, want)
		}
	}
	got := blamed(t, 9, `return select(2, pcall(json.decode, x))`).command("run", "{")
	if !strings.HasPrefix(got, "map[code:bad_arguments message:b.lua:4: ") {
		t.Errorf("got %s, want a failure", got)
	}
}

func TestMalformedInputOfATimerIsACrash(t *testing.T) {
	for _, statements := range []string{`json.decode(x)`, `time.parse(x)`} {
		m := blamed(t, 9, statements)
		var failures []string
		m.UsePrinter(printed{&failures})
		m.command("later", "{")
		m.submit(scripting.Fire())
		if len(failures) != 1 || !strings.HasPrefix(failures[0], "b.lua:4: ") {
			t.Errorf("%s: got the crashes %q, want one", statements, failures)
		}
	}
}

// printed collects the output of a script.
type printed struct{ lines *[]string }

func (printed) Accepts(bool) bool          { return true }
func (p printed) Print(o scripting.Output) { *p.lines = append(*p.lines, o.Place+o.Text) }

func TestRouteShowsOnlyMessagesOfTheScript(t *testing.T) {
	const hidden = `400 {"code":"bad_arguments","message":"%s: malformed input"}`
	const shown = `400 {"code":"bad_arguments","message":"%s"}`
	const caught = `local _, e = pcall(time.parse, x) `
	for statements, want := range map[string]string{
		`time.parse(x)`:                                 fmt.Sprintf(hidden, "time.parse"),
		`decimal.add(x, 1)`:                             fmt.Sprintf(hidden, "decimal.add"),
		caught + `pcall(time.date, 0, x) error(e)`:      fmt.Sprintf(hidden, "time.parse"),
		caught + `e.message = "no date" error(e)`:       fmt.Sprintf(shown, "no date"),
		caught + `fail("bad_arguments", "time: " .. x)`: fmt.Sprintf(shown, "time: secret"),
		caught + `error(e.message)`:                     `500 {"code":"error"}`,
	} {
		for _, language := range []uint32{8, 9} {
			m := blamed(t, language, statements)
			m.command("store", "secret")
			m.expect("GET /", "", "", want)
			m.expect("POST /", "", "", want)
		}
	}
	for statements, function := range map[string]string{
		`json.decode('{"' .. x .. '":1,"' .. x .. '":2}')`: "json.decode",
		`api:request { headers = { [x .. " "] = "" } }`:    "request",
		`sums:add(x, x)`: "add",

		`assert(pcall(json.decode, '{"' .. x .. '":1,"' .. x .. '":2}'))`: "json.decode",
	} {
		m := blamed(t, 9, statements)
		m.command("store", "secret")
		m.expect("POST /", "", "", fmt.Sprintf(hidden, function))
	}
}

func TestJSONIsWrittenForAnyText(t *testing.T) {
	stored := map[string]any{
		"Zo\xeb": 1, "Zo\xe9": 2, "Zo\ufffd": 3, "Zo\ufffd (2)": 4, "a": "\xff\xc3é",
	}
	const want = `{"Zo�":3,"Zo� (2)":4,"a":"��é","Zo� (3)":2,"Zo� (4)":1}`
	if got := blamed(t, 9, `return json.encode(x)`).command("run", stored); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	old := blamed(t, 8, `return json.encode(x)`).command("run", stored)
	if !strings.Contains(old, "not UTF-8") {
		t.Errorf("version 8: got %s", old)
	}
	for language, post := range map[uint32]string{8: `500 {"code":"error"}`, 9: "200 " + want} {
		m := blamed(t, language, `return { body = x }`)
		m.command("store", stored)
		m.expect("GET /", "", "", "200 "+want)
		m.expect("POST /", "", "", post)
	}
	long := map[string]any{
		strings.Repeat("\xff", value.MaxKey): 1, strings.Repeat("\xfe", value.MaxKey): 2,
	}
	got := blamed(t, 9, `api:call(x) api:request { json = x } local text = json.encode(x)
		return json.decode(text) and text`).command("run", long)
	var keys map[string]int
	err := json.Unmarshal([]byte(got), &keys)
	if err != nil || len(keys) != 2 || !utf8.ValidString(got) {
		t.Errorf("got %.80s and %v, want two keys", got, err)
	}
}

func TestRouteAnswersWithAnyStoredValue(t *testing.T) {
	m := blamed(t, 9, `return { body = { [7] = 0 / 0, ["7"] = 1 / 0 }, headers = { location = x } }`)
	m.command("store", "/a\r\nset-cookie: x")
	m.expect("POST /", "", "", `200 {"7":null,"7 (2)":null}`)
	headers := m.request("GET /", "", "").Headers
	if !slices.Contains(headers, [2]string{"location", "/a%0D%0Aset-cookie: x"}) {
		t.Errorf("got the headers %q", headers)
	}
}

func TestDeepestStoredValueCanBeListed(t *testing.T) {
	deepest := strings.Repeat("[", value.MaxDepth) + strings.Repeat("]", value.MaxDepth)
	m := blamed(t, 9, `if x == "list" then return { sums:range {} } end
		if x then return sums:set(1, json.decode(x)) end
		return { body = sums:range {} }`)
	m.command("run", deepest)
	m.expect("GET /", "", "", "200 [[1,"+deepest+"]]")
	if got := m.command("run", "list"); got != "[[[1 "+deepest+"]]]" {
		t.Errorf("got %s", got)
	}
	got := blamed(t, 9, `sums:set(1, { json.decode(x) })`).command("run", deepest)
	if !strings.Contains(got, "nest deeper") {
		t.Errorf("got %s for storing a deeper value", got)
	}
}

func TestVersion9ReadsOrdinaryText(t *testing.T) {
	for statements, want := range map[string]string{
		`return sums:add(1, "+5.5")`:               "5.5",
		`return (pcall(sums.add, sums, 1, "+-5"))`: "false",
		`return json.decode("\239\187\191[1]")`:    "[1]",
	} {
		if got := blamed(t, 9, statements).command("run"); got != want {
			t.Errorf("%s: got %s, want %s", statements, got, want)
		}
	}
	source := scripting.Source{Name: "b.lua", Text: []byte(`local decimal = library("decimal", 2)
		return { name = "b", version = 1, commands = { f = function() end } }`)}
	if _, err := scripting.New(source, scripting.Config{Language: 9}); err != nil {
		t.Error(err)
	}
	_, err := scripting.New(source, scripting.Config{Language: 8})
	if err == nil || !strings.Contains(err.Error(), "needs version 9 of the language") {
		t.Errorf("version 8: got %v", err)
	}
}
