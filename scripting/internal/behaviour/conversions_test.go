package behaviour

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// converting returns the field convert with a function of this body.
func converting(body string) string {
	return "convert = { rows = function(row, key) " + body + " end }"
}

// addC gives each row the field c, and fails for rows with the field bad.
var addC = converting(`assert(not row.bad, "bad row") row.c = row.c or key return row`)

// convertingLedger returns a machine that has begun to convert manyRows by addC.
func convertingLedger(t *testing.T) *living {
	l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	l.want(pushOver(t, l.Machine, ledger(2, ledgerIndexes, oneWay(addC))), `{"hash"`)
	return l
}

// oldConversion returns a machine in oldLanguage that has begun to convert 2500 rows by addC.
func oldConversion(t *testing.T) *living {
	l := installedIn(t, ledger(1, ledgerIndexes, ""), oldLanguage)
	l.call("fill", 1, 2500)
	l.want(pushOver(t, l.Machine, ledger(2, ledgerIndexes, addC)), `{"hash"`)
	return l
}

// stored returns how many stored rows have a field.
func (l *living) stored(field string) (n int) {
	for _, p := range spaceOf(l).Live().Page(nil, 0, "", "", 1<<20) {
		n += strings.Count(show(l.t, []byte(p.Val)), `"`+field+`":`)
	}
	return n
}

func TestScriptSeesOneFormAtEachStepOfAnOldConversion(t *testing.T) {
	l := oldConversion(t)
	for step, more := 0, true; more; step++ {
		l.call("rename", 2400+step, -step) // behind the cursor
		l.wantAnswer(fmt.Sprintf(`"c":%d}`, 2400+step), "get", -step)
		view, _ := l.View()
		for _, key := range []int{1, 999, 1000, 1001, 2500} {
			want := fmt.Sprintf(`"c":%d}`, key)
			if got := shown1(t, view.Query(encode(t, "get", key))); !strings.Contains(got, want) {
				t.Errorf("step %d: got %s in a view, want %s", step, got, want)
			}
		}
		view.Release()
		if n := strings.Count(l.ask("page", map[string]any{"by": "ab"}), `"c":`); n != 2500 {
			t.Errorf("step %d: %d rows have the new form, want all", step, n)
		}
		before := l.stored("c")
		l.restart()
		more = l.step()
		if l.stored("c") > before+stepRows {
			t.Errorf("step %d converted %d rows", step, l.stored("c")-before)
		}
	}
	if n := l.stored("c"); n != 2500 {
		t.Errorf("got %d converted rows, want all", n)
	}
	l.wantAnswer(`{"builds":[],"conversions":[]}`, progressQuery)
}

func TestEveryReadConverts(t *testing.T) {
	source := func(version int, more string) Source {
		return Source{Name: "reads.lua", Text: fmt.Appendf(nil, `
local owners = state.map("owners")
local rows = state.map("rows", { scan = true, of = owners })
return { name = "reads", version = %d, commands = {
  fill = function(n)
    owners:set(1, 1) owners:set(2, 1) rows:of(1):set(1, 1)
    for i = 1, n do rows:of(2):set(i, 1) end
  end,
  read = function()
    local m = rows:of(1)
    return { m:get(1), select(2, m:first()), select(2, m:last()), select(2, m:at(1)),
      select(2, m:pairs()()), m:range()[1][2], m:range({})[1][2], m:page({})[1][2],
      m:scan(0)[1][2], m:add(1, 1) }
  end }, %s }`, version, more)}
	}
	l := installedIn(t, source(1, ""), NewestLanguage)
	l.want(encode(t, "fill", manyRows), "null")
	l.do(pushOver(t, l.Machine, source(2, oneWay(converting("return row + 4"), "rows"))))
	l.want(encode(t, "read"), "[5,5,5,5,5,5,5,5,5,6]")
}

func TestConvertIsHeldToItsRules(t *testing.T) {
	for body, want := range map[string]string{
		"":                                       "convert.rows must return the row",
		"return json.null":                       "convert.rows must return the row",
		"return rows:get(1)":                     "convert must not use state",
		"return ctx.user()":                      "convert must not use ctx",
		"return ctx.now()":                       "convert must not use ctx",
		"return math.random()":                   "math.random may be used in commands only",
		"emit('t', 1)":                           "convert must not use emit",
		"timer.at(1, 'set')":                     "convert must not use timer.at",
		"row.c = tostring return row":            "cannot be stored",
		"while true do row = ('x'):rep(9e5) end": "limit",
	} {
		l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
		l.call("fill", 1, 3)
		got := l.do(l.pushNewest(ledger(2, ledgerIndexes, oneWay(converting(body)))))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

func TestOldConvertMustKeepItsResultAndTheIndexes(t *testing.T) {
	for body, want := range map[string]string{
		"row.c = (row.c or 0) + 1 return row": "changes a row that it has converted already",
		"row.b = 0 return row":                "changes a field of the index or order 'ab'",
		"row.b = nil return row":              "changes a field of the index or order 'ab'",
	} {
		l := installedIn(t, ledger(1, ledgerIndexes, ""), oldLanguage)
		l.call("fill", 1, 3)
		l.do(pushOver(t, l.Machine, ledger(2, ledgerIndexes, converting(body))))
		inCommand := l.call("rename", 1, 9)
		l.finish()
		for _, got := range []string{inCommand, l.ask("get", 1), l.ask(progressQuery)} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", body, got, want)
			}
		}
	}
}

func TestFailingRowStopsConversionUntilItChanges(t *testing.T) {
	for _, remedy := range [][]byte{
		encode(t, "delete", 1200), encode(t, "set", 1200, map[string]any{"c": 1}),
	} {
		l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
		l.call("fill", 1, manyRows)
		l.call("set", 1200, map[string]any{"bad": true})
		l.want(pushOver(t, l.Machine, ledger(2, ledgerIndexes, oneWay(addC))), `{"hash"`)
		l.finish()
		l.restart()
		want := []string{"rows"}
		if got := l.StoppedConversions(); !slices.Equal(got, want) || l.step() {
			t.Errorf("got %v, want %v and no further step", got, want)
		}
		l.wantAnswer(`bad row","key":"1200"`, names.Script)
		l.wantAnswer(`"c":1300`, "get", 1300)
		l.do(remedy)
		l.finish()
		if l.StoppedConversions() != nil || l.stored("c") < manyRows-1 {
			t.Errorf("got %v and %d converted rows", l.StoppedConversions(), l.stored("c"))
		}
	}
}

func TestPushAndRollbackAtEachStepOfAnOldConversion(t *testing.T) {
	third := ledger(3, ledgerIndexes, converting(`row.d = true return row`))
	for steps := range 3 {
		begin := func() *living {
			l := oldConversion(t)
			for range steps {
				l.step()
			}
			return l
		}
		l := begin()
		l.wantNoTrace(pushOver(t, l.Machine, ledger(3, ledgerIndexes, "")),
			"refused: the rows of 'rows' are not all converted yet")
		plan, err := EncodePlan(third, oldLanguage)
		l.wantNoTrace(must(t, plan, err), `{"after"`)
		l.do(rollbackOf(t, l.Machine))
		if l.finish() != 0 || l.stored("c") != steps*stepRows {
			t.Errorf("got %d converted rows after a rollback at step %d", l.stored("c"), steps)
		}

		l = begin()
		l.do(pushOver(t, l.Machine, third))
		if l.finish() != 3 || l.stored("d") != 2500 {
			t.Errorf("got %d converted rows after a push at step %d", l.stored("d"), steps)
		}

		l = begin()
		l.do(pushOver(t, l.Machine, third))
		l.step()
		l.do(rollbackOf(t, l.Machine)) // to a version whose conversion had not ended
		l.restart()
		want := 2500 - max(0, 1-steps)*stepRows // rows of the third version stay as they are
		l.finish()
		if l.stored("c") != want || l.stored("d") != stepRows {
			t.Errorf("got %d and %d converted rows", l.stored("c"), l.stored("d"))
		}
	}
}

func TestTrialGoesThroughAllRowsInPages(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	next := ledger(2, "", oneWay(converting(`for _ = 1, 1000 do end assert(not row.bad) return row`)))
	try := func() (pages, rows int, last string) {
		for cursor, more := "", true; more; more = cursor != "" {
			var page struct {
				Rows int
				Next string
			}
			last = l.ask(trialQuery, next.Name, string(next.Text), NewestLanguage, cursor)
			_ = json.Unmarshal([]byte(last), &page) // a failure has no next page
			pages, rows, cursor = pages+1, rows+page.Rows, page.Next
		}
		return pages, rows, last
	}
	if pages, rows, last := try(); pages < 2 || rows != manyRows {
		t.Errorf("got %d rows in %d pages, the last %s", rows, pages, last)
	}
	l.call("set", "z", map[string]any{"bad": true})
	if _, _, last := try(); !strings.Contains(last, `fails for the row "z"`) {
		t.Errorf("got %s", last)
	}
}

// BenchmarkSteps builds two indexes of a million rows, or converts them. It reports the longest
// entry, for which writes wait, and the growth of the heap.
func BenchmarkSteps(b *testing.B) {
	for name, next := range map[string]Source{
		"build": ledger(2, ledgerIndexes, ""), "convert": ledger(2, "", oneWay(addC)),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				m, do := filledLedger(b, "", 1_000_000)
				before, entries := heap(), []time.Duration(nil)
				timed := func(data []byte) {
					began := time.Now()
					do(data)
					entries = append(entries, time.Since(began))
					for _, due := m.NextTimer(); due; _, due = m.NextTimer() {
						began = time.Now()
						do(Fire())
						entries = append(entries, time.Since(began))
					}
				}
				data, err := EncodePrepare(next, scriptOf(m).Hash)
				timed(must(b, data, err))
				timed(pushOver(b, m, next))
				slices.Sort(entries)
				b.ReportMetric(entries[len(entries)/2].Seconds()*1e3, "median-ms")
				b.ReportMetric(entries[len(entries)-1].Seconds()*1e3, "longest-ms")
				b.ReportMetric((heap()-before)/1e6, "B/row")
				m.Digest() // keeps the machine alive
			}
		})
	}
}

func TestOldConversionThatWasDroppedMustGoOn(t *testing.T) {
	l := oldConversion(t)
	without := Source{Name: "m.lua", Text: fmt.Appendf(nil,
		`return {name = %q, version = 3, commands = {f = function() end}}`, scriptOf(l).Name)}
	l.want(pushOver(t, l.Machine, without), "{")
	l.wantNoTrace(pushOver(t, l.Machine, ledger(4, ledgerIndexes, "")),
		"refused: the rows of 'rows' were not all converted when a version dropped it")
	l.want(pushOver(t, l.Machine, ledger(4, ledgerIndexes, addC)), "{")
}
