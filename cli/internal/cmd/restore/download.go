package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// runSource restores the default machine of any source offline, and names the others. It copies the
// backup to a temporary file, unless that is a local file already.
func runSource(ctx context.Context, o Options, r source.Request) error {
	c, err := o.Config.Complete() // before a long download or replay
	isFile := r.IsZero() && o.File != "-" && !strings.Contains(o.File, "://")
	_, absent := os.Stat(o.File)
	switch {
	case err != nil:
		return node.ExitError(err)
	case isFile && absent != nil:
		return run(ctx, o, others{}) // which reports it, after any invalid flag
	case o.ResetTime && !r.IsZero():
		return errResetsMoment()
	case len(c.Peers) > 0 && (r.IsRelative || r.IsLatest && !r.IsURL()):
		return exit.Usagef("all nodes must get the same state, but this --at would name another for " +
			"each; use a time such as 2030-01-31T12:00:00Z, or --before INDEX")
	}
	if err := o.checkURL(ctx, c, false); err != nil {
		return err
	}
	saved, err := resolve.Open(ctx, o.Streams, o.File, r, resolve.Options{
		Replay: moment.Options{Machine: o.plugin},
	})
	if err != nil {
		return node.ExitError(err)
	}
	defer saved.Close()
	if r.IsZero() && saved.URL == "" {
		markDamaged(ctx, saved)
	}
	// The file of one machine is all that the user has asked for.
	if err := checkComplete(saved); err != nil && saved.Words != "" && !o.isPartial {
		return errPartial(err)
	}
	o.plugin.Name = cmp.Or(o.plugin.Name, saved.Plugin)
	if o.isLocation() && r.IsZero() && len(c.Peers) > 0 {
		quote.Fprintf(o.Err, "restore all nodes from %s\n", saved.Words)
	}
	rest := othersOf(saved)
	rest.at = r.At
	if saved.Default.Path != "" {
		o.File = saved.Default.Path
		return run(ctx, o, rest)
	}
	b, err := saved.Default.Open(ctx)
	if err != nil {
		return node.ExitError(err)
	}
	defer b.Close()
	if b.Replayed != nil {
		quote.Fprintf(o.Err, "the state is that of %v\n", *b.Replayed)
	}
	if r.IsLatest && len(c.Peers) > 0 { // a time names the same entry for all nodes
		quote.Fprintf(o.Err, "all nodes must print this entry; --before %d names it\n",
			b.Meta.Snapshot.Index+1)
	}
	if o.File, err = copyToTemporary(b, progress.New(o.Err)); err != nil {
		return err
	}
	defer os.Remove(o.File)
	saved.Close() // which frees its temporary files
	return run(ctx, o, rest)
}

// markDamaged verifies the named machines in a file, and counts the damaged ones as lacking. Those
// of other sources are left to machine restore, because each node would download and replay them.
func markDamaged(ctx context.Context, file *resolve.Cluster) {
	for i, m := range file.Machines {
		b, err := m.Open(ctx)
		if err == nil {
			err = b.Close()
		}
		file.Machines[i].Lack = err
	}
}

// copyToTemporary closes a backup, and returns the name of a temporary file with its content.
func copyToTemporary(b *resolve.Backup, meter *progress.Meter) (string, error) {
	file, err := os.CreateTemp("", "tidelock-*"+archive.Extension)
	if err != nil {
		return "", fmt.Errorf("make temporary file (see TMPDIR): %w", err)
	}
	defer meter.Clear()
	meter.Step("copying", b.Bytes, progress.Bytes)
	_, err = io.Copy(io.MultiWriter(file, meter), b)
	if err = errors.Join(err, b.Close(), file.Close()); err != nil {
		_ = os.Remove(file.Name()) // it only takes space
		return "", node.ExitError(err)
	}
	return file.Name(), nil
}
