package importer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const billsScript = `
---@class Bill
---@field who string
---@field cents integer
---@field due? tidelock.Time

---@type tidelock.Map<Bill>
local bills = state.map("bills")
return { name = "bills", version = 1,
  commands = {
    load = function(key, value) bills:set(key, value) end,
    ---@param id integer
    ---@param who string
    ---@param cents integer
    ---@param due? tidelock.Time
    add = function(id, who, cents, due) bills:set(id, { who = who, cents = cents, due = due }) end,
  },
  queries = {
    rows = function(from) return bills:range(from) end,
    ---@return Bill[]
    values = function() return { bills:get(1), bills:get(2) } end,
    page = function() return { rows = bills:range() } end,
  },
}`

func TestColumnsOfAClassAndOfAQuery(t *testing.T) {
	dir := t.TempDir()
	script, file := filepath.Join(dir, "bills.lua"), filepath.Join(dir, "bills.csv")
	if err := os.WriteFile(script, []byte(billsScript), 0o600); err != nil {
		t.Fatal(err)
	}
	c := start(t, script)
	c.call("add", 1, "Zoë", 250, 1000)
	c.call("add", 2, "=A1", -3)
	const header = "key:json,value.who,value.cents:json,value.due:time\n"
	const rows = "1,Zoë,250,1970-01-01T00:00:01.000Z\n2,'=A1,-3,\n"
	c.exports("bills", header+rows, "--format=csv")
	c.run(exit.OK, "export", "bills", file)
	if got, _ := os.ReadFile(file); string(got) != "\ufeff"+header+rows {
		t.Errorf("got the file %q", got)
	}
	c.fails(exit.OK, "key:json,value:json\n", "export", "bills", "--format=csv", "--columns=false")
	c.exports("rows", "key:json,value.cents:json,value.who\n2,-3,'=A1\n", "-", "2", "--query",
		"--format=csv")
	c.exports("values", "who,cents:json,due:time\nZoë,250,1970-01-01T00:00:01.000Z\n'=A1,-3,\n",
		"--query", "--format=csv")
	c.exports("values", `{"cents":250,"due":1000,"who":"Zoë"}`+"\n"+`{"cents":-3,"who":"=A1"}`+"\n",
		"--query")
	c.fails(exit.Usage, "has returned no list", "export", "page", "--query")
	c.fails(exit.Usage, "FILE comes before the arguments", "export", "rows", "2", "--query")
	c.fails(exit.Usage, "--columns needs CSV", "export", "bills", "--columns")

	want := c.run(exit.OK, "export", "bills")
	for _, command := range []string{"load", "add"} {
		copied := start(t, script)
		copied.run(exit.OK, "import", file, "--command", command)
		copied.exports("bills", want)
	}
}
