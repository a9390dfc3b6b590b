package pending

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestRelativesOf(t *testing.T) {
	machine := func(name string, l ...core.HistoryID) member { return member{name, l} }
	for _, v := range []struct {
		name          string
		after, sentIn core.HistoryID // of the machine with history 9
		others        []member
		want          string
	}{
		{"strangers", 1, 1, []member{machine("a", 2, 0), machine("b", 3, 2)}, "[]"},
		{"no past", 0, 0, []member{machine("a", 2, 0)}, "[]"},
		{"original first", 1, 1, []member{machine("b", 2, 1), machine("a", 1, 0)},
			"[{a true} {b false}]"},
		{"own copy", 1, 1, []member{machine("b", 2, 9)}, "[{b false}]"},
		{"through a copy being dropped", 2, 0, []member{machine("a", 1, 0), machine("", 2, 1)},
			"[{a true}]"},
		{"through a copy that is gone", 2, 1, []member{machine("a", 1, 0)}, "[{a true}]"},
		{"restored beside its copy", 2, 1, []member{machine("a", 3, 1)}, "[{a true}]"},
		{"through an early ancestor", 1, 1, []member{machine("a", 4, 3, 2, 1)}, "[{a false}]"},
	} {
		var names []string
		for _, r := range relativesOf(lineage{9, v.after}, v.sentIn, v.others) {
			names = append(names, fmt.Sprintf("{%s %t}", r.name, r.isOriginal))
		}
		if got := fmt.Sprint(names); got != v.want {
			t.Errorf("%s: got %s, want %s", v.name, got, v.want)
		}
	}
}
