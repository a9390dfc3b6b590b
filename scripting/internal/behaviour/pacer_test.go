package behaviour

import (
	"runtime"
	"runtime/debug"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestGarbageOfRefusedCallsIsCollectedNearTheLimit(t *testing.T) {
	l := withBounds(t, NewestRedis(), NewestLanguage)
	l.SetBound(0, noRoom)
	collections := func() uint32 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range 4 {
			const script = `redis.call("set", "k", ("x"):rep(1000000))`
			l.wantNoTrace(encode(t, "eval", script, "0"), noRoom.Error())
		}
		runtime.ReadMemStats(&after)
		return after.NumForcedGC - before.NumForcedGC
	}
	if n := collections(); n != 0 {
		t.Errorf("got %d collections with plenty of memory", n)
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(paceBytes))
	if collections() == 0 {
		t.Error("got no collection near the limit")
	}
}
