package scripting

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// The tests in this directory need private parts of the Machine, or belong to the table of reserved
// calls. All others are in internal/behaviour.

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func machineIn(tb testing.TB, src Source, language uint32) *Machine {
	tb.Helper()
	m, err := New(src, Config{Language: language})
	check(tb, err)
	return m
}

func encode(tb testing.TB, name string, args ...any) []byte {
	tb.Helper()
	data, err := EncodeCall(name, args...)
	check(tb, err)
	return data
}

func commandEntry(index core.Index, data []byte) core.Entry {
	at := core.Position{Term: 1, Index: index}
	return core.Entry{Position: at, Kind: core.EntryCommand, Time: 1_700_000_000e9, Data: data}
}

func apply(tb testing.TB, m *Machine, entries []core.Entry) []core.Result {
	tb.Helper()
	results, err := m.Apply(nil, entries)
	check(tb, err)
	return results
}
