package behaviour

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const largeScript = `local kv, plain = state.map("kv", { expires = true }), state.map("plain")
local rows = state.map("rows", { of = kv })
return { name = "large", version = 1,
  commands = {
    work = function()
      for key in kv:pairs() do kv:delete(key) end
      local key = "k" .. ctx.random(1e9)
      kv:set(key, 1) kv:expire(key, ctx.time() + 9) rows:of(key):set(1, 1)
      timer.at(ctx.time() + 9, "work")
      for i = 1, 600 do emit("t", i) end
      pcall(function() emit("undone", 1) error("no") end)
    end,
    broken = function() plain:set("broken", 1) emit("broken", 1) error("no") end,
    all = function(items) plain:set_all(items) end,
    spin = function() while true do end end,
    put = function(size, event) plain:set("large", ("x"):rep(size)) emit("t", ("x"):rep(event)) end,
    wake = function(n) for i = 1, n do emit("ready") end end,
  },
  queries = { texts = function(n)
    local list, text = {}, ("x"):rep(2 ^ 20 - 99)
    for i = 1, n do list[i] = text end
    return list
  end },
}`

func newLarge(t *testing.T, language uint32) *living {
	m, err := New(Source{Name: "l.lua", Text: []byte(largeScript)}, configIn(language))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return &living{Machine: m, t: t}
}

func applyNext(t *testing.T, m *living, data []byte) core.Result {
	m.index++
	return apply(t, m.Machine, []core.Entry{commandEntry(m.index, data)})[0]
}

func batchOf(isTransaction bool, calls ...[]byte) []byte {
	b := batch.Batch{IsTransaction: isTransaction}
	for _, call := range calls {
		kind := batch.Command
		if bytes.Contains(call, []byte("texts")) {
			kind = batch.Query
		}
		b.Items = append(b.Items, batch.Item{Kind: kind, Data: call})
	}
	return b.Append(nil)
}

func TestTransactionIsUndoneOnlyByALimit(t *testing.T) {
	work := [][]byte{
		encode(t, "work"), encode(t, "broken"), encode(t, "all", map[string]any{"a": 1}),
		encode(t, "work"),
	}
	m, twin := newLarge(t, 7), newLarge(t, 7)
	for _, last := range [][][]byte{
		{encode(t, "spin")}, {encode(t, "texts", 34)}, {encode(t, "texts", 17), encode(t, "texts", 17)},
	} {
		before := snapshotOf(t, m.Machine)
		r := applyNext(t, m, batchOf(true, slices.Concat(work, last)...))
		if r.Failure == nil || r.Failure.Code != Limit || !bytes.Equal(before, snapshotOf(t, m.Machine)) {
			t.Fatalf("got %v, want a limit and no trace", r.Failure)
		}
		applyNext(t, twin, batchOf(false))
		got, want := applyNext(t, m, batchOf(true, work...)), applyNext(t, twin, batchOf(false, work...))
		if !bytes.Equal(got.Value, want.Value) || effectsOf(m).Digest() != effectsOf(twin).Digest() ||
			m.Digest() != twin.Digest() {
			t.Fatal("a transaction has another effect than its commands")
		}
	}
}

func TestTransactionOfVersion6StaysInForce(t *testing.T) {
	m := newLarge(t, 6)
	before := m.Digest()
	texts := encode(t, "texts", 1)
	r := applyNext(t, m, batchOf(true, texts, texts, encode(t, "work")))
	if !bytes.Contains(r.Value, []byte("carried out, but")) || m.Digest() == before {
		t.Errorf("got %v, want a replaced result and a change", r.Failure)
	}
}

func TestLargeValuesAndEventsSurviveASnapshot(t *testing.T) {
	m, restored := newLarge(t, 7), newLarge(t, 7)
	for _, data := range append(slices.Repeat([][]byte{encode(t, "put", 4<<20, 1<<20)}, 5),
		slices.Repeat([][]byte{encode(t, "wake", 1000)}, 5)...) {
		if f := applyNext(t, m, data).Failure; f != nil {
			t.Fatal(f)
		}
	}
	if err := restored.Restore(bytes.NewReader(snapshotOf(t, m.Machine))); err != nil {
		t.Fatal(err)
	}
	restored.Place(commandEntry(m.index, nil).Position)
	restored.index = m.index
	for i := range 8 { // the counts of the history are rebuilt, so both drop the same events
		applyNext(t, m, encode(t, "work"))
		applyNext(t, restored, encode(t, "work"))
		first := show(t, m.Query(encode(t, names.Events, nil, 0, 0)).Value)
		if m.Digest() != restored.Digest() || strings.Contains(first, `"first":1,`) != (i < 6) {
			t.Fatalf("round %d: digests %x and %x, %s", i, m.Digest(), restored.Digest(), first)
		}
	}
}

func TestHistoryHas32MiB(t *testing.T) {
	m := newLarge(t, 7)
	for range 33 {
		applyNext(t, m, encode(t, "put", 1, 1<<20-8))
	}
	if got := show(t, m.Query(encode(t, names.Events, nil, 0, 0)).Value); !strings.Contains(got,
		`"first":2,`) {
		t.Errorf("got %s, want only the first event dropped", got)
	}
}

func TestSubscribersAreCountedBesideTheState(t *testing.T) {
	m, now := newLarge(t, 7), int64(0)
	m.UseClock(func() int64 { return now })
	before := snapshotOf(t, m.Machine)
	for _, c := range []struct {
		call []any
		want string
	}{
		{[]any{names.Announce, "", 1, 1, []any{false, "a", 2, true, "?", 1}}, "null"},
		{[]any{names.Announce, "a", 2, 5, []any{false, "a", 1}}, "null"},
		{[]any{names.Announce, "a", 2, 4, []any{false, "a", 9}}, "null"}, // it comes late
		{[]any{names.Announce, "a", 2, 6, []any{false, "b", 1}}, "bad_arguments"},
		{[]any{names.Announce, "", 2, 6, []any{false, "b"}}, "bad_arguments"},
		{[]any{names.Receivers, "a", 5}, "4"},
		{[]any{names.Announce, "", 1, 2, []any{false, "a", 0}}, "null"},
		{[]any{names.Receivers, "a", 5}, "4"},
		{[]any{names.Receivers, "a", 6}, "2"},
		{[]any{names.Subscribers, []any{"a", "?"}}, "[1,0]"},
		{[]any{names.Subscribed, true, "*"}, `["?"]`},
		{[]any{names.Subscribed, false, "b*"}, `[]`},
	} {
		data := encode(t, c.call[0].(string), c.call[1:]...)
		r := m.Query(data)
		if c.call[0] == names.Announce {
			r = applyNext(t, m, data)
		}
		if f := r.Failure; f != nil && f.Code != c.want || f == nil && show(t, r.Value) != c.want {
			t.Errorf("%v: got %q, %v, want %s", c.call, r.Value, r.Failure, c.want)
		}
	}
	now = m.LastTime() + names.AnnounceSeconds*1e9
	if got := show(t, m.Query(encode(t, names.Receivers, "a", 9)).Value); got != "0" {
		t.Errorf("got %s receivers after their time", got)
	}
	if !bytes.Equal(before, snapshotOf(t, m.Machine)) {
		t.Error("the counts are in the snapshot")
	}
}

func TestFormatsOfRedisStopAtTheLimitOfStrings(t *testing.T) {
	m := machineIn(t, Source{Name: "f.lua", Text: []byte(`return { name = "f", version = 1,
		limits = { steps = 50000000 }, commands = { none = function() end },
		queries = { sparse = function() cjson.encode({ [2 ^ 40] = 1 }, { sparse_ratio = 0 }) end },
	}`)}, 7)
	f := m.Query(encode(t, "sparse")).Failure
	if f == nil || !strings.Contains(f.Message, "the string would have more than 8388608") {
		t.Errorf("got %v", f)
	}
}

func TestCallOfVersion6HasAtMost4MiB(t *testing.T) {
	f := applyNext(t, newLarge(t, 6), encode(t, "wake", strings.Repeat("x", MaxCall))).Failure
	if f == nil || !strings.Contains(f.Message, "at most 4194304") {
		t.Errorf("got %v", f)
	}
}

func TestCommandHas250000Effects(t *testing.T) {
	const text = `local kv = state.map("kv")
return { name = "many", version = 1, limits = { steps = 50000000, bytes = 2^28 }, commands = {
  fill = function()
    for i = 1, 249999 do emit("t") end
    kv:set("kept", 1)
    pcall(function() kv:set("undone", 1) emit("undone") error("no") end)
    emit("last")
    return { kv:keys(), select(2, pcall(emit, "t")) }
  end,
} }`
	m, err := New(Source{Name: "m.lua", Text: []byte(text)}, Config{Language: 7})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	r := apply(t, m, []core.Entry{commandEntry(1, encode(t, "fill"))})[0]
	if r.Failure != nil {
		t.Fatal(r.Failure)
	}
	if got := show(t, r.Value); !strings.HasPrefix(got, `[["kept"],`) ||
		!strings.Contains(got, "more than 250000 events") {
		t.Errorf("got %s", got)
	}
}
