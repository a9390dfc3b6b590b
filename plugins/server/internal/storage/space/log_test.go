package space

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

func TestUseBeyondTheSoftLimitIsLoggedNowAndThen(t *testing.T) {
	for used, want := range map[int64]int{100: 0, 101: 2} {
		var out strings.Builder
		l := troubleLog{log: slog.New(slog.NewTextHandler(&out, nil))}
		for range warnEvery + 1 {
			l.plan(&capacity.Plan{Memory: core.MemoryStatus{UsedBytes: used, SoftLimitBytes: 100}})
			l.endRound()
		}
		if got := strings.Count(out.String(), "GOMEMLIMIT"); got != want {
			t.Errorf("%d bytes: got %d warnings, want %d", used, got, want)
		}
	}
}
