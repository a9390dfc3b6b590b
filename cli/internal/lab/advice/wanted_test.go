package advice

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// TestBackupsKeepTheWantedReplicas restores a machine that has one replica, and should have five.
func TestBackupsKeepTheWantedReplicas(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		const name = "short"
		first, one, all := filepath.Join(o.Dir, "a"), filepath.Join(o.Dir, "b"), filepath.Join(o.Dir, "c")
		o.Must("cluster snapshot save", first, "--on-machine", single)
		o.Must("machine restore", name, first, "--replicas", 1, "--wanted-replicas", 5)
		o.Must("cluster snapshot save", one, "--on-machine", name)
		o.Must("cluster snapshot save", all, "--all")
		for file, replicas := range map[string]int{one: 3, all: 1} {
			o.Must("machine drop", name, "--confirm", name)
			o.Must("machine restore", name, file)
			g := o.Rest().Find(name, directory.Ready)
			if len(g.Replicas) != replicas || g.Wanted != 5 || g.WantedLater {
				t.Errorf("from %s: got %+v", file, g)
			}
		}
		file, err := os.Open(all)
		o.Check(err)
		defer file.Close()
		set, err := backupset.Open(file, all)
		o.Check(err)
		if m := set.Machines[1]; m.Name != name || m.Replicas != 1 || m.Wanted != 5 {
			t.Errorf("the manifest for restore --all has %+v", m)
		}
		o.Must("machine drop", name, "--confirm", name)
	})
}
