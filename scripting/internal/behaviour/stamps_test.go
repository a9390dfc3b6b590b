package behaviour

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// stamped is a script with stores to a map with these options.
func stamped(options string) Source {
	return Source{Name: "m.lua", Text: []byte(`
	local kv = state.map("kv", {` + options + `})
	return { name = "m", version = 1,
	queries = { expires = function(k) return kv:expires(k) end },
	commands = {
		put = function(k, v) kv:set(k, v) end,
		all = function(items) kv:set_all(items) end,
		add = function(k) kv:add(k, 1) end,
		expire = function(k, ms) kv:expire(k, ctx.time() + ms) end,
	} }`)}
}

// TestStoresStampAsTheInterpreter compares prices, writes, states and the next expiry, for maps
// with expires and changes.
func TestStoresStampAsTheInterpreter(t *testing.T) {
	for _, c := range []struct {
		options  string
		language uint32
	}{
		{"expires = true, changes = true", 6}, {"changes = true", 7}, {"expires = true", 7},
		{"expires = true, changes = true, keep_expiry = false", 7},
	} {
		fast := machineIn(t, stamped(c.options), c.language)
		slow := machineIn(t, stamped(c.options), c.language)
		if len(writerOf(fast).Stores) != 1 || len(writerOf(fast).StoresAll) != 1 {
			t.Fatalf("%v: put and all are not stores", c)
		}
		clear(writerOf(slow).Stores)
		clear(writerOf(slow).StoresAll)
		random := rand.New(rand.NewPCG(1, 2))
		lengths := []int{3, 7, 8, 15, 16, 31, 32}
		key := func() string { return strings.Repeat("k", lengths[random.IntN(len(lengths))]) }
		for i := range 2000 {
			calls := [][]byte{
				encode(t, "put", key(), fmt.Sprint(i)), encode(t, "expire", key(), random.IntN(20)),
				encode(t, "all", map[string]any{key(): 1, key(): "x"}),
			}
			e := commandEntry(core.Index(i+1<<16-1000), calls[random.IntN(len(calls))])
			e.Time = int64(i) * 1e6
			var got [2][]any
			for j, m := range []*Machine{fast, slow} {
				m.Observe(nil)
				if i%3 == 0 {
					m.Observe(func(_ *core.Entry, w []Write) { got[j] = append(got[j], w) })
				}
				result := apply(t, m, []core.Entry{e})
				expiry, _ := m.NextExpiry()
				got[j] = append(got[j], result, spentBy(m), m.Digest(), expiry)
			}
			if !reflect.DeepEqual(got[0], got[1]) {
				t.Fatalf("%v, %q: got %v, want %v", c, e.Data, got[0], got[1])
			}
		}
	}
}

func TestKeepExpiry(t *testing.T) {
	for _, c := range []struct {
		keep  bool
		call  []byte
		stays bool
	}{
		{true, encode(t, "put", "k", 2), true},
		{false, encode(t, "put", "k", 2), false},
		{false, encode(t, "put", "k", "2"), false},
		{false, encode(t, "all", map[string]any{"k": []any{}}), false},
		{false, encode(t, "add", "k"), true},
	} {
		m := newMachine(t, stamped(fmt.Sprint("expires = true, keep_expiry = ", c.keep)))
		for i, call := range [][]byte{encode(t, "put", "k", 1), encode(t, "expire", "k", 9), c.call} {
			if r := apply(t, m, []core.Entry{commandEntry(core.Index(i+1), call)})[0]; r.Failure != nil {
				t.Fatal(r.Failure)
			}
		}
		if _, stays := m.NextExpiry(); stays != c.stays {
			t.Errorf("keep_expiry = %t, %q: expires %t, want %t", c.keep, c.call, stays, c.stays)
		}
	}
	for options, language := range map[string]uint32{
		"keep_expiry = false": 7, "expires = true, keep_expiry = false": 6,
	} {
		if _, err := New(stamped(options), Config{Language: language}); err == nil {
			t.Errorf("version %d accepts %s", language, options)
		}
	}
}
