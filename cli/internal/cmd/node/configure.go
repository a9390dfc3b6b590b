package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// configCommand returns the group of commands that show and check the configuration of a node.
func (o Options) configCommand() *cli.Command {
	return &cli.Command{
		Name: "config", Usage: "print or check the configuration of a node",
		Description: "Both commands take the flags of a node, but do not start it.\n\n" +
			"  tidelock node config check --config config.ini\n" +
			"  tidelock node config print --config config.ini --id 3\n" +
			"  tidelock node config print --id 1 --peers 2,3 --store.wal.segment 16MiB > config.ini",
		Subcommands: []*cli.Command{{
			Name: "print", ArgsUsage: "[FILE]",
			Usage: "print all values, and where each comes from",
			Description: "Prints the effective configuration as a configuration file. Each line names\n" +
				"the flag, the environment variable or the line of the file that it comes from.\n" +
				"Defaults and values derived from the section [nodes] are printed as comments.",
			Flags: Flags(), Action: o.configured(o.print),
		}, {
			Name: "check", ArgsUsage: "[FILE]", Usage: "check a configuration without starting a node",
			Description: "Runs all checks that a node runs before it uses its data directory. Without\n" +
				"--id, it checks the file for each node of its section [nodes], or else of peer-apis.\n" +
				"If the file names no nodes, it is checked for node 1.",
			Flags: Flags(), Action: o.configured(o.check),
		}},
	}
}

// configured returns an action that reads the configuration and passes it on. The file may be named
// by an argument instead of --config.
func (o Options) configured(run func(*settings) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() > 1 {
			return exit.Usagef("%s: wrong number of arguments: got %d, want [FILE]", c.Command.Name,
				c.NArg())
		}
		if c.NArg() == 1 {
			if err := c.Set("config", c.Args().First()); err != nil {
				return err
			}
		}
		s, err := load(c)
		if err != nil {
			return err
		}
		return s.explain(run(s))
	}
}

// nodesToCheck returns the node that --id names, or else the nodes that share the file.
func (s *settings) nodesToCheck() (ids []core.NodeID, err error) {
	if s.id() == 0 {
		owners := map[core.Addr]core.NodeID{}
		for _, n := range s.file.Nodes {
			addr := n.AddrWithPort(s.Int("base-port"))
			if other, ok := owners[addr]; ok {
				return nil, exit.Usagef("%s: nodes %d and %d have the same address, %s", s.at(n.Line),
					other, n.ID, addr)
			}
			owners[addr], ids = n.ID, append(ids, n.ID)
		}
	}
	switch {
	case len(ids) > 0:
		return ids, nil
	case s.origins["id"].location != "" || s.file.Path == "":
		return []core.NodeID{s.id()}, nil
	case s.String("peers") != "":
		return nil, about(exit.Usagef("--id is missing: --peers lists the other nodes of one node; a "+
			"file that all nodes share lists them in its section [nodes]"), "peers")
	}
	members, err := s.idsIn("join")
	if err != nil {
		return nil, err
	}
	if ids, err = s.idsIn("peer-apis"); err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id core.NodeID) bool { return slices.Contains(members, id) })
	if len(ids) == 0 { // the file fits any new node
		ids = append(ids, slices.Max(append(members, 0))+1)
	}
	return ids, nil
}

// idsIn returns the ids in a flag that lists nodes.
func (s *settings) idsIn(flag string) (ids []core.NodeID, _ error) {
	for _, part := range split(args.List(s.String(flag))) {
		id, _, err := parsePeer(flag, part)
		if err != nil {
			return nil, err
		}
		if slices.Contains(ids, id) {
			return nil, badFlag(flag, ": node %d is listed twice", id)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// check checks the configuration of the node that --id names, or else of all nodes of the file.
func (o Options) check(s *settings) error {
	if s.id() == 0 && s.discovers() {
		if err := o.checkNode(s, true); err != nil {
			return err
		}
		_, err := fmt.Fprintln(o.Out, "OK")
		return err
	}
	ids, err := s.nodesToCheck()
	if err != nil {
		return err
	}
	lacksPeers := s.id() == 0 && len(s.file.Nodes) == 0 && !s.namesPeers()
	for _, id := range ids {
		err := s.applyFor(id)
		if err == nil && lacksPeers { // --peer-apis needs --peers, which such a node gets at its start
			err = s.Set("peer-apis", "")
		}
		if err != nil {
			return err
		}
		if err := o.checkNode(s, id == ids[0]); err != nil { // the others have the same options
			return fmt.Errorf("node %d: %w", id, err)
		}
	}
	_, err = fmt.Fprintf(o.Out, "OK nodes=%s\n", strings.Trim(fmt.Sprint(ids), "[]"))
	return err
}

// checkNode checks the configuration of one node.
func (o Options) checkNode(s *settings, warnsOfUnused bool) error {
	config, err := o.config(s)
	if err == nil {
		err = checkCredentials(s.Context.Context, config.Backup)
	}
	if err != nil {
		return err
	}
	if warnsOfUnused {
		s.warnOfUnused(config)
	}
	for _, c := range config.PeerTLS.Inspect(config.ID, time.Now()) {
		if c.Error != "" {
			config.Log.Warn("the node will not reach its peers with this certificate", "node", config.ID,
				"file", c.File, "error", c.Error)
		}
	}
	complete, err := config.Complete()
	if err == nil {
		err = cmp.Or(complete.CheckScript(), config.CheckListeners())
	}
	return ExitError(err)
}
