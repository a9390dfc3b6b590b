package behaviour

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// filterOf encodes a filter that is written as the parameters of a URL.
func filterOf(t *testing.T, search string) []byte {
	q, err := url.ParseQuery(search + "&by=key&limit=10&where=[]") // Get returns the first
	if err != nil {
		t.Fatal(err)
	}
	number := func(name string) int {
		n, _ := strconv.Atoi(q.Get(name))
		return n
	}
	return encode(t, names.Filter, q.Get("where"), number("scan"), q.Get("c"), q.Get("prefix"),
		q.Get("cursor"), number("limit"), "", q.Get("by"), q.Has("reverse"), number("skip"),
		q.Get("owner"), q.Get("from"), q.Get("to"), q.Get("e1"))
}

// filterAll returns the keys of all pages of a filter. It calls between after each page.
func (l *living) filterAll(search string, between func()) (keys []any) {
	l.t.Helper()
	for cursor, more := "", true; more; between() {
		r := l.Query(filterOf(l.t, search+"&cursor="+cursor))
		answer, err := value.ToAny(r.Value)
		if err != nil || len(keys) > 10_000 {
			l.t.Fatal(search, r.Failure, err, len(keys))
		}
		page := answer.(map[string]any)
		for _, row := range page["rows"].([]any) {
			keys = append(keys, row.([]any)[0])
		}
		cursor, more = page["next"].(string)
	}
	return keys
}

func searchedOrders(t *testing.T) *living {
	l := installedIn(t, Source{Name: "s.lua", Text: []byte(searchedScript)}, NewestLanguage)
	l.do(encode(t, "fill"))
	return l
}

func TestFilterFindsTheSameRowsInPagesOfAnySize(t *testing.T) {
	l := searchedOrders(t)
	const open = `&where=[["status","=","open"]]`
	for search, want := range map[string]string{
		"c=orders" + open:                       "[2 4 6]",
		"c=orders&reverse=1&to=5" + open:        "[4 2]",
		"c=orders&by=total" + open:              "[6 4 2]",
		"c=orders&by=status&reverse=1" + open:   "[2 4 6]",
		"c=orders&by=tag" + open:                "[2 4 6 6 4 2]",
		"c=orders&by=tag&reverse=1" + open:      "[2 4 6 6 4 2]",
		"c=orders&by=tag&e1=t1" + open:          "[4]",
		`c=orders&where=[["tags","=","t1"]]`:    "[1 4]",
		`c=orders&where=[["paid","=","false"]]`: "[1 3 4 5 6]",
		`c=orders&where=[["@expires","set"]]`:   "[2]",
		"c=mixed&prefix=7":                      "[7 7 7/a 7\xff]",
		"c=mixed&prefix=7&reverse=1":            "[7\xff 7/a 7 7]",
		`c=lines&where=[["value",">","1"]]`:     "[7 a c]",
		"c=lines&prefix=2":                      "[c]",
		"c=lines&owner=1&by=value&reverse=1":    "[a 7 b]",
		"c=total":                               "[]",
	} {
		for _, pages := range []string{"", "&limit=1", "&scan=1", "&scan=3&limit=2"} {
			if got := fmt.Sprint(l.filterAll(search+pages, func() {})); got != want {
				t.Errorf("%s: got %s, want %s", search+pages, got, want)
			}
		}
	}
}

func TestFilterSaysHowFarItHasRead(t *testing.T) {
	l := searchedOrders(t)
	const none = `&where=[["zip","=","0"]]`
	for search, want := range map[string]string{
		"c=orders" + none:            `"filter":{"left":0,"read":6,"stopped":false},"rows":\[\]`,
		"c=orders&scan=6" + none:     `"stopped":false},"rows"`,
		"c=orders&scan=4" + none:     `"filter":{"left":2,"read":4,"stopped":true},"next":`,
		"c=orders&limit=1":           `"filter":{"left":5,"read":1,"stopped":false},"next":`,
		"c=lines&scan=1" + none:      `"filter":{"read":1,"stopped":true},"next":`,
		"c=orders&skip=1":            "takes a cursor, not skip",
		"c=orders&cursor=*":          "the cursor is not one",
		"c=lines&cursor=AmI":         "the cursor is not one",
		"c=lines&reverse=1":          "name that owner",
		"c=orders&where=return+true": "where: want a JSON list",

		`c=orders&where=[["paid","=","true"]]`: `{"index":"paid","left":0,"read":1,`,

		`c=orders&where=[["status","=","open"]]`:                  `"filter":{"left":0,"read":6,`,
		`c=orders&where=[["zip","=","18"],["status","=","open"]]`: `{"index":"status","left":0,"read":1,`,
	} {
		got := shown1(t, l.Query(filterOf(t, search)))
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s, want %s", search, got, want)
		}
	}
}

func sevens(t *testing.T) *living {
	l := installedIn(t, Source{Name: "s.lua", Text: []byte(`
local rows = state.map("rows", { indexes = { a = { "a" } } })
local inner = state.map("inner", { of = rows })
return { name = "s", version = 1, commands = {
  put = function(key, row) rows:set(key, row) end,
  fill = function(n, size)
    for i = 1, n do
      rows:set(i, { a = i % 2 == 0 and 7 or "7", text = ("x"):rep(size) })
      inner:of(i):set(i, i)
    end
  end,
} }`)}, NewestLanguage)
	l.do(encode(t, "fill", 600, 1000))
	return l
}

func TestFilterLosesNoRowToAnIndexOrToWrites(t *testing.T) {
	l := sevens(t)
	for search, want := range map[string]int{
		`c=rows&where=[["a","=","7"]]`: 600, `c=rows&where=[["a","=","\"7\""]]`: 300, "c=inner": 600,
	} {
		if got := l.filterAll(search+"&limit=500", func() {}); len(got) != want {
			t.Errorf("%s: got %d rows, want %d", search, len(got), want)
		}
	}
	written := 0
	got := l.filterAll("c=rows&limit=100", func() {
		written++
		l.do(encode(t, "put", written, map[string]any{"a": 1}))
		l.do(encode(t, "put", -written, map[string]any{"a": 1}))
	})
	if len(got) != 600 || len(slices.Compact(got)) != 600 {
		t.Errorf("got %v, want each of 600 rows once", got)
	}
}

func TestFilterStopsBeforeItsDeadline(t *testing.T) {
	v, _ := sevens(t).View()
	defer v.Release()
	request := core.Request{
		Data: filterOf(t, `c=rows&where=[["text","contains","y"]]`), Deadline: time.Now().UnixNano(),
	}
	v.(core.BatchView).QueryAll([]core.Request{request}, func(_ int, r core.Result) {
		if got := shown1(t, r); !strings.Contains(got, `"stopped":true},"next":"`) {
			t.Errorf("got %s, want a page that has stopped", got)
		}
	})
}

func TestFilterTakesRowsAsPagesShowThemDuringAConversion(t *testing.T) {
	l := convertingLedger(t)
	l.step()
	got := l.filterAll(`c=rows&limit=1000&where=[["c","set"]]`, func() {})
	if want := l.stored("c"); len(got) != want || want == manyRows {
		t.Errorf("got %d rows, want the %d that are converted, fewer than all", len(got), want)
	}
}

func TestFilterFollowsTheRulesOfEval(t *testing.T) {
	l, query := searchedOrders(t), filterOf(t, `c=orders&where=[["zip","set"]]`)
	action, note := l.ActionOf(query, true)
	const want = access.EvalNote + `filter of "orders" where [["zip","set"]]`
	if action != access.Operation("state") || note != want || !l.IsLongQuery(query) {
		t.Errorf("got %v, %s, long: %t", action, note, l.IsLongQuery(query))
	}
}

func TestSearchHasDeclaredFieldsAndLastChanges(t *testing.T) {
	l := installedIn(t, Source{Name: "s.lua", Text: []byte(`
---@alias When tidelock.Time
---@class Base
---@field id integer
---@class Step
---@field at When
---@field next? Step
---@class Order: Base
---@field placed? tidelock.Time
---@field history Step[]

---@type tidelock.Map<Order>
local orders = state.map("orders", { changes = true, checked = false })
return { name = "s", version = 1, commands = { put = function(k) orders:set(k, 1) end } }`)},
		NewestLanguage)
	l.do(encode(t, "put", 1))
	got := shown1(t, l.Query(filterOf(t, "c=orders")))
	var paths []string
	declared := regexp.MustCompile(`"path":\[(.*?)\],"time":(true)?`)
	for _, m := range declared.FindAllStringSubmatch(got, -1) {
		paths = append(paths, strings.NewReplacer(`"`, "", ",", ".", "true", "!").Replace(m[1]+m[2]))
	}
	const want = " id placed! history history.at! history.next history.next.at! history.next.next " +
		"history.next.next.at! history.next.next.next"
	changed := fmt.Sprintf(`"changed":[%d]`, l.index)
	if strings.Join(paths, " ") != want || !strings.Contains(got, changed) {
		t.Errorf("got %v in %s, want%s and %s", paths, got, want, changed)
	}
}
