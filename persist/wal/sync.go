package wal

import (
	"errors"
	"log/slog"

	"github.com/tidelock-raft/tidelock/persist/internal/aio"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// syncer syncs the frames of Write: through package aio where that works, and else by File.Sync.
type syncer struct {
	blocking bool // by Config.BlockingSync, or after a refusal
	log      *slog.Logger
	kernel   *aio.Syncer // nil until the first sync
}

// sync is f.Sync. It never repeats a sync that the kernel has begun.
func (s *syncer) sync(f vfs.File) error {
	host, ok := f.(aio.File)
	if !ok || s.blocking {
		return f.Sync()
	}
	var err error
	if s.kernel == nil {
		s.kernel, err = aio.New()
	}
	if err == nil {
		err = host.SyncBy(s.kernel)
	}
	if !errors.Is(err, aio.ErrRefused) {
		return err
	}
	s.log.Info("the log calls fdatasync directly, which is slower", "cause", err)
	s.close()
	return f.Sync()
}

// close frees the kernel's part. Later syncs block.
func (s *syncer) close() {
	if s.kernel != nil {
		s.kernel.Close()
	}
	s.kernel, s.blocking = nil, true
}
