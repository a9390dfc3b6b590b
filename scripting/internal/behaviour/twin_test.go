package behaviour_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// twins applies one log to a machine that goes on and answers queries in between, and to one that
// is restored before every entry. What outlives a call outside the state makes them differ.
type twins struct {
	t             *testing.T
	src           scripting.Source
	config        scripting.Config
	old, restored *scripting.Machine
	index         core.Index
	view          core.View // of old; it makes writes copy
	succeeded     int
	user, claims  string // of an end user who sends the next command; else users take turns
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newTwins(t *testing.T, src scripting.Source, language uint32) *twins {
	w := &twins{t: t, src: src, config: scripting.Config{Readers: 1, Language: language}}
	w.config.Seed = scripting.Seed{1} // for scripts that use state.random
	var err error
	if w.old, err = scripting.New(src, w.config); err != nil {
		t.Fatalf("%v\n%s", err, src.Text)
	}
	w.restored = must(scripting.New(src, w.config))
	return w
}

// now returns the time of the next entry, in milliseconds.
func (w *twins) now() int64 { return 1_700_000_000_000 + 700*int64(w.index+1) }

func (w *twins) restart() {
	snapshot := must(w.restored.Snapshot())
	defer snapshot.Release()
	var body bytes.Buffer
	must(snapshot.WriteTo(&body))
	w.restored = must(scripting.NewEmpty(scripting.Default(), w.config))
	if err := w.restored.Restore(&body); err != nil {
		w.t.Fatal(err)
	}
}

// apply applies a command, and then the timers if one is due.
func (w *twins) apply(data []byte) {
	w.t.Helper()
	w.applyEntry(data)
	if due, ok := w.old.NextTimer(); ok && due <= w.now() {
		w.applyEntry(scripting.Fire())
	}
}

func (w *twins) applyEntry(data []byte) {
	w.t.Helper()
	e := core.Entry{Kind: core.EntryCommand, Time: w.now() * 1e6, Data: data}
	w.index++
	e.Position, e.Client = core.Position{Term: 1, Index: w.index}, uint64(w.index%3)
	users := []string{[]string{"", "ann", "bob"}[w.index/2%3]}
	claims := []string{w.claims}
	if w.claims != "" {
		users[0], w.claims = w.user, ""
	}
	w.restart()
	outcome := func(m *scripting.Machine) string {
		r := must(m.ApplyWithClaims(nil, []core.Entry{e}, users, claims))[0]
		if r.Failure == nil && m == w.old {
			w.succeeded++
		}
		steps, bytes := m.Spent()
		size, _ := m.Size()
		text := fmt.Sprintf("%q %v, %x, size %d", r.Value, r.Failure, m.Digest(), size)
		if data[2] != '@' { // Spent is not defined for reserved commands
			text += fmt.Sprintf(", %d steps, %d B", steps, bytes)
		}
		return text
	}
	if got, want := outcome(w.old), outcome(w.restored); got != want {
		w.t.Fatalf("index %d, %.200q:\nwent on:  %.600s\nrestored: %.600s\n%s", w.index, data, got, want,
			w.src.Text)
	}
}

// query runs a query on the interpreter of the commands, and on a view that stays open.
func (w *twins) query(data []byte) {
	w.old.QueryAs(data, "eve")
	if w.view != nil {
		w.view.Release()
	}
	w.view = must(w.old.View())
	w.view.Query(data)
}

func TestRestartChangesNothingInRandomPrograms(t *testing.T) {
	for _, language := range []uint32{scripting.Language, scripting.NewestLanguage} {
		t.Run(fmt.Sprint("language ", language), func(t *testing.T) {
			entries, succeeded := 0, 0
			for seed := range uint64(*twinPrograms) {
				rng := rand.New(rand.NewPCG(seed, 29))
				w := newTwins(t, randomMachine(rng, language), language)
				call := func(kind string) []byte {
					return must(scripting.EncodeCall(fmt.Sprint(kind, rng.IntN(functions)), rng.IntN(6)))
				}
				for range 30 {
					w.query(call("q"))
					if rng.IntN(5) > 0 {
						w.apply(call("c"))
						continue
					}
					w.apply(batch.Batch{IsTransaction: true, Items: []batch.Item{
						{Kind: batch.Command, Data: call("c")}, {Kind: batch.Query, Data: call("q")},
						{Kind: batch.Command, Data: call("c")},
					}}.Append(nil))
				}
				entries, succeeded = entries+int(w.index), succeeded+w.succeeded
			}
			if 2*succeeded < entries || succeeded == entries {
				t.Errorf("%d of %d entries have succeeded", succeeded, entries)
			}
		})
	}
}

func TestRestartChangesNothingInExamples(t *testing.T) {
	tests, err := filepath.Glob("../../../examples/*/*_test.lua")
	if err != nil || len(tests) < 10 {
		t.Fatalf("got %q, %v", tests, err)
	}
	tests = append(tests, "../../machines/kv_test.lua", "../../machines/redis/redis_test.lua")
	for _, path := range tests {
		t.Run(filepath.Base(path), func(t *testing.T) {
			src := must(scripting.ReadSource(path[:len(path)-len("_test.lua")] + ".lua"))
			workload := must(must(luatest.Load(path)).Workload(rand.NewPCG(1, 2)))
			w := newTwins(t, src, scripting.NewestLanguage)
			for i := 0; i < 60 || w.succeeded < 20 && i < 500; i++ {
				call := must(workload.Next(w.now()))
				if queries := w.old.Queries(); len(queries) > 0 {
					name := queries[i%len(queries)]
					args := call.Args[:min(len(call.Args), w.old.Parameters(name))]
					w.query(must(scripting.EncodeCall(name, args...)))
				}
				w.user, w.claims = workload.User(), workload.Claims()
				w.apply(must(call.Encode()))
			}
			if w.succeeded < 20 {
				t.Errorf("only %d commands have succeeded", w.succeeded)
			}
		})
	}
}

// TestRandomProgramsStayWithinTheirSizeLimit also expects both twins to refuse the same commands.
func TestRandomProgramsStayWithinTheirSizeLimit(t *testing.T) {
	reached := 0
	for seed := range uint64(*twinPrograms) / 2 {
		rng := rand.New(rand.NewPCG(seed, 45))
		w := newTwins(t, randomMachine(rng, scripting.NewestLanguage), scripting.NewestLanguage)
		call := func() []byte {
			return must(scripting.EncodeCall(fmt.Sprint("c", rng.IntN(functions)), rng.IntN(6)))
		}
		first, _ := w.old.Size()
		limit := first + 1 + rng.Int64N(600)
		w.old.SetMaxSize("m", limit)
		w.restored.SetMaxSize("m", limit)
		for range 20 {
			data := call()
			if rng.IntN(5) == 0 {
				data = batch.Batch{IsTransaction: true, Items: []batch.Item{
					{Kind: batch.Command, Data: data}, {Kind: batch.Command, Data: call()},
				}}.Append(nil)
			}
			w.apply(data)
			if size, _ := w.old.Size(); size > limit {
				t.Fatalf("seed %d, index %d: size %d, limit %d\n%s", seed, w.index, size, limit, w.src.Text)
			} else if size > first {
				reached++
			}
		}
	}
	if reached == 0 {
		t.Error("no state has grown")
	}
}

// TestRestartChangesNothingAfterKnownTraps has the histories in which replicas once differed.
func TestRestartChangesNothingAfterKnownTraps(t *testing.T) {
	overflow := `local function fat() local a` + strings.Repeat(", a", 190) + `
	    return 1 + fat() end
	  local function wide(n, ...) return 1 + (n == 0 and fat() or wide(n - 1, ...)) end
	  local function deep(n)
	    if n == 0 then return 0 end
	    return 1 + deep(n - 1) end
	  function before() return deep(1990) end
	  function after() return wide(60, unpack({}, 1, 5000)) end`
	const cache = `local function pad(i) compile("--" .. i .. (" "):rep(200000), {}) end
	  function before(i) pad(i) end
	  function after()
	    local text = "return '" .. ("a"):rep(6400) .. "'"
	    local a = compile(text, {})()
	    pad("other")
	    return a == compile(text, {})()
	  end`
	const module = `require "counter"
	  function before() return require("counter").field() end
	  after = before`
	for name, c := range map[string]struct {
		text  string
		since uint32
	}{"overflow": {overflow, 6}, "cache": {cache, 6}, "module": {module, 7}} {
		text := c.text + `
		  return {name = "trap", version = 1, commands = {before = before, after = after}}`
		src := scripting.Source{Name: "trap.lua", Text: bundle.Bundle([]bundle.File{
			{Text: []byte(text)}, {Module: "counter", Text: []byte(twinModule)},
		})}
		for language := c.since; language <= scripting.NewestLanguage; language++ {
			t.Run(fmt.Sprint(name, " in ", language), func(t *testing.T) {
				w := newTwins(t, src, language)
				for i := range 10 {
					w.apply(must(scripting.EncodeCall("before", []any{i}[:w.old.Parameters("before")]...)))
				}
				w.apply(must(scripting.EncodeCall("after")))
			})
		}
	}
}
