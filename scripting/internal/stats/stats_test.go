package stats

import (
	"reflect"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestCombineTakesCommandsOnceAndAddsQueries(t *testing.T) {
	replica := func(node core.NodeID, from, through core.Index, calls uint64) Replica {
		return Replica{Node: node, From: from, Through: through, Functions: []Function{
			{Name: "f", Kind: Command, Calls: calls}, {Name: "f", Kind: Query, Calls: calls},
		}}
	}
	all := []Replica{replica(1, 50, 99, 50), replica(2, 1, 70, 70), replica(3, 10, 99, 90)}
	got := Combine(all, nil)
	if f := got.Functions; got.Node != 3 || got.From != 10 || f[0].Calls != 90 || f[1].Calls != 210 {
		t.Errorf("got %+v, want the commands of node 3 and the queries of all", got)
	}
}

func TestQuantilesWeighTheSamples(t *testing.T) {
	var l Latency
	l.add(3*time.Microsecond, 98)
	l.add(time.Millisecond, 1)
	l.add(time.Hour, 1)
	p50, p99 := l.quantile(0.5), l.quantile(0.99)
	if p50 < 2e3 || p50 > 4e3 || p99 < 5e5 || p99 > 2e6 {
		t.Errorf("got %d and %d ns, want about 3 µs and 1 ms", p50, p99)
	}
}

func TestCursorHasItsFormat(t *testing.T) {
	want := Cursor{7, 12, map[core.NodeID]uint64{1: 5, 3: 9}}
	got, err := ParseCursor("7.12.1.5.3.9")
	if err != nil || !reflect.DeepEqual(got, want) || want.String() != "7.12.1.5.3.9" {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, text := range []string{"7", "7.12.1", "7.x", "-1.2", "."} {
		if _, err := ParseCursor(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func FuzzCursor(f *testing.F) {
	f.Add("7.12.1.5")
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := ParseCursor(text); err == nil && text != "" {
			if again, err := ParseCursor(c.String()); err != nil || !reflect.DeepEqual(again, c) {
				t.Errorf("got %v, %v; want %v", again, err, c)
			}
		}
	})
}

func TestNextScriptIsComparedWithTheWorseOfAllAndRecentCalls(t *testing.T) {
	const hour = int64(time.Hour)
	for crashAt, want := range map[int64]core.CallCount{
		0: {Calls: 110, Crashes: 1}, hour: {Calls: 10, Crashes: 1},
	} {
		var h health
		h.called(&tally{calls: 100}, 0)
		if crashAt == 0 {
			h.crashed(crashAt)
		}
		h.called(&tally{calls: 10}, hour)
		if crashAt != 0 {
			h.crashed(crashAt)
		}
		if got := h.next(hour); got != (health{earlier: want}) {
			t.Errorf("a crash at %d: got %+v, want only the earlier calls %+v", crashAt, got, want)
		}
	}
}
