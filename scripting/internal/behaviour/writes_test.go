package behaviour

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// patronsAt returns a version of a script with further fields.
func patronsAt(version int, more string) Source {
	return Source{Name: "patrons.lua", Text: fmt.Appendf(nil, `
local rows, total = state.map("rows"), state.value("total", 0)
local loans = state.map("loans", { of = rows })
local function each(f) for _, row in rows:pairs() do assert(f(row), "a bad row") end end
return { name = "patrons", version = %d, commands = {
  fill = function(lo, hi) for k = lo, hi do rows:set(k, { owes = 1, phone = "1" }) end end,
  lend = function(k, n) for i = 1, n do loans:of(k):set(i, { days = 1 }) end end,
  leave = function(k) rows:delete(k) end,
}, %s }`, version, more)}
}

// writesIn formats the field writes of an answer.
func writesIn(t *testing.T, answer string) string {
	t.Helper()
	var a struct{ Writes names.Writes }
	if err := json.Unmarshal([]byte(answer), &a); err != nil {
		t.Fatalf("%s: %v", answer, err)
	}
	var lines []string
	for _, w := range a.Writes {
		lines = append(lines, fmt.Sprintf("%s %s %d: +%d ~%d -%d %v %v", w.By, w.Collection, w.Rows,
			w.Added, w.Changed, w.Deleted, w.Fields, w.IsSample))
	}
	return strings.Join(lines, "\n")
}

func TestTrialAndPlanReportTheirWrites(t *testing.T) {
	l := installedIn(t, patronsAt(1, ""), 11)
	l.call("fill", 1, 4)
	l.call("lend", 1, 100)
	l.call("lend", 4, 5)
	l.call("leave", 4)
	next := patronsAt(2, `convert = {
    rows = function(row) row.phone = nil return row end, loans = function(x) return x end },
  migrate = function()
    rows:delete(1) rows:set(9, { owes = 0 }) rows:set(3, rows:get(3)) total:set(1)
    for owes = 2, 3 do rows:set(2, { owes = owes }) end
    rows:set(8, 1) rows:delete(8)
  end`)
	got := writesIn(t, l.ask(trialQuery, next.Name, next.Text, 11, ""))
	if want := "convert loans 100: +0 ~0 -0 [] false\n" +
		"convert rows 3: +0 ~3 -0 [{phone 0 0 3}] false"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	before := l.Digest()
	got = writesIn(t, l.do(planOf(t, next)))
	if want := "migrate loans 100: +0 ~0 -100 [] false\n" +
		"migrate rows 5: +1 ~1 -1 [{owes 0 1 0}] false\n" +
		"migrate total 1: +0 ~1 -0 [] false"; got != want || l.Digest() != before {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	released, err := EncodePlan(next, 11)
	if got := l.do(must(t, released, err)); got[0] != '{' || strings.Contains(got, "writes") {
		t.Errorf("got %s in version 11, want the result of release 0.7", got)
	}
}

func TestPlanSaysThatItHasComparedASample(t *testing.T) {
	l := installedIn(t, patronsAt(1, ""), NewestLanguage)
	l.call("fill", 1, 1)
	l.call("lend", 1, planRows/2)
	l.call("fill", 2, 2)
	l.call("lend", 2, planRows/2+1)
	got := writesIn(t, l.do(planOf(t, patronsAt(2,
		"migrate = function() rows:delete(1) rows:delete(2) end"))))
	if want := fmt.Sprintf("migrate loans %d: +0 ~0 -%[1]d [] true\n", planRows); !strings.HasPrefix(
		got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestConvertThatBreaksAnInvariantIsFound(t *testing.T) {
	invariant := func(test string) string {
		return "invariant = function() each(function(r) return " + test + " end) end,"
	}
	convert := func(body string) string { return converting(body+" return row") + "," }
	owes, phone, mobile := invariant("r.owes >= 0"), invariant("r.phone"), invariant("r.mobile")
	negates, adds := convert("row.owes = -1"), convert("row.new = 1")
	const (
		breaks, none = `"verdict":"breaks","why":"the invariant fails after convert: `, `"why":""`
		holds, after = `{"outcome":"holds","why":""}`, `"why":"the invariant fails after migrate: `
		small, write = "limits = { steps = 2000 },", "migrate = function() total:set(1) end"
	)
	for name, c := range map[string][3]string{
		"harmless":              {owes, owes + adds, none},
		"harmful":               {owes, owes + negates, breaks},
		"new invariant":         {"", owes + negates, breaks},
		"no invariant":          {owes, negates, none},
		"failed before":         {mobile, mobile + negates, none},
		"new and failed":        {"", mobile + negates, none},
		"stricter and failed":   {owes, invariant("r.owes > 1") + adds, none},
		"renamed":               {phone, mobile + convert("row.mobile, row.phone = 1, nil"), none},
		"renamed with a typo":   {phone, mobile + convert("row.mobiel, row.phone = 1, nil"), breaks},
		"migrate is outdated":   {owes, owes + negates + "migrate = function() end", breaks},
		"migrate does not mend": {owes, owes + negates + write, after},
		"migrate mends": {owes, owes + convert("row.owes = 299 - key") +
			"migrate = function() rows:delete(300) end", holds},
		"large, harmless":       {owes, owes + adds + small, holds},
		"large, in a late row":  {owes, owes + convert("row.owes = 299 - key") + small, breaks},
		"large, with migrate":   {owes, owes + negates + small + write, after},
		"migrate writes no row": {owes, owes + negates + "migrate = function() emit('t', 1) end", breaks},
		"too much memory": {
			"", adds + `invariant = function() return ("x"):rep(1e9) end`, `{"verdict":"unchecked"`},
	} {
		for _, language := range []uint32{7, 11, NewestLanguage} {
			l := installedIn(t, patronsAt(1, c[0]), language)
			l.call("fill", 1, 300)
			next, before := patronsAt(2, c[1]), l.Digest()
			r := core.Request{Data: encode(t, names.Invariant, next.Name, next.Text, language)}
			got := shown1(t, queryOnView(t, l.Machine, r))
			if !strings.Contains(got, c[2]) || l.Digest() != before || !l.IsLongQuery(r.Data) {
				t.Errorf("%s, in version %d: got %s, want %s", name, language, got, c[2])
			}
		}
	}
}
