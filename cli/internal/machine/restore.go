package machine

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// defaultReplicas is the most that a machine gets without --replicas.
const defaultReplicas = 3

func newRestore(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "create a machine from a backup or an earlier moment",
		ArgsUsage: "NAME [FILE]",
		Description: "Creates a machine with the script and the state of a backup, in a running\n" +
			"cluster. The name must be unused; the backup may come from any Lua machine. FILE may\n" +
			"be - for standard input, or the URL of scheduled backups.\n\n" +
			"With --at or --before, it gets the state that the machine of --of had then, which this\n" +
			"command replays in its own memory. Without FILE, it reads the log that the nodes retain\n" +
			"(raft-node --history). FILE may then be the URL of an archived log, or the data\n" +
			"directory of a stopped node.\n\n" +
			"With --all in place of NAME, it restores every machine but default from a file of\n" +
			"cluster snapshot save --all or from scheduled backups, each with its number of\n" +
			"replicas, or at most --replicas. It changes no existing machine, and can be repeated.\n\n" +
			"  raft-client cluster snapshot save shop.snap --on-machine shop\n" +
			"  raft-client machine restore shop-copy shop.snap\n" +
			"  raft-client machine restore shop s3://bucket/prefix/machines/shop\n" +
			"  raft-client machine restore earlier --before 1207\n" +
			"  raft-client machine restore shop-noon --of shop --at 2030-01-31T12:00:00Z\n" +
			"  raft-client machine restore --all monday.tar\n" +
			"  raft-client machine restore --all s3://bucket/prefix",
		Flags: append(slices.Concat(connect.DirectoryFlags(0), source.Flags()), &cli.StringFlag{
			Name:  "of",
			Usage: "with --at or --before: `NAME` of the backed-up machine, unless that is default",
		}, replicasFlag(), &cli.BoolFlag{
			Name: "all", Usage: "restore all machines of a backup of a cluster", DisableDefaultText: true,
		}, &cli.IntFlag{
			Name: "wanted-replicas", DefaultText: "--replicas",
			Usage: "odd `NUMBER` of replicas that cluster why is to ask for",
		}, &cli.StringFlag{
			Name:  "like",
			Usage: "record `TEMPLATE` as the machine's template, so that the role provision may drop it",
		}),
		Action: func(c *cli.Context) error {
			run, least, most := restoreOne, 2, 2
			if c.Bool("all") {
				run, least, most = restoreAll, 0, connect.Any
			} else if c.IsSet("at") || c.IsSet("before") || c.IsSet("from") || c.IsSet("of") {
				least = 1
			}
			return connect.Action(env, least, most, func(c *cli.Context, o connect.Options) error {
				path := c.Args().Get(1)
				if c.Bool("all") {
					path = c.Args().First()
				}
				c.Context = backupurl.WarnOfRetries(c.Context, o.Err)
				r, err := source.Parse(c, env, path, &o)
				if err != nil {
					return backupurl.ExitError(err)
				}
				return run(c, o, r)
			})(c)
		},
	}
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
		meter := progress.New(o.Err)
		defer meter.Clear()
		m := client.RestoredMachine{Name: asked.Name, Like: asked.Like, Replicas: asked.Replicas}
		isChosen := m.Replicas != 0 || wanted != 0
		var file io.ReadCloser
		var saved moment.Saved
		if at.IsZero() {
			file, err = openBackup(ctx, o.Streams, &m, c.Args().Get(1), meter)
		} else if err = checkUnused(ctx, to, m.Name); err == nil {
			var b *resolve.Backup
			if b, err = resolve.Replay(ctx, o.Streams, at, of); err == nil {
				file, saved = b, *b.Replayed
			}
		}
		if err != nil {
			return nil, backupurl.ExitError(err)
		}
		defer file.Close()
		meter.Clear()
		if saved.Proof != 0 {
			fmt.Fprintf(o.Err, "the replay has the cluster's digest at entry %d\n", saved.Proof)
		}
		meta, whole, err := peek(file)
		if err == nil && at.IsZero() { // the node reports an invalid header
			quote.Fprintf(o.Err, "the backup is of machine %s\n", cmp.Or(meta.Name, core.DefaultMachine))
		}
		// A copy under another name gets the default, like a new machine.
		m.Wanted = wanted
		if n := int(meta.Replicas); !isChosen && meta.Name == m.Name && n > defaultReplicas {
			m.Wanted = n
		} else if !isChosen && n > m.Replicas && m.Replicas != 0 { // of a backup of a cluster
			m.Wanted, m.WantedLater = n, true
		}
		meter.Step("uploading", files.Size(file), progress.Bytes)
		await, err := to.BeginRestore(ctx, m, io.TeeReader(whole, meter))
		var g *directory.Group
		if err == nil {
			g, err = await(ctx)
		}
		meter.Clear()
		if err != nil {
			return nil, err
		}
		warnOfKeys(o.Err, g.LostKeys)
		warnOfTemplate(o.Err, g, m.Like)
		quote.Fprintf(o.Err, "%s\n", datadir.CallsNote)
		warnOfTime(o.Err, m.Name, meta)
		if !at.IsZero() {
			return createdOf(ctx, o, to, g).at(saved), nil
		}
		return createdOf(ctx, o, to, g), nil
	})
}

// peek returns the description of a backup and, even after an error, a reader of the whole backup.
func peek(file io.Reader) (meta backup.Meta, whole io.Reader, _ error) {
	var head bytes.Buffer
	r, err := backup.NewReader(io.TeeReader(file, &head), "the backup")
	if err == nil {
		meta = r.Meta()
	}
	return meta, io.MultiReader(&head, file), err
}

// warnOfKeys reports the idempotency keys that a restore has lost.
func warnOfKeys(w io.Writer, lost int) {
	if lost > 0 {
		quote.Fprintf(w, "warning: idempotency keys of the last hour that were not restored: %d. A "+
			"command that is repeated with one of them is applied again. This cluster does not have "+
			"their users, or access control is on in only one of the backup and the cluster\n", lost)
	}
}

// warnOfTemplate reports a template that a cluster below core.LevelTenants has not recorded.
func warnOfTemplate(w io.Writer, g *directory.Group, like string) {
	if g.Like != like {
		quote.Fprintf(w, "warning: the template %s of machine %s was not recorded, so the role "+
			"provision cannot drop the machine; that needs raft-client cluster upgrade before the "+
			"restore\n", like, g.Name)
	}
}

// warnOfTime reports a backup whose log was ahead of the clock. The machine keeps that time.
func warnOfTime(w io.Writer, name string, meta backup.Meta) {
	if ahead := time.Duration(meta.Snapshot.Time - meta.Taken); ahead > 2*core.MaxClockError {
		quote.Fprintf(w, "warning: the log of machine %s was %v ahead of the clock, and keeps its "+
			"time. To set it back, restore the backup of that machine to a trial cluster by "+
			"tidelock restore --reset-time, save a backup there, and restore the machine from that one\n",
			name, ahead.Round(time.Second))
	}
}

// openBackup opens the argument FILE. A regular file is verified first; the node verifies all.
func openBackup(
	ctx context.Context, s program.Streams, m *client.RestoredMachine, path string,
	meter *progress.Meter,
) (io.ReadCloser, error) {
	switch {
	case path == "-" && program.IsTerminal(s.In):
		return nil, errTerminal()
	case path == "-":
		return io.NopCloser(s.Input()), nil
	case strings.Contains(path, "://"):
		schedule, name, _, err := locate(ctx, s, path)
		if err != nil {
			return nil, err
		}
		return fetch(ctx, schedule.Bucket, name), nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, exit.Usagef("restore: %w", err)
	}
	var opened io.ReadCloser = file
	set, err := backupset.Open(file, path)
	switch {
	case set != nil:
		opened, err = openMember(set, m, file)
	case err == nil && files.Size(file) > 0:
		_, err = files.VerifyBackup(path, meter)
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return opened, nil
}

// openMember opens the machine with the name of m in a backup of a cluster. It gives m the
// ancestors in the backup, and the number of replicas and the template unless it has its own.
func openMember(
	set *backupset.Set, m *client.RestoredMachine, file *os.File,
) (io.ReadCloser, error) {
	for _, saved := range set.Machines[1:] {
		if saved.Name == m.Name {
			m.Replicas, m.Like = cmp.Or(m.Replicas, saved.Replicas), cmp.Or(m.Like, saved.Like)
			m.Ancestors = saved.Ancestors
			_, err := set.Verify(saved, io.Discard)
			return struct {
				io.Reader
				io.Closer
			}{set.Backup(saved), file}, err
		}
	}
	return nil, exit.Usagef("restore: %s is a backup of a cluster without a machine %s; to restore "+
		"one under another name, extract its file with tar", file.Name(), m.Name)
}

// locate returns the backup at a URL, or the newest one below it. skipsLog reports that the URL
// names a file, and so excludes the archived log beside it.
func locate(
	ctx context.Context, s program.Streams, url string,
) (_ archive.Schedule, name string, skipsLog bool, _ error) {
	schedule, name, err := backupurl.Parse(url, os.Getenv)
	if err != nil {
		return schedule, "", false, exit.Usagef("restore: %w", err)
	}
	if name != "" {
		skipsLog, err = backupurl.WarnOfLog(ctx, s.Err, schedule.Bucket)
	} else if name, err = backupurl.Newest(ctx, schedule.Bucket); err == nil {
		quote.Fprintf(s.Err, "the newest backup is %s/%s\n", schedule.Bucket, name)
	}
	return schedule, name, skipsLog, err
}

// fetch returns a reader of a backup, which fails if that is damaged.
func fetch(ctx context.Context, bucket archive.Bucket, name string) io.ReadCloser {
	r, w := io.Pipe()
	go func() { // ends with the download, or when r is closed
		_, err := archive.Fetch(ctx, bucket, name, w)
		w.CloseWithError(err)
	}()
	return r
}
