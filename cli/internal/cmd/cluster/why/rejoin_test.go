package why

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/e2e"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// losses are the parts of a data directory that may be lost.
var losses = map[string]func(dir string) error{
	"log":          func(dir string) error { return os.RemoveAll(filepath.Join(dir, "wal")) },
	"files of log": func(dir string) error { return empty(filepath.Join(dir, "wal")) },
	"snapshots":    func(dir string) error { return os.RemoveAll(filepath.Join(dir, "snapshots")) },
	"log and snapshots": func(dir string) error {
		return errors.Join(empty(filepath.Join(dir, "wal")), empty(filepath.Join(dir, "snapshots")))
	},
	"content of incarnation.json": func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "incarnation.json"), nil, 0o600)
	},
}

// empty removes the contents of a directory.
func empty(dir string) error {
	return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700))
}

// TestNodeThatHasLostSomethingRejoins checks that the node refuses to start, prints the command,
// and rejoins after it.
func TestNodeThatHasLostSomethingRejoins(t *testing.T) {
	s := startCluster(t, func(c *server.Config) { c.Store.Name, c.SnapshotEntries = "wal", 10 })
	s.leader()
	for name, lose := range losses {
		s.write(600) // snapshots are taken at checkpoints
		e2e.Eventually(t, "a snapshot on node 3", func() bool {
			status, err := s.dial().Status(t.Context(), s.nodes[2].config.APIListen)
			return err == nil && status.Groups[0].SnapshotIndex > 0
		})
		a := s.stopNode(3)
		if err := lose(a.config.Dir); err != nil {
			t.Fatal(err)
		}
		err := server.Run(t.Context(), a.config)
		if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), "tidelock rejoin "+
			a.config.Dir) {
			t.Fatalf("without %s: got %v", name, err)
		}
		if _, err := datadir.Rejoin(a.config.Dir, nil); err != nil {
			t.Fatalf("without %s: %v", name, err)
		}
		a.start(t)
		e2e.Eventually(t, "health after the loss of "+name, func() bool {
			r, code := s.why()
			return code == exit.OK && len(r.Findings) == 0
		})
	}
}
