package monitor

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestFunctionsHaveFewLabelsAndKeepThem(t *testing.T) {
	var fs functions
	var all []scripting.FunctionStatistics
	for i := range 150 {
		name := fmt.Sprint("f", i)
		all = append(all, scripting.FunctionStatistics{Name: name, Kind: "query", Calls: 1})
	}
	other, sets := functionKey{scripting.OtherCommands, "query"}, 0
	for range 10 {
		m := new(labelledMachine)
		first := fs.label(m, all[1:])
		second := fs.label(m, all) // the new function comes first
		if second[other].Calls != first[other].Calls+1 || len(second) != len(first) ||
			len(second) > maxLabelledOfMachine+1 || int(second[other].Calls)+len(second)-1 != len(all) {
			t.Errorf("got %d sets and %d other calls, then %d and %d", len(first), first[other].Calls,
				len(second), second[other].Calls)
		}
		sets += len(second) - 1
	}
	if sets != maxLabelled {
		t.Errorf("got %d sets of labels, want %d", sets, maxLabelled)
	}
}

// withFailures replaces the functions of the default machine by one that crashes, and one that
// refuses.
func withFailures(t *testing.T, m *Monitor) {
	lua, err := scripting.New(scripting.Source{Name: "m.lua", Text: []byte(`return { name = "m",
		version = 1, commands = { no = function() fail("no", "") end },
		queries = { bad = function() error("bad") end } }`)}, scripting.Config{})
	if err != nil {
		t.Fatal(err)
	}
	m.functions.add(core.DefaultGroup, lua.Recorder())
	for range 5 {
		lua.Query([]byte("\x91\xa3bad"))
	}
	no := core.Entry{Position: core.Position{Term: 1, Index: 1}, Data: []byte("\x91\xa2no")}
	if _, err := lua.Apply(nil, []core.Entry{no}); err != nil {
		t.Fatal(err)
	}
	wantMetrics(t, m, `function_crashing{function="bad",kind="query",machine="default"} 1`,
		`function_crashes_total{function="bad",kind="query",machine="default"} 5`,
		`function_refusals_total{code="no",function="no",kind="command",machine="default"} 1`)
}
