//go:build !race

package stats

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

type anyScript struct{}

func (anyScript) Declares(_ Kind, name string) bool { return name != "made_up" }

// countBatch counts a batch of 100 commands.
func countBatch(c *Counter, e *core.Entry) {
	names := [...]string{"buy", "refund", "restock", "made_up"}
	for i := range 100 {
		e.Index++
		c.Enter(e)
		c.Begin(Command, names[i%len(names)])
		if i == 0 {
			c.Refused(1, "sold_out")
		} else {
			c.End(40)
		}
	}
	c.Flush()
}

func TestCountingAllocatesNothing(t *testing.T) {
	c, e := NewRecorder().NewCounter(anyScript{}, 0), new(core.Entry)
	countBatch(c, e)
	if n := testing.AllocsPerRun(100, func() { countBatch(c, e) }); n != 0 {
		t.Errorf("got %v allocations for a batch, want none", n)
	}
}

func BenchmarkCount100(b *testing.B) {
	c, e := NewRecorder().NewCounter(anyScript{}, 0), new(core.Entry)
	b.ReportAllocs()
	for b.Loop() {
		countBatch(c, e)
	}
}
