package requests

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxExports is the maximum number of concurrent exports. They do not count as backups, so that
	// they keep none from starting.
	maxExports = 4
	// staleExport is the time without a request after which an export gives way to a new one. Its
	// client has probably ended, as that of export | head does.
	staleExport = 3 * time.Second
)

// exporter is the snapshot of a machine that has collections.
type exporter interface {
	// Export writes the rows of the collection that a request names.
	Export(w io.Writer, at core.SnapshotMeta, r core.BackupRequest) error
}

// export writes the rows of a collection in the current state of a group.
func (b *Backups) export(to io.Writer, g core.GroupID, r core.BackupRequest) error {
	meta, snapshot, err := b.freeze(g)
	if err != nil {
		return err
	}
	defer snapshot.Release()
	if sessions, ok := snapshot.(interface{ Inner() core.Snapshot }); ok {
		if e, ok := sessions.Inner().(exporter); ok {
			return e.Export(to, meta, r)
		}
	}
	status, _ := b.status(g)
	group, _ := status.Group(g)
	return &core.Failure{Code: "error", Message: fmt.Sprintf(
		"only the state of a script can be exported, and the machine is %q", group.Machine)}
}

// makeRoom reports whether another backup, or another export, may begin. For an export it may end
// a stale one. The caller holds mu.
func (b *Backups) makeRoom(isExport bool) bool {
	running := slices.DeleteFunc(slices.Clone(b.streams), func(s *stream) bool {
		return s.isExport() != isExport || s.isEvicted
	})
	if !isExport {
		return len(running) < maxBackups
	}
	if len(running) < maxExports {
		return true
	}
	oldest := slices.MinFunc(running, func(x, y *stream) int { return x.asked.Compare(y.asked) })
	if oldest.isEvicted = time.Since(oldest.asked) >= staleExport; oldest.isEvicted {
		close(oldest.evicted)
	}
	return oldest.isEvicted
}

func (s *stream) isExport() bool { return s.first.Passes > 0 }
