package behaviour

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

func TestExecutingNamesFunctionAndUser(t *testing.T) {
	m := one(t, `local kv = state.map("kv", {expires = true})
return { name = "one", version = 1, commands = {
  first = function() kv:set(1, 1) kv:expire(1, ctx.time() + 5) timer.at(ctx.time(), "third") end,
  second = function() kv:set(2, 2) end, third = function() kv:set(3, 3) end } }`)
	var got []string
	look := func() {
		index, function, user := m.Executing()
		got = append(got, fmt.Sprint(index, " ", function, " ", user))
	}
	m.Observe(func(*core.Entry, []Write) { look() })
	b := batch.Batch{Items: []batch.Item{{Kind: batch.Command, Data: encode(t, "second")}}}
	entries := []core.Entry{
		timedEntry(1, 1, encode(t, "first")), timedEntry(2, 2, b.Append(nil)), timedEntry(3, 9, Fire()),
	}
	if _, err := m.ApplyAs(nil, entries, []string{"ann", "bob", "eve"}); err != nil {
		t.Fatal(err)
	}
	look()
	want := []string{"1 first ann", "2 second bob", "3 @expiry ", "3 third ", "0  "}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
