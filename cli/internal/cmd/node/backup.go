package node

import (
	"context"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// Backup returns the schedule of --backup, or nil, after Options.Config has read the file.
func Backup(c *cli.Context) (*archive.Schedule, error) { return parseBackup(c.String("backup")) }

// parseBackup parses the value of --backup. It returns nil if that is empty. It contacts nothing,
// because a failure outside the node may pass, and must not keep it from starting.
func parseBackup(url string) (*archive.Schedule, error) {
	if url == "" {
		return nil, nil
	}
	schedule, file, err := backupurl.Parse(url, os.Getenv)
	if err != nil {
		return nil, badFlag("backup", ": %w", err)
	}
	if file != "" {
		return nil, badFlag("backup", " must name a directory or a prefix, got the file %s", file)
	}
	schedule.Auditor = &backupurl.Auditor{Schedule: schedule}
	return &schedule, nil
}

// checkCredentials returns an error if scheduled backups have no source of credentials now.
func checkCredentials(ctx context.Context, schedule *archive.Schedule) error {
	if schedule == nil {
		return nil
	}
	if err := backupurl.CheckCredentials(ctx, schedule.Bucket); err != nil {
		return badFlag("backup", ": %w", err)
	}
	return nil
}
