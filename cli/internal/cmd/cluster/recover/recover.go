// Package recover is the command that recovers a cluster after the permanent loss of its quorum. It
// works offline, on the data directories of the remaining nodes. The running cluster recovers
// machines other than the default: see machine.go and pattern.go. With --all, the command makes a
// cluster of directories that were copied or moved: see all.go.
package recover

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Options are the options of recover.
type Options struct {
	connect.Options
	datadir.RecoverRequest
	Destroyed []core.NodeID // lost nodes whose disks are known to be destroyed
}

const description = "Use --survivors only if a majority and its disks are lost permanently.\n" +
	"Writes that only the lost nodes have stored are lost. The command works on the data\n" +
	"directories of the survivors on this host; stop these nodes first. The survivor with\n" +
	"the newest entry becomes the only voter. The logs of the other survivors are set\n" +
	"aside, and they join again. The lost nodes are removed: never start them again.\n\n" +
	"Run it with --plan first. This prints the newest entry of each survivor, and the code\n" +
	"for --confirm, which changes with their logs. For survivors on other hosts, pass what\n" +
	"the plan prints there to --held.\n" +
	"The command tries to reach every member at its address in the log. It refuses to recover\n" +
	"while a leader is known or a lost node runs. Nodes that do not answer may still run in\n" +
	"another part of the network. Confirm with --destroyed that their disks are destroyed.\n\n" +
	"With --on-machine and without DIR, it recovers a machine other than default in a\n" +
	"running cluster, from the replica with the newest entry. The plan and the confirmation\n" +
	"are the same. With a pattern, one plan covers all machines that match and have lost\n" +
	"their majority. After an interrupt, repeat the command with the same code.\n\n" +
	"With --all, it makes a cluster of directories that are snapshots of volumes, whose hosts\n" +
	"have new addresses, or that are a copy for staging. Each machine continues with its\n" +
	"newest log, under a new history. For directories on several hosts, save the output of\n" +
	"--describe for each, and give all these files and the local directory on each host.\n\n" +
	"  tidelock cluster recover --on-machine '*' --plan\n" +
	"  tidelock recover data/node1 --survivors 1 --plan\n" +
	"  tidelock recover data/node1 --survivors 1 --destroyed 2,3 --confirm 1f00ba42\n" +
	"  tidelock recover data/node1 --survivors 1,3 --held 3=7.1204 --plan\n" +
	"  tidelock recover --all data/node1 data/node2 data/node3 --plan\n" +
	"  tidelock recover --all copy/node1 --copy staging --addresses 1=10.1.0.1:9001 --plan\n" +
	"  tidelock recover --all data/node1 --describe > node1.json\n" +
	"  tidelock recover --all data/node1 node1.json node2.json node3.json --plan"

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "recover", ArgsUsage: "DIR…",
		Usage:       "recover a cluster that has lost its majority, or was copied or moved",
		Description: description,
		Flags: append(append(connect.Flags(), allFlags()...),
			&cli.StringFlag{Name: "survivors", Usage: "all remaining nodes, a `LIST` of ids"},
			&cli.StringFlag{Name: "held",
				Usage: "the newest entries of survivors on other hosts, a `LIST` of id=term.index"},
			&cli.StringFlag{Name: "destroyed", Usage: "all lost nodes, a `LIST` of ids: confirms that " +
				"their disks are destroyed and that they will never start again"},
			&cli.StringFlag{Name: args.OnMachine,
				Usage: "recover the machine `NAME`, or those of a pattern, in a running cluster"},
			&cli.IntFlag{Name: "replicas", DefaultText: "unchanged",
				Usage: "with --on-machine, the new `NUMBER` of replicas"},
			&cli.BoolFlag{Name: "all", Usage: "make a cluster of directories that were copied or moved"},
			connect.PlanFlag(),
			&cli.StringFlag{Name: "confirm", Usage: "carry out the plan with this `CODE`"}),
		Action: func(c *cli.Context) error {
			if err := checkFlags(c); err != nil {
				return err
			}
			env := env
			if program.Said(c, "config") { // like RAFT_CONFIG, it also leads to the nodes
				env.Files.Node = c.String("config")
			}
			if c.Bool("all") {
				return connect.Action(env, 1, 2*core.MaxMembers, allAction)(c)
			}
			var err error
			name := c.String(args.OnMachine)
			if connect.IsPattern(name) {
				err = connect.CheckPattern(name)
			} else {
				name, err = connect.ParseMachine(c)
			}
			if err != nil {
				return err
			}
			if name != "" {
				return connect.Action(env, 0, connect.Any, machineAction)(c)
			}
			return connect.Action(env, 1, core.MaxMembers, action)(c)
		},
	}
}

// allFlags are those that need --all.
func allFlags() []cli.Flag {
	return program.Flags("copied or moved directories",
		&cli.StringFlag{Name: "addresses", DefaultText: "unchanged",
			Usage: "with --all, the new addresses for peers, a `LIST` of id=host:port"},
		&cli.StringFlag{Name: "copy",
			Usage: "with --all, make the cluster `NAME`, which can run beside the original"},
		&cli.BoolFlag{Name: "describe",
			Usage: "with --all, print what other hosts need to know of the directory"},
	)
}

// action parses the flags of the command and runs it.
func action(c *cli.Context, common connect.Options) error {
	if program.Said(c, "target") {
		return exit.Usagef("recover: --target is not allowed, because other nodes may know a leader")
	}
	if c.IsSet("replicas") {
		return exit.Usagef("recover: --replicas needs --on-machine")
	}
	common.Target = "" // ignore RAFT_TARGET, too
	destroyed, err := nodes(c.String("destroyed"))
	if err != nil {
		return err
	}
	o := Options{Options: common, Destroyed: destroyed, RecoverRequest: datadir.RecoverRequest{
		Dirs: c.Args().Slice(), Confirm: c.String("confirm"), Stores: common.Stores,
	}}
	if o.Survivors, o.Held, err = parse(c.String("survivors"), c.String("held")); err != nil {
		return err
	}
	if c.Bool("plan") == (o.Confirm != "") {
		return errPlanFirst()
	}
	return o.Print(run(c.Context, o))
}

func errPlanFirst() error {
	return exit.Usagef("recover: use --plan first, then --confirm with the code that it prints")
}

// parse parses --survivors and --held.
func parse(survivors, held string) (
	ids []core.NodeID, at map[core.NodeID]core.Position, err error,
) {
	if survivors == "" {
		return nil, nil, exit.Usagef("recover: --survivors is missing: list the remaining nodes, " +
			"or use --all for directories that were copied or moved")
	}
	if ids, err = nodes(survivors); err != nil {
		return nil, nil, err
	}
	at = make(map[core.NodeID]core.Position)
	for word := range strings.SplitSeq(held, ",") {
		if held == "" {
			break
		}
		node, position, _ := strings.Cut(strings.TrimSpace(word), "=")
		id, err := connect.ParseNode("recover", node)
		if err != nil {
			return nil, nil, err
		}
		term, index, _ := strings.Cut(position, ".")
		t, termErr := strconv.ParseUint(term, 10, 64)
		i, indexErr := strconv.ParseUint(index, 10, 64)
		if termErr != nil || indexErr != nil {
			return nil, nil, exit.Usagef("recover: --held must be id=term.index, got %q", word)
		}
		at[id] = core.Position{Term: core.Term(t), Index: core.Index(i)}
	}
	return ids, at, nil
}

// nodes parses a list of ids, which may be empty.
func nodes(list string) (ids []core.NodeID, err error) {
	for word := range strings.SplitSeq(list, ",") {
		if list == "" {
			break
		}
		id, err := connect.ParseNode("recover", strings.TrimSpace(word))
		if err != nil {
			return nil, err
		}
		if slices.Contains(ids, id) {
			return nil, exit.Usagef("recover: duplicate node %d", id)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// run recovers the data directories, or only returns the plan. It first tries to reach the other
// nodes.
func run(ctx context.Context, o Options) (outcome, error) {
	if err := checkEndpoints(ctx, o); err != nil {
		return outcome{}, err
	}
	var signs []probed
	o.Check = func(lost, elsewhere []core.Member) (err error) {
		signs, err = o.search(ctx, lost, elsewhere)
		return err
	}
	r, err := datadir.Recover(o.RecoverRequest)
	if err != nil {
		return outcome{}, err
	}
	return outcome{r, r.LossText(), signs, compareOffline(ctx, r.Reaches)}, nil
}

// outcome is the result in JSON.
type outcome struct {
	datadir.Recovery
	Loss  string   `json:"loss"`
	Signs []probed `json:"signs"` // probe results for the lost nodes
	archived
}

// Text implements connect.Result.
func (r outcome) Text(w io.Writer) error {
	var b strings.Builder
	if !r.Done {
		b.WriteString("nothing was changed; the plan is:\n")
	}
	quote.Fprintf(&b, "before  %s\nafter   %s\n", r.Before, r.After)
	for _, s := range r.Survivors {
		what := "its log is set aside; it joins again"
		if s.Node == r.Start {
			what = "its log is kept"
		}
		quote.Fprintf(&b, "node %d  newest entry %v: %s\n", s.Node, s.Last, what)
		if !r.Done && (s.Overlap == datadir.Differs || s.Overlap == datadir.Uncompared) {
			quote.Fprintf(&b, "        it may have writes that node %d lacks: copy %s first; "+
				"tidelock log show reads them from the copy\n", r.Start, cmp.Or(s.Dir, "its directory"))
		}
		if !r.Done && s.Dir != "" {
			fmt.Fprintf(&b, "        on other hosts use --held %d=%d.%d\n", s.Node, s.Last.Term,
				s.Last.Index)
		}
		if s.Renewed {
			quote.Fprintf(&b, "        its replicas of %s are kept, but may lack entries: each votes "+
				"again once it has caught up\n", datadir.Some(s.Machines))
		} else if len(s.Machines) > 0 {
			quote.Fprintf(&b, "        its replicas of %s are kept\n", datadir.Some(s.Machines))
		}
	}
	if len(r.Lost) > 0 {
		quote.Fprintf(&b, "lost    nodes %s: never start them again\n", list(r.Lost))
	}
	quote.Fprintf(&b, "loss    %s\n", r.Loss)
	if len(r.Missing) > 0 {
		quote.Fprintf(&b, "missing no replica of %s is here: unless a survivor on another host has one, "+
			"all that data is lost; first check your backup with tidelock restore BACKUP --plan\n",
			datadir.Some(r.Missing))
	}
	if r.MissingError != "" {
		quote.Fprintf(&b, "missing machines without a replica here cannot be listed: %s\n",
			r.MissingError)
	}
	for _, s := range r.Signs {
		quote.Fprintf(&b, "seen    node %d is not reachable from here: %s\n", s.Node, s.Seen)
	}
	r.archived.write(&b)
	switch {
	case r.Done:
		b.WriteString("OK recovered; next steps:\n")
	case len(r.Lost) == 0:
		quote.Fprintf(&b, "carry this out with --confirm %s instead of --plan; next steps:\n", r.Confirm)
	default:
		quote.Fprintf(&b, "if the disks of the lost nodes are destroyed, carry this out with "+
			"--destroyed %s --confirm %s instead of --plan; next steps:\n", list(r.Lost), r.Confirm)
	}
	for _, command := range r.Steps {
		quote.Fprintf(&b, "  %s\n", command)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// list formats nodes as --destroyed takes them.
func list(ids []core.NodeID) string { return strings.Join(quote.Each(ids), ",") }
