package script

import (
	"reflect"
	"testing"
)

// The index tells whether a script came with a backup, which an upgrade does not change.
func TestHistoryKeepsTheIndexOfAnUpgradedScript(t *testing.T) {
	script := func(hash string, version, language, index int64) map[string]any {
		return map[string]any{"hash": hash, "version": version, "language": language, "index": index}
	}
	running := answer(script("b", 2, 12, 90))
	running["name"] = "shop"
	running["history"] = []any{script("b", 2, 11, 20), script("a", 1, 11, 10)}

	want := history{
		{machine: "t-1", name: "shop", hash: "b", version: 2, language: 12, index: 20},
		{machine: "t-1", name: "shop", hash: "a", version: 1, language: 11, index: 10},
	}
	if got := historyOf("t-1", running); !reflect.DeepEqual(got, want) {
		t.Errorf("the history is %+v, want %+v", got, want)
	}
}
