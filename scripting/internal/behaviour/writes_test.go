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

func TestPlanReportsItsWrites(t *testing.T) {
	l := installedIn(t, patronsAt(1, ""), 11)
	l.call("fill", 1, 4)
	l.call("lend", 1, 100)
	l.call("lend", 4, 5)
	l.call("leave", 4)
	const functions = `convert = {
    rows = function(row) row.phone = nil return row end, loans = function(x) return x end },
  migrate = function()
    if rows:len() == 0 then return end
    rows:delete(1) rows:set(9, { owes = 0 }) rows:set(3, rows:get(3)) total:set(1)
    for owes = 2, 3 do rows:set(2, { owes = owes }) end
    rows:set(8, 1) rows:delete(8)
  end`
	before := l.Digest()
	got := writesIn(t, l.do(planOf(t, patronsAt(2, oneWay(functions, "rows", "loans", "total")))))
	if want := "convert loans 100: +0 ~0 -0 [] false\n" +
		"convert rows 3: +0 ~3 -0 [{phone 0 0 3}] false\n" +
		"migrate loans 100: +0 ~0 -100 [] false\n" +
		"migrate rows 4: +1 ~1 -1 [{owes 0 1 0}] false\n" +
		"migrate total 1: +0 ~1 -0 [] false"; got != want || l.Digest() != before {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	released, err := EncodePlan(patronsAt(2, functions), 11)
	if got := l.do(must(t, released, err)); got[0] != '{' || strings.Contains(got, "writes") {
		t.Errorf("got %s in version 11, want the result of release 0.7", got)
	}
}

func TestOldPlanSaysThatItHasComparedASample(t *testing.T) {
	l := installedIn(t, patronsAt(1, ""), oldLanguage)
	l.call("fill", 1, 1)
	l.call("lend", 1, planRows/2)
	l.call("fill", 2, 2)
	l.call("lend", 2, planRows/2+1)
	plan, err := EncodePlan(patronsAt(2, "migrate = function() rows:delete(1) rows:delete(2) end"),
		oldLanguage)
	got := writesIn(t, l.do(must(t, plan, err)))
	if want := fmt.Sprintf("migrate loans %d: +0 ~0 -%[1]d [] true\n", planRows); !strings.HasPrefix(
		got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestConvertThatBreaksAnInvariantIsFound(t *testing.T) {
	const (
		owes, small = "invariant = function() each(function(r) return r.owes >= 0 end) end,",
			"limits = { steps = 2000 },"
		holds, breaks = `"outcome":"holds"`, `"why":"the invariant fails after the migrations: `
		refused       = "refused: the invariant fails after the migrations: "
	)
	convert := func(body string, more ...string) string {
		return oneWay(converting(body+" return row")+","+strings.Join(more, ""), "rows")
	}
	negatesLast := "row.owes = 299 - key"
	for name, c := range map[string]struct{ fields, verdict, plan string }{
		"harmless":     {owes + convert("row.new = 1"), holds, "{"},
		"harmful":      {owes + convert(negatesLast), "", refused},
		"no invariant": {convert(negatesLast), "", "{"},
		"migrate mends": {
			owes + convert(negatesLast, "migrate = function() rows:delete(300) end"), holds, "{"},
		"large, harmless": {owes + small + convert("row.new = 1"), holds, "{"},
		"large, harmful":  {owes + small + convert(negatesLast), breaks, "{"},
		"too much memory": {convert("") + `invariant = function() return ("x"):rep(1e9) end`,
			`"verdict":"unchecked"`, "{"},
	} {
		l := installedIn(t, patronsAt(1, ""), NewestLanguage)
		l.call("fill", 1, 300)
		next, before := patronsAt(2, c.fields), l.Digest()
		r := core.Request{Data: encode(t, names.Invariant, next.Name, next.Text, NewestLanguage)}
		got := shown1(t, queryOnView(t, l.Machine, r))
		if !strings.Contains(got, c.verdict) || l.Digest() != before || !l.IsLongQuery(r.Data) {
			t.Errorf("%s: got %s, want %s", name, got, c.verdict)
		}
		l.wantNoTrace(planOf(t, next), c.plan)
	}
}
