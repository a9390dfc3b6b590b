package resolve

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
)

// openMoment lists the machines that a cluster had at a moment.
func (o opener) openMoment(ctx context.Context, r source.Request) (_ *Cluster, err error) {
	if o.OnlyNamed && r.Before != 0 {
		return nil, exit.Usagef("restore --all needs --at, because each machine has its own indexes")
	}
	if r, err = r.Pin(ctx, o.Into); err != nil {
		return nil, err
	}
	c := new(Cluster)
	saved, err := o.replayDefault(ctx, c, r)
	if err == nil {
		o.warnOfDrop(ctx, r, saved.Meta)
		err = o.addNamed(ctx, c, r, saved)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// replayDefault sets c.Default, whose state it keeps in a temporary file.
func (o opener) replayDefault(
	ctx context.Context, c *Cluster, r source.Request,
) (saved moment.Saved, err error) {
	if o.OnlyNamed {
		// restore --before prints such an --at. Later entries may have the same time, or be lost.
		if o.Into.After != 0 && r.IsAt(ctx, source.Machine{History: o.Into.After}, o.Into.From) {
			r.Moment = moment.Moment{Before: o.Into.From + 1}
		}
		saved, err = r.Save(ctx, io.Discard, source.Machine{}, reporting(o.Replay, o.Streams))
		c.Default = machineOf(saved.Meta, nil)
		if err == nil && saved.Meta.Name != "" {
			err = exit.Usagef("restore: these are the backups of machine %s; --all needs the URL that "+
				"the nodes had in --backup", saved.Meta.Name)
		}
		return saved, err
	}
	b, err := replay(ctx, r, source.Machine{}, reporting(o.Replay, o.Streams))
	if err != nil {
		return saved, err
	}
	c.close = func() { _ = b.Close() } // it cannot fail
	c.Default = machineOf(b.Meta, func(context.Context) (*Backup, error) {
		again := *b
		file := io.NopCloser(io.NewSectionReader(b.Reader.(io.ReaderAt), 0, b.Bytes))
		again.Reader, again.Closer = file, file
		return &again, nil
	})
	c.Default.Bytes, c.Plugin = b.Bytes, b.Replayed.Meta.Plugin
	return *b.Replayed, nil
}

// addNamed adds the machines that belong to a state of the default machine.
func (o opener) addNamed(
	ctx context.Context, c *Cluster, r source.Request, saved moment.Saved,
) error {
	if r.Before != 0 && saved.IsLatest && r.IsURL() { // the others may have gone on for long
		r.Moment = moment.Moment{IsLatest: true}
		if len(saved.Directory.Machines()) > 0 {
			fmt.Fprintln(o.Err, "no later state of machine default can be restored, so the named "+
				"machines get their latest state")
		}
	} else if r.Before != 0 { // each machine has its own indexes
		r.Moment = moment.Moment{At: saved.Until}
	}
	c.Words = r.Words(r.Moment)
	l := lister{opener: o, request: r, cluster: saved.Meta}
	if !r.IsURL() {
		return l.addAll(ctx, c, saved.Directory.Machines())
	}
	schedule, _, err := backupurl.Parse(r.Path(), os.Getenv)
	if err != nil {
		return err
	}
	l.bucket, c.URL = schedule.Bucket, r.Path()
	if !r.IsLatest {
		return l.addAll(ctx, c, saved.Directory.Machines())
	}
	// Some may have been created after the last archived entry of the default machine.
	listed, err := backupurl.ClusterOf(ctx, l.bucket, saved.Meta, saved.Directory)
	if err != nil {
		return err
	}
	c.Doubt = listed.Doubt
	err = l.addAll(ctx, c, slices.Concat(listed.Machines, listed.Dropped))
	for i, m := range c.Machines {
		if slices.Contains(listed.Dropped, m.Group) {
			o.watchDrop(&c.Machines[i], r)
		}
	}
	return err
}

// reporting returns o with progress and warnings on s.Err.
func reporting(o moment.Options, s program.Streams) moment.Options {
	o.Meter, o.Warnings = progress.New(s.Err), s.Err
	return o
}

// replay returns a backup in a temporary file.
func replay(
	ctx context.Context, r source.Request, m source.Machine, o moment.Options,
) (*Backup, error) {
	scratch, err := files.NewScratch()
	if err != nil {
		return nil, err
	}
	saved, err := r.Save(ctx, scratch, m, o)
	if err != nil {
		scratch.Close()
		return nil, err
	}
	size := files.Size(scratch.File)
	return &Backup{
		Reader: io.NewSectionReader(scratch, 0, size), Closer: closer(scratch.Close), Meta: saved.Meta,
		Bytes: size, Replayed: &saved,
	}, nil
}

// closer is a function as an io.Closer.
type closer func()

// Close implements io.Closer.
func (c closer) Close() error {
	c()
	return nil
}
