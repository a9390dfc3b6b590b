package replicas

import (
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestLongCommandIsReportedWhileItRunsAndAfter(t *testing.T) {
	var l longCommands
	var logged strings.Builder
	now, log := time.Unix(0, 0), slog.New(slog.NewTextHandler(&logged, nil))
	sample := func(index core.Index, times int) {
		for range times {
			now = now.Add(samplePeriod)
			l.sample(core.LongCommand{Index: index, Function: "eval", User: "ann"}, now, log)
		}
	}
	want := func(list ...core.LongCommand) {
		t.Helper()
		if got := l.status(now); !reflect.DeepEqual(got, list) {
			t.Errorf("got %+v, want %+v", got, list)
		}
	}
	sample(0, 20)
	sample(4, 5)
	sample(5, 5)
	want()
	sample(5, 6)
	want(core.LongCommand{Index: 5, Function: "eval", User: "ann", MS: 2000, Running: true})
	sample(6, 2)
	want(core.LongCommand{Index: 5, Function: "eval", User: "ann", MS: 2000, AgoMS: 200})
	if n := strings.Count(logged.String(), "function=eval user=ann index=5"); n != 2 {
		t.Errorf("got the log %q, want the begin and the end", logged.String())
	}
	for i := range core.Index(3 * maxLong) {
		sample(10+i, 6)
	}
	sample(0, 1)
	if got := l.status(now); len(got) != maxLong || got[maxLong-1].Index != 9+3*maxLong {
		t.Errorf("got %+v, want the newest %d", got, maxLong)
	}
	now = now.Add(longKept + time.Second)
	want()
}
