package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// meteredMachine returns a machine with a meter, and these commands beside put.
func meteredMachine(t *testing.T, language uint32, commands string) *living {
	t.Helper()
	text := `local kv = state.map("kv")
		return { name = "m", version = 1, commands = {
		put = function(k, v) kv:set(k, v) return "OK" end, ` + commands + "} }"
	m, err := New(Source{Name: "m.lua", Text: []byte(text)}, Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	m.Meter()
	return &living{Machine: m, t: t}
}

// meterCall applies a command, and returns the usage of all by name.
func meterCall(t *testing.T, m *living, name string, args ...any) map[string]CommandUsage {
	t.Helper()
	data, err := EncodeCall(name, args...)
	if err == nil {
		m.index++
		at := core.Position{Term: 1, Index: m.index}
		_, err = m.Apply(nil, []core.Entry{{Position: at, Kind: core.EntryCommand, Data: data}})
	}
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]CommandUsage{}
	for _, u := range m.Meter().Commands() {
		all[u.Name] = u
	}
	return all
}

func TestMeterCountsWhatCommandsSpend(t *testing.T) {
	for _, language := range []uint32{OldestLanguage, NewestLanguage} {
		m := meteredMachine(t, language, `no = function(k, v) fail("no", v:rep(100)) end`)
		for calls := uint64(1); calls <= 2; calls++ {
			for name, failures := range map[string]uint64{"put": 0, "no": calls} {
				got := meterCall(t, m, name, "key", "value")[name]
				steps, bytes := m.Spent()
				if got.Calls != calls || got.Failures != failures || got.Steps.Max != uint64(steps) ||
					got.Steps.Sum != calls*uint64(steps) || got.Bytes.Sum != calls*uint64(bytes) {
					t.Errorf("got %+v, want %d calls of %s with %d steps and %d bytes", got, calls, name,
						steps, bytes)
				}
			}
		}
	}
}

func TestMeterLimitsNames(t *testing.T) {
	var commands strings.Builder
	for i := range MaxMetered + 5 {
		fmt.Fprintf(&commands, "c%d = function() end,\n", i)
	}
	m := meteredMachine(t, NewestLanguage, commands.String())
	got := meterCall(t, m, "unknown")
	if len(got) != 1 || got[OtherCommands].Failures != 1 {
		t.Fatalf("got %v, want a failure of %s", got, OtherCommands)
	}
	for i := range MaxMetered + 5 {
		got = meterCall(t, m, fmt.Sprint("c", i))
	}
	if others := got[OtherCommands].Calls; len(got) != MaxMetered || others != 7 {
		t.Errorf("got %d names and %d other calls, want %d and 7", len(got), others, MaxMetered)
	}
}
