package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Inspect are the options of inspect.
type Inspect struct {
	program.Streams
	File    string
	Machine string // empty: the one that the file names
	JSON    bool
}

func newInspect(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "inspect", Usage: "verify a backup and print its contents", ArgsUsage: "FILE|URL",
		Description: "Verifies a whole file and prints its contents. If it is damaged, the command\n" +
			"prints the offset, and the exit code is 4. It does not connect to the cluster.\n" +
			"For a file with several machines, it lists them. For the URL of scheduled backups, it\n" +
			"reads the backup that a restore would begin with.\n\n" +
			"  tidelock cluster snapshot inspect monday.snap\n" +
			"  tidelock cluster snapshot inspect monday.snap --output json",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "machine", DefaultText: "that of FILE",
				EnvVars: []string{"RAFT_MACHINE"}, Usage: "`PLUGIN` that the state belongs to"},
			program.OutputFlag(),
		},
		Action: connect.LocalAction(1, func(c *cli.Context, asJSON bool) error {
			o := Inspect{env.Streams, c.Args().First(), c.String("machine"), asJSON}
			return o.runSource(c.Context)
		}),
	}
}

// member is a member of the cluster that was saved.
type member struct {
	ID   core.NodeID `json:"id"`
	Addr core.Addr   `json:"addr"`
}

// script is the running script of a Lua machine.
type script struct {
	Name     string `json:"name"`
	Version  int    `json:"version"`
	Hash     string `json:"sha256"`
	Index    uint64 `json:"index"`    // the entry that installed it
	Language int    `json:"language"` // version of the language that the state depends on
}

// content is the content of a file in JSON.
type content struct {
	File         string                 `json:"file"`
	FileBytes    int64                  `json:"file_bytes"`
	Cluster      core.ClusterID         `json:"cluster,string"`
	Node         string                 `json:"node"`
	core.History                        // absent in files of earlier versions
	Group        core.GroupID           `json:"group"`
	Taken        string                 `json:"taken"`
	Index        core.Index             `json:"index"`
	Term         core.Term              `json:"term"`
	Time         string                 `json:"time"` // the time of the entry at Index
	Version      string                 `json:"version"`
	Machine      string                 `json:"machine"`
	Name         string                 `json:"on_machine,omitempty"` // absent: default
	Members      []member               `json:"members"`
	Roles        string                 `json:"roles"`
	Bytes        int64                  `json:"bytes"`
	Checksum     string                 `json:"checksum_crc_64"`
	Digest       uint64                 `json:"digest,string"`
	Sessions     int                    `json:"sessions"`
	Script       *script                `json:"script,omitempty"`
	Collections  []scripting.Collection `json:"collections,omitempty"`
}

// runSource is run that first copies the backup at a URL to a temporary file.
func (o Inspect) runSource(ctx context.Context) error {
	if !strings.Contains(o.File, "://") {
		return o.run()
	}
	ctx = backupurl.WithWarnings(ctx, o.Err)
	found, err := backupurl.Locate(ctx, o.File, backupurl.Want{})
	if err != nil {
		return backupurl.ExitError(err)
	}
	file, err := os.CreateTemp("", "tidelock-*"+archive.Extension)
	if err != nil {
		return fmt.Errorf("make temporary file (see TMPDIR): %w", err)
	}
	defer os.Remove(file.Name())
	_, err = archive.Fetch(ctx, found.Bucket, found.Name, file)
	if err = errors.Join(err, file.Close()); err != nil {
		return backupurl.ExitError(err)
	}
	o.File = file.Name()
	return o.runMachine(backupurl.OfFile(found.Schedule, found.Name))
}

func (o Inspect) run() error {
	file, err := os.Open(o.File)
	if err != nil {
		return nodedir.Damaged(err, o.File)
	}
	defer file.Close()
	set, err := backupset.Open(file, o.File)
	switch {
	case err != nil:
		return err
	case set != nil:
		return o.runSet(set)
	}
	return o.runMachine(o.File)
}

// runMachine is run for the backup of one machine, which the output calls name.
func (o Inspect) runMachine(name string) error {
	meta, err := backup.Verify(o.File)
	if err != nil {
		return nodedir.Damaged(err, o.File)
	}
	info, err := os.Stat(o.File)
	if err != nil {
		return err
	}
	at := meta.Snapshot
	c := content{
		File: name, FileBytes: info.Size(), Cluster: meta.Cluster, Node: exit.Node(meta.Node),
		History: meta.History,
		Group:   meta.Group, Taken: clock(meta.Taken), Index: at.Index, Term: at.Term,
		Time: clock(at.Time), Version: meta.Version, Machine: meta.Machine, Name: meta.Name,
		Roles: at.Membership.String(), Bytes: at.Size, Checksum: fmt.Sprintf("%016x", at.Checksum),
	}
	for _, m := range at.Membership.Members {
		c.Members = append(c.Members, member{m.ID, m.Addr})
	}
	if err := o.load(&c); err != nil {
		return err
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, c)
	}
	return c.print(o.Out)
}

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }

// load loads the state into its machine, and adds its properties to c.
func (o Inspect) load(c *content) (err error) {
	file, err := os.Open(o.File)
	if err != nil {
		return err
	}
	defer file.Close()
	body, err := backup.NewReader(file, o.File)
	if err != nil {
		return err
	}
	machine, err := machineplugin.Choice{Name: o.Machine}.Load(body.Meta(), body, plugins.Env{}, nil)
	if errors.Is(err, scripting.ErrLanguage) || errors.Is(err, scripting.ErrLibrary) {
		return exit.Mark(err, exit.ErrRefused)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
	}
	defer func() { err = errors.Join(err, machine.Close()) }()
	c.Digest, c.Sessions = machine.Digest(), machine.Len()
	lua, ok := machine.Inner().(*scripting.Machine)
	if !ok {
		return nil
	}
	c.Collections = lua.Collections()
	if runs, ok := lua.Running(); ok {
		c.Script = &script{
			runs.Name, runs.Version, fmt.Sprintf("%x", runs.Hash), uint64(runs.Index), int(runs.Language),
		}
	}
	return nil
}

func (c *content) print(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) {
		quote.Fprintf(table, "%s\t%s\n", name, fmt.Sprintf(format, args...))
	}
	var members []string
	for _, m := range c.Members {
		members = append(members, strings.TrimSuffix(fmt.Sprintf("%d=%s", m.ID, m.Addr), "="))
	}
	row("file", "%s, %d bytes, all checksums are correct", c.File, c.FileBytes)
	row("taken", "%s from %s of cluster %d, group %d, version %s", c.Taken, c.Node, c.Cluster,
		c.Group, c.Version)
	if h := c.History; h.After != 0 {
		row("history", "%v, which continues %v from index %d", h.ID, h.After, h.From)
	} else if h.ID != 0 {
		row("history", "%v", h.ID)
	}
	row("index", "%d, term %d, of %s", c.Index, c.Term, c.Time)
	row("members", "%s (%s)", strings.Join(members, ", "), c.Roles)
	if c.Name != "" {
		row("name", "%s", c.Name)
	}
	row("machine", "%s", c.Machine)
	if s := c.Script; s != nil {
		row("script", "%s version %d, installed at index %d, language %d, sha256 %s", s.Name, s.Version,
			s.Index, s.Language, s.Hash)
	}
	row("state", "%d bytes, crc-64 %s, digest %d", c.Bytes, c.Checksum, c.Digest)
	row("sessions", "%d", c.Sessions)
	for _, one := range c.Collections {
		row("collection", "%s: %d items, %d bytes", one.Name, one.Items, one.Bytes)
	}
	return table.Flush()
}
