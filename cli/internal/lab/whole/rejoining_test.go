package whole

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/repair"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestRejoinSavesTheMachinesWithNoOtherVoter(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		holder := h.Host(h.CreateMachine("a", adder, 1).Replicas[0])
		h.CreateMachine("b", adder, 3)
		h.Pass(4 * time.Second)
		h.add(holder.ID, "a", 1)
		holder.Kill()
		code, got := runLocal(t, repair.NewRejoin, "rejoin", holder.Dir())
		saved := must(filepath.Glob(filepath.Join(holder.Dir(), "*.snap.before-rejoin-*")))
		if code != exit.OK || len(saved) != 1 || !strings.Contains(got, saved[0]) {
			t.Fatalf("got code %d, the files %q, and %s", code, saved, got)
		}
		holder.Start()
		h.Pass(10 * time.Second)
		operator(h).says("123", "machine restore copy "+saved[0], "OK")
		h.wantSum("copy", 1)
	})
}
