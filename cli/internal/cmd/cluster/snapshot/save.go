package snapshot

import (
	"cmp"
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
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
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

	isOne   bool // save only the machine of Options
	isSet   bool // write a file of package backupset even for a cluster without named machines
	partial bool // keep the other machines if one cannot be saved
}

func newSave(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "save", Usage: "save a backup to a file", ArgsUsage: "FILE",
		Description: "Saves the state and the script of every machine, with every acknowledged write.\n" +
			"This needs a majority, even with --target; only --from copies a single node as it is.\n" +
			"The nodes keep serving. The copy is renamed to FILE once it is written, synced and\n" +
			"verified. If FILE is -, the copy is verified in a temporary file and then written to\n" +
			"standard output, which must not be a terminal. --timeout applies to each chunk.\n\n" +
			"Several machines make a tar archive, in which each is consistent by itself. If one\n" +
			"cannot be saved, the command fails, and FILE stays as it was. --on-machine saves only\n" +
			"one machine.\n\n" +
			"  tidelock cluster snapshot save monday.tar\n" +
			"  tidelock cluster snapshot save nightly.tar --force --partial\n" +
			"  tidelock cluster snapshot save shop.snap --on-machine shop --from 3\n" +
			"  tidelock cluster snapshot save - | ssh backup 'cat > monday.tar'",
		Flags: append(connect.MachineFlags(), args.NodeID(&cli.Uint64Flag{
			Name: "from", DefaultText: "the leader", Usage: "`ID` of the node to copy, even if it is behind",
		}), &cli.BoolFlag{
			Name: "force", Usage: "replace an existing file", DisableDefaultText: true,
		}, &cli.BoolFlag{
			Name: "all", DisableDefaultText: true,
			Usage: "write a tar archive of all machines even if there is only one",
		}, &cli.BoolFlag{
			Name: "partial", DisableDefaultText: true,
			Usage: "if a machine cannot be saved, write the others to FILE.partial before failing",
		}, &cli.BoolFlag{Name: "strict", Hidden: true}), // it names what --partial always does
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o := Save{Options: common, File: c.Args().First(), Force: c.Bool("force")}
			if err := o.parseMachines(c); err != nil {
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

// parseMachines reads which machines to save. A context does not choose one, because tidelock
// context use would then change what a nightly job saves.
func (o *Save) parseMachines(c *cli.Context) error {
	o.isSet, o.partial = c.Bool("all"), c.Bool("partial")
	switch isSaid := program.Said(c, args.OnMachine); {
	case isSaid && (o.isSet || o.partial):
		return exit.Usagef("--%s saves one machine, so --all and --partial do not apply", args.OnMachine)
	case isSaid:
		o.isOne = true
	case o.isSet || o.OnMachine == "":
		o.Options = o.OfCluster()
	case os.Getenv("RAFT_ON_MACHINE") == "":
		return exit.Usagef("the context names machine %s; add --all to save the cluster, or --%s %[1]s "+
			"to save only that machine", o.OnMachine, args.OnMachine)
	default:
		o.isOne = true
	}
	return nil
}

// saved is the result for one machine in JSON.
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
	} else if err := files.CheckOutput(o.File, o.Out, o.Force); err != nil {
		return err
	}
	parent, pattern, out := filepath.Dir(o.File), filepath.Base(o.File)+".*.tmp", o.Out
	if o.File == "-" {
		parent, pattern, o.Out = "", "snapshot-", o.Err
	}
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return o.Report(err, 0)
	}
	defer os.RemoveAll(dir)
	c := collector{options: o, dir: dir, results: map[core.GroupID]collected{}}
	first := c.save(ctx, cmp.Or(o.OnMachine, core.DefaultMachine), 0)
	var m backupset.Manifest
	if err = first.err; err == nil && !o.isOne {
		m, err = c.collect(ctx, first.Machine)
	}
	switch {
	case err != nil:
		o.OnMachine = cmp.Or(c.failed, o.OnMachine) // a refusal names the machine that needs the rights
		return o.Report(err, 0)
	case o.isSet || c.listsOthers || len(m.Machines)+len(m.Lacks) > 1:
		return o.deliverSet(m, c.move, out)
	}
	at := first.meta.Snapshot
	return o.Print(saved{o.File, exit.Node(first.meta.Node), at.Index, at.Term, at.Size,
		fmt.Sprintf("%016x", at.Checksum)}, o.deliver(first.path, out))
}

// Text implements connect.Result.
func (r saved) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK file=%s node=%s index=%d term=%d bytes=%d checksum=%s\n", r.File,
		strings.TrimPrefix(r.Node, "node"), r.Index, r.Term, r.Bytes, r.Checksum)
	return err
}

// deliver renames the backup of one machine to o.File or, if that is -, copies it to out.
func (o Save) deliver(path string, out io.Writer) error {
	if o.File == "-" {
		return move(out, path)
	}
	if err := os.Rename(path, o.File); err != nil {
		return err
	}
	return vfs.OS().SyncDir(filepath.Dir(o.File))
}

// write writes the backup of the machine of o to a file, and syncs and verifies that.
func (o Save) write(ctx context.Context, path string) (meta backup.Meta, _ error) {
	s, err := o.Open()
	if err != nil {
		return meta, err
	}
	defer s.Close()
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return meta, err
	}
	meter := progress.New(o.Err)
	defer meter.Clear()
	atLeast, err := o.fetch(ctx, s, file, meter)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		meta, err = files.VerifyBackup(path, meter)
	}
	if err == nil && meta.Snapshot.Index < atLeast { // the node was restarted or resynced meanwhile
		err = fmt.Errorf("%w: node %d fell back to entry %d during the backup, which needs entry %d; "+
			"try again", client.ErrBackup, meta.Node, meta.Snapshot.Index, atLeast)
	}
	if err != nil {
		err = errors.Join(err, os.Remove(path)) // the other machines may need its space
	}
	return meta, err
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
