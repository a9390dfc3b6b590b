package loads

import (
	"context"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// apiLoad holds the default machine to the rules 1 to 7 above the core.
type apiLoad struct {
	machine *whole.Machine
	clients *rules.Workload
	began   time.Time // earlier backups lack the users
}

// apis returns that load, and the restore of the cluster, which only it can follow.
func apis() []whole.Part {
	l := new(apiLoad)
	return []whole.Part{{
		Name: "apis", Kind: whole.Work, Odds: 45, OnlyBecause: "it compares the four APIs",
		Claims:  []string{whole.DefaultMachine, whole.RedisAPI},
		Prepare: func(w *whole.World) { l.machine = w.Place("apis", rules.Script(1)) },
		Start:   l.start,
	}, {
		Name: "restores", Kind: whole.Command, Odds: 30, Requires: []string{"apis"},
		Breaks: []whole.Trait{whole.Kept}, Needs: []whole.Trait{whole.WAL, whole.LargeDisks},
		Strikes: []whole.Strike{{Name: "restore", Weight: 4, AtRest: true, Begin: l.restore}},
	}}
}

func (l *apiLoad) start(w *whole.World) whole.Load {
	c := w.Create(l.machine)
	c.BackupDir, c.BackupEvery = w.BackupDir, setups.BackupEvery
	clients, err := rules.Start(c, w.Truth)
	w.Check(err)
	w.Cleanup(clients.Stop)
	l.clients, l.began = clients, time.Now()
	return whole.Load{
		Tell: clients.Tell, Finish: func() []rules.Verdict { return clients.Finish().Check() },
	}
}

// restore kills all nodes, and begins a new history from a backup. The gateway and clients keep
// running.
func (l *apiLoad) restore(w *whole.World) bool {
	if w.Truth.BackupsFail {
		return false
	}
	w.Unsettle("restore")
	faults.End(w, "restore", rules.Killed, w.IDs()...)
	w.Pass(w.Between(0, 2*time.Second))
	file := l.clients.LastBackup()
	if dir := filepath.Join(w.BackupDir, w.Name()); w.Rand.IntN(2) == 0 && w.BackupDir != "" {
		newest, _, err := archive.Newest(context.Background(), archive.Dir(dir))
		w.Check(err)
		if len(newest) > 0 && newest[0].Time.After(l.began) {
			file = filepath.Join(dir, newest[0].Name)
		}
	}
	w.Restore(w.IDs(), file, "--reset-time", "--partial")
	l.clients.Restored(file)
	w.Heal()
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
	}
	return true
}
