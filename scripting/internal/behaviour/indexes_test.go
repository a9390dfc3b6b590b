package behaviour

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// ledger returns a version of a script with a map rows, its options and further fields.
func ledger(version int, options, more string) Source {
	return Source{Name: "ledger.lua", Text: fmt.Appendf(nil, `
local rows = state.map("rows", { expires = true, %s })
return { name = "ledger", version = %d, commands = {
    set = function(k, row) rows:set(k, row) end, delete = function(k) rows:delete(k) end,
    try = function(k, row) pcall(function() rows:set(k, row) error() end) end,
    rename = function(a, b) rows:rename(a, b) end,
    expire = function(k) rows:expire(k, 0) end,
    fill = function(lo, hi) for k = lo, hi do rows:set(k, { a = k %% 7, b = k }) end end,
  }, queries = {
    get = function(k) return rows:get(k) end,
    count = function(by) return rows:count { by = by } end,
    page = function(options) return { rows:page(options) } end,
    keys = function(options) return rows:keys(options) end,
  }, limits = { steps = 50000000, bytes = 512 * 1024 * 1024 }, %s }`, options, version, more)}
}

const ledgerIndexes = `indexes = { ab = { "a", "b" }, ba = { "b", "a", unique = true } }`

// compareFields orders the values of fields as an index does.
func compareFields(a, b any) int {
	rank := func(v any) (int, float64, string) {
		switch v := v.(type) {
		case bool:
			return 0, map[bool]float64{true: 1}[v], ""
		case int:
			return 1, float64(v), ""
		}
		return 2, 0, v.(string)
	}
	i, x, s := rank(a)
	j, y, u := rank(b)
	return cmp.Or(cmp.Compare(i, j), cmp.Compare(x, y), strings.Compare(s, u))
}

// plainRows is the model of the map: fields by key.
type plainRows map[int]map[string]any

func (p plainRows) hasDuplicate(key int, row map[string]any) bool {
	for k, other := range p {
		if k != key && len(row) == 2 && other["a"] == row["a"] && other["b"] == row["b"] {
			return true
		}
	}
	return false
}

// selected returns the keys that options select in the index ab, by a plain sort.
func (p plainRows) selected(o map[string]any) []int {
	keys := []int{}
	prefix, _ := o["prefix"].([]any)
	for k, row := range p {
		fields := []any{row["a"], row["b"], k}
		if len(row) == 2 && slices.Equal(fields[:len(prefix)], prefix) &&
			(o["from"] == nil || compareFields(fields[len(prefix)], o["from"]) >= 0) &&
			(o["to"] == nil || compareFields(fields[len(prefix)], o["to"]) <= 0) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(i, j int) int {
		return cmp.Or(compareFields(p[i]["a"], p[j]["a"]), compareFields(p[i]["b"], p[j]["b"]), i-j)
	})
	if o["reverse"] == true {
		slices.Reverse(keys)
	}
	return keys
}

// page returns the keys of a page, and its cursor.
func (l *living) page(o map[string]any) (keys []int, next any) {
	var got []json.RawMessage
	var rows [][]any
	text := l.ask("page", o)
	if json.Unmarshal([]byte(text), &got) != nil || json.Unmarshal(got[0], &rows) != nil ||
		len(got) > 1 && json.Unmarshal(got[1], &next) != nil {
		l.t.Fatalf("%v: got %s", o, text)
	}
	for _, row := range rows {
		keys = append(keys, int(row[0].(float64)))
	}
	return keys, next
}

func TestIndexesAgreeWithAPlainSort(t *testing.T) {
	values := []any{false, true, -1, 0, 2, "", "a", "a\x00", "a\x00b", "ab"}
	rng, model := rand.New(rand.NewPCG(1, 2)), plainRows{}
	l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	for round := range 1500 {
		field := func() any { return values[rng.IntN(len(values))] }
		key, other, row := rng.IntN(60), rng.IntN(60), map[string]any{"a": field(), "b": field()}
		if rng.IntN(8) == 0 {
			delete(row, "b")
		}
		switch n := rng.IntN(10); {
		case n == 0:
			l.call("try", key, row)
		case n == 1:
			l.call("expire", key)
			delete(model, key)
		case n == 2:
			l.call("rename", key, other)
			if model[key] != nil && key != other {
				model[other] = model[key]
				delete(model, key)
			}
		case model.hasDuplicate(key, row):
			l.wantNoTrace(encode(t, "set", key, row),
				"duplicate: another row of 'rows' has the same fields in the unique index 'ba'")
		default:
			l.want(encode(t, "set", key, row), "null")
			model[key] = row
		}
		if round%100 == 0 {
			l.restart()
		}
		o := map[string]any{"by": "ab", "reverse": rng.IntN(2) == 0, "limit": 1 + rng.IntN(5)}
		if n := rng.IntN(4); n > 1 {
			o["prefix"] = []any{field(), field()}[:n-1]
		}
		for _, end := range []string{"from", "to"} {
			if prefix, _ := o["prefix"].([]any); rng.IntN(3) == 0 && len(prefix) < 2 {
				o[end] = field()
			} else if rng.IntN(3) == 0 && len(prefix) == 2 {
				o[end] = rng.IntN(60)
			}
		}
		got, want := []int{}, model.selected(o)
		for more := true; more; more = o["after"] != nil {
			var keys []int
			keys, o["after"] = l.page(o)
			got = append(got, keys...)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("round %d, %#v: got %v, want %v", round, o, got, want)
		}
	}
}

func TestCursorSurvivesDeletesAndStaysInItsRange(t *testing.T) {
	l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	l.call("fill", 1, 28)
	of := func(a int, back bool, after any) map[string]any {
		return map[string]any{"by": "ab", "prefix": []any{a}, "limit": 2, "reverse": back, "after": after}
	}
	_, cursor := l.page(of(3, false, nil))
	l.call("delete", 10)
	for _, c := range []struct {
		a    int
		back bool
		want []int
	}{{3, false, []int{17, 24}}, {3, true, []int{3}}, {5, false, []int{5, 12}}, {1, false, nil},
		{5, true, nil}, {1, true, []int{22, 15}}} {
		if got, _ := l.page(of(c.a, c.back, cursor)); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
	for _, bad := range []any{"", "!", "AAAAAAAA", 7, cursor.(string) + "AA"} {
		l.wantAnswer("bad_arguments: after must be", "page", of(3, false, bad))
	}
	l.wantAnswer("bad_arguments: after must be", "page", map[string]any{"by": "ba", "after": cursor})
}

// TestBuildChangesNoOutcome interrupts a build at each step in each way. A twin gets the same
// writes, and sorts at the push.
func TestBuildChangesNoOutcome(t *testing.T) {
	next := ledger(2, ledgerIndexes, "")
	cancel, _ := EncodeCancel()
	for name, interrupt := range map[string]func(l *living){
		"nothing": func(*living) {},
		"restart": (*living).restart,
		"cancel":  func(l *living) { l.want(cancel, `{"builds":2}`) },
		"repeat":  func(l *living) { l.prepare(next) },
		"another": func(l *living) { l.prepare(ledger(2, `order = "b"`, "")) },
		"plan":    func(l *living) { l.wantNoTrace(planOf(t, next), "") },
	} {
		for at := range 5 {
			t.Run(fmt.Sprint(name, at), func(t *testing.T) { testBuild(t, next, at, interrupt) })
		}
	}
}

func testBuild(t *testing.T, next Source, at int, interrupt func(*living)) {
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	twin := installedIn(t, ledger(1, "", ""), NewestLanguage)
	both := func(data []byte, want string) {
		t.Helper()
		twin.index = l.index
		l.want(data, want)
		twin.want(data, want)
		if spentBy(l) != spentBy(twin) {
			t.Errorf("got the price %v during the build, want %v", spentBy(l), spentBy(twin))
		}
	}
	both(encode(t, "fill", 1, 1500), "null")
	l.prepare(next)
	for step := range 5 {
		if step == at {
			interrupt(l)
		}
		both(encode(t, "rename", 1400+step, -step), "null")
		both(encode(t, "rename", 10+step, 2000+step), "null")
		both(encode(t, "set", 20+step, map[string]any{"a": 0, "b": -step}), "null")
		both(encode(t, "try", 30, map[string]any{"a": 0, "b": 7}), "null")
		l.step()
	}
	both(encode(t, "set", 1300, map[string]any{"a": 0, "b": 7}), "null")
	both(encode(t, "set", 40, map[string]any{"b": []any{1}}), "null")
	both(pushOver(t, l.Machine, next), "refused: in the row 40, a field of the index 'ab'")
	both(encode(t, "delete", 40), "null")
	both(pushOver(t, l.Machine, next), "duplicate: the rows 7 and 1300 of 'rows' have the same")
	both(encode(t, "delete", 7), "null")
	both(pushOver(t, l.Machine, next), `{"hash"`)
	for _, by := range []string{"ab", "ba"} {
		l.wantAnswer(twin.ask("keys", map[string]any{"by": by}), "keys", map[string]any{"by": by})
		l.wantAnswer("1498", "count", by)
	}
	if l.Digest() != twin.Digest() || l.step() {
		t.Error("the build has left a trace")
	}
}

func TestBuildSortsInSteps(t *testing.T) {
	l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	l.call("fill", 1, 2500)
	l.want(pushOver(t, l.Machine, ledger(2, `indexes = { ab = { "a", "b" } }`, "")), `{"hash"`)
	l.wantAnswer(`{"builds":1,`, trialQuery, "", "", NewestLanguage, "")
	l.prepare(Source{})
	l.step()
	l.wantAnswer(`"complete":false,"done":1000,"order":"ba","rows":2500`, progressQuery)
	if steps := l.finish(); steps != 2 {
		t.Errorf("got %d more steps, want 2", steps)
	}
	l.wantAnswer(`"complete":true,"done":2500`, names.Script)
	l.call("set", 0, map[string]any{"a": 1, "b": 1})
	l.wantNoTrace(rollbackOf(t, l.Machine), "duplicate: the rows 0 and 1 ")
	l.call("delete", 0)
	l.want(rollbackOf(t, l.Machine), `{"hash"`)
	l.wantAnswer("2500", "count", "ba")
}

// TestNewCommandsAreUnknownInVersion6 protects the replay of logs that have these names.
func TestNewCommandsAreUnknownInVersion6(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), Language)
	l.wantNoTrace(encode(t, names.Prepare), UnknownCommand)
	l.wantNoTrace(encode(t, cancelCommand), UnknownCommand)
	data, err := encodeRollbackSkipping(scriptOf(l).Hash)
	l.wantNoTrace(must(t, data, err), BadArguments)
}

func TestOldRollbackCanSkipItsFunction(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), oldLanguage)
	l.do(pushOver(t, l.Machine, ledger(2, "", `rollback = function() fail("no") end`)))
	l.wantNoTrace(rollbackOf(t, l.Machine), "no: rollback")
	data, err := encodeRollbackSkipping(scriptOf(l).Hash)
	l.do(must(t, data, err))
	if l.Version() != 1 {
		t.Errorf("got version %d, want 1", l.Version())
	}
}

// filledLedger returns a machine with so many rows.
func filledLedger(b *testing.B, options string, rows int) (*Machine, func(data []byte)) {
	m, index := machineIn(b, ledger(1, options, ""), NewestLanguage), core.Index(0)
	do := func(data []byte) {
		index++
		if r := apply(b, m, []core.Entry{commandEntry(index, data)})[0]; r.Failure != nil {
			b.Fatal(r.Failure)
		}
	}
	for lo := 1; lo <= rows; lo += 1000 {
		do(encode(b, "fill", lo, lo+999))
	}
	return m, do
}

// BenchmarkPage reads 20 rows from the middle of an index.
func BenchmarkPage(b *testing.B) {
	for _, rows := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			m, _ := filledLedger(b, ledgerIndexes, rows)
			rng := rand.New(rand.NewPCG(1, 2))
			calls := make([][]byte, 10_000)
			for i := range calls {
				calls[i] = encode(b, "page", map[string]any{
					"by": "ab", "prefix": []any{i % 7}, "from": rng.IntN(rows - 200), "limit": 20,
				})
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if r := m.Query(calls[i%len(calls)]); r.Failure != nil {
					b.Fatal(r.Failure)
				}
			}
		})
	}
}

func TestIndexesOfOwnedMapsAreTheirOwn(t *testing.T) {
	l := installedIn(t, Source{Name: "owned.lua", Text: []byte(`
local owners = state.map("owners")
local rows = state.map("rows", { of = owners, indexes = { v = { "value", unique = true } } })
return { name = "owned", version = 1, commands = { run = function()
  for owner = 1, 2 do
    owners:set(owner, true)
    rows:of(owner):set_all { 30, 10 * owner, 25 }
  end
  owners:rename(2, 3)
  local _, cursor = rows:of(1):page { by = "v", limit = 1 }
  local mine = rows:of(3)
  return { mine:keys { by = "v", after = cursor }, (pcall(mine.set, mine, 4, 30)), mine:len() }
end } }`)}, NewestLanguage)
	l.want(encode(t, "run"), "[[2,3,1],false,3]")
}

func TestMistakesWithIndexesAreNamed(t *testing.T) {
	for options, want := range map[string]string{
		`indexes = { "a" }`:                             "indexes must be a table like",
		`indexes = { a = "a" }`:                         "the index 'a' must be a list of fields",
		`indexes = { a = {} }`:                          "has 0 fields, want 1 to 4",
		`indexes = { a = { "a", "a" } }`:                "must be different names",
		`indexes = { a = { "a", uniq = true } }`:        "has no option 'uniq'",
		`indexes = { key = { "a" } }`:                   "names another order",
		`indexes = { a = { "a" }, b = { "a" } }`:        "the indexes 'a' and 'b' are the same",
		`indexes = { a = { "a", "b", "c", "d", "e" } }`: "has 5 fields",
	} {
		_, err := New(ledger(1, options, ""), Config{Language: NewestLanguage})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", options, err, want)
		}
	}
	l := installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	l.call("fill", 1, 2)
	for _, field := range []any{[]any{}, strings.Repeat("x", 4097)} {
		got := l.call("set", 1, map[string]any{"b": field})
		if !strings.Contains(got, "index 'ab' of 'rows'") {
			t.Errorf("got %s", got)
		}
	}
	l.want(encode(t, "set", 1, map[string]any{"a": 1, "b": strings.Repeat("\x00", 4096)}), "null")
	l.wantAnswer("has no index 'c'; there is key, ab, ba", "count", "c")
	l.wantAnswer("name one with by", "keys", map[string]any{"prefix": []any{1}})
	l.wantAnswer("none of them nil", "keys", map[string]any{"by": "ab", "prefix": []any{}})
	l.wantAnswer("has null for a", "keys", map[string]any{"by": "ab", "prefix": []any{nil, 1}})
	l.wantAnswer("must be such", "keys", map[string]any{"by": "ab", "prefix": []any{[]any{}}})
	l.wantAnswer("limit must be an integer from 1 on", "page", map[string]any{"limit": 0})
}

// TestLookupsAndStoresBypassNothing has functions that need no interpreter on a plain map.
func TestLookupsAndStoresBypassNothing(t *testing.T) {
	source := func(version int, options, more string) Source {
		src := ledger(version, options, more)
		src.Text = bytes.Replace(src.Text, []byte("expires = true,"), nil, 1)
		return src
	}
	l := installedIn(t, source(1, "", ""), NewestLanguage)
	if len(writerOf(l).Lookups) != 1 || len(writerOf(l).Stores) != 1 {
		t.Fatalf("got the lookups %v and the stores %v", writerOf(l).Lookups, writerOf(l).Stores)
	}
	l.call("fill", 1, manyRows)
	indexed := source(2, ledgerIndexes, "")
	l.prepare(indexed)
	l.step()
	l.want(encode(t, "set", 1, map[string]any{"a": 2, "b": 2}), "null") // behind the cursor
	l.finish()
	l.want(pushOver(t, l.Machine, indexed), "duplicate: the rows 1 and 2 ")
	l.call("set", 1, map[string]any{"a": 1, "b": 1})
	l.want(pushOver(t, l.Machine, indexed), `{"hash"`)
	l.wantNoTrace(encode(t, "set", 1, map[string]any{"a": 2, "b": 2}), Duplicate)

	l.want(pushOver(t, l.Machine, source(3, "", oneWay(addC))), `{"hash"`)
	view, _ := l.View()
	defer view.Release()
	if got := shown1(t, view.Query(encode(t, "get", 1500))); !strings.Contains(got, `"c":1500`) {
		t.Errorf("got %s in a view, want a converted row", got)
	}
}
