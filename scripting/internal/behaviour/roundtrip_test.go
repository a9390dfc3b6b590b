package behaviour

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// dumped formats a decoded value as the function dump of roundtrip.lua does.
func dumped(v any) string {
	var parts []string
	add := func(k, x any) { parts = append(parts, dumped(k)+"="+dumped(x)) }
	field := func(k, x any) {
		if x != nil {
			add(k, x)
		}
	}
	switch v := v.(type) {
	case string:
		return "'" + v + "'"
	case []any:
		for i, x := range v {
			add(i+1, x)
		}
	case map[string]any:
		for k, x := range v {
			field(k, x)
		}
	case map[any]any:
		for k, x := range v {
			field(k, x)
		}
	default:
		return fmt.Sprint(v)
	}
	slices.Sort(parts)
	return "{" + strings.Join(parts, ",") + "}"
}

func decoded(t *testing.T, r core.Result) any {
	t.Helper()
	v, err := DecodeValue(r.Value)
	if r.Failure != nil || err != nil || value.Check(r.Value) != nil {
		t.Fatalf("got %x, %v, %v, want a value in canonical form", r.Value, r.Failure, err)
	}
	return v
}

// roundTrips runs random tables through a machine. For each, it calls judge with the table and with
// what came back by each way. The snapshot, with rows, events and a timer, must be accepted.
func roundTrips(t *testing.T, m *Machine, nulls bool, judge func(string, map[string]any)) {
	var event []byte
	m.OnEvents(func(events []Event) { event = events[0].Value })
	for i := core.Index(1); i < 6000; i += 2 {
		results := apply(t, m, []core.Entry{commandEntry(i, encode(t, "run", nulls))})
		if i%60 == 1 {
			if err := m.Restore(bytes.NewReader(snapshotOf(t, m))); err != nil {
				t.Fatal(err)
			}
		}
		apply(t, m, []core.Entry{commandEntry(i+1, Fire())})
		parts := decoded(t, results[0]).([]any)
		back := maps.Clone(parts[2].(map[string]any))
		back["result"] = dumped(parts[1])
		back["event"] = dumped(decoded(t, core.Result{Value: event}))
		back["timer"] = decoded(t, m.Query(encode(t, "fired")))
		judge(parts[0].(string), back)
	}
}

func TestTablesComeBackEqual(t *testing.T) {
	m := newMachine(t, readSource(t, "../../testdata/properties/roundtrip.lua"))
	m.OnLostKeys(func(lost LostKeys) { t.Errorf("got %+v", lost) })
	ways := map[string]int{}
	roundTrips(t, m, true, func(want string, back map[string]any) {
		for way, got := range back {
			ways[way]++
			if got != want {
				t.Fatalf("by %s: got %s, want %s", way, got, want)
			}
		}
	})
	if len(ways) != 9 || ways["json"] < 100 {
		t.Errorf("the ways were used %v times", ways)
	}
}

// TestVersion6ReportsEveryLoss, and nothing else.
func TestVersion6ReportsEveryLoss(t *testing.T) {
	m := machineIn(t, readSource(t, "../../testdata/properties/roundtrip.lua"), Language)
	reported, losses := map[string]bool{}, 0
	m.OnLostKeys(func(l LostKeys) { reported[l.Into+" "+l.Collection+" "+l.Key] = true })
	reports := map[string]string{
		"set": `row rows "row"`, "set_all": `row rows "all"`, "within": `row inner 1 of "row"`,
		"value": "row one ", "msgpack": "msgpack.pack  ", "json": "json.encode  ",
		"event": "event  ", "timer": "timer  ", "result": "result  ",
	}
	roundTrips(t, m, false, func(want string, back map[string]any) {
		for way, got := range back {
			if reported[reports[way]] != (got != want) {
				t.Fatalf("by %s: got %s for %s, and the reports %v", way, got, want, reported)
			}
		}
		losses += min(1, len(reported))
		clear(reported)
	})
	if losses < 100 {
		t.Errorf("only %d tables have lost keys", losses)
	}
}

func TestLossesAreDescribed(t *testing.T) {
	const script = `local rows = state.map("rows")
		local function holed() local t = {1, 2, 3, owner = "ann"} t[2] = nil return t end
		return { name = "loss", version = %d, queries = { get = holed },
		  migrate = function() rows:set("moved", holed()) end,
		  commands = { set = function() rows:set(7, holed()) end,
		    undone = function() rows:set(8, holed()) fail("no") end } }`
	source := func(version int) Source {
		return Source{Name: "loss.lua", Text: fmt.Appendf(nil, script, version)}
	}
	m := machineIn(t, source(1), Language)
	var got []string
	m.OnLostKeys(func(l LostKeys) { got = append(got, fmt.Sprint(l)) })
	running, _ := m.Running()
	push, err := EncodePushIn(source(2), running.Hash, Language)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "set")), commandEntry(2, encode(t, "undone")),
		commandEntry(3, push)})
	v, err := m.View()
	if err != nil {
		t.Fatal(err)
	}
	defer v.Release()
	v.Query(encode(t, "get"))
	want := []string{`{1 loss.lua:5 row rows 7 ["owner"="ann"]}`,
		`{3 loss.lua:4 row rows "moved" ["owner"="ann"]}`, `{0 get result   ["owner"="ann"]}`}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// TestNullInAMapIsRestored: version 6 has written such snapshots, and could not read them.
func TestNullInAMapIsRestored(t *testing.T) {
	m := machineIn(t, readSource(t, "../../testdata/language6/switches.lua"), Language)
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "null"))})
	before := m.Digest()
	if err := m.Restore(bytes.NewReader(snapshotOf(t, m))); err != nil || m.Digest() != before {
		t.Errorf("got %v and the digest %x, want %x", err, m.Digest(), before)
	}
}
