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
		findings := NewView(nodes).checkedFindings()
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

func TestSlowSetUpIsAFindingOnlyIfTheReaderCanShortenIt(t *testing.T) {
	for _, c := range []struct {
		function string
		size     int64
		want     int
	}{
		{reserved.Install, minLargeState, 0}, {reserved.Upgrade, minLargeState, 0},
		{reserved.Push, 4 << 10, 0}, {reserved.Push, minLargeState, 1},
		{reserved.Rollback, 4 << 10, 0}, {reserved.Rollback, minLargeState, 1},
	} {
		found := troubled(1, func(h *hosting, m int) {
			r := h.replica(m, 1)
			r.Size, r.LongCommands = c.size, []core.LongCommand{{Function: c.function, MS: 1200}}
		})().Findings
		if len(found) != c.want || c.want > 0 && !strings.Contains(found[0].Next[0], "migrate") {
			t.Errorf("%+v: got %+v", c, found)
		}
	}
}
