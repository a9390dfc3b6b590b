package garbage

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

// setting is the one that counts now.
func setting() int {
	now := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(now)
	return int(now[0].Value.Uint64())
}

func TestPercent(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		nodes, live, scanned uint64
		want                 int
	}{
		{1, 0, 0, 800}, {1, 32 * mib, mib, 100}, {3, 32 * mib, mib, 300}, {1, 1024 * mib, mib, 12},
		{1, 1024 * mib, 1024 * mib, 100},
	} {
		if got := (&tuner{nodes: c.nodes}).percent(c.live, c.scanned); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// collectUntil collects garbage until the setting fits.
func collectUntil(t *testing.T, fits func(percent int) bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !fits(setting()); runtime.GC() {
		if time.Now().After(end) {
			t.Fatalf("the setting stays %d", setting())
		}
	}
}

func TestSettingFollowsWhatIsInUse(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	was := setting()
	stop := Tend(1)
	held := make([]byte, 256<<20)
	collectUntil(t, func(percent int) bool { return percent <= 25 })
	runtime.KeepAlive(held)
	collectUntil(t, func(percent int) bool { return percent > 200 })
	stop()
	if setting() != was {
		t.Errorf("got %d when it was stopped, want %d", setting(), was)
	}
}

func TestWhatTheUserSaysWins(t *testing.T) {
	t.Setenv("GOGC", "80")
	was := setting()
	stop := Tend(1)
	if got := setting(); got != was {
		t.Errorf("got %d, want %d", got, was)
	}
	stop()
}

func TestLimitOfTheRuntimeFollowsAChangedLimit(t *testing.T) {
	t.Setenv("GOGC", "80")
	t.Setenv("GOMEMLIMIT", "")
	defer SetLimit(0)
	SetLimit(1000 << 20)
	defer Tend(1)()
	SetLimit(500 << 20)
	collectUntil(t, func(int) bool { return debug.SetMemoryLimit(-1) == 400<<20 })
}
