package views

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestCopyWaitsForTheMemoryOfOthers(t *testing.T) {
	c := copies{hasRoom: func(bytes int) bool { return bytes <= 100 }}
	givesUp := func() bool { return true }
	if c.reserve(51, func() bool { return false }) {
		t.Error("a copy has left no room for commands")
	}
	if !c.reserve(40, givesUp) || !c.reserve(10, givesUp) || c.reserve(40, givesUp) {
		t.Error("want room for copies of 40 and 10 bytes, and for no other of 40")
	}
	if !c.reserve(40, func() bool { c.release(40); return false }) {
		t.Error("a copy has no room after another has ended")
	}
}

func TestInvariantCheckCountsTheCopiesOfOtherMachines(t *testing.T) {
	v := newView(t, installed.NewestLanguage)
	next := counter(2, `invariant = function() end, migrations = {
		{ name = "m", convert = { rows = function(row) return row end }, rollback = false } }`)
	query := []any{names.Invariant, "m.lua", next, installed.NewestLanguage}
	if f := ask(t, v, nil, query...).Failure; f != nil || stateCopies.bytes.Load() != 0 {
		t.Fatalf("got %v with %d bytes still reserved", f, stateCopies.bytes.Load())
	}
	hasRoom := stateCopies.hasRoom
	stateCopies.hasRoom = func(bytes int) bool { return bytes <= 1<<20 }
	defer func() { stateCopies.hasRoom = hasRoom }()
	stateCopies.bytes.Add(1 << 20)
	defer stateCopies.release(1 << 20)
	if got := string(ask(t, v, &leaver{}, query...).Value); !strings.Contains(got, "no memory") {
		t.Errorf("got %q, want no memory", got)
	}
}
