package machine

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// parseOf reads --of.
func parseOf(c *cli.Context, r source.Request) (source.Machine, error) {
	switch name := c.String("of"); {
	case !c.IsSet("of"):
	case r.IsZero():
		return source.Machine{}, exit.Usagef("--of needs a moment: --at TIME or --before INDEX")
	case name != core.DefaultMachine:
		if err := directory.CheckName(name); err != nil {
			return source.Machine{}, exit.Usagef("--of: %w", err)
		}
		return source.Machine{Name: name}, nil
	}
	return source.Machine{}, nil
}

// checkUnused refuses the name of an existing machine before a replay, which may take long.
func checkUnused(ctx context.Context, to *client.Client, name string) error {
	d, err := to.Machines(ctx)
	if err == nil && d.Find(name, directory.Ready) != nil {
		return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf("machine %s exists; to "+
			"put an earlier state of it beside it, give a new name and --of %[1]s", name)}
	}
	return err
}

// scratchBackup is a backup in a temporary file.
type scratchBackup struct{ files.Scratch }

// Close implements io.Closer.
func (b scratchBackup) Close() error {
	b.Scratch.Close()
	return nil
}

// openMoment returns a backup of the state that a machine had at a moment.
func openMoment(
	ctx context.Context, s program.Streams, r source.Request, m source.Machine,
) (_ io.ReadCloser, saved moment.Saved, _ error) {
	scratch, err := files.NewScratch()
	if err != nil {
		return nil, saved, err
	}
	o := moment.Options{Meter: progress.New(s.Err), Warnings: s.Err}
	saved, err = r.Save(ctx, scratch, m, o)
	if err == nil {
		_, err = scratch.Seek(0, io.SeekStart)
	}
	if err != nil {
		scratch.Close()
		return nil, saved, err
	}
	return scratchBackup{scratch}, saved, nil
}

// restoredAt is the result of a restore to a moment in JSON.
type restoredAt struct {
	created
	Of     string     `json:"of"`
	Index  core.Index `json:"index"` // of the last entry in the state
	Time   string     `json:"time"`
	Digest uint64     `json:"digest,string"` // that the machine Of had then
}

func (r created) at(s moment.Saved) restoredAt {
	state := s.Meta.Snapshot
	return restoredAt{
		r, cmp.Or(s.Meta.Name, core.DefaultMachine), state.Index, moment.Format(state.Time), s.Digest,
	}
}

// Text implements connect.Result.
func (r restoredAt) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK machine=%s replicas=%s of=%s index=%d time=%s digest=%d\n",
		r.Machine, joined(r.Replicas), r.Of, r.Index, r.Time, r.Digest)
	return err
}

// openClusterAt lists the machines that a cluster had at a moment.
func openClusterAt(
	ctx context.Context, s program.Streams, r source.Request,
) (clusterBackup, error) {
	if r.Before != 0 {
		return clusterBackup{}, exit.Usagef("restore --all needs --at, because each machine has " +
			"its own indexes")
	}
	o := moment.Options{Meter: progress.New(s.Err), Warnings: s.Err}
	saved, err := r.Save(ctx, io.Discard, source.Machine{}, o)
	if err != nil {
		return clusterBackup{}, err
	}
	if saved.Meta.Name != "" {
		return clusterBackup{}, exit.Usagef("restore: these are the backups of machine %s; --all needs "+
			"the URL that the nodes had in --backup", saved.Meta.Name)
	}
	b := clusterBackup{history: saved.Meta.History.ID, close: func() {}}
	machines, err := r.Machines(ctx, s.Err, saved)
	for _, g := range machines {
		m, of := backupset.Machine{Name: g.Name, History: g.History.ID}, source.Machine{
			Name: g.Name, Group: g.ID,
		}
		m.SetReplicas(g)
		b.machines = append(b.machines, machineBackup{
			Machine: m,
			open: func(ctx context.Context) (io.ReadCloser, error) {
				file, _, err := openMoment(ctx, s, r, of)
				return file, err
			},
			goesOn: func(ctx context.Context, i core.Index) (bool, error) { return r.GoesOn(ctx, of, i) },
		})
	}
	return b, err
}
