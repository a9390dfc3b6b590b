// Package recover is the command that makes a working cluster of the data directories of stopped
// nodes, after a majority is lost or the directories were copied or moved: see offline.go. With
// --on-machine, the running cluster recovers named machines: see machine.go and pattern.go.
package recover

import (
	"cmp"
	"fmt"
	"slices"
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

const description = "Makes a working cluster of the data directories of stopped nodes: after a\n" +
	"majority is lost for good, or if the directories are snapshots of volumes, have new\n" +
	"addresses, or are a copy for staging. Each machine continues with its newest log, under a\n" +
	"new history. Older logs are set aside. Members whose directories are not given are removed,\n" +
	"and writes that only they have are lost: never start them again.\n\n" +
	"Run it with --plan first, which prints the code for --confirm. Unless it makes a copy, it\n" +
	"refuses while a node of the cluster answers. A removed node may still run in another part of\n" +
	"the network, so confirm with --destroyed that it never will. For directories on several\n" +
	"hosts, save the output of --describe for each, and give all these files and the local\n" +
	"directory on each host. After an interrupt, repeat the command with the same code.\n\n" +
	"With --on-machine and without DIR, it recovers a machine other than default in a\n" +
	"running cluster, from the replica with the newest entry. The plan and the confirmation\n" +
	"are the same. With a pattern, one plan covers all machines that match and have lost\n" +
	"their majority.\n\n" +
	"  tidelock recover data/node1 --plan\n" +
	"  tidelock recover data/node1 --destroyed 2,3 --confirm 1f00ba42\n" +
	"  tidelock recover data/node1 data/node2 data/node3 --plan\n" +
	"  tidelock recover copy/node1 --copy staging --addresses 1=10.1.0.1:9001 --plan\n" +
	"  tidelock recover data/node1 --describe > node1.json\n" +
	"  tidelock recover data/node1 node1.json node2.json node3.json --plan\n" +
	"  tidelock cluster recover --on-machine '*' --plan"

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "recover", ArgsUsage: "DIR…",
		Usage:       "recover a cluster that has lost its majority, or was copied or moved",
		Description: description,
		Flags: append(append(connect.Flags(), directoryFlags()...),
			&cli.StringFlag{Name: "destroyed", Usage: "all lost nodes, a `LIST` of ids: confirms that " +
				"their disks are destroyed and that they will never start again"},
			&cli.StringFlag{Name: args.OnMachine,
				Usage: "recover the machine `NAME`, or those of a pattern, in a running cluster"},
			&cli.IntFlag{Name: "replicas", DefaultText: "unchanged",
				Usage: "with --on-machine, the new `NUMBER` of replicas"},
			connect.PlanFlag(),
			&cli.StringFlag{Name: "confirm", Usage: "carry out the plan with this `CODE`"}),
		Action: func(c *cli.Context) error {
			env := env
			if program.Said(c, "config") { // like RAFT_CONFIG, it also leads to the nodes
				env.Files.Node = c.String("config")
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
			if err := refuseSurvivors(c); err != nil {
				return err
			}
			return connect.Action(env, 1, 2*core.MaxMembers, offlineAction)(c)
		},
	}
}

// directoryFlags are those that --on-machine does not take.
func directoryFlags() []cli.Flag {
	return program.Flags("data directories",
		&cli.StringFlag{Name: "addresses", DefaultText: "unchanged",
			Usage: "the new addresses for peers, a `LIST` of id=host:port"},
		&cli.StringFlag{Name: "copy",
			Usage: "make the cluster `NAME`, which can run beside the original"},
		&cli.BoolFlag{Name: "describe", Usage: "print what other hosts need to know of the directory"},
		&cli.BoolFlag{Name: "all", Hidden: true},         // it names what the command always does
		&cli.StringFlag{Name: "survivors", Hidden: true}, // see refuseSurvivors
		&cli.StringFlag{Name: "held", Hidden: true},
	)
}

// refuseSurvivors refuses --survivors and --held, and names the command to run instead. If other
// hosts have survivors, a plan for the local directories alone would remove them.
func refuseSurvivors(c *cli.Context) error {
	flag := "survivors"
	if !c.IsSet(flag) {
		flag = "held"
	}
	if !c.IsSet(flag) {
		return nil
	}
	var dirs []string
	for _, dir := range c.Args().Slice() {
		dirs = append(dirs, quote.Path(dir))
	}
	next := fmt.Sprintf("run: tidelock recover %s --plan", cmp.Or(strings.Join(dirs, " "), "DIR"))
	if c.IsSet("held") || strings.Count(c.String("survivors"), ",") >= max(len(dirs), 1) {
		next = "save the output of tidelock recover DIR --describe on the host of each survivor, and " +
			"with these files run: tidelock recover DIR FILES --plan"
	}
	return exit.Usagef("recover: --%s is no longer supported, because one plan now recovers every "+
		"machine; %s", flag, next)
}

// refuseFlags returns an error if one of some flags is given.
func refuseFlags(c *cli.Context, why string, flags ...string) error {
	isSaid := func(flag string) bool { return program.Said(c, flag) }
	if at := slices.IndexFunc(flags, isSaid); at >= 0 {
		return exit.Usagef("recover: --%s %s", flags[at], why)
	}
	return nil
}

func errPlanFirst() error {
	return exit.Usagef("recover: use --plan first, then --confirm with the code that it prints")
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

// list formats nodes as --destroyed takes them.
func list(ids []core.NodeID) string { return strings.Join(quote.Each(ids), ",") }
