package journal_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

var seeds = flag.Uint64("seeds", 5, "the number of random logs")

// operations has a command that runs a list of operations, and a query that lists all rows.
const operations = `
local owners = state.map("owners", { expires = true, changes = true, order = "value" })
local others = state.map("others")
local plain = state.map("plain", { expires = true, keep_expiry = false })
local top = { owners = owners, others = others, plain = plain }
local inner = { items = state.map("items", { of = owners, order = "value" }),
  tags = state.map("tags", { of = owners }), notes = state.map("notes", { of = others }) }
local owner_of = { items = owners, tags = owners, notes = others }

local function run(name, owner, verb, a, b, n)
  local m = top[name]
  if not m then
    if not owner_of[name]:has(owner) then owner_of[name]:set(owner, 0) end
    m = inner[name]:of(owner)
  end
  if verb == "set" then m:set(a, n)
  elseif verb == "add" then m:add(a, n)
  elseif verb == "delete" then m:delete(a)
  elseif verb == "nil" then m:set(a, nil)
  elseif verb == "rename" then m:rename(a, b)
  elseif verb == "expire" then m:expire(a, n > 0 and ctx.time() + 3 * n or nil)
  elseif verb == "fill" then for i = 1, 70 do m:set("k" .. i, i % 3) end
  elseif verb == "clear" then m:remove({})
  elseif verb == "cut" then m:remove({ skip = n })
  elseif verb == "sorted" then m:remove({ by = "value", skip = n })
  elseif verb == "value" then m:remove_value(n) end
end

return { name = "operations", version = 1,
  commands = {
    run = function(list, fails)
      for _, o in ipairs(list) do
        pcall(function() run(unpack(o)) assert(not o[7]) end)
      end
      if fails then fail("undone") end
    end,
    one = function(...) run(...) end,
    put = function(key, v) plain:set(key, v) end,
  },
  queries = { dump = function()
    local all = {}
    for name, m in pairs(top) do
      for k, v in m:pairs() do
        all[#all + 1] = { name, "", k, v, m ~= others and m:expires(k) or 0 }
      end
    end
    for name, m in pairs(inner) do
      for owner in owner_of[name]:pairs() do
        for k, v in m:of(owner):pairs() do all[#all + 1] = { name, owner, k, v, 0 } end
      end
    end
    return all
  end },
}`

func ownerOf(collection string) string {
	return map[string]string{"items": "owners", "tags": "owners", "notes": "others"}[collection]
}

func keyOf(text any) string {
	if text == "" {
		return ""
	}
	return string(state.StringKey(nil, text.(string)))
}

// follower keeps a copy of the rows by nothing but Changes.
type follower struct {
	t       *testing.T
	machine *scripting.Machine
	reader  journal.Reader
	rows    map[journal.Row]journal.Content
	touched map[journal.Touch]bool // by the last entry
	index   core.Index
}

func follow(t *testing.T, language uint32) *follower {
	text := operations
	if language < 7 {
		text = strings.Replace(text, ", keep_expiry = false", "", 1)
	}
	m, err := scripting.New(scripting.Source{Name: "s.lua", Text: []byte(text)},
		scripting.Config{Readers: 1, Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	f := &follower{t: t, machine: m, rows: map[journal.Row]journal.Content{}}
	m.Tap().Listen(f)
	return f
}

func (f *follower) BeginCall(*tap.Call)            {}
func (f *follower) EndCall(*tap.Call, core.Result) {}
func (f *follower) Abort()                         {}

func (f *follower) Commit(string) {
	space, _ := f.machine.Tap().State()
	_, s := f.machine.Tap().Running()
	changes := f.reader.Changes(space, 0, s.Owners)
	if fresh := new(journal.Reader).Changes(space, 0, nil); !slices.Equal(changes, fresh) {
		f.t.Errorf("entry %d: got %#v, and without cache and hints %#v", f.index, changes, fresh)
	}
	touched, fresh := map[journal.Touch]bool{}, map[journal.Touch]bool{}
	f.reader.Touches(space, 0, 0, s.Owners, func(t journal.Touch) {
		t.Row = journal.Change{Row: t.Row}.Clone().Row
		touched[t], f.touched[t] = true, true
	})
	new(journal.Reader).Touches(space, 0, 0, nil, func(t journal.Touch) { fresh[t] = true })
	if !maps.Equal(touched, fresh) {
		f.t.Errorf("entry %d: got %#v, and without cache and hints %#v", f.index, touched, fresh)
	}
	seen := map[journal.Row]bool{}
	for _, c := range changes {
		if c = c.Clone(); c.Before != f.rows[c.Row] || seen[c.Row] {
			f.t.Errorf("entry %d: got %#v, want it once, from %#v", f.index, c, f.rows[c.Row])
		}
		f.checkTouched(c, touched)
		seen[c.Row], f.rows[c.Row] = true, c.After
		if c.After == (journal.Content{}) {
			delete(f.rows, c.Row)
		}
	}
}

func (f *follower) checkTouched(c journal.Change, touched map[journal.Touch]bool) {
	has := func(row journal.Row, a journal.Aspect) bool {
		return touched[journal.Touch{Row: row, Aspect: a}]
	}
	ok := has(c.Row, journal.Value)
	if owner := (journal.Row{Collection: ownerOf(c.Collection), Key: c.Owner}); c.Owner != "" {
		ok = ok && has(owner, journal.Inner) || has(owner, journal.Existence)
	} else if c.Collection != "plain" && (c.Before.Value == "") != (c.After.Value == "") {
		ok = ok && has(c.Row, journal.Existence)
	}
	if !ok {
		f.t.Errorf("entry %d: %#v is not among %#v", f.index, c, touched)
	}
}

func (f *follower) encode(name string, args ...any) []byte {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		f.t.Fatal(err)
	}
	return data
}

// apply applies an entry, and compares the copy with the rows that the script sees.
func (f *follower) apply(data []byte) {
	f.t.Helper()
	f.index, f.touched = f.index+1, map[journal.Touch]bool{}
	_, err := f.machine.Apply(nil, []core.Entry{{
		Position: core.Position{Term: 1, Index: f.index}, Kind: core.EntryCommand,
		Time: int64(f.index) * 1e6, Data: data,
	}})
	dump := f.machine.Query(f.encode("dump"))
	all, _ := scripting.DecodeValue(dump.Value)
	if err != nil || dump.Failure != nil {
		f.t.Fatal(err, dump.Failure)
	}
	want := map[journal.Row]journal.Content{}
	for _, row := range all.([]any) {
		x := row.([]any)
		c := journal.Content{}
		val, _ := value.FromAny(nil, x[3])
		c.Value = string(val)
		_, _ = fmt.Sscan(fmt.Sprint(x[4]), &c.Expires) // it is a small integer
		want[journal.Row{Collection: x[0].(string), Owner: keyOf(x[1]), Key: keyOf(x[2])}] = c
	}
	if f.t.Failed() || !maps.Equal(f.rows, want) {
		f.t.Fatalf("entry %d, %q:\ngot  %#v\nwant %#v", f.index, data, f.rows, want)
	}
}

func (f *follower) randomCall(rng *rand.Rand) []byte {
	pick := func(texts ...string) string { return texts[rng.IntN(len(texts))] }
	key := func() string { return pick("a", "b", "k1") }
	if rng.IntN(10) == 0 {
		return f.encode("put", key(), rng.IntN(3))
	}
	var list []any
	for range 1 + rng.IntN(6) {
		verb := pick("set", "set", "set", "add", "delete", "nil", "rename", "rename", "expire",
			pick("fill", "fill", "clear", "cut", "sorted", "value"))
		list = append(list, []any{
			pick("owners", "owners", "others", "plain", "items", "items", "tags", "notes"), key(), verb,
			key(), key(), rng.IntN(3), rng.IntN(8) == 0,
		})
	}
	return f.encode("run", list, rng.IntN(10) == 0)
}

func TestChangesEqualTheDifferenceOfDumps(t *testing.T) {
	for seed := range *seeds {
		language := scripting.NewestLanguage - uint32(seed)%5 // from 6 on
		t.Run(fmt.Sprint("seed ", seed, " language ", language), func(t *testing.T) {
			rng, f := rand.New(rand.NewPCG(seed, 0)), follow(t, language)
			for range 150 {
				data := f.randomCall(rng)
				if rng.IntN(5) == 0 {
					data = batch.Batch{IsTransaction: rng.IntN(3) > 0, Items: []batch.Item{
						{Kind: batch.Command, Data: data}, {Kind: batch.Command, Data: f.randomCall(rng)},
					}}.Append(nil)
				}
				f.apply(data)
			}
		})
	}
}

func TestWritesThatChangeNothingTouchTheirRows(t *testing.T) {
	for _, c := range []struct {
		collection, owner, verb, key string
	}{
		{"plain", "", "delete", "missing"}, {"plain", "", "nil", "missing"},
		{"owners", "", "delete", "missing"}, {"others", "", "delete", "missing"},
		{"items", "a", "delete", "missing"}, {"notes", "a", "nil", "missing"},
		{"plain", "", "set", "a"}, {"items", "a", "set", "a"},
	} {
		language := uint32(scripting.NewestLanguage)
		if c.verb == "nil" {
			language = 12 // the last in which nil deletes
		}
		f := follow(t, language)
		f.apply(f.encode("one", c.collection, "a", "set", "a", "", 1))
		f.apply(f.encode("one", c.collection, "a", c.verb, c.key, "", 1))
		row := journal.Row{Collection: c.collection, Owner: keyOf(c.owner), Key: keyOf(c.key)}
		if !f.touched[journal.Touch{Row: row}] {
			t.Errorf("%v: got %#v", c, f.touched)
		}
		f.apply(f.encode("run", []any{[]any{c.collection, "a", c.verb, c.key, "", 1}}, true))
		if len(f.touched) > 0 {
			t.Errorf("%v in a call that fails: got %#v", c, f.touched)
		}
	}
}

func TestHashesNeverChange(t *testing.T) {
	touch := journal.Touch{
		Row: journal.Row{Collection: "items", Owner: "\x02a", Key: "\x02b"}, Aspect: journal.Inner,
	}
	if got, want := touch.Hash(), uint64(0x45e49a56d5d4d523); got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}
