package replicas

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestOnlyTheLeaderLogsACommandAndNotInAReplay(t *testing.T) {
	for _, c := range []struct {
		role  string
		entry core.Position
		want  int
	}{
		{"leader", core.Position{Term: 5, Index: 9}, 2 * maxOutput},
		{"leader", core.Position{Term: 4, Index: 9}, 0},
		{"follower", core.Position{Term: 5, Index: 9}, 0},
		{"follower", core.Position{}, 2 * maxOutput},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			lines := make(chan outputLine, maxOutputLines)
			o := scriptOutput{replica: &Replica{log: slog.New(slog.NewTextHandler(&log, nil))}, lines: lines}
			stop := logOutputs(lines, func(g core.GroupID) core.GroupStatus {
				return core.GroupStatus{Group: g, Role: c.role, Term: 5}
			})
			for range 2 {
				for range 3 * maxOutput {
					if o.Accepts(c.entry.Index == 0) {
						o.Print(scripting.Output{Entry: c.entry, Function: "f", Place: "f.lua:1", Text: "hi"})
					}
				}
				<-time.After(time.Second)
			}
			stop()
			got, notices := strings.Count(log.String(), "text=hi"), strings.Count(log.String(), "too much")
			if got != c.want || notices != c.want/maxOutput {
				t.Errorf("%+v: got %d lines and %d notices", c, got, notices)
			}
		})
	}
}

func TestOnlyAWarningAboutTheScriptIsLoggedAsOne(t *testing.T) {
	for warning, want := range map[string]string{"lost-change": "level=WARN", "": "level=INFO"} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			lines := make(chan outputLine, maxOutputLines)
			o := scriptOutput{replica: &Replica{log: slog.New(slog.NewTextHandler(&log, nil))}, lines: lines}
			stop := logOutputs(lines, func(core.GroupID) core.GroupStatus { return core.GroupStatus{} })
			o.Print(scripting.Output{Function: "f", Place: "f.lua:1", Text: "warning: x", Warning: warning})
			synctest.Wait()
			stop()
			if !strings.Contains(log.String(), want) {
				t.Errorf("warning %q: got %q, want %s", warning, &log, want)
			}
		})
	}
}
