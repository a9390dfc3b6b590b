package behaviour

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const spinner = `
local function spin(n) local sum = 0 for i = 1, n do sum = sum + i end return sum end
local function caught(n) for i = 1, 3 do pcall(spin, n) end return 1 end
local function grow(n) local t = {} for i = 1, n do t[i] = ("x"):rep(1000) .. i end return #t end
return { name = "spinner", version = 1, limits = { steps = 200000, bytes = 1024 * 1024 },
  commands = { spin = spin }, queries = { spin = spin, caught = caught, grow = grow } }`

func spinnerIn(tb testing.TB, language uint32) *Machine {
	return machineIn(tb, Source{Name: "spinner.lua", Text: []byte(spinner)}, language)
}

func TestAbandonedQueryEnds(t *testing.T) {
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		m, long := spinnerIn(t, language), encode(t, "spin", 20000)
		for name, data := range map[string][]byte{
			"plain": long, "in pcall": encode(t, "caught", 8000),
			"followed": encode(t, names.Follow, long, ""),
		} {
			client := &leaver{patience: 2}
			for _, r := range []core.Request{{Data: data, Caller: client}, {Data: data, Deadline: 1}} {
				if f := queryOnView(t, m, r).Failure; f == nil || f.Code != Limit {
					t.Errorf("language %d, %s: got failure %v, want %s", language, name, f, Limit)
				}
			}
			if client.asked != 3 {
				t.Errorf("language %d, %s: client was asked %d times, want 3", language, name, client.asked)
			}
			if f := queryOnView(t, m, core.Request{Data: data}).Failure; f != nil {
				t.Errorf("language %d, %s: the next query fails: %v", language, name, f)
			}
		}
		if f := apply(t, m, []core.Entry{commandEntry(1, long)})[0].Failure; f != nil {
			t.Errorf("language %d: a command fails: %v", language, f)
		}
	}
}

func TestAbandonedBatchOfShortQueriesEnds(t *testing.T) {
	var b batch.Batch
	for range 100 {
		b.Items = append(b.Items, batch.Item{Kind: batch.Query, Data: encode(t, "spin", 100)})
	}
	for language := uint32(6); language <= NewestLanguage; language++ {
		for patience, wantFailure := range map[int]bool{1: true, 1000: false} {
			r := core.Request{Data: b.Append(nil), Caller: &leaver{patience: patience}}
			if f := queryOnView(t, spinnerIn(t, language), r).Failure; (f != nil) != wantFailure {
				t.Errorf("language %d, patience %d: got failure %v", language, patience, f)
			}
		}
	}
}

// TestWatchChangesNoResult compares views, which are watched, with the writer, which is not, on
// both sides of each limit.
func TestWatchChangesNoResult(t *testing.T) {
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		m := spinnerIn(t, language)
		for _, name := range []string{"spin", "caught", "grow"} {
			for lo, hi := 0, 1<<18; lo+1 < hi; {
				n := (lo + hi) / 2
				data := encode(t, name, n)
				got := queryOnView(t, m, core.Request{Data: data, Caller: &leaver{patience: 1 << 30}})
				want := m.Query(data)
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("language %d, %s(%d): got %v, want %v", language, name, n, got, want)
				}
				if want.Failure == nil {
					lo = n
				} else {
					hi = n
				}
			}
		}
	}
}

func BenchmarkWatch(b *testing.B) {
	for _, language := range []uint32{OldestLanguage, NewestLanguage} {
		m, data := spinnerIn(b, language), encode(b, "spin", 20000)
		b.Run(fmt.Sprint(language, "/unwatched"), func(b *testing.B) {
			for b.Loop() {
				m.Query(data)
			}
		})
		b.Run(fmt.Sprint(language, "/watched"), func(b *testing.B) {
			for b.Loop() {
				queryOnView(b, m, core.Request{Data: data, Deadline: 1 << 62})
			}
		})
	}
}
