package views

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// counter returns a version of a script with further fields.
func counter(version int, more string) []byte {
	return fmt.Appendf(nil, `local rows = state.map("rows")
local function count(t) local n = 0 for i = 1, 300000 do n = n + 1 end return #t end
return { name = "m", version = %d, commands = { count = count }, queries = { count = count },
  %s }`, version, more)
}

// newView returns a frozen view of version 1 of counter, with one row.
func newView(t *testing.T, language uint32) *View {
	running, s, err := installed.Load("m.lua", counter(1, ""), language, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	space := s.NewSpace()
	space.Set(0, state.IntegerKey(nil, 1), value.AppendBool(nil, true))
	space.Commit()
	handlers := map[string]Handler{names.Eval: (*View).Eval, names.Invariant: (*View).Invariant}
	v := NewFrozen(Config{
		Script: running.InstallAt(1, nil), Rows: space.View(),
		Find: func(name string) Handler { return handlers[name] },
	})
	v.request = new(core.Request)
	t.Cleanup(v.Release)
	return v
}

// ask answers a query of a client, which may be nil.
func ask(t *testing.T, v *View, client core.Caller, call ...any) (result core.Result) {
	data, err := value.FromAny(nil, call)
	if err != nil {
		t.Fatal(err)
	}
	v.QueryAll([]core.Request{{Data: data, Caller: client}}, func(_ int, r core.Result) { result = r })
	return result
}

// leaver is a client that stays for so many calls of HasLeft.
type leaver struct{ patience int }

func (*leaver) Replied(uint64, core.Reply) {}

func (l *leaver) HasLeft(uint64) bool {
	l.patience--
	return l.patience < 0
}

// lockWatcher is a client that records whether its query runs alone.
type lockWatcher struct {
	installed *installed.Script
	isAlone   bool
}

func (*lockWatcher) Replied(uint64, core.Reply) {}

func (w *lockWatcher) HasLeft(uint64) bool {
	if w.isAlone = !w.installed.Large.TryLock(); !w.isAlone {
		w.installed.Large.Unlock()
	}
	return false
}

func TestLargeArgumentsRunAloneAndAreNotKept(t *testing.T) {
	for tables, isLarge := range map[int]bool{10: false, 300_000: true} {
		v := newView(t, installed.OldestLanguage)
		w := &lockWatcher{installed: v.installed, isAlone: !isLarge}
		r := ask(t, v, w, "count", slices.Repeat([]any{[]any{}}, tables))
		if isKept := v.s != nil; r.Failure != nil || w.isAlone != isLarge || isKept == isLarge {
			t.Errorf("%d tables: got %v, alone %v, kept %v", tables, r.Failure, w.isAlone, isKept)
		}
	}
}
