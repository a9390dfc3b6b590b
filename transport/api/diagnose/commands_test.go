package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestLongCommandIsNamedWithItsUser(t *testing.T) {
	for _, c := range []struct {
		isRunning bool
		language  uint32
		want      string
	}{
		{true, 6, `error [1 2] the command "eval" of user "ann" is slow and blocks all others`},
		{false, 7, `warning [1 2] the command "eval" of user "ann" has blocked all others`},
	} {
		nodes := healthyNodes()
		long := core.LongCommand{Index: 5, Function: "eval", User: "ann", Language: c.language, MS: 3000}
		nodes[0].Status.LongCommands = []core.LongCommand{long}
		newer := long
		newer.Index, newer.Running = 6, c.isRunning
		nodes[1].Status.LongCommands = []core.LongCommand{long, newer}
		findings := NewView(nodes).Findings()
		if len(findings) != 1 {
			t.Fatalf("got %+v, want one finding", findings)
		}
		f := findings[0]
		if got := fmt.Sprint(f.Severity, " ", f.Nodes, " ", f.Text); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
		next := strings.Join(f.Next, "\n")
		if strings.Contains(next, "script upgrade") != (c.language < 7) ||
			!strings.Contains(next, "limits.steps") {
			t.Errorf("language %d: got the advice %q", c.language, next)
		}
	}
}

func TestSlowPushBlamesAMigrationOnlyInALargeState(t *testing.T) {
	for _, function := range []string{reserved.Push, reserved.Rollback} {
		for size, want := range map[int64]bool{4 << 10: false, minLargeState: true} {
			found := Fold(troubled(23, func(h *hosting, m int) {
				r := h.replica(m, 1)
				r.Size, r.LongCommands = size, []core.LongCommand{{Function: function, MS: 1200}}
			})().Findings)
			if len(found) != maxUnfolded+1 || !strings.HasPrefix(found[maxUnfolded].Text, "20 more") {
				t.Fatalf("got %+v, want them folded", found)
			}
			next := fmt.Sprint(found[0].Next)
			if strings.Contains(next, "migrate") != want || strings.Contains(next, "invariant") != want ||
				!strings.Contains(next, "load of the hosts") {
				t.Errorf("%s, %d bytes: got the advice %s", function, size, next)
			}
		}
	}
}
