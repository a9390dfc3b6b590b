package node

import (
	"context"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// parseBackup parses the value of --backup. It returns nil if that is empty.
func parseBackup(ctx context.Context, url string) (*archive.Schedule, error) {
	if url == "" {
		return nil, nil
	}
	schedule, file, err := backupurl.Parse(url, os.Getenv)
	if err != nil {
		return nil, exit.Usagef("--backup: %w", err)
	}
	if file != "" {
		return nil, exit.Usagef("--backup must name a directory or a prefix, got the file %s", file)
	}
	if err := backupurl.CheckCredentials(ctx, schedule.Bucket); err != nil {
		return nil, exit.Usagef("--backup: %w", err)
	}
	return &schedule, nil
}
