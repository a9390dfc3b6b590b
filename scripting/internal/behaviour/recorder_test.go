package behaviour

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const recordedScript = `local kv = state.map("kv")
return { name = "m", version = 1, commands = {
	put = function(k, v) kv:set(k, v) return "OK" end,
	try = function(how)
		if how == "crash" then return how + 1 end
		if how == "spin" then while true do end end
		if how then fail(how, "secret") end
	end,
	say = function(text) print(text) end,
	later = function() timer.at(0, "try", "crash") end,
}, queries = {
	get = function(k) return kv:get(k) end,
	bad = function() error("no") end,
} }`

// recorded is a machine with a recorder, whose log and clock a test moves.
type recorded struct {
	*Machine
	t     *testing.T
	stats *stats.Recorder
	index core.Index
	now   time.Time
}

type acceptAll struct{}

func (acceptAll) Accepts(bool) bool { return true }
func (acceptAll) Print(Output)      {}

func recorderOf(m *Machine) *stats.Recorder {
	m.Recorder()
	return scriptOf(m).Recorder
}

func newRecorded(t *testing.T) *recorded {
	src := Source{Name: "m.lua", Text: []byte(recordedScript)}
	m, err := New(src, Config{Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	m.UsePrinter(acceptAll{})
	r := &recorded{Machine: m, t: t, stats: recorderOf(m), now: time.Unix(2e9, 0)}
	r.pass(0)
	return r
}

func (r *recorded) pass(d time.Duration) {
	r.now = r.now.Add(d)
	r.stats.Tick(r.now)
}

func (r *recorded) entry(name string, args ...any) core.Entry {
	data, err := EncodeCall(name, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.index++
	return core.Entry{
		Position: core.Position{Term: 1, Index: r.index}, Kind: core.EntryCommand, Data: data,
		Time: r.now.UnixNano(),
	}
}

func (r *recorded) applyAll(entries ...core.Entry) {
	if _, err := r.Apply(nil, entries); err != nil {
		r.t.Fatal(err)
	}
}

// repeat applies a command n times in one batch.
func (r *recorded) repeat(n int, name string, args ...any) (entries []core.Entry) {
	for range n {
		entries = append(entries, r.entry(name, args...))
	}
	r.applyAll(entries...)
	return entries
}

func (r *recorded) wantCounts(want string) {
	r.t.Helper()
	var got []string
	for _, f := range r.stats.Functions() {
		got = append(got, fmt.Sprint(f.Kind, " ", f.Name, " ", f.Calls, " ", f.Crashes, " ", f.Codes))
	}
	if text := strings.ReplaceAll(strings.Join(got, "; "), " map[]", ""); text != want {
		r.t.Errorf("got  %s\nwant %s", text, want)
	}
}

func (r *recorded) wantCrashing(when string, want bool) {
	r.t.Helper()
	if got := r.stats.Crashing(); (len(got) > 0) != want {
		r.t.Errorf("%s: got %v, want crashing %t", when, got, want)
	}
}

func TestRecorderCountsEachKindOfCall(t *testing.T) {
	r := newRecorded(t)
	r.repeat(2, "put", "k", "v")
	for _, how := range []any{nil, "crash", "spin", "sold_out", "sold_out"} {
		r.repeat(1, "try", how)
	}
	r.repeat(1, "later")
	r.repeat(1, "@fire")
	v, _ := r.View()
	for _, call := range [][]any{{"get", "k"}, {"get", 1}, {"bad"}} {
		data, _ := EncodeCall(call[0].(string), call[1:]...)
		v.Query(data)
	}
	v.Query(nil) // is no call
	v.Release()
	r.wantCounts("query bad 1 1; query get 2 0; command later 1 0; command put 2 0; " +
		"command try 5 2 map[sold_out:2]; timer try 1 1")
	var got []string
	for _, l := range r.stats.Log(1, stats.Cursor{}).Lines {
		got = append(got, fmt.Sprint(l.Kind, " ", l.Code, " ", l.Place))
	}
	want := "command error m.lua:5; command limit m.lua:6; timer error m.lua:5; query error m.lua:13"
	if text := strings.Join(got, "; "); text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

func TestQueryInABatchOfCommandsIsCountedAsLogged(t *testing.T) {
	r := newRecorded(t)
	e := r.entry("put", "k", "v")
	get, _ := EncodeCall("get", "k")
	items := []batch.Item{{Kind: batch.Command, Data: e.Data}, {Kind: batch.Query, Data: get}}
	e.Data = batch.Batch{Items: items}.Append(nil)
	r.applyAll(e)
	r.wantCounts("logged_query get 1 0; command put 1 0")
}

func TestRecorderIsBounded(t *testing.T) {
	r := newRecorded(t)
	r.repeat(1, "try", "crash")
	for i := range 1000 {
		r.repeat(1, fmt.Sprint("made_up", i))
		r.repeat(1, "try", fmt.Sprint("code", i))
		r.repeat(1, "say", strings.Repeat("x", 1000))
	}
	r.wantCounts("command @other 1000 0 map[unknown_command:1000]; command say 1000 0; command try " +
		"1001 1 map[@other:992 code0:1 code1:1 code2:1 code3:1 code4:1 code5:1 code6:1 code7:1]")
	log := r.stats.Log(1, stats.Cursor{Index: 0})
	if n := len(log.Lines); n < 32 || n > 64 || log.Lines[0].Code != Error || !log.LacksLogged {
		t.Errorf("got %d lines, the first %+v; want the error, the newest, and a loss", n, log.Lines[0])
	}
}

func TestMalformedInputHasALineButIsNoCrash(t *testing.T) {
	src := Source{Name: "m.lua", Text: []byte(`local time = library("time", 1)
		return { name = "m", version = 1, commands = { crash = function() error("no") end,
		  try = function(text) time.parse(text) end } }`)}
	for _, language := range []uint32{8, 9} {
		r := newRecorded(t)
		m, err := New(src, Config{Language: language})
		if err != nil {
			t.Fatal(err)
		}
		r.Machine, r.stats = m, recorderOf(m)
		r.pass(0)
		r.repeat(2, "crash")
		r.repeat(1000, "try", "noon")
		r.wantCounts("command crash 2 2; command try 1000 0 map[bad_arguments:1000]")
		lines := r.stats.Log(1, stats.Cursor{}).Lines
		last := lines[len(lines)-1]
		if lines[0].Code != Error || lines[1].Code != Error || last.Code != BadArguments ||
			last.Place != "m.lua:3" || !strings.HasPrefix(last.Text, `m.lua:3: time.parse: "noon" is`) {
			t.Errorf("version %d: got %+v first and %+v last", language, lines[:2], last)
		}
	}
}

func TestRecorderCountsNoEntryTwice(t *testing.T) {
	r := newRecorded(t)
	r.stats.Replay(3)
	entries := r.repeat(5, "say", "a")
	r.wantCounts("command say 2 0")
	r.Place(core.Position{Term: 1, Index: 2}) // as by a resync
	r.applyAll(append(entries[2:], r.entry("say", "b"))...)
	r.wantCounts("command say 3 0")
	if got := r.stats.Log(1, stats.Cursor{}).Lines; len(got) != 6 {
		t.Errorf("got %v, want a line for each entry", got)
	}
	r.index = 20
	r.Place(core.Position{Term: 1, Index: r.index})
	r.repeat(1, "say", "c")
	r.wantCounts("command say 1 0")
	if r.stats.Report("").From != 21 {
		t.Errorf("got %+v, want counts from index 21 on", r.stats.Report(""))
	}
}

func TestFunctionKeepsCrashing(t *testing.T) {
	r := newRecorded(t)
	r.repeat(100, "try", "sold_out")
	r.wantCrashing("after refusals", false)
	r.repeat(4, "try", "crash")
	r.wantCrashing("after four crashes", false)
	r.repeat(1, "try", "crash")
	r.pass(4 * time.Minute)
	r.wantCrashing("after five crashes", true)
	r.repeat(1, "try", "sold_out")
	r.wantCrashing("after an answer", false)
	for range 10 {
		r.repeat(1, "try", "crash")
		r.repeat(9, "try")
	}
	r.wantCrashing("at one call in ten", true)
	r.repeat(200, "try")
	r.wantCrashing("at one call in thirty", false)
	r.repeat(50, "try", "crash")
	r.wantCrashing("before a push", true)
	next := strings.Replace(recordedScript, "version = 1", "version = 2", 1)
	running, _ := r.Running()
	r.repeat(1, names.Push, "m.lua", []byte(next), NewestLanguage, running.Hash[:])
	r.wantCrashing("after a push", false)
}

func TestOldCrashesInOneBatchWithNewCallsRaiseNoAlarm(t *testing.T) {
	r := newRecorded(t)
	var entries []core.Entry
	for range 20 {
		entries = append(entries, r.entry("try", "crash"))
	}
	r.pass(10 * time.Minute)
	r.applyAll(append(entries, r.entry("put", "k", "v"))...)
	r.wantCrashing("after catching up", false)
}
