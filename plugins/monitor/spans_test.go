package monitor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	batches "github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// growing has one function that writes, as a command and as a route.
const growing = `local rows = state.map("rows")
local function keep() rows:set(ctx.index(), ("x"):rep(8192)) end
return { name = "growing", version = 1, commands = { keep = keep },
  queries = { count = function() return 1 end }, routes = { ["POST /keep"] = keep } }`

func encodeCall(t *testing.T, name string, args ...any) []byte {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// tracedNames returns the name and the functions in the span of a request.
func tracedNames(r core.Request) (name string, functions []string) {
	t := tracer{Tracer: sdk.NewTracerProvider().Tracer("")}
	for _, a := range t.startRequest(&r, kindOf(&r), at(0, 0)).(sdk.ReadOnlySpan).Attributes() {
		switch a.Key {
		case "tidelock.name":
			name = a.Value.AsString()
		case "tidelock.functions":
			functions = a.Value.AsStringSlice()
		}
	}
	return name, functions
}

// TestWrappedFunctionHasOneName sends a function through each wrapper. Its growth, its statistics
// and its trace must be under the same name.
func TestWrappedFunctionHasOneName(t *testing.T) {
	spec, _ := reserved.NewRouteSpec("POST /keep", "", nil)
	routes, _ := reserved.NewRouteTable([]*reserved.RouteSpec{spec})
	match, _, _ := routes.Match("POST", "/keep")
	keep, count := encodeCall(t, "keep"), encodeCall(t, "count")
	items := []batches.Item{{Kind: batches.Command, Data: keep}, {Kind: batches.Command, Data: keep}}
	const command, query = core.RequestCommand, core.RequestQuery
	cases := map[string]struct {
		kind            core.RequestKind
		data            []byte
		function, title string
	}{
		byname.Name:     {command, byname.Call{Function: "keep"}.Append(nil), "keep", "keep"},
		batches.Name:    {command, batches.Batch{Items: items}.Append(nil), "keep", batches.Name},
		reserved.Wait:   {command, encodeCall(t, reserved.Wait, keep), "keep", "keep"},
		reserved.Route:  {command, match.Encode(reserved.RouteRequest{}), "POST /keep", reserved.Route},
		reserved.Poll:   {query, encodeCall(t, reserved.Poll, keep, true, 0, ""), "keep", "keep"},
		reserved.Follow: {query, encodeCall(t, reserved.Follow, count, ""), "count", reserved.Follow},
	}
	for wrapper, c := range cases {
		t.Run(wrapper, func(t *testing.T) {
			request := core.Request{Kind: c.kind, Data: c.data}
			title, traced := tracedNames(request)
			if title != c.title || !slices.Equal(traced, []string{c.function}) {
				t.Errorf("the span has %s and %q, want %s and %s", title, traced, c.title, c.function)
			}
			m := runWatched(t, request)
			if wrapper == reserved.Poll { // it is not counted, and leaves the command to an entry
				m = runWatched(t, request, core.Request{Kind: command, Data: keep})
			}
			if got := m.Recorder().Functions(); len(got) != 1 || got[0].Name != c.function {
				t.Errorf("the statistics have %+v, want %s", got, c.function)
			}
			if got := m.ExpectedGrowth(c.data); c.kind == command && got != 1 {
				t.Errorf("got the growth %d, want 1", got)
			}
			if got := m.ExpectedGrowth(keep) > 0; got != (c.function == "keep") {
				t.Errorf("after a call of %s, keep counts as growing: %t", c.function, got)
			}
		})
	}
}

// runWatched runs requests in a new machine that keeps statistics and watches its growth.
func runWatched(t *testing.T, requests ...core.Request) *scripting.Machine {
	src := scripting.Source{Name: "growing.lua", Text: []byte(growing)}
	m, err := scripting.New(src, scripting.Config{Language: 8})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	m.Recorder()
	m.WatchGrowth(true)
	for i, r := range requests {
		results := make([]core.Result, 1)
		if r.Kind == core.RequestQuery {
			v, _ := m.View() // it never fails
			results[0] = v.Query(r.Data)
			v.Release()
		} else {
			e := core.Entry{Position: core.Position{Term: 1, Index: core.Index(i + 1)}, Data: r.Data}
			results, err = m.Apply(nil, []core.Entry{e})
		}
		if err != nil || results[0].Failure != nil {
			t.Fatalf("%q: got %v, %v", r.Data, results, err)
		}
	}
	return m
}

func TestSpanNamesFewFunctions(t *testing.T) {
	var b batches.Batch
	for i := range 2 * maxSpanFunctions {
		name := fmt.Sprint("f", i, strings.Repeat("x", maxTextBytes))
		data := value.AppendString(value.AppendArray(nil, 1), name)
		b.Items = append(b.Items, batches.Item{Kind: batches.Query, Data: data})
	}
	_, got := tracedNames(core.Request{Kind: core.RequestQuery, Data: b.Append(nil)})
	if len(got) != maxSpanFunctions || len(got[0]) != maxTextBytes {
		t.Errorf("got %q, want %d names of %d bytes", got, maxSpanFunctions, maxTextBytes)
	}
}
