package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/cli/node"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// runURL is run for a File that is a URL. It copies the backup to a temporary file, unless it is in
// a directory.
func runURL(ctx context.Context, o Options) error {
	if _, err := o.Config.Complete(); err != nil { // before a long download
		return node.ExitError(err)
	}
	schedule, name, err := backupurl.Parse(o.File, os.Getenv)
	if err != nil {
		return exit.Usagef("restore: %w", err)
	}
	bucket := schedule.Bucket
	if name == "" {
		if name, err = backupurl.Newest(ctx, bucket); err != nil {
			return err
		}
		quote.Fprintf(o.Err, "the newest backup is %s/%s; restore all nodes from it\n", bucket, name)
	}
	if dir, ok := bucket.(archive.Dir); ok {
		o.File = string(dir) + string(os.PathSeparator) + name
		return run(o)
	}
	return runCopy(o, "downloading", func(w io.Writer) error {
		_, err := archive.Fetch(ctx, bucket, name, w)
		return err
	})
}

// runInput is run for standard input. It stops reading at the first damage.
func runInput(o Options) error {
	const name = "standard input"
	if program.IsTerminal(o.In) {
		return exit.Usagef("restore: standard input is a terminal; redirect it, and use docker run " +
			"with -i and without -t, docker compose run with -T")
	}
	if _, err := o.Config.Complete(); err != nil { // before a long copy
		return node.ExitError(err)
	}
	return runCopy(o, "reading "+name, func(w io.Writer) error {
		body, err := backup.NewReader(io.TeeReader(o.Input(), w), name)
		if err == nil {
			_, err = io.Copy(io.Discard, body)
		}
		return node.ExitError(nodedir.Damaged(err, name))
	})
}

// runCopy is run for a temporary file with the backup that fetch writes.
func runCopy(o Options, step string, fetch func(io.Writer) error) error {
	file, err := os.CreateTemp("", "tidelock-*"+archive.Extension)
	if err != nil {
		return fmt.Errorf("make temporary file (see TMPDIR): %w", err)
	}
	defer os.Remove(file.Name())
	meter := progress.New(o.Err)
	meter.Step(step, 0, progress.Bytes)
	err = fetch(io.MultiWriter(file, meter))
	meter.Clear()
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	o.File = file.Name()
	return run(o)
}
