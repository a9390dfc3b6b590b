//go:build !quick

package language_test

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// shipped runs a script of this repository, and counts its direct paths.
type shipped struct {
	*runner
	t     *testing.T
	taken *language.Taken
}

func loadShipped(t *testing.T, text []byte) shipped {
	rules := lua.RulesOf(scripting.NewestLanguage)
	p, err := language.Compile("shipped.lua", text, rules)
	if err != nil {
		t.Fatal(err)
	}
	s, err := p.Load()
	if err != nil {
		t.Fatal(err)
	}
	r := &runner{Script: s, space: s.NewSpace(), effects: effects.New()}
	return shipped{r, t, language.CountDirectPaths(s)}
}

func loadCompared(t *testing.T, path string) shipped {
	text, err := os.ReadFile("../../../cli/internal/lab/" + path)
	if err != nil {
		t.Fatal(err)
	}
	return loadShipped(t, text)
}

// call returns the direct paths of a call.
func (s shipped) call(kind script.Kind, name string, args ...any) language.Taken {
	s.t.Helper()
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		s.t.Fatal(err)
	}
	*s.taken = language.Taken{}
	if got := s.run(kind, data, lua.DefaultLimits(), true); got[:5] != "<nil>" {
		s.t.Fatalf("%s: %s", name, got)
	}
	return *s.taken
}

func (s shipped) want(want language.Taken, kind script.Kind, name string, args ...any) {
	s.t.Helper()
	if got := s.call(kind, name, args...); got != want {
		s.t.Errorf("%s: got %+v, want %+v", name, got, want)
	}
}

// TestExamplesTakeTheDirectPaths also covers the methods get and set of lua's callSite, which are
// the only callers of the accessors.
func TestExamplesTakeTheDirectPaths(t *testing.T) {
	shop := loadCompared(t, "compare/shop/tidelock.lua")
	shop.want(language.Taken{Gets: 2, Sets: 2}, script.Command, "transfer", "ann", "bob", 1)
	shop.want(language.Taken{Gets: 1, Sets: 2, Records: 1}, script.Command, "place", "ann", "tea", 1)

	bank := loadCompared(t, "compare/system/machine.lua")
	for i := range 600 { // the rows of a small map are not fetched ahead
		bank.call(script.Command, "transfer", fmt.Sprint("a", i), fmt.Sprint("b", i), 1)
	}
	accounts := []any{"a1", "b2", "nobody"}
	for range 127 { // until a sample shows that the elements are keys
		bank.call(script.Query, "total", accounts)
	}
	bank.want(language.Taken{Gets: 3, Fetched: 3}, script.Query, "total", accounts)
}

func TestLoopsOverTablesCallNoIterator(t *testing.T) {
	kv := loadShipped(t, scripting.NewestKV().Text)
	calls := language.CountNatives(kv.Script)
	kv.call(script.Command, "txn", []any{map[string]any{"key": "a", "revision": 0}},
		[]any{map[string]any{"op": "put", "key": "a", "value": 1}})
	if calls["pairs"] == 0 || calls["ipairs"] == 0 || len(calls) > 2 {
		t.Errorf("got the calls %v, want pairs and ipairs without their iterators", calls)
	}

	control := loadShipped(t, []byte(`return { name = "control", version = 1, commands = {
  first = function() next({}) ipairs({})({}, 0) end } }`))
	calls = language.CountNatives(control.Script)
	control.call(script.Command, "first")
	want := map[string]int{"iterator of pairs": 1, "ipairs": 1, "iterator of ipairs": 1}
	if !maps.Equal(calls, want) {
		t.Errorf("without a loop: got the calls %v, want %v", calls, want)
	}
}

// TestRedisTakesItsShortCuts compares the steps of frequent commands with those of similar ones
// that take the general path.
func TestRedisTakesItsShortCuts(t *testing.T) {
	redis := loadShipped(t, scripting.NewestRedis().Text)
	redis.want(language.Taken{Gets: 1, Sets: 1}, script.Command, "set", "k", "v")
	redis.call(script.Command, "rpush", "list", "a")
	for name, args := range map[string][2][]any{
		"set":   {{"k", "v"}, {strings.Repeat("\xff", 8), "v"}},
		"rpush": {{"list", "b"}, {"list", "c", "d"}},
	} {
		redis.call(script.Command, name, args[0]...)
		short := redis.Used().Steps
		redis.call(script.Command, name, args[1]...)
		if general := redis.Used().Steps; short > general*4/5 {
			t.Errorf("%s takes %d steps, and %d on the general path", name, short, general)
		}
	}
	redis.call(script.Command, "hset", "hash", "field", "v")
	if n := redis.space.Live().Len(redis.Number("fields")); n != 0 {
		t.Errorf("a small hash has %d rows of its own, want it packed", n)
	}
}
