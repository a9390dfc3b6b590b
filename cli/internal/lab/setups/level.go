package setups

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// oldLevel begins at the lowest feature level that has machines. The default machine is kv, whose
// language that level has.
func oldLevel() whole.Part {
	return whole.Part{
		Name: "old-level", Odds: 20, Causes: []string{"not_upgraded"},
		Breaks: []whole.Trait{whole.NewestLevel}, Needs: []whole.Trait{whole.WAL},
		Claims: []string{whole.DefaultMachine},
		Start: func(w *whole.World) whole.Load {
			Lower(w, core.LevelDirectory)
			return whole.Load{}
		},
	}
}

// Lower replaces a cluster without faults by one that is restored from its backup, which is marked
// with a lower feature level.
func Lower(w *whole.World, level core.FeatureLevel) {
	var saved, lowered bytes.Buffer
	w.Check(w.Host(w.LeaderOf(core.DefaultMachine)).Backup(context.Background(), &saved))
	in, err := backup.NewReader(&saved, "backup")
	w.Check(err)
	meta := in.Meta()
	meta.Snapshot.Membership = meta.Snapshot.Membership.WithoutTransients()
	meta.Snapshot.Membership.Level = level
	out, err := backup.NewWriter(&lowered, meta)
	w.Check(err)
	_, err = io.Copy(out, in)
	file := filepath.Join(w.Dir, "lowered.snap")
	w.Check(errors.Join(err, out.Close()))
	w.Check(os.WriteFile(file, lowered.Bytes(), 0o600))
	w.KillGateway()
	for _, id := range w.IDs() {
		w.Host(id).Kill()
	}
	w.Restore(w.IDs(), file)
	w.Heal()
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
	}
}
