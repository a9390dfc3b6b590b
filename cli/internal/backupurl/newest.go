package backupurl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// Newest returns the name of the newest verified backup; see archive.Newest. It does not choose
// between clusters: the newer one may have been started empty by mistake. It does not pass over
// a file that it cannot read either, since that may be the newest.
func Newest(ctx context.Context, bucket archive.Bucket) (string, error) {
	return NewestAmong(ctx, bucket, slices.Clone)
}

// NewestAmong is Newest among those of the candidates that narrow returns.
func NewestAmong(
	ctx context.Context, bucket archive.Bucket, narrow func([]archive.Backup) []archive.Backup,
) (string, error) {
	list, unreadable, err := archive.Newest(ctx, bucket)
	if err != nil {
		return "", err
	}
	list = narrow(list)
	switch {
	case len(unreadable) > 0:
		err := unreadable[slices.Max(slices.Collect(maps.Keys(unreadable)))]
		if len(list) == 0 {
			return "", err
		}
		return "", fmt.Errorf("%w\nunreadable backups, which may be newer: %d; add a file to the URL, "+
			"and --at latest for an archived log. The newest that can be read:\n  %s", err,
			len(unreadable), choices(list))
	case len(list) == 0:
		return "", fmt.Errorf("%s has no verified backup", bucket)
	case len(list) > 1:
		return "", errUnclear(bucket, list)
	}
	return list[0].Name, nil
}

// errUnclear asks for a choice between several results of archive.Newest.
func errUnclear(bucket archive.Bucket, list []archive.Backup) error {
	histories := map[string]bool{}
	for _, b := range list {
		histories[b.History] = true
	}
	if len(histories) == len(list) {
		return exit.Usagef("%s has backups of %d clusters or machines (a recreated, restored or "+
			"recovered one counts as new); add a file to the URL, and --at latest for an archived "+
			"log. The newest of each:\n  %s",
			bucket, len(list), choices(list))
	}
	return exit.Usagef("the newest backup in %s is unclear: the cluster has gone back in time, or a "+
		"copy of it has written there too; add a file to the URL, and --at latest for an archived "+
		"log. The choices:\n  %s", bucket,
		choices(list))
}

// choices returns a line for each backup.
func choices(list []archive.Backup) string {
	var lines []string
	for _, b := range list {
		lines = append(lines, fmt.Sprintf("%s (entry %d of %s)", b.Name, b.Index,
			time.Unix(0, b.LogTime).UTC().Format(time.RFC3339)))
	}
	return strings.Join(lines, "\n  ")
}
