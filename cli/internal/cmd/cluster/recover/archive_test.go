package recover

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPlanWithoutASurveySaysThatTheArchiveMayReachFurther(t *testing.T) {
	var b strings.Builder
	sight{}.compareOnline(t.Context(), map[string]directory.Recovery{"a": {Source: 3}}).write(&b)
	for _, want := range []string{"a: the last entry of node 3", "may reach", "restore URL --plan"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("got %q, want %q", &b, want)
		}
	}
}
