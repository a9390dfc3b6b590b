package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxAttempts bounds the backups that are started because the node has ended the one before.
const maxAttempts = 3

// Save are the options of save.
type Save struct {
	connect.Options
	File   string // -: standard output
	Force  bool
	AnyAge bool // copy Target even if it is behind

	all     bool // save every machine
	partial bool // with all, leave out the machines that cannot be saved
	strict  bool // with partial, write such a backup beside File, and fail
}

func newSave(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "save", Usage: "save a backup to a file", ArgsUsage: "FILE",
		Description: "Saves a copy of the state and the script that includes every acknowledged\n" +
			"write. This needs a majority, even with --target; only --from copies a single node as\n" +
			"it is. The node keeps serving. The copy is renamed to FILE once it is written, synced\n" +
			"and verified. If FILE is -, the copy is verified in a temporary file and then written\n" +
			"to standard output, which must not be a terminal. --timeout applies to each chunk.\n\n" +
			"The file has one machine. With --all it is a tar archive of all machines, each\n" +
			"consistent by itself; if one cannot be saved, no file is written without --partial.\n" +
			"With --partial alone, the exit code is then 0. With --strict too, it is 1, and the other\n" +
			"machines go to FILE.partial, so that FILE is always a complete backup.\n\n" +
			"  tidelock cluster snapshot save monday.tar --all\n" +
			"  tidelock cluster snapshot save nightly.tar --all --force --partial --strict\n" +
			"  tidelock cluster snapshot save monday.snap\n" +
			"  tidelock cluster snapshot save monday.snap --from 3 --force\n" +
			"  tidelock cluster snapshot save - | ssh backup 'cat > monday.snap'",
		Flags: append(connect.MachineFlags(), &cli.Uint64Flag{
			Name: "from", DefaultText: "the leader", Usage: "`ID` of the node to copy, even if it is behind",
		}, &cli.BoolFlag{
			Name: "force", Usage: "replace an existing file", DisableDefaultText: true,
		}, &cli.BoolFlag{
			Name: "all", Usage: "save all machines of the cluster", DisableDefaultText: true,
		}, &cli.BoolFlag{
			Name: "partial", DisableDefaultText: true,
			Usage: "with --all, leave out the machines that cannot be saved, and name them",
		}, &cli.BoolFlag{
			Name: "strict", DisableDefaultText: true,
			Usage: "with --partial, write a backup that lacks a machine to FILE.partial, and fail",
		}),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o := Save{Options: common, File: c.Args().First(), Force: c.Bool("force")}
			if err := o.parseAll(c); err != nil {
				return err
			}
			if o.AnyAge = c.IsSet("from"); o.AnyAge {
				id, err := connect.ParseNode("from", c.String("from"))
				if err != nil {
					return err
				}
				if err := o.Insist(c, id); err != nil {
					return err
				}
			}
			return o.run(c.Context)
		}),
	}
}

// parseAll reads --all, --partial and --strict. A machine from the environment or a context does
// not apply.
func (o *Save) parseAll(c *cli.Context) error {
	switch o.all, o.partial, o.strict = c.Bool("all"), c.Bool("partial"), c.Bool("strict"); {
	case o.strict && !o.partial:
		return exit.Usagef("--strict needs --partial; without both, a backup is complete or fails")
	case o.strict && o.File == "-":
		return exit.Usagef("--strict needs a file, because a pipe cannot keep a partial backup " +
			"apart; without --partial and --strict, a backup is complete or fails")
	case !o.all && o.partial:
		return exit.Usagef("--partial needs --all")
	case !o.all:
	case c.IsSet("from") || o.Target != "" || program.Said(c, args.OnMachine):
		return exit.Usagef("--all saves each machine from its leader, so --from, --target and --%s do "+
			"not apply", args.OnMachine)
	default:
		o.Options = o.OfCluster()
	}
	return nil
}

// saved is the result in JSON.
type saved struct {
	File     string     `json:"file"`
	Node     string     `json:"node"`
	Index    core.Index `json:"index"`
	Term     core.Term  `json:"term"`
	Bytes    int64      `json:"bytes"`           // size of the state
	Checksum string     `json:"checksum_crc_64"` // checksum of the state, hexadecimal
}

func (o Save) run(ctx context.Context) error {
	if o.File == "-" {
		if f, ok := o.Out.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
			return exit.Usagef("standard output is a terminal, which alters bytes; redirect it, and " +
				"use docker exec or ssh without -t, docker compose exec with -T")
		}
		out := o.Out
		o.Out = o.Err
		if o.all {
			return o.runAll(ctx, out)
		}
		return o.Print(o.pipe(ctx, out))
	}
	if err := files.CheckOutput(o.File, o.Out, o.Force); err != nil {
		return err
	}
	if o.all {
		return o.runAll(ctx, nil)
	}
	return o.Print(o.save(ctx))
}

// Text implements connect.Result.
func (r saved) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK file=%s node=%s index=%d term=%d bytes=%d checksum=%s\n", r.File,
		strings.TrimPrefix(r.Node, "node"), r.Index, r.Term, r.Bytes, r.Checksum)
	return err
}

// pipe copies the backup to w once it is complete and verified.
func (o Save) pipe(ctx context.Context, w io.Writer) (saved, error) {
	dir, err := os.MkdirTemp("", "snapshot-")
	if err != nil {
		return saved{}, err
	}
	defer os.RemoveAll(dir)
	o.File = filepath.Join(dir, "snapshot")
	result, err := o.save(ctx)
	if err != nil {
		return result, err
	}
	result.File = "-"
	file, err := os.Open(o.File)
	if err != nil {
		return result, err
	}
	defer file.Close()
	_, err = io.Copy(w, file)
	return result, err
}

func (o Save) save(ctx context.Context) (saved, error) {
	s, err := o.Open()
	if err != nil {
		return saved{}, err
	}
	defer s.Close()
	meta, err := o.write(ctx, s)
	if err == nil && o.OnMachine == "" {
		warnOfOthers(o.Err, o.File)
	}
	at := meta.Snapshot
	return saved{o.File, exit.Node(meta.Node), at.Index, at.Term, at.Size,
		fmt.Sprintf("%016x", at.Checksum)}, err
}

// write writes the backup to a temporary file, syncs, verifies and renames it. After an error it
// removes the file.
func (o Save) write(ctx context.Context, s *connect.Session) (backup.Meta, error) {
	temporary := o.File + ".tmp"
	file, err := os.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return backup.Meta{}, err
	}
	meter := progress.New(o.Err)
	defer meter.Clear()
	atLeast, err := o.fetch(ctx, s, file, meter)
	if err == nil {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())
	var meta backup.Meta
	if err == nil {
		meta, err = files.VerifyBackup(temporary, meter)
	}
	if err == nil && meta.Snapshot.Index < atLeast { // the node was restarted or resynced meanwhile
		err = fmt.Errorf("%w: node %d fell back to entry %d during the backup, which needs entry %d; "+
			"try again", client.ErrBackup, meta.Node, meta.Snapshot.Index, atLeast)
	}
	if err == nil {
		err = os.Rename(temporary, o.File)
	}
	if err != nil {
		return meta, errors.Join(err, os.RemoveAll(temporary))
	}
	return meta, vfs.OS().SyncDir(filepath.Dir(o.File))
}

// fetch copies the state of the node into the file. It starts again, with an empty file, if the
// node ends the backup. atLeast is an entry that the state must include.
func (o Save) fetch(
	ctx context.Context, s *connect.Session, file *os.File, meter *progress.Meter,
) (atLeast core.Index, err error) {
	meter.Step("saving", 0, progress.Bytes)
	for range maxAttempts {
		if err = file.Truncate(0); err == nil {
			_, err = file.Seek(0, io.SeekStart)
		}
		if err == nil {
			atLeast, err = s.Backup(ctx, io.MultiWriter(file, meter), o.AnyAge)
		}
		if !errors.Is(err, client.ErrBackup) {
			break
		}
		meter.Set(0)
	}
	return atLeast, err
}
