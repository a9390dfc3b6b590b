package restore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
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
		var advice string
		if len(o.Discovery.Names) == 0 {
			advice = "; restore all nodes from it"
		}
		quote.Fprintf(o.Err, "the newest backup is %s/%s%s\n", bucket, name, advice)
	} else if _, err := backupurl.WarnOfLog(ctx, o.Err, bucket); err != nil {
		return err
	}
	rest, err := o.scheduled(ctx, schedule, name)
	if err != nil {
		return err
	}
	if dir, ok := bucket.(archive.Dir); ok {
		o.File = string(dir) + string(os.PathSeparator) + name
		return run(o, rest)
	}
	return withCopy(o, "downloading", func(w io.Writer) error {
		_, err := archive.Fetch(ctx, bucket, name, w)
		return err
	}, func(o Options) error { return run(o, rest) })
}

// runInput is run for standard input. In the backup of one machine, it stops at the first damage.
func runInput(ctx context.Context, o Options) error {
	const name = "standard input"
	if program.IsTerminal(o.In) {
		return exit.Usagef("restore: standard input is a terminal; redirect it, and use docker run " +
			"with -i and without -t, docker compose run with -T")
	}
	if _, err := o.Config.Complete(); err != nil { // before a long copy
		return node.ExitError(err)
	}
	return withCopy(o, "reading "+name, func(w io.Writer) error {
		in := bufio.NewReader(o.Input())
		if head, _ := in.Peek(backupset.HeadBytes); backupset.Begins(head) { // a later read fails too
			_, err := io.Copy(w, in)
			return err
		}
		body, err := backup.NewReader(io.TeeReader(in, w), name)
		if err == nil {
			_, err = io.Copy(io.Discard, body)
		}
		return node.ExitError(nodedir.Damaged(err, name))
	}, func(o Options) error { return runFile(ctx, o, "-") })
}

// withCopy calls use with a temporary file that has the backup which fetch writes. It shows the
// progress of a step, unless that is empty.
func withCopy(o Options, step string, fetch func(io.Writer) error, use func(Options) error) error {
	file, err := os.CreateTemp("", "tidelock-*"+archive.Extension)
	if err != nil {
		return fmt.Errorf("make temporary file (see TMPDIR): %w", err)
	}
	defer os.Remove(file.Name())
	var meter *progress.Meter
	if step != "" {
		meter = progress.New(o.Err)
	}
	meter.Step(step, 0, progress.Bytes)
	err = fetch(io.MultiWriter(file, meter))
	meter.Clear()
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	o.File = file.Name()
	return use(o)
}
