//go:build !race

package scripting

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestUnchangedOutboxCostsNothing(t *testing.T) {
	m := machineIn(t, Source{Name: "m.lua", Text: []byte(`local bank = service("bank")
return { name = "m", version = 1, commands = { pay = function() bank:call(7) end } }`)}, 7)
	if r := apply(t, m, []core.Entry{commandEntry(1, encode(t, "pay"))})[0]; r.Failure != nil {
		t.Fatal(r.Failure)
	}
	if n := testing.AllocsPerRun(10, m.outside.PublishOutbox); n != 0 {
		t.Errorf("got %v allocations without a change", n)
	}
}

func TestNobodyWatchingCostsNothing(t *testing.T) {
	m := machineIn(t, Default(), NewestLanguage)
	m.Observe(func(*core.Entry, []Write) {})
	m.Observe(nil)
	e := core.Entry{Position: core.Position{Index: 1}}
	m.state.Space.Set(0, []byte("\x02k"), []byte{1})
	observe := func() { m.observers.Observe(&e, m.state.Writer, m.state.Space) }
	if n := testing.AllocsPerRun(100, observe); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
