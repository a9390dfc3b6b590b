package script

import (
	"strings"
	"testing"
)

func TestShowSaysThatACompleteBuildWaits(t *testing.T) {
	for _, isComplete := range []bool{false, true} {
		var out strings.Builder
		printProgress(&out, answer{"builds": []any{
			map[string]any{"complete": true}, map[string]any{"complete": isComplete},
		}})
		if strings.Contains(out.String(), "waits for its push") != isComplete {
			t.Errorf("complete: %v; got %s", isComplete, &out)
		}
	}
}
