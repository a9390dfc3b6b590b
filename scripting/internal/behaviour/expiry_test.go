package behaviour

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

const leases = `
local rows = state.map("rows", {expires = true, order = "value"})
return { name = "leases", version = 1,
  commands = {
    put = function(k, v, ms) rows:set(k, v) rows:expire(k, ms) end,
    free = function(k) rows:delete(k) end,
    fails = function(k) rows:expire(k, ctx.time() + 1) fail("no", "no") end,
    look = function() return {rows:len(), rows:keys{by = "value"}} end,
  },
  queries = { look = function() return {rows:len(), rows:keys{by = "value"}} end },
}`

func leasesSource() Source { return Source{Name: "leases.lua", Text: []byte(leases)} }

// TestRowsAreGoneForEveryEntryFromTheirTimeOn compares a machine, restored now and then, with a
// model that looks at the time of every row.
func TestRowsAreGoneForEveryEntryFromTheirTimeOn(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	m, now, until := newMachine(t, leasesSource()), int64(1000), map[int64]int64{}
	for i := range int64(3000) {
		now += int64(rng.IntN(3))
		for k, ms := range until {
			if ms <= now {
				delete(until, k)
			}
		}
		k, call := int64(rng.IntN(50)), encode(t, "look")
		switch rng.IntN(6) {
		case 0, 1:
			ms := now + int64(rng.IntN(80))
			until[k] = ms
			if ms == now {
				delete(until, k)
			}
			call = encode(t, "put", k, k, ms)
		case 2:
			delete(until, k)
			call = encode(t, "free", k)
		case 3:
			call = encode(t, "fails", k)
		case 4:
			call = Fire()
		}
		got := apply(t, m, []core.Entry{timedEntry(i+1, now, call)})[0]
		keys, first := []any{}, int64(effects.Never)
		for k := range int64(50) {
			if ms, ok := until[k]; ok {
				keys, first = append(keys, k), min(first, ms)
			}
		}
		want := []any{int64(len(keys)), keys}
		if i%50 == 0 {
			m = restoredFrom(t, m, leasesSource())
		}
		if bytes.Equal(call, encode(t, "look")) {
			if v, _ := DecodeValue(got.Value); !reflect.DeepEqual(v, want) {
				t.Fatalf("entry %d at %d: the command sees %v, want %v", i, now, v, want)
			}
		}
		if v, _ := DecodeValue(m.Query(encode(t, "look")).Value); !reflect.DeepEqual(v, want) {
			t.Fatalf("entry %d at %d: the query sees %v, want %v", i, now, v, want)
		}
		if next, _ := m.NextExpiry(); next != first {
			t.Fatalf("entry %d at %d: the next row goes at %d, want %d", i, now, next, first)
		}
	}
}

// TestOneEntryRemovesAllThatIsDue, in more than one page, and watchers hear of it.
func TestOneEntryRemovesAllThatIsDue(t *testing.T) {
	m := newMachine(t, leasesSource())
	const rows = 3*script.PageSize + 1
	for i := range int64(rows) {
		apply(t, m, []core.Entry{timedEntry(i+1, 1, encode(t, "put", i, i, 1000+i))})
	}
	if next, ok := m.NextTimer(); next != 1000 || !ok {
		t.Errorf("an entry is wanted at %d, want 1000", next)
	}
	gone := 0
	m.Observe(func(_ *core.Entry, writes []Write) {
		for _, w := range writes {
			if w.Collection != "rows" || w.Value != nil {
				t.Errorf("got %+v", w)
			}
			gone++
		}
	})
	apply(t, m, []core.Entry{timedEntry(rows+1, 1000+rows-2, Fire())})
	if next, _ := m.NextTimer(); next != 1000+rows-1 || gone != rows-1 {
		t.Errorf("%d rows went, want %d; the next at %d", gone, rows-1, next)
	}
	apply(t, m, []core.Entry{timedEntry(rows+2, 1000+rows-2, Fire())})
	if got := m.LastExpiry(); got != rows+1 {
		t.Errorf("LastExpiry() = %d, want %d", got, rows+1)
	}
}

// TestTimesAreForgottenByAScriptWithoutThem: rows that it wrote must not go by old times.
func TestTimesAreForgottenByAScriptWithoutThem(t *testing.T) {
	m := newMachine(t, leasesSource())
	next := func(index, version int64, options, list string) {
		t.Helper()
		src := Source{Name: "leases.lua", Text: []byte(`local rows = state.map("rows", ` + options + `)
return {name = "leases", version = ` + string('0'+rune(version)) + `, commands = {
  set = function(k, v) rows:set(k, v) end }, migrations = {` + list + `}}`)}
		running, _ := m.Running()
		push, err := EncodePushIn(src, running.Hash, NewestLanguage)
		if err != nil {
			t.Fatal(err)
		}
		if r := apply(t, m, []core.Entry{timedEntry(index, 10, push)})[0]; r.Failure != nil {
			t.Fatal(r.Failure)
		}
	}
	apply(t, m, []core.Entry{timedEntry(1, 10, encode(t, "put", 1, 1, 100))})
	next(2, 2, `{expires = true}`, "")
	if at, ok := m.NextExpiry(); at != 100 || !ok {
		t.Errorf("a script that declares them keeps the times: got %d", at)
	}
	const forgets = `{ name = "m", discards = { "rows@expires" } }`
	next(3, 3, `{}`, forgets)
	next(4, 4, `{expires = true}`, forgets)
	if at, ok := m.NextExpiry(); ok {
		t.Errorf("the row goes at %d, want never", at)
	}
	if err := newMachine(t, leasesSource()).Restore(bytes.NewReader(snapshotOf(t, m))); err != nil {
		t.Error(err)
	}
}

// TestOlderProgramsRefuseWhatTheyDoNotKnow by the version of the language, which they name.
func TestOlderProgramsRefuseWhatTheyDoNotKnow(t *testing.T) {
	m := newMachine(t, leasesSource())
	body := snapshotOf(t, m)
	if body[len(installed.Magic)] != NewestLanguage {
		t.Errorf("a snapshot of version %d, want %d", body[len(installed.Magic)], NewestLanguage)
	}
	body[len(installed.Magic)]++ // as it looks to a program that has one version less
	err := newMachine(t, leasesSource()).Restore(bytes.NewReader(body))
	if !errors.Is(err, ErrLanguage) {
		t.Errorf("got %v, want ErrLanguage", err)
	}
}
