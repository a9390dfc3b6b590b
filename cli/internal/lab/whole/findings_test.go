package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// withDisks runs steps on three nodes with disks of 8 MiB, which take snapshots often.
func withDisks(t *testing.T, steps func(*whole.World)) {
	disks := whole.Part{
		Name: "disks", Prepare: func(w *whole.World) { w.Options.Nodes = 3 },
		Configure: func(w *whole.World, c *server.Config) {
			c.SnapshotEntries, w.Host(c.ID).Disk = 20, &whole.Disk{Size: 8 << 20}
		},
	}
	result := whole.RunScenario(t, whole.Plan{Seed: 1, Parts: []whole.Part{disks}}, nil, steps)
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}

func TestDiskLowIsExplainedOnlyByThatDisk(t *testing.T) {
	withDisks(t, func(w *whole.World) {
		want := func(when string, id core.NodeID, want bool) {
			f := diagnose.Finding{Cause: "disk_low", Nodes: []core.NodeID{id}}
			if got := w.Explains(f); got != want {
				t.Errorf("node %d %s: got %t, want %t", id, when, got, want)
			}
		}
		want("with room", 1, false)
		w.Host(1).Volume.Fill(1 << 20)
		want("without room", 1, true)
		want("beside it", 2, false)
		w.Host(1).Disk.Release()
		want("during a report", 1, true)
		w.Pass(whole.Patience)
		want("later", 1, false)
	})
}

func TestHistoryShortIsExplainedOnlyByAGap(t *testing.T) {
	withDisks(t, func(w *whole.World) {
		w.CreateMachine("shop", rules.KVShelf.Script(), 3)
		for _, machine := range []string{core.DefaultMachine, "shop"} {
			for i := range 50 {
				_, err := w.CallOn(1, machine, "put", "key", fmt.Sprint(i))
				w.Check(err)
			}
			w.Pass(5 * time.Second)
			f := diagnose.Finding{Cause: "history_short", Nodes: w.IDs(), Machines: []string{machine}}
			if w.Explains(f) {
				t.Errorf("%s has its whole log, but the finding is explained", machine)
			}
			_, err := w.Operate(whole.Patience, "log", "purge", "--confirm", "--on-machine", machine)
			w.Check(err)
			if !w.Explains(f) {
				t.Errorf("%s is purged, but the finding is not explained", machine)
			}
		}
	})
}
