package about

import (
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/link"
)

// formats are the newest versions of the formats and protocols that the binary knows. A number
// stands for a private constant. Tests compare both with the table in docs/CHANGELOG.md.
var formats = map[string]int{
	// Data directories.
	"wal": wal.FormatVersion, "keyed": keyed.FormatVersion, "snapshot": snapfile.FormatVersion,
	"session_snapshot": 8, "go_snapshot": 1, "retained_log": 1,
	"identity": 2, "incarnation": 1, "replicas": 1, "digests": 1, "directory_description": 2,
	"backup_notes": 1,

	// Backups.
	"backup": backup.FormatVersion, "cluster_backup": backupset.FormatVersion, "archived_log": 1,

	// Protocols.
	"peers": link.Version, "clients": wire.VersionChannels, "discovery": 1, "space_report": 3,

	// What the log means.
	"feature_level": int(core.NewestFeatureLevel()), "language": scripting.NewestLanguage,
	"libraries": 2, "kv": 5, "redis": 6,
}

// VersionOptions are the options of the command.
type VersionOptions struct {
	program.Streams
	Version string
	Commit  string
	JSON    bool
}

// NewVersion returns the command that prints the version of the program.
func NewVersion(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "version", Usage: "print the version, the commit and the formats",
		Description: "Prints the version of the binary, of Go and of the platform, the commit, and\n" +
			"the newest version of each format and protocol.\n\n" +
			"  tidelock version\n" +
			"  tidelock version --output json",
		Flags: []cli.Flag{program.OutputFlag()},
		Action: func(c *cli.Context) error {
			asJSON, err := program.WantsJSON(c)
			if err != nil {
				return err
			}
			// Scripts that set RAFT_OUTPUT for other commands expect text from this one.
			asJSON = asJSON && program.Said(c, "output")
			return runVersion(VersionOptions{s, build.Version(), build.Commit(), asJSON})
		},
	}
}

func runVersion(o VersionOptions) error {
	platform := runtime.GOOS + "/" + runtime.GOARCH
	if o.JSON {
		return json.NewEncoder(o.Out).Encode(map[string]any{
			"version": o.Version, "commit": o.Commit, "go": runtime.Version(), "platform": platform,
			"formats": formats,
		})
	}
	text := fmt.Sprintf("tidelock %s %s %s\ncommit   %s\nformats ", o.Version, runtime.Version(),
		platform, o.Commit)
	for _, name := range slices.Sorted(maps.Keys(formats)) {
		text += fmt.Sprintf(" %s=%d", name, formats[name])
	}
	_, err := fmt.Fprintln(o.Out, text)
	return err
}
