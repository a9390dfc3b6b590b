package deploys

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

// ledger declares its collections, and has a version and a list. Its query prints all rows.
const ledger = `%s
local function show(row)
  if type(row) ~= "table" then return tostring(row) end
  local fields = {}
  for name, v in pairs(row) do table.insert(fields, name .. ":" .. v) end
  table.sort(fields)
  return table.concat(fields, ",")
end
return { name = "ledger", version = %d, migrations = { %s },
  commands = { put = function(map, key, text) maps[map]:set(key, json.decode(text)) end },
  queries = { all = function()
    local rows = {}
    for name, map in pairs(maps) do
      for key, row in map:pairs() do table.insert(rows, name .. "." .. key .. "=" .. show(row)) end
    end
    table.sort(rows)
    return table.concat(rows, " ")
  end } }`

const (
	maps2 = `local a, b = state.map("a"), state.map("b"); local maps = { a = a, b = b }`

	toCents  = `for k, n in a:pairs() do a:set(k, n * 100) end `
	toEuros  = `for k, n in a:pairs() do a:set(k, n / 100) end `
	cents    = `{ name = "cents", migrate = function() ` + toCents + `end, `
	twoWay   = cents + `rollback = function() ` + toEuros + `end }`
	rowCents = `{ name = "cents", convert = { a = function(n) return n * 100 end },
	  revert = { a = function(n) return n / 100 end } }`
	mobile = `{ name = "mobile", revert = { a = function(p) return { phone = p.mobile } end },
	  convert = { a = function(p) return { mobile = p.%s } end } }`
	note    = `{ name = "note", rollback = false, convert = { b = function(r) return r end } }`
	revenue = `{ name = "revenue", rollback = function() b:delete("sum") end,
	  migrate = function() for _, n in a:pairs() do b:add("sum", n) end end }`
	byEmail = `{ name = "by-email", rollback = function() %s end,
	  migrate = function() for id, email in a:pairs() do b:set(email, id) end end }`
)

// move is a step on the machine t-1, and the rows that it has afterwards.
type move struct {
	do      string // put MAP KEY JSON, push VERSION, or rollback; then flags
	list    string // of the version that is pushed
	maps    string // its declarations; default: maps2
	refusal string // a part of it
	rows    string
}

// mistakes are sequences that would end in wrong data without the rules. Each begins with version 1
// on a template and the tenants t-1 and t-2, and with a row in the map a of each tenant.
var mistakes = []struct {
	name, row string
	moves     []move
	other     string // the rows of t-2 at the end, if they matter
}{
	{name: "a typo erases a field", row: `{"phone":"555"}`, moves: []move{
		{do: "push 2", list: fmt.Sprintf(mobile, "fone"), refusal: "loses a.phone",
			rows: "a.ann=phone:555"},
		{do: "push 2", list: fmt.Sprintf(mobile, "phone"), rows: "a.ann=mobile:555"},
	}},
	{name: "a renamed map hides its rows", row: "30", moves: []move{
		{do: "push 2", maps: `local maps = { a = state.map("c") }`, refusal: "does not declare 'a'",
			rows: "a.ann=30"},
		{do: "push 2", maps: `local maps = { c = state.map("a") }`, rows: "c.ann=30"},
	}},
	{name: "the next push migrates again", row: "30", moves: []move{
		{do: "push 2", list: twoWay, rows: "a.ann=3000"},
		{do: "push 3", list: strings.Replace(twoWay, "n * 100", "100 * n", 1), refusal: "differs",
			rows: "a.ann=3000"},
		{do: "push 3", list: twoWay, rows: "a.ann=3000"},
	}},
	{name: "a skipped version is never converted", row: "30", moves: []move{
		{do: "push 3", list: `"cents@0123456789ab"`, refusal: "retired", rows: "a.ann=30"},
		{do: "push 3", list: rowCents, rows: "a.ann=3000"},
		{do: "push 4", refusal: "has applied 'cents'", rows: "a.ann=3000"},
	}},
	{name: "a rollback runs old code on new data", row: "30", moves: []move{
		{do: "push 2", list: twoWay, rows: "a.ann=3000"},
		{do: "rollback", rows: "a.ann=30"},
		{do: "push 2", list: cents + `rollback = false, discards = { "a" } }`, rows: "a.ann=3000"},
		{do: "rollback", refusal: "one-way", rows: "a.ann=3000"},
	}},
	{name: "tenants end in two units", row: "30", other: "a.ann=30", moves: []move{
		{do: "push 2", list: twoWay, rows: "a.ann=3000"},
		{do: "push 3 --on-machine=t-*", refusal: "has applied 'cents'", rows: "a.ann=3000"},
		{do: "rollback --to=1 --on-machine=t-*", rows: "a.ann=30"},
		{do: "push 3 --on-machine=t-*", rows: "a.ann=30"},
	}},
	{name: "kept steps run out of order", row: "30", moves: []move{
		{do: "push 3", list: revenue + "," + rowCents, rows: "a.ann=3000 b.sum=30"},
	}},
	{name: "a step from a merged branch is skipped", row: "30", moves: []move{
		{do: "push 2", list: note, rows: "a.ann=30"},
		{do: "push 3", list: twoWay + "," + note, refusal: "has applied 'note'", rows: "a.ann=30"},
		{do: "push 3", list: note + "," + twoWay, rows: "a.ann=3000"},
	}},
	{name: "a reverse forgets a map", row: "30", moves: []move{
		{do: "put b ann 20", rows: "a.ann=30 b.ann=20"},
		{do: "push 2", refusal: "'cents'", rows: "a.ann=30 b.ann=20", list: strings.Replace(twoWay,
			toCents, toCents+"for k, n in b:pairs() do b:set(k, n * 100) end ", 1)},
	}},
	{name: "a second push keeps outdated derived rows", row: `"old"`, moves: []move{
		{do: "push 2", list: fmt.Sprintf(byEmail, ""), refusal: "leaves 1 row", rows: "a.ann=old"},
		{do: "push 2", list: fmt.Sprintf(byEmail, "b:remove { all = true }"),
			rows: "a.ann=old b.old=ann"},
		{do: "rollback", rows: "a.ann=old"},
		{do: `put a ann "new"`, rows: "a.ann=new"},
		{do: "push 2", list: fmt.Sprintf(byEmail, "b:remove { all = true }"),
			rows: "a.ann=new b.new=ann"},
	}},
}

func TestMistakesEndInRightRows(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range mistakes {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, first := &world{Fleet: new(connecttest.Fleet), t: t}, fmt.Sprintf(ledger, maps2, 1, "")
				w.Add(t, template, "", first, directory.Ready)
				for _, name := range []string{"t-1", "t-2"} {
					w.Add(t, name, template, first, directory.Ready)
					w.call(name, "put", "a", "ann", c.row)
				}
				for _, m := range c.moves {
					w.move(m)
					w.wantRows("t-1", m.rows)
				}
				if c.other != "" {
					w.wantRows("t-2", c.other)
				}
			})
		})
	}
}

func (w *world) move(m move) {
	words := strings.Fields(m.do)
	switch words[0] {
	case "put":
		w.call("t-1", "put", words[1], words[2], words[3])
		return
	case "push":
		version := int(words[1][0] - '0')
		text := fmt.Sprintf(ledger, cmp.Or(m.maps, maps2), version, m.list)
		words[1] = "ledger.lua"
		w.must(os.WriteFile(words[1], []byte(text), 0o600))
	}
	if !strings.Contains(m.do, "--on-machine") {
		words = append(words, "--on-machine=t-1")
	}
	got, want := w.Run(w.t.Context(), script.New, append([]string{"script"}, words...)...), exit.OK
	if m.refusal != "" {
		want = exit.Failed
	}
	if got.Code != want || !strings.Contains(got.Out+got.Err, m.refusal) {
		w.t.Fatalf("%s: got %+v, want the exit code %d and %q", m.do, got, want, m.refusal)
	}
}

func (w *world) wantRows(name, want string) {
	if got, err := scripting.DecodeValue(w.query(w.Machine(name), "all")); got != want {
		w.t.Fatalf("the rows of %s are %q (error %v), want %q", name, got, err, want)
	}
}
