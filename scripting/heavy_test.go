package scripting

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
)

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
	const text = `local function count(t) local n = 0 for i = 1, 300000 do n = n + 1 end return #t end
return { name = "m", version = 1, commands = { count = count }, queries = { count = count } }`
	m, err := New(Source{Name: "m.lua", Text: []byte(text)}, Config{Readers: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for tables, isLarge := range map[int]bool{10: false, 300_000: true} {
		data, err := EncodeCall("count", slices.Repeat([]any{[]any{}}, tables))
		if err != nil {
			t.Fatal(err)
		}
		frozen, _ := m.View() // it never fails
		v := frozen.(*view)
		w := &lockWatcher{installed: v.installed, isAlone: !isLarge}
		v.QueryAll([]core.Request{{Data: data, Caller: w}}, func(_ int, r core.Result) {
			if isKept := v.s != nil; r.Failure != nil || w.isAlone != isLarge || isKept == isLarge {
				t.Errorf("%d tables: got %v, alone %v, kept %v", tables, r.Failure, w.isAlone, isKept)
			}
		})
		v.Release()
	}
}
