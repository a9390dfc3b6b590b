package behaviour

import (
	"net/url"
	"regexp"
	"strconv"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const searchedScript = `
local orders = state.map("orders", { order = "total", expires = true, indexes = {
  status = { "status", "zip" }, tag = { "tags", each = "tags" }, paid = { "paid" },
} })
local lines = state.map("lines", { of = orders, order = "value" })
local mixed, total = state.map("mixed"), state.value("total", 5)
return { name = "s", version = 1, commands = { fill = function()
  for id = 1, 6 do
    orders:set(id, {
      total = 100 - 10 * id, status = id % 2 == 0 and "open" or "failed", zip = tostring(20 - id),
      tags = { "all", "t" .. id % 3 }, paid = id == 2,
    })
  end
  orders:expire(2, 4102444800000)
  lines:of(1):set_all({ a = 3, b = 1, [7] = 2 })
  lines:of(2):set("c", 9)
  mixed:set_all({ [7] = 1, [70] = 1, ["7"] = 1, ["7/a"] = 1, ["7\255"] = 1, ['"8"'] = 1, [""] = 1 })
end } }`

func TestSearchFindsRowsInAnyOrder(t *testing.T) {
	l := installedIn(t, Source{Name: "s.lua", Text: []byte(searchedScript)}, NewestLanguage)
	l.do(encode(t, "fill"))
	values := regexp.MustCompile(`\{"paid"[^}]*\}`)
	for search, want := range map[string]string{
		"c=orders&limit=1": `^{"about":{"filters":true,"inner":\["lines"\],"orders":` +
			`\[{"fields":\["total"\],"name":"total"},` +
			`.*"single":false},"count":6,"expires":\[false\],"rows":\[\[1,_\]\]}`,
		"c=orders&prefix=2":                     `"expires":\[4102444800000\],"rows":\[\[2,_\]\]`,
		"c=orders&from=3&to=5&reverse=1&skip=1": `"count":3,.*\[\[4,_\],\[3,_\]\]`,
		"c=orders&skip=6":                       `"count":6,.*"rows":\[\]`,
		"c=orders&from=5&to=3":                  `"count":0,.*"rows":\[\]`,
		"c=orders&from=x":                       "no row has a value of the type of the bound x",
		"c=orders&by=total&from=50&to=60.5":     `\[\[5,_\],\[4,_\]\]`,
		"c=orders&by=total&e1=50":               `\[\[5,_\]\]`,
		"c=orders&by=total&prefix=1":            "only in the order by key",
		"c=orders&by=status&e1=open&to=16":      `\[\[6,_\],\[4,_\]\]`,
		"c=orders&by=status&e1=open&e2=18":      `\[\[2,_\]\]`,
		"c=orders&by=status&e1=none&from=1":     `"count":0`,
		"c=orders&by=status&e2=18":              "fix 'status' too",
		"c=orders&by=tag":                       `"count":12`,
		"c=orders&by=tag&e1=t1&from=2":          `\[\[4,_\]\]`,
		"c=orders&by=tag&e1=all&prefix=3":       `\[\[3,_\]\]`,
		"c=orders&by=paid&e1=true":              `\[\[2,_\]\]`,
		"c=orders&e1=1":                         "1 fields are fixed, and the order 'key' has 0",
		"c=orders&by=zip":                       "there is key, total, ",
		"c=orders&owner=1":                      "have no owner",
		"c=orders&cursor=AmI":                   "takes skip",

		"c=mixed&prefix=7":                     `"count":4,"rows":\[\[7,1\],\["7",1\],\["7/a",1\],`,
		"c=mixed&prefix=7&reverse=1&skip=2":    `"rows":\[\["7",1\],\[7,1\]\]`,
		"c=mixed&prefix=7&skip=1&limit=1":      `"rows":\[\["7",1\]\]`,
		"c=mixed&prefix=7&separator=/":         `"folders":\["7/"\],"rows":\[\[7,1\],\["7",1\],`,
		"c=mixed&prefix=7&separator=/&limit=1": `"next":"Ajc","rows":\[\[7,1\]\]`,
		`c=mixed&prefix="7"`:                   `"count":3,"rows":\[\["7",1\]`,
		`c=mixed&prefix="8"`:                   `"count":1,`,
		`c=mixed&prefix={"@bytes":"N/8="}`:     `"count":1,`,
		`c=mixed&from=""&to=""`:                `"rows":\[\["",1\]\]`,
		`c=mixed&from="7"&to="7"`:              `"rows":\[\["7",1\]\]`,

		"c=lines&prefix=2":          `"of":"orders".*"owners":\[2\],"rows":\[\["c",9\]\]`,
		"c=lines&owner=1&by=value":  `"owner":1,.*"count":3,"rows":\[\["b",1\],\[7,2\],\["a",3\]\]`,
		"c=lines&owner=1&prefix=7":  `"rows":\[\[7,2\]\]`,
		"c=lines&owner=2&reverse=1": `"rows":\[\["c",9\]\]`,
		"c=lines&owner=3":           `"count":0`,
		"c=lines&owner=9":           "'orders' has no row 9",
		"c=lines&by=value":          "name that owner",
		"c=total":                   `"single":true},"count":1,"rows":\[\["",5\]\]`,
	} {
		q, err := url.ParseQuery(search + "&by=key&limit=10&skip=0") // Get returns the first
		if err != nil {
			t.Fatal(err)
		}
		limit, _ := strconv.Atoi(q.Get("limit"))
		skip, _ := strconv.Atoi(q.Get("skip"))
		got := shown1(t, l.Query(encode(t, names.Rows, q.Get("c"), q.Get("prefix"), q.Get("cursor"),
			limit, q.Get("separator"), q.Get("by"), q.Has("reverse"), skip, q.Get("owner"), q.Get("from"),
			q.Get("to"), q.Get("e1"), q.Get("e2"))))
		if got = values.ReplaceAllString(got, "_"); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s, want %s", search, got, want)
		}
	}
}
