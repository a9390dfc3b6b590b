package advice

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestOlderCopyIsRefusedAtEveryStart does what a supervisor does, and the first remedy of down.
func TestOlderCopyIsRefusedAtEveryStart(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := o.host(3)
		h.Stop()
		putBack := o.copyDisk(h)
		h.Start()
		o.Pass(2 * time.Second)
		h.Stop()
		putBack()
		for start := range 3 {
			o.launchHarmed(h)
			if !errors.Is(h.exit, core.ErrCorrupt) {
				t.Errorf("start %d: got %v, want that it exits for its data", start+1, h.exit)
			}
		}
	})
}

func TestLostIncarnationsAreNotWrittenAsDamage(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := o.host(3)
		h.Stop()
		o.Check(os.Remove(filepath.Join(h.Dir(), nodedir.RunsName)))
		for start := range 3 {
			o.launchHarmed(h)
			_, err := nodedir.ReadRuns(vfs.OS(), h.Dir())
			if err != nil || !errors.Is(h.exit, core.ErrCorrupt) {
				t.Errorf("start %d: it exits with %v, and leaves a file with %v", start+1, h.exit, err)
			}
		}
	})
}

// TestOnlyReplicaWithoutItsLogIsNotAwaited has a replica that no other node can fill again.
func TestOnlyReplicaWithoutItsLogIsNotAwaited(t *testing.T) {
	scenario{seed: 1, voters: 3, parts: "advice"}.run(t, func(o *operator) {
		const script = `return { name = "one", version = 1, commands = { f = function() end } }`
		h := o.host(o.CreateMachine("one", script, 1).Replicas[0])
		o.Pass(2 * time.Second)
		h.Stop()
		o.Check(os.RemoveAll(filepath.Join(h.Dir(), "wal")))
		_, err := o.console.run([]string{"tidelock", "rejoin", h.Dir()})
		o.Check(err)
		h.Start()
		o.Pass(5 * time.Second)
		var own directory.Census
		o.Check(o.Ask(h.ID, directory.Request{Verb: directory.Survey, Stale: true}, &own))
		if got := own.Nodes[0].Replicas; len(got) != 1 || !got[0].Damaged {
			t.Errorf("got %+v, want a damaged replica", got)
		}
	})
}
