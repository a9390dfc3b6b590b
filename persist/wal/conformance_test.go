package wal

import (
	"log/slog"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// small returns a configuration with frequent rotation and without background work.
func small() Config {
	return Config{SegmentBytes: minSegmentBytes, Inline: true, Salt: 1,
		Logger: slog.New(slog.DiscardHandler)}
}

func TestConformance(t *testing.T) {
	persisttest.Run(t, persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		return Open(fs, dir, small())
	}, Small: true})
}

func TestConformanceOnDiskInBackground(t *testing.T) {
	persisttest.Run(t, persisttest.Subject{Open: func(_ vfs.FS, dir string) (core.Store, error) {
		c := small()
		c.Inline = false
		return Open(vfs.OS(), dir, c)
	}})
}
