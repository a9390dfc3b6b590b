package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// checkDestination returns an error if nothing must be written to the bucket.
func (s *Scheduler) checkDestination(ctx context.Context) error {
	if err := s.checkDir(); err != nil {
		return err
	}
	return s.checkOwner(ctx)
}

// checkDir creates the directory of a Dir at the first call. It does not do so again: if a volume
// is gone, backups would end up on the disk that they are meant to protect.
func (s *Scheduler) checkDir() error {
	dir, ok := s.schedule.Bucket.(Dir)
	if !ok {
		return nil
	}
	s.shared.dirMu.Lock()
	defer s.shared.dirMu.Unlock()
	_, err := os.Stat(string(dir))
	switch {
	case !errors.Is(err, fs.ErrNotExist):
		s.shared.dirSeen = s.shared.dirSeen || err == nil
		return err
	case s.shared.dirSeen:
		return fmt.Errorf("the directory %s is gone; mount or create it again", string(dir))
	}
	parent := filepath.Dir(filepath.Clean(string(dir)))
	_, noParent := os.Stat(parent)
	if err := vfs.OS().MkdirAll(string(dir)); err != nil {
		return fmt.Errorf("create backup directory: %w", err)
	}
	s.shared.dirSeen = true
	s.log.Warn("the backup directory was missing, and has been created", "dir", string(dir))
	if noParent != nil {
		s.report.doubt(fmt.Sprintf("%s was missing and was created, so backups may be on the wrong "+
			"disk; mount the volume if one belongs there, and restart the node", parent))
	}
	return nil
}
