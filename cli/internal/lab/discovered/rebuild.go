package discovered

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/restore"
	"github.com/tidelock-raft/tidelock/core"
)

// rebuild destroys all volumes but that of the leader, and begins a new history there. The other
// hosts start empty, and join. Named machines need commands of their own, and are dropped before.
func (s *site) rebuild(begin func(*host)) {
	resume := s.hush()
	for _, name := range s.ledger.machines[1:] {
		_, err := s.operate("machine drop", name, "--confirm", name)
		s.Check(err)
	}
	s.ledger.machines = s.ledger.machines[:1]
	survivor := s.leader()
	begin(survivor)
	for _, h := range s.hosts {
		if h != survivor {
			h.volume = s.newVolume()
		}
	}
	resume()
	s.startAll()
}

// killAll ends a history.
func (s *site) killAll() {
	for _, h := range s.hosts {
		h.kill()
	}
	s.endHistory()
}

// recoverFrom does what tidelock recover does with one survivor.
func (s *site) recoverFrom(h *host) {
	name := filepath.Base(h.status.Discovery.Dir)
	s.killAll()
	r := datadir.RecoverRequest{
		Dirs: []string{filepath.Join(h.volume.path, name)}, Survivors: []core.NodeID{h.id()},
	}
	plan, err := datadir.Recover(r)
	s.Check(err)
	r.Confirm = plan.Confirm
	_, err = datadir.Recover(r)
	s.Check(err)
	s.note("the cluster is recovered from %v", h)
}

// restoreOn saves a backup, and runs tidelock restore on an empty volume of a host.
func (s *site) restoreOn(h *host) {
	var backup bytes.Buffer
	var err error
	node, file := h.process, s.newPath()
	s.during(whole.Patience, func(ctx context.Context) { err = node.Backup(ctx, &backup) })
	s.Check(err)
	s.Check(os.WriteFile(file, backup.Bytes(), 0o600))
	s.killAll()
	s.cluster, h.volume, s.truth.highest = s.cluster+"+", s.newVolume(), 0
	clear(s.truth.removing)
	clear(s.truth.seen)
	clear(s.truth.hosts)
	var out strings.Builder
	streams := program.Streams{Out: &out, Err: &out}
	code := program.Run(context.Background(), streams, restore.New(streams), []string{
		"restore", file, "--cluster", s.cluster, "--discover", serviceName, "--data", h.volume.path,
		"--bind", h.ip.String(), "--store.wal.segment", whole.SegmentBytes,
	})
	s.require(code == exit.OK, ruleRest, "restore fails: %s", &out)
	s.note("the cluster is restored on %v", h)
}
