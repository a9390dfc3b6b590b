package machine

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func newRestore(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "create a machine from a backup", ArgsUsage: "NAME FILE",
		Description: "Creates a machine with the script and the state of a backup, in a running\n" +
			"cluster. The name must be unused; the backup may come from any Lua machine. FILE may\n" +
			"be - for standard input, or the URL of scheduled backups.\n\n" +
			"  raft-client cluster snapshot save shop.snap --on-machine shop\n" +
			"  raft-client machine restore shop-copy shop.snap\n" +
			"  raft-client machine restore shop s3://bucket/prefix/machines/shop",
		Flags: append(connect.DirectoryFlags(0), replicasFlag()),
		Action: connect.Action(env, 2, 2, func(c *cli.Context, o connect.Options) error {
			m, err := parseNew(c)
			if err != nil {
				return err
			}
			return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
				meter := progress.New(o.Err)
				defer meter.Clear()
				file, err := openBackup(ctx, o.Streams, c.Args().Get(1), meter)
				if err != nil {
					return nil, err
				}
				defer file.Close()
				meter.Clear()
				whole := announce(o.Err, file)
				meter.Step("uploading", files.Size(file), progress.Bytes)
				g, err := to.RestoreMachine(ctx, m.Name, m.Replicas, io.TeeReader(whole, meter))
				if meter.Clear(); err != nil {
					return nil, err
				}
				warnOfKeys(o.Err, g.LostKeys)
				return createdOf(ctx, o, to, g), nil
			})
		}),
	}
}

// announce prints which machine a backup is of, and returns a reader of the whole backup. It leaves
// an invalid header to the node, which reports it.
func announce(w io.Writer, file io.Reader) io.Reader {
	var head bytes.Buffer
	if r, err := backup.NewReader(io.TeeReader(file, &head), ""); err == nil {
		quote.Fprintf(w, "the backup is of machine %s\n", cmp.Or(r.Meta().Name, core.DefaultMachine))
	}
	return io.MultiReader(&head, file)
}

// warnOfKeys reports the idempotency keys that a restore has lost.
func warnOfKeys(w io.Writer, lost int) {
	if lost > 0 {
		quote.Fprintf(w, "warning: idempotency keys of the last hour that were not restored: %d. A "+
			"command that is repeated with one of them is applied again. This cluster does not have "+
			"their users, or access control is on in only one of the backup and the cluster\n", lost)
	}
}

// openBackup opens the argument FILE. A regular file is verified first; the node verifies all.
func openBackup(
	ctx context.Context, s program.Streams, path string, meter *progress.Meter,
) (io.ReadCloser, error) {
	switch {
	case path == "-" && program.IsTerminal(s.In):
		return nil, exit.Usagef("restore: standard input is a terminal; redirect it")
	case path == "-":
		return io.NopCloser(s.Input()), nil
	case strings.Contains(path, "://"):
		return download(ctx, s, path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, exit.Usagef("restore: %w", err)
	}
	if files.Size(file) > 0 {
		if _, err := files.VerifyBackup(path, meter); err != nil {
			_ = file.Close()
			return nil, err
		}
	}
	return file, nil
}

// download returns a reader of the backup at a URL, or of the newest one below it.
func download(ctx context.Context, s program.Streams, url string) (io.ReadCloser, error) {
	schedule, name, err := backupurl.Parse(url, os.Getenv)
	if err != nil {
		return nil, exit.Usagef("restore: %w", err)
	}
	if name == "" {
		if name, err = backupurl.Newest(ctx, schedule.Bucket); err != nil {
			return nil, err
		}
		quote.Fprintf(s.Err, "the newest backup is %s/%s\n", schedule.Bucket, name)
	}
	r, w := io.Pipe()
	go func() { // ends with the download, or when r is closed
		_, err := archive.Fetch(ctx, schedule.Bucket, name, w)
		w.CloseWithError(err)
	}()
	return r, nil
}
