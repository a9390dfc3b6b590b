package node

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNodeLogsHowFarItHasCaughtUp(t *testing.T) {
	for known, want := range map[core.Index][]string{
		300:  nil,
		1000: {"applied: 600 of 1000 entries (60%), 100 entries/s, 4s left", "caught up"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			done := make(chan struct{})
			g := core.GroupStatus{Group: core.DefaultGroup, Leader: 2, KnownIndex: known}
			logCatchingUp(func() core.NodeStatus {
				if g.AppliedIndex += 100; g.AppliedIndex == 2000 {
					close(done)
				}
				return core.NodeStatus{Groups: []core.GroupStatus{g}}
			}, slog.New(slog.NewTextHandler(&log, nil)), done)
			lines := strings.Split(log.String(), "\n")
			if len(lines) != len(want)+1 {
				t.Fatalf("got %q, want %q", lines, want)
			}
			for i := range want {
				if !strings.Contains(lines[i], want[i]) {
					t.Errorf("got %q, want %q", lines[i], want[i])
				}
			}
		})
	}
}
