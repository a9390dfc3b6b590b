package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestResumeByPatternLetsOneCopyOfAMachineSend(t *testing.T) {
	mail := fmt.Sprintf("[service.mail]\nurl = http://127.0.0.1:%d/\n", FreePorts(t, 1)[0])
	c := programs.Cluster(t, 1, "--config", fileWith(t, "mail.ini", mail))
	file := filepath.Join(t.TempDir(), "shop.snap")
	Eventually(t, "machines to be possible", func() bool { return c.State(t, c.Leader(t)).Placed })
	c.says(t, "machine create shop --script "+fileWith(t, "shop.lua", mailingCounter), exit.OK, "")
	c.says(t, "machine create t-plain --script kv", exit.OK, "")
	c.says(t, "call add --on-machine shop", exit.OK, "1")
	c.says(t, "cluster snapshot save --on-machine shop "+file, exit.OK, "")
	for i := range 4 {
		c.says(t, fmt.Sprintf("machine restore t-%d %s", i, file), exit.OK, "")
	}
	resume := func(wantChanged, wantUnchanged, wantRefused int) {
		t.Helper()
		o := c.Client(t, "calls", "resume", "--on-machine", "t-*", "--output", "json")
		count := func(text string) int { return strings.Count(o.Out, text) }
		if o.Code == exit.OK || count(`"changed"`) != wantChanged ||
			count(`"unchanged"`) != wantUnchanged || count(`"original_runs"`) != wantRefused {
			t.Fatalf("got code %d and\n%swant %d changed, %d unchanged and %d refused", o.Code, o.Out,
				wantChanged, wantUnchanged, wantRefused)
		}
	}
	resume(0, 1, 4)
	c.says(t, "machine drop shop --confirm shop", exit.OK, "")
	resume(1, 1, 3)
	resume(0, 2, 3)
}
