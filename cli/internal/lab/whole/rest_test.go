package whole_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

func TestLoadThatFillsTheDisksExcusesNoOtherStall(t *testing.T) {
	three := whole.Part{Name: "three", Prepare: func(w *whole.World) { w.Options.Nodes = 3 }}
	whole.RunScenario(t, whole.Plan{Seed: 1, Parts: []whole.Part{three}}, nil, func(w *whole.World) {
		defer w.Abort()
		w.Must("put key", strings.Repeat("x", 10_000))
		w.Expect("no_room", "stalled")
		h := w.Host(3)
		h.MemoryLimit.Store(1 << 10)
		w.Pass(5 * time.Second)
		if _, err := w.Unrest(); h.Group().Stalled != core.StalledMemory || err == nil {
			t.Errorf("node 3 lacks %q, and the unrest is %v; want both", h.Group().Stalled, err)
		}
	})
}
