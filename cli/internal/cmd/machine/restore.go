package machine

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// defaultReplicas is the most that a machine gets without --replicas.
const defaultReplicas = 3

func newRestore(env connect.Env) *cli.Command {
	recorded := program.Flags("directory", &cli.IntFlag{
		Name: "wanted-replicas", DefaultText: "--replicas",
		Usage: "odd `NUMBER` of replicas that it gets once there are enough nodes",
	}, &cli.StringFlag{
		Name: "like",
		Usage: "the machine's `TEMPLATE`, which shows a push the versions that it has missed, and " +
			"lets the role provision drop it",
	})
	return &cli.Command{
		Name: "restore", Usage: "create a machine from a backup or an earlier moment",
		ArgsUsage: "NAME [FILE]",
		Description: "Creates a machine with the script and the state of a backup, in a running\n" +
			"cluster. The name must be unused; the backup may come from any Lua machine. FILE may\n" +
			"be - for standard input, or the URL of scheduled backups. Of scheduled backups, and\n" +
			"of any source with several machines, it takes that of --of, else the one called NAME.\n\n" +
			"With --at or --before, it gets the state that the machine had then, which this\n" +
			"command replays in its own memory. Without FILE, it reads the log that the nodes retain\n" +
			"(--history of the nodes). FILE may then be the URL of an archived log, or the data\n" +
			"directory of a stopped node.\n\n" +
			"With --all in place of NAME, it restores every machine but default from a file of\n" +
			"cluster snapshot save or from scheduled backups, each with its number of\n" +
			"replicas, or at most --replicas. It changes no existing machine, and can be repeated.\n" +
			"After an interrupted tidelock restore, a URL stands for the moment of that restore.\n\n" +
			"  tidelock cluster snapshot save shop.snap --on-machine shop\n" +
			"  tidelock machine restore shop-copy shop.snap\n" +
			"  tidelock machine restore tenant-1 tenant-1.snap --like tenant-template\n" +
			"  tidelock machine restore shop s3://bucket/prefix\n" +
			"  tidelock machine restore earlier --of default --before 1207\n" +
			"  tidelock machine restore shop-noon --of shop --at 2030-01-31T12:00:00Z\n" +
			"  tidelock machine restore --all monday.tar\n" +
			"  tidelock machine restore --all s3://bucket/prefix",
		Flags: append(slices.Concat(connect.DirectoryFlags(0), source.Flags(), recorded), &cli.StringFlag{
			Name:  "of",
			Usage: "`NAME` of the backed-up machine, if the new one has another",
		}, replicasFlag(), &cli.BoolFlag{
			Name: "all", Usage: "restore all machines of a backup of a cluster", DisableDefaultText: true,
		}, &cli.BoolFlag{
			Name: "reset-time", DisableDefaultText: true,
			Usage: "set a log time that is ahead back to the time of the backup",
		}, LoseKeysFlag("directory")),
		Action: func(c *cli.Context) error {
			run, least, most := restoreOne, 2, 2
			if c.Bool("all") {
				run, least, most = restoreAll, 0, connect.Any
			} else if c.IsSet("of") || c.IsSet("at") || c.IsSet("before") || c.IsSet("from") {
				least = 1
			}
			return connect.Action(env, least, most, func(c *cli.Context, o connect.Options) error {
				path := c.Args().Get(1)
				if c.Bool("all") {
					path = c.Args().First()
				}
				c.Context = backupurl.WithWarnings(c.Context, o.Err)
				r, err := source.Parse(c, env, path, &o)
				if err != nil {
					return backupurl.ExitError(err)
				}
				if c.Bool("reset-time") && !r.IsZero() {
					return exit.Usagef("--reset-time needs a backup; from a log, restore a moment before " +
						"its time jumped ahead")
				}
				return run(c, o, r)
			})(c)
		},
	}
}

// LoseKeysFlag returns the flag that sets Choices.LoseKeys, under a heading of the help.
func LoseKeysFlag(heading string) cli.Flag {
	return &cli.BoolFlag{Name: "lose-keys", DisableDefaultText: true, Category: heading,
		Usage: "leave out idempotency keys that belong to no user of this cluster"}
}

func restoreAll(c *cli.Context, o connect.Options, at source.Request) error {
	if c.IsSet("of") {
		return exit.Usagef("--of names one machine, but --all restores all")
	}
	if c.NArg() != 1 && (c.NArg() > 0 || !c.IsSet("from")) {
		return exit.Usagef("restore --all: wrong number of arguments: got %d, want FILE", c.NArg())
	}
	if c.IsSet("wanted-replicas") {
		return exit.Usagef("restore --all takes --wanted-replicas from the backup")
	}
	if c.IsSet("like") {
		return exit.Usagef("restore --all takes --like from the backup")
	}
	if err := checkReplicas(c); err != nil {
		return err
	}
	return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
		r := restorer{Options: o, to: to, maxReplicas: c.Int("replicas")}
		r.Choices = Choices{ResetTime: c.Bool("reset-time"), LoseKeys: c.Bool("lose-keys")}
		result, err := r.run(ctx, c.Args().First(), at)
		return result, backupurl.ExitError(err)
	})
}

func restoreOne(c *cli.Context, o connect.Options, at source.Request) error {
	asked, err := parseNew(c)
	if err != nil {
		return err
	}
	of, err := parseOf(c, at)
	if err != nil {
		return err
	}
	wanted := c.Int("wanted-replicas")
	if c.IsSet("wanted-replicas") && (wanted%2 != 1 || wanted > directory.MaxReplicas) {
		return exit.Usagef("--wanted-replicas must be odd and from 1 to %d, got %d",
			directory.MaxReplicas, wanted)
	}
	return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
		if !at.IsZero() {
			if err := checkUnused(ctx, to, asked.Name); err != nil {
				return nil, err
			}
		}
		choice := resolve.Choice{Name: asked.Name, Of: of, Cluster: surveyFor(ctx, o, to)}
		file, listed, err := resolve.One(ctx, o.Streams, c.Args().Get(1), at, choice)
		if err != nil {
			return nil, backupurl.ExitError(err)
		}
		defer file.Close()
		meta := file.Meta
		describe(o.Err, file)
		m := client.RestoredMachine{
			Name: asked.Name, Like: asked.Like, Replicas: asked.Replicas, Ancestors: listed.Ancestors,
			ResetTime: c.Bool("reset-time"), LoseKeys: c.Bool("lose-keys"),
		}
		isChosen := m.Replicas != 0 || wanted != 0
		if listed.Name == m.Name {
			m.Replicas, m.Like = cmp.Or(m.Replicas, listed.Replicas), cmp.Or(m.Like, listed.Like)
		}
		// A copy under another name gets the default, like a new machine.
		m.Wanted = wanted
		if n := int(meta.Replicas); !isChosen && meta.Name == m.Name && n > defaultReplicas {
			m.Wanted = n
		} else if !isChosen && n > m.Replicas && m.Replicas != 0 { // of a backup of a cluster
			m.Wanted, m.WantedLater = n, true
		}
		meter := progress.New(o.Err)
		meter.Step("uploading", file.Bytes, progress.Bytes)
		await, err := to.BeginRestore(ctx, m, io.TeeReader(file, meter))
		var g *directory.Group
		if err == nil {
			g, err = await(ctx)
		}
		meter.Clear()
		if err != nil {
			return nil, err
		}
		if m.Like != "" {
			quote.Fprintf(o.Err, "machine %s runs the script of the backup. If its template %s has had a "+
				"push since, repeat that, first with --plan\n", m.Name, m.Like)
		}
		quote.Fprintf(o.Err, "%s\n", datadir.CallsNote)
		warnOfTime(o.Err, m.Name, meta, m.ResetTime)
		if !at.IsZero() {
			return createdOf(ctx, o, to, g).at(*file.Replayed), nil
		}
		return createdOf(ctx, o, to, g), nil
	})
}

// surveyFor returns resolve.Choice.Cluster. A restore needs no permission to read the status.
func surveyFor(
	ctx context.Context, o connect.Options, to *client.Client,
) func() (core.History, *directory.Directory, error) {
	return func() (h core.History, d *directory.Directory, err error) {
		if d, err = to.Machines(ctx); err == nil {
			h, err = historyOf(ctx, o)
		}
		if core.IsDenied(err) {
			quote.Fprintf(o.Err, "warning: the backup was not compared with the cluster: %v\n", err)
			return core.History{}, new(directory.Directory), nil
		}
		return h, d, err
	}
}

// describe says which machine of the source is restored.
func describe(w io.Writer, b *resolve.Backup) {
	if b.Replayed != nil && b.Replayed.Proof != 0 {
		fmt.Fprintf(w, "the replay has the cluster's digest at entry %d\n", b.Replayed.Proof)
	}
	quote.Fprintf(w, "the backup is of machine %s\n", cmp.Or(b.Meta.Name, core.DefaultMachine))
}

// warnOfTime reports a backup whose log was ahead of the clock, unless the restore has reset that.
func warnOfTime(w io.Writer, name string, meta backup.Meta, isReset bool) {
	ahead := time.Duration(meta.Snapshot.Time - meta.Taken)
	if ahead > 2*core.MaxClockError && !isReset {
		quote.Fprintf(w, "warning: the log of machine %s was %v ahead of the clock, and keeps its "+
			"time. To set it back, drop the machine, and restore it again with --reset-time\n",
			name, ahead.Round(time.Second))
	}
}
