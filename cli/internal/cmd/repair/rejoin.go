package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// RejoinOptions are the options of the command.
type RejoinOptions struct {
	program.Streams
	Dir  string
	JSON bool
}

// NewRejoin returns the command that prepares a stopped node with incomplete data to join its
// cluster again.
func NewRejoin(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "rejoin", Usage: "prepare a node with incomplete data to rejoin its cluster",
		ArgsUsage: "DIR",
		Description: "A node does not start if its log lacks entries that it has acknowledged, or\n" +
			"if its data directory was replaced by an older copy. Restore the newest copy. If that\n" +
			"is lost, run this command on the stopped node, and then start the node as before.\n\n" +
			"The command gives the data directory a new disk id. The cluster then ignores the earlier\n" +
			"votes and acknowledgements of the node, and the other nodes send it the missing entries.\n" +
			"Nothing is deleted, and each machine with no other voter is saved to a file in DIR.\n" +
			"If the node is the only voter, use tidelock recover instead.\n\n" +
			"  tidelock rejoin /var/lib/tidelock/node3\n" +
			"  tidelock node --config /etc/tidelock/tidelock.ini",
		Flags: append([]cli.Flag{program.OutputFlag()}, pluginflags.OfStores()...),
		Action: func(c *cli.Context) error {
			json, err := program.WantsJSON(c)
			switch {
			case err != nil:
				return err
			case c.NArg() != 1:
				return exit.Usagef("rejoin: %d arguments given, want DIR", c.NArg())
			}
			o, log := RejoinOptions{s, c.Args().First(), json}, source.Request{MayBeUnverified: true}
			log.IsLatest = true
			if log.Source, err = source.Of(c, connect.Env{}, o.Dir, nil); err != nil {
				return err
			}
			return runRejoin(c.Context, o, pluginflags.Stores(c), log)
		},
	}
}

// rejoinOutcome is the result in JSON.
type rejoinOutcome struct {
	Node  string      `json:"node"`
	Data  string      `json:"data"`
	Disk  core.DiskID `json:"disk"`
	Index core.Index  `json:"index"` // the newest entry that was kept
	Term  core.Term   `json:"term"`
	Aside []string    `json:"aside,omitempty"`

	Kept    []string `json:"machines_kept,omitempty"`    // other machines that keep their logs
	Emptied []string `json:"machines_emptied,omitempty"` // other machines that begin empty

	Shortened []string `json:"machines_shortened,omitempty"` // those whose logs end at the damage
	Alone     []string `json:"machines_alone,omitempty"`     // those that have no other voter
	Saved     []string `json:"saved,omitempty"`              // the backups of those
}

// runRejoin rejoins a node. log is the request for the end of a log in its directory.
func runRejoin(
	ctx context.Context, o RejoinOptions, stores datadir.Stores, log source.Request,
) error {
	r, err := datadir.Rejoin(o.Dir, stores)
	if err != nil {
		return err
	}
	saved, err := saveAlone(ctx, o.Dir, r, log)
	if err != nil {
		return err
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, rejoinOutcome{
			exit.Node(r.Node), o.Dir, r.Disk, r.Last.Index, r.Last.Term, r.Aside, r.Kept, r.Emptied,
			r.Shortened, r.Alone, saved,
		})
	}
	kept := fmt.Sprintf("its log is kept up to %v", r.Last)
	switch {
	case len(r.Aside) > 0 && r.Last.Index > 0:
		kept += ", and a copy of the store is " + r.Aside[0]
	case len(r.Aside) > 0:
		kept = "its former contents are now in " + english.WordSeries(r.Aside, "and")
	case r.Last.Index == 0:
		kept = "it holds nothing"
	}
	_, err = quote.Fprintf(o.Out, "OK node=%d disk=%v: %s. Start the node as before\n", r.Node, r.Disk,
		kept)
	return errors.Join(err, printMachines(o.Out, r, saved))
}

// saveAlone saves the machines whose last writes may be on no other node, and returns the files. If
// the cluster has moved such a machine since this copy was made, the next start deletes its log.
func saveAlone(
	ctx context.Context, dir string, r datadir.Rejoined, log source.Request,
) (saved []string, _ error) {
	for _, name := range r.Alone {
		if directory.CheckName(name) != nil { // the list of replicas was lost, and with it the name
			continue
		}
		path := filepath.Join(dir, name+archive.Extension+r.Suffix)
		err := files.Replace(path, func(w io.Writer) error {
			_, err := log.Save(ctx, w, source.Machine{Name: name}, moment.Options{MaySwap: true})
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("save machine %s, whose last writes a start may delete: %w; copy %s "+
				"before you start the node", name, err, quote.Path(dir))
		}
		saved = append(saved, path)
	}
	return saved, nil
}

// printMachines says what becomes of the replicas of other machines.
func printMachines(w io.Writer, r datadir.Rejoined, saved []string) error {
	var b strings.Builder
	if len(r.Kept) > 0 {
		quote.Fprintf(&b, "its replicas of %s keep their logs\n", datadir.Some(r.Kept))
	}
	if len(r.Shortened) > 0 {
		quote.Fprintf(&b, "its replicas of %s keep their logs up to the damage, and may lack later "+
			"writes\n", datadir.Some(r.Shortened))
	}
	if len(r.Emptied) > 0 {
		quote.Fprintf(&b, "its replicas of %s cannot be read, and begin empty\n", datadir.Some(r.Emptied))
	}
	if b.Len() > 0 {
		b.WriteString("each votes again once it has caught up. For a machine that has no majority " +
			"without it: tidelock cluster recover --on-machine NAME --plan\n")
	}
	if len(saved) > 0 {
		quote.Fprintf(&b, "the machines with no other voter are saved for tidelock machine restore: %s\n",
			datadir.Some(saved))
	}
	_, err := io.WriteString(w, b.String())
	return err
}
