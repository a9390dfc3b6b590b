package scripting_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/reserved.golden anew")

// sampleScript runs in every version of the language, unless the arguments add newer features.
func sampleScript(version int, declarations, fields string) scripting.Source {
	return scripting.Source{Name: "s.lua", Text: fmt.Appendf(nil, `%s
local rows = state.map("rows")
%s
return { name = "s", version = %d, %s
  commands = {
    ---@param text string
    add = function(text) rows:set(ctx.index(), text) end,
    idle = function() end,
  },
  queries = {
    ---@param key integer
    get = function(key) return key end,
  } }`, scripting.TypesDirective, declarations, version, fields)}
}

// fullScript has a service and routes.
func fullScript() scripting.Source {
	return sampleScript(1, `local bank = service("bank")`, `routes = {
  ["POST /rows"] = function(r) rows:set(ctx.index(), r.body) end, `+
		`["GET /rows"] = function() end },`)
}

// sample is a request, and its label in the golden file.
type sample struct {
	label string
	data  []byte
}

// samplesFor returns requests with every reserved name, for a machine that runs a script.
func samplesFor(t *testing.T, running scripting.Source) (all []sample) {
	call := func(name string, args ...any) []byte {
		data, err := scripting.EncodeCall(name, args...)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	add := func(label string, args ...any) {
		all = append(all, sample{label, call(strings.Fields(label)[0], args...)})
	}
	sum, next := sha256.Sum256(running.Text), sampleScript(2, "", "")
	hash, plan := sum[:], 1<<16+8
	for name := range strings.FieldsSeq(`add get @unknown @cancel @collections @describe @files @fire
		@progress @routes @script`) {
		add(name)
	}
	add("@announce", "news", 1, 1, []any{false, "news", 1})
	add("@answer", "bank/1", 200, "")
	add("@attempts", "")
	add("@calls", "drop", "bank/1")
	add("@changes", "k", 0, 10)
	add("@eval", "print(1) return rows:len()")
	add("@events", "news", 0, 10)
	add("@events without topic and limit", nil, 0, 0)
	add("@filter", `[["value","contains","x"]]`, 0, "rows", "", "", 10)
	add("@fire with an argument", 1)
	add("@install", next.Name, next.Text, 6)
	add("@invariant", next.Name, next.Text, 6)
	add("@logs", "")
	add("@losses", next.Name, next.Text, 6)
	add("@mark", true)
	add("@news", 0, "x") // like @mark, it is malformed: valid answers have random parts
	add("@outdated", "")
	add("@prepare", next.Name, next.Text, hash)
	add("@push", next.Name, next.Text, 6, hash)
	add("@push as a plan", next.Name, next.Text, plan, hash)
	add("@receivers", "news", 1)
	add("@rehearse", next.Name, next.Text, 6)
	add("@rollback", hash)
	add("@rollback that skips", hash, true)
	add("@rows", "rows", "", "", 10)
	add("@accept", hash)
	add("@seed", make([]byte, 32))
	add("@seed that is short", "x")
	add("@stats", "")
	add("@subscribed", false, "*")
	add("@subscribers", []any{"news"})
	add("@timers", 10)
	add("@timers with a verb", "drop", "1")
	add("@timezones")
	add("@timezones with rules", "2027a", "", false)
	add("@trial", next.Name, next.Text, 6, "")
	add("@undo", "guard", "12345678")
	add("@undo without a guard", "restore", "1", 1, false, []any{})
	add("@upgrade", 8, hash)
	add("@upgrade as a plan", plan, hash)
	return append(all, wrapperSamples(call)...)
}

// wrapperSamples returns the requests that wrap other calls.
func wrapperSamples(call func(string, ...any) []byte) (all []sample) {
	named := func(function, parameter string, v []byte) []byte {
		arguments := []byname.Argument{{Name: parameter, Value: v}}
		return byname.Call{Function: function, Arguments: arguments}.Append(nil)
	}
	batched := func(kind batch.Kind, data []byte) []byte {
		return batch.Batch{Items: []batch.Item{{Kind: kind, Data: data}}}.Append(nil)
	}
	text, number := value.AppendString(nil, "x"), value.AppendNumber(nil, 1)
	for _, c := range []struct {
		label          string
		command, query []byte
	}{
		{"", call("add", "x"), call("get", 1)},
		{" of a wrong type", call("add", 1), call("get", "x")},
		{" by name", named("add", "text", text), named("get", "key", number)},
		{" by name of a wrong type", named("add", "text", number), named("get", "key", text)},
	} {
		all = append(all,
			sample{"@wait for add" + c.label, call("@wait", c.command)},
			sample{"@poll for add" + c.label, call("@poll", c.command, true, 0, "")},
			sample{"@follow of get" + c.label, call("@follow", c.query, "")},
			sample{"@batch of add" + c.label, batched(batch.Command, c.command)},
			sample{"@batch of get" + c.label, batched(batch.Query, c.query)})
	}
	post, _ := reserved.NewRouteSpec("POST /rows", "", nil)
	get, _ := reserved.NewRouteSpec("GET /rows", "", nil)
	routes, _ := reserved.NewRouteTable([]*reserved.RouteSpec{get, post})
	for _, method := range []string{"POST", "GET"} {
		m, _, _ := routes.Match(method, "/rows")
		all = append(all, sample{"@route " + method, m.Encode(reserved.RouteRequest{Body: text})})
	}
	return append(all,
		sample{"@named add", named("add", "text", text)},
		sample{"@named add of a wrong type", named("add", "text", number)},
		sample{"@named get", named("get", "key", number)},
		sample{"@wait for idle", call("@wait", call("idle"))},
		sample{"@wait for @fire", call("@wait", scripting.Fire())},
		sample{"@batch of idle", batched(batch.Command, call("idle"))},
		sample{"@batch of @fire", batched(batch.Command, scripting.Fire())},
		sample{"@batch that is malformed", call("@batch", 1)},
		sample{"@follow that is malformed", call("@follow", 1)},
		sample{"@named that is malformed", call("@named", 1)},
		sample{"@route that is malformed", call("@route", 1)})
}

// outcome returns the code of a failure or "ok", and a checksum of the whole result.
func outcome(r core.Result) string {
	if f := r.Failure; f != nil {
		return fmt.Sprintf("%s:%04x", f.Code, uint16(crc32.ChecksumIEEE([]byte(f.Message))))
	}
	return fmt.Sprintf("ok:%04x", uint16(crc32.ChecksumIEEE(r.Value)))
}

func applyOne(t *testing.T, m core.StateMachine, data []byte) core.Result {
	e := core.Entry{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryCommand, Data: data}
	results, err := m.Apply(nil, []core.Entry{e})
	if err != nil {
		t.Fatal(err)
	}
	return results[0]
}

func openSample(t *testing.T, src scripting.Source, language uint32) *scripting.Machine {
	m, err := scripting.New(src, scripting.Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// properties formats what a node asks about a request before it runs.
func properties(m *scripting.Machine, data []byte) string {
	command, note := m.ActionOf(data, false)
	query, _ := m.ActionOf(data, true)
	large := append(data[:len(data):len(data)], make([]byte, 20<<10)...)
	text := fmt.Sprintf("  command=%v query=%v parts=%v note=%q\n  public=%t growth=%d padded=%d",
		command, query, m.PartsOf(data), note, m.IsPublic(data), m.ExpectedGrowth(data),
		m.ExpectedGrowth(large))
	if f := m.Admit(data); f != nil {
		text += " refused=" + f.Code
	}
	return text + "\n"
}

// TestReservedCallsKeepTheirAnswers sends every reserved name as a command and as a query. Results
// of commands are replicated, so they may change only in a language that is not released.
func TestReservedCallsKeepTheirAnswers(t *testing.T) {
	plain, full := sampleScript(1, "", ""), fullScript()
	watched := openSample(t, full, 8)
	watched.WatchGrowth(true)
	grow, _ := scripting.EncodeCall("add", strings.Repeat("x", 8<<10))
	applyOne(t, watched, grow)
	inGo, err := gomachine.New(gomachine.Spec{Name: "stock", State: 7})
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	run := func(label string, m *scripting.Machine, data []byte) {
		v, _ := m.View()
		defer v.Release()
		query := outcome(m.Query(data))
		if onView := outcome(v.Query(data)); onView != query {
			query += " view=" + onView
		}
		fmt.Fprintf(&got, "  %s: query=%s command=%s", label, query, outcome(applyOne(t, m, data)))
		steps, _ := m.Spent()
		fmt.Fprintf(&got, " steps=%d digest=%04x\n", steps, uint16(m.Digest()))
	}
	forPlain := samplesFor(t, plain)
	for i, s := range samplesFor(t, full) {
		fmt.Fprintf(&got, "%s\n%s", s.label, properties(watched, s.data))
		for language := uint32(5); language <= 8; language++ {
			run(fmt.Sprint(language), openSample(t, plain, language), forPlain[i].data)
		}
		run("8, full", openSample(t, full, 8), s.data)
		fmt.Fprintf(&got, "  Go: query=%s command=%s\n", outcome(inGo.Query(s.data)),
			outcome(applyOne(t, inGo, s.data)))
	}
	compareWithGolden(t, "testdata/reserved.golden", got.String())
}

func compareWithGolden(t *testing.T, path, got string) {
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(want), "\n")
	if len(gotLines) != len(wantLines) {
		t.Fatalf("got %d lines, want %d; -rewrite records new samples", len(gotLines), len(wantLines))
	}
	var label string
	for i, line := range gotLines {
		if !strings.HasPrefix(line, " ") {
			label = line
		}
		if line != wantLines[i] {
			t.Errorf("%s:\ngot  %s\nwant %s", label, line, wantLines[i])
		}
	}
}
