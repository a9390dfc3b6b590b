// Package setups has the parts of a seed that decide what kind of cluster package whole runs: its
// store, disks, users, backups and feature level, and the replicas and limits of its machines.
//
// Read next: whole.Part.
package setups

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/persist/archive"
	_ "github.com/tidelock-raft/tidelock/persist/bbolt"  // a store
	_ "github.com/tidelock-raft/tidelock/persist/pebble" // a store
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Parts returns new setups.
func Parts() []whole.Part {
	return []whole.Part{
		store("pebble"), store("bbolt"), smallDisks(), crowdedDisks(), oldLevel(), access(),
		scheduledBackups(), zones(), partialService(), smallMemory(),
		transport("grpc-peers", whole.GRPC), transport("http-peers", whole.HTTP),
		{Name: whole.OneReplica, Odds: 20},
		{Name: whole.SizeLimit, Odds: 35},
		discovery(), sharedTLS(),
	}
}

func store(name string) whole.Part {
	return whole.Part{
		Name: name, Odds: 12, Claims: []string{"the store"}, Breaks: []whole.Trait{whole.WAL},
		Configure: func(_ *whole.World, c *server.Config) { c.Store = server.Plugin{Name: name} },
	}
}

// access turns access control on. The user app may write to every machine.
func access() whole.Part {
	return whole.Part{
		Name: "access", Odds: 40, Breaks: []whole.Trait{whole.OpenAccess},
		Start: func(w *whole.World) whole.Load {
			users, err := rules.NewOperator(w.Clients(), w.Truth).EnableAccess(context.Background())
			w.Check(err)
			w.SetUsers(users)
			w.Must("role grant app write --on-machine *")
			return whole.Load{}
		},
	}
}

// BackupEvery is the period of scheduled backups.
const BackupEvery = 3 * time.Second

func scheduledBackups() whole.Part {
	return whole.Part{
		Name: "scheduled-backups", Odds: 15, Claims: []string{whole.Destination},
		Configure: func(w *whole.World, c *server.Config) {
			w.BackupDir = filepath.Join(w.Dir, "backups")
			dir := filepath.Join(w.BackupDir, c.Cluster)
			if !w.Truth.BackupsFail {
				_ = os.MkdirAll(dir, 0o700) // the node reports it otherwise
			}
			c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: BackupEvery}
		},
	}
}
