package whole_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestUpgradeLeavesAMachineWithoutALeaderForLater(t *testing.T) {
	three := whole.Part{Name: "three-nodes", Prepare: func(w *whole.World) {
		w.Options = whole.Options{Nodes: 3, Seed: 1}
	}}
	plan := whole.Plan{Seed: 1, Parts: []whole.Part{three}}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		says := func(line, want string) {
			out, err := w.Operate(whole.Patience, strings.Fields(line)...)
			if got := fmt.Sprint(out, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
		newest := core.NewestFeatureLevel()
		w.CreateMachine("new", rules.Script(1), 1)
		says("cluster snapshot save "+w.Dir+"/new.snap --on-machine new", "OK ")
		setups.Lower(w)
		says("machine restore copy "+w.Dir+"/new.snap", fmt.Sprint("needs feature level ", newest))
		w.CreateMachine("shop", rules.Script(1), 3)
		w.Pass(5 * time.Second)

		// The cluster is raised by hand, and two replicas end before the machine can follow.
		leader := w.Directory().Find("shop", directory.Ready).Leader
		_, err := w.Host(w.LeaderOf(core.DefaultMachine)).Do(context.Background(), core.Request{
			Kind: core.RequestChange, Data: fmt.Appendf(nil, `{"level":%d}`, newest),
		})
		w.Check(err)
		faults.End(w, "kill two", rules.Killed, leader, leader%3+1)
		w.Pass(time.Second)
		says("machine list", fmt.Sprint("machine shop is still at feature level ", core.ServedLevel))
		faults.Restart(w, leader)
		w.Pass(rules.SettleTime)
		says("cluster upgrade", "nothing to do")
		says("machine restore copy "+w.Dir+"/new.snap --replicas 1", "OK machine=copy")
	})
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}

// TestScriptsChangeBeforeClusterUpgrade: a cluster that can still go back to the last release takes
// scripts, in the language of that release.
func TestScriptsChangeBeforeClusterUpgrade(t *testing.T) {
	three := whole.Part{Name: "three-nodes", Prepare: func(w *whole.World) {
		w.Options = whole.Options{Nodes: 3, Seed: 1}
	}}
	plan := whole.Plan{Seed: 1, Parts: []whole.Part{three}}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		says := func(line, want string) {
			out, err := w.Operate(whole.Patience, strings.Fields(line)...)
			if got := fmt.Sprint(out, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
		file := func(version int) string {
			path := fmt.Sprintf("%s/old%d.lua", w.Dir, version)
			w.Check(os.WriteFile(path, fmt.Appendf(nil, `local m = state.map("m") return { name = "old",
				version = %d, commands = { del = function(k) m:set(k, nil) end } }`, version), 0o600))
			return path
		}
		setups.Lower(w)
		says("machine create old --script "+file(1), "OK machine=old")
		says("script push --on-machine old "+file(2), "OK version=2")
		says("script upgrade --on-machine old", "language=12")
		says("cluster upgrade", "10")
		says("script push --on-machine old "+file(3), "written-nil")
	})
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}
