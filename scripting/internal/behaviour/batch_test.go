package behaviour

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const batchScript = `local kv = state.map("kv")
local rows = state.map("rows", { of = kv })
return { name = "b", version = 1, limits = { steps = 500000 },
  allow = function(user, command) return command ~= "secret" end,
  commands = {
    add = function() return kv:add("n", 1) end,
    secret = function() end,
    spin = function() while true do end end,
    take = function() kv:add("n", 100) wait({ "a", "b" }, 5) return "late" end,
    again = function() wait({ "a" }, nil, { "x" }) end,
    costly = function() return compile("return 1 --" .. ("x"):rep(22000), {})() end,
    churn = function() for i = 1, 9 do kv:set(i, 1) rows:of(i):set(1, 1) kv:delete(i) end end,
    run = function(text)
      local env = { x = 1 }
      local f, problem = compile(text, env)
      return problem or { f(7), env.y }
    end,
  },
  queries = {
    get = function() return kv:get("n") end,
    large = function() return ("x"):rep(600000) end,
    now = function() return ctx.now() end,
    dice = function() return ctx.random(1e9) end,
  },
}`

func newBatchMachine(t *testing.T) *living {
	m, err := New(Source{Name: "b.lua", Text: []byte(batchScript)}, configIn(NewestLanguage))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return &living{Machine: m, t: t}
}

// runBatch applies calls without arguments at the time 5 s, and describes their outcomes.
func runBatch(t *testing.T, m *living, isTransaction bool, names string) string {
	b := batch.Batch{IsTransaction: isTransaction}
	for name := range strings.FieldsSeq(names) {
		kind := batch.Blocking
		if slices.Contains(m.Queries(), name) {
			kind = batch.Query
		} else if isTransaction {
			kind = batch.Command
		}
		b.Items = append(b.Items, batch.Item{Kind: kind, Data: encode(t, name)})
	}
	m.index++
	e := commandEntry(m.index, b.Append(nil))
	e.Time = 5e9
	result := apply(t, m.Machine, []core.Entry{e})[0]
	if result.Failure != nil {
		return "all: " + result.Failure.Code
	}
	outcomes, _, err := batch.DecodeOutcomes(nil, result.Value)
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, o := range outcomes {
		switch {
		case o.Wait != nil:
			words = append(words, fmt.Sprintf("{%v %d}%s", o.Wait.Topics, o.Wait.MS, o.Wait.Call))
		case o.Failure != nil:
			words = append(words, o.Failure.Code)
		default:
			words = append(words, fmt.Sprintf("%.6s", show(t, o.Value)))
		}
	}
	return strings.Join(words, " ")
}

func TestBatchRunsEachCallAsIfItCameAlone(t *testing.T) {
	for _, c := range []struct{ calls, pipeline, transaction string }{
		{"add secret @fire add", "1 forbidden unknown_command 2", "3 forbidden unknown_command 4"},
		{"add take get", "1 {[a b] 5}", `2 "late" 102`},
		{"again", "{[a] 0}\x92\xa5again\xa1x", "null"},
		{"add spin add", "1 limit", "all: limit"},
		{"large large large add", `"xxxxx`, `"xxxxx "xxxxx "xxxxx 1`},
	} {
		m := newBatchMachine(t)
		for i, want := range []string{c.pipeline, c.transaction} {
			if got := runBatch(t, m, i == 1, c.calls); got != want {
				t.Errorf("%s: got %s, want %s", c.calls, got, want)
			}
		}
	}
}

func TestBatchPaysOnceForCompilingAText(t *testing.T) {
	m, calls := newBatchMachine(t), strings.Repeat("costly ", 50)
	if got, want := runBatch(t, m, true, calls), strings.Repeat(" 1", 50)[1:]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	runBatch(t, m, true, "costly")
	if got := writerOf(m).Used().Steps; got < 8*22000 {
		t.Errorf("the next batch took %d steps, want the whole price", got)
	}
	old, err := New(Source{Name: "b.lua", Text: []byte(batchScript)}, Config{Language: Language})
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	got, want := runBatch(t, &living{Machine: old}, true, calls), "1 1 1 limit"
	if !strings.HasPrefix(got, want) {
		t.Errorf("version 6: got %s, want %s", got, want)
	}
}

func TestVersion5HasNoBatch(t *testing.T) {
	m, err := New(Default(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	f := apply(t, m, []core.Entry{commandEntry(1, batch.Batch{}.Append(nil))})[0].Failure
	if f == nil || f.Error() != "unknown_command: kv has no '@batch'" {
		t.Errorf("got %v", f)
	}
}

func TestRowsAreFreedAsFastAsTheyAreDeleted(t *testing.T) {
	m := newBatchMachine(t)
	runBatch(t, m, true, strings.Repeat("churn ", 30)+"add")
	if n := spaceOf(m).Live().Len(1); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

func TestOnlyQueriesOutsideTheLogSeeTheClock(t *testing.T) {
	m, wall := newBatchMachine(t), int64(8e9)
	m.UseClock(func() int64 { wall += 1e9; return wall })
	if got := show(t, m.Query(encode(t, "now")).Value); got != "9000" {
		t.Errorf("got %s, want 9000", got)
	}
	if dice := encode(t, "dice"); bytes.Equal(m.Query(dice).Value, m.Query(dice).Value) {
		t.Error("two queries have the same random number")
	}
	const calls = "now dice dice"
	got, want := runBatch(t, m, true, calls), runBatch(t, newBatchMachine(t), true, calls)
	if got != want {
		t.Errorf("replicas differ: got %s, want %s", got, want)
	}
	for name, wantsTag := range map[string]bool{"get": true, "now": false, "dice": false} {
		answer := m.Query(encode(t, names.Follow, string(encode(t, name)), "")).Value
		if hasTag := len(answer) > partBytes; hasTag != wantsTag {
			t.Errorf("following %s: got %q", name, answer)
		}
	}
}

func TestCompiledTextSeesOnlyItsEnvironment(t *testing.T) {
	m := newBatchMachine(t)
	for text, want := range map[string]string{
		"function g() y = x + 1 end g() return ...": "[7,2]",
		"return (kv or state or pairs) == nil":      "[true]",
		"return +":                                  `"chunk:1: `,
		"\nreturn x.y.z":                            "error: chunk:2: attempt to index",
		"while true do end":                         "limit: ",
	} {
		var steps [2]int64
		for i := range steps {
			m.index++
			r := apply(t, m.Machine, []core.Entry{commandEntry(m.index, encode(t, "run", text))})[0]
			got := fmt.Sprint(r.Failure)
			steps[i], _ = m.Spent()
			if r.Failure == nil {
				got = show(t, r.Value)
			}
			if !strings.HasPrefix(got, want) || steps[i] != steps[0] {
				t.Errorf("%q: got %s in %v steps, want %s at one price", text, got, steps, want)
			}
		}
	}
}
