package diagnose

import (
	"fmt"
	"strings"
	"testing"
)

func TestCutListOfUnrestoredMachinesIsALowerBound(t *testing.T) {
	for n, want := range map[int]string{63: "lacks 63 machines", 64: "lacks at least 64 machines"} {
		h := newHosting()
		for _, node := range h.nodes {
			for i := range n {
				node.Status.Unrestored = append(node.Status.Unrestored, fmt.Sprint("gone-", i))
			}
		}
		list, _ := adviceOn(h.view(), causeNotRestored.name)
		if len(list) != 1 || !strings.Contains(list[0].Text, want) {
			t.Errorf("got %+v, want %s", list, want)
		}
	}
}

func TestPatternFor(t *testing.T) {
	for names, want := range map[string]string{
		"t-1": "t-1", "t-1 t-12": "t-*", "r1 r2": "r*", "t-1 t-2 copy": "*", "shop shop2": "*",
	} {
		if got := patternFor(strings.Fields(names)); got != want {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}
}
