package up

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const defaultGateway = "127.0.0.1:8001"

// settings is what the next start remembers. Paths are relative to the directory of the cluster.
type settings struct {
	Flags []string // values of clusterFlags
	From  string   // the working directory
	Data  string   // the data directory of the first node
	Nodes int
}

func (o options) settingsPath() string { return filepath.Join(o.dir, "up.json") }

// plan is a supervisor.Plan with what has led to it.
type plan struct {
	supervisor.Plan
	settings settings
	gateway  string   // the gateway's listen address
	routes   string   // the configured address for routes; empty: none
	changes  []string // changes since the last start, to warn about
}

// plan checks the flags, or else those of the last start, and returns the processes for them. For
// the latter it changes to the working directory of that start.
func (o options) plan(c *cli.Context) (p plan, err error) {
	var last settings
	err = supervisor.Load(o.settingsPath(), &last)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return p, fmt.Errorf("%w; remove the file, and give the flags again", err)
	}
	flags := said(c, clusterFlags())
	if len(flags) == 0 && len(last.Flags) > 0 {
		flags = last.Flags
		if err := os.Chdir(o.resolve(last.From)); err != nil {
			return p, fmt.Errorf("the working directory of the last start cannot be entered: %w; give "+
				"the flags again", err)
		}
		fmt.Fprintln(o.Err, "as before:", program.Data(o.Err, strings.Join(flags, " ")))
	}
	err = parse(c, clusterFlags(), flags, func(c *cli.Context) error {
		p, err = o.planFor(c, last)
		return err
	})
	p.settings.Flags, p.settings.From = flags, o.relative(".")
	if err == nil {
		p.changes = o.changes(last, p.settings)
	}
	return p, err
}

// changes returns a line for each difference to the last start that the flags do not show.
func (o options) changes(last, next settings) (lines []string) {
	dropped := slices.DeleteFunc(slices.Clone(last.Flags), func(old string) bool {
		name, _, _ := strings.Cut(old, "=")
		return name == "--nodes" || slices.ContainsFunc(next.Flags, func(word string) bool {
			return strings.HasPrefix(word, name+"=")
		})
	})
	if len(dropped) > 0 {
		line := "flags replace all those of the last start; now without: " + strings.Join(dropped, " ")
		if last.From == next.From { // otherwise a relative path would name another file
			line += ". To keep them, run: " + o.restartCommand(slices.Concat(dropped, next.Flags))
		}
		lines = append(lines, line)
	}
	old := o.resolve(last.Data)
	_, err := os.Stat(filepath.Join(old, nodedir.IdentityName))
	if err == nil && last.Data != next.Data {
		back := "with " + strings.Join(last.Flags, " ")
		if len(last.Flags) == 0 {
			back = fmt.Sprint("with --nodes=", last.Nodes)
		}
		lines = append(lines, fmt.Sprintf("this is a different cluster from the last start, with its "+
			"data in %s. The data of the previous one remains in %s; to return to it, run tidelock down, "+
			"and start %s",
			filepath.Dir(o.resolve(next.Data)), filepath.Dir(old), back))
	}
	return lines
}

func (o options) planFor(c *cli.Context, last settings) (p plan, err error) {
	common := said(c, nodeFlags())
	ids, err := node.IDs(c.String("config"))
	if err != nil {
		return p, err
	}
	isListed := len(ids) > 0
	first, err := configOf(c, append(slices.Clip(common), fmt.Sprint("--id=", append(ids, 1)[0])))
	if err != nil {
		return p, err
	}
	data := func(core.NodeID) []string { return nil }
	if first.Dir == "" {
		first.Dir = filepath.Join(o.dir, "node1")
		data = func(id core.NodeID) []string {
			return []string{"--data=" + filepath.Join(o.dir, fmt.Sprint("node", id))}
		}
	}
	if ids, err = o.nodes(c, ids, first.Dir, last); err != nil {
		return p, err
	}
	if common, err = withAPIs(c, common, ids, first.Bind); err != nil {
		return p, err
	}
	p.Dir, p.settings = o.dir, settings{Data: o.relative(first.Dir), Nodes: len(ids)}
	p.routes = first.Routes.Listen
	var configs []server.Config
	for _, id := range ids {
		words := slices.Concat([]string{fmt.Sprint("--id=", id), "--auto-init"}, data(id), common)
		if !isListed && len(ids) > 1 {
			words = append(words, "--peers="+others(ids, id))
		}
		config, err := configOf(c, words)
		if err == nil {
			err = config.CheckListeners()
		}
		if err == nil {
			config, err = config.Complete()
		}
		if err != nil {
			return p, node.ExitError(err)
		}
		configs = append(configs, config)
		p.Nodes = append(p.Nodes, supervisor.Place{
			ID: id, Args: append([]string{"node"}, words...), Peers: config.Advertise,
			Client: config.APIListen,
		})
	}
	return p, errors.Join(checkScript(configs), checkDistinct(configs), p.addGateway(c))
}

// checkScript refuses the script of a new cluster if that cannot found it.
func checkScript(configs []server.Config) (err error) {
	for _, c := range configs {
		if err = c.CheckScript(); err == nil {
			return nil
		}
	}
	return node.ExitError(err)
}

// nodes returns the ids of the nodes: those that a file lists, or else 1 to --nodes. data is the
// directory of the first.
func (o options) nodes(
	c *cli.Context, listed []core.NodeID, data string, last settings,
) ([]core.NodeID, error) {
	n := c.Int("nodes")
	switch {
	case c.IsSet("nodes") && (n < 1 || n > core.MaxMembers):
		return nil, exit.Usagef("--nodes is %d, want 1 to %d", n, core.MaxMembers)
	case len(listed) > 0 && n != 0 && n != len(listed):
		return nil, exit.Usagef("--nodes is %d, but %s has %d", n, c.String("config"), len(listed))
	case len(listed) > 0:
		return listed, nil
	}
	root, have := filepath.Dir(data), 0
	for id := 1; id <= core.MaxMembers; id++ {
		identity := filepath.Join(root, fmt.Sprint("node", id), nodedir.IdentityName)
		if _, err := os.Stat(identity); err == nil {
			have = id
		}
	}
	if have > 0 && last.Data == o.relative(data) && last.Nodes > 0 {
		have = min(last.Nodes, core.MaxMembers) // a node may have lost its directory
	}
	if have > 0 && n != 0 && n != have {
		return nil, exit.Usagef("--nodes is %d, but %s has the data of %d; remove them, or use another "+
			"directory", n, root, have)
	}
	var ids []core.NodeID
	for i := range cmp.Or(n, have, defaultNodes) {
		ids = append(ids, core.NodeID(i+1))
	}
	return ids, nil
}

// withAPIs adds the addresses for clients to the flags of all nodes, if --api-port changes them.
func withAPIs(c *cli.Context, flags []string, ids []core.NodeID, host string) ([]string, error) {
	base := c.Int("api-port")
	if !c.IsSet("api-port") {
		return flags, nil
	}
	if most := 65535 - int(min(slices.Max(ids), 65535)); base < 1 || base > most {
		return nil, exit.Usagef("--api-port is %d, want 1 to %d", base, most)
	}
	var list []string
	for _, id := range ids {
		address := net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(base+int(id)))
		list = append(list, fmt.Sprintf("%d=%s", id, address))
	}
	return append(flags, "--peer-apis="+strings.Join(list, ",")), nil
}

// others returns the list of all ids but one.
func others(ids []core.NodeID, own core.NodeID) string {
	var list []string
	for _, id := range ids {
		if id != own {
			list = append(list, fmt.Sprint(id))
		}
	}
	return strings.Join(list, ",")
}

// checkDistinct returns an error if the file or the environment gives two nodes the same directory
// or address.
func checkDistinct(configs []server.Config) error {
	owners := map[string]core.NodeID{}
	for _, c := range configs {
		for _, location := range []string{c.Dir, c.Advertise, c.APIListen} {
			if other, ok := owners[location]; ok {
				return exit.Usagef("nodes %d and %d would both use %s; the file and the environment must "+
					"not set data, listen, advertise or api-listen, and the ports must not overlap", other,
					c.ID, location)
			}
			owners[location] = c.ID
		}
	}
	return nil
}

// addGateway sets the arguments of the gateway, and checks them.
func (p *plan) addGateway(c *cli.Context) error {
	var nodes []string
	for _, n := range p.Nodes {
		nodes = append(nodes, fmt.Sprintf("%d=%s", n.ID, n.Client))
	}
	words := said(c, slices.DeleteFunc(node.GatewayFlags(), func(f cli.Flag) bool {
		return f.Names()[0] == "nodes"
	}))
	words = append(words, "--drain-delay=0s", "--nodes="+strings.Join(nodes, ","))
	if c.IsSet("gateway") {
		words = append(words, "--listen="+c.String("gateway"))
	}
	p.Gateway = append([]string{"gateway"}, words...)
	return parse(c, node.GatewayFlags(), words, func(c *cli.Context) error {
		apis, err := node.ConfigureGateway(c)
		if err == nil {
			_, err = node.GatewayNeedsLogin(c, apis)
		}
		p.gateway = args.Address(c.String("listen"))
		return cmp.Or(err, p.addGatewayTLS(c))
	})
}

// addGatewayTLS adds the TLS of the configuration file, which a gateway with --nodes does not take
// by itself. c has the flags of the gateway.
func (p *plan) addGatewayTLS(c *cli.Context) error {
	if c.String("config") == "" {
		return nil
	}
	way, err := configfile.ReadClient(c.String("config"))
	flags := way.TLSFlags(c.IsSet)
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		p.Gateway = append(p.Gateway, "--"+name+"="+flags[name])
	}
	return err
}

// checkPorts returns an error if an address is in use. A node would notice that too, but only after
// it has written the addresses into its data.
func (p *plan) checkPorts() error {
	try := func(who, flag, address string) error {
		_, location := core.Addr(address).Split()
		l, err := net.Listen("tcp", string(location))
		if err != nil {
			return exit.Usagef("%s cannot listen: %w; stop what runs there, or change --%s", who, err, flag)
		}
		return l.Close()
	}
	err := try("the gateway", "gateway", p.gateway)
	for _, n := range p.Nodes {
		who := fmt.Sprint("node ", n.ID)
		err = cmp.Or(err, try(who, "base-port", n.Peers), try(who, "api-port", n.Client))
	}
	return err
}

// relative returns a path as seen from the directory of the cluster, if there is such a path.
func (o options) relative(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if rel, err := filepath.Rel(o.dir, path); err == nil {
		return rel
	}
	return path
}

// resolve is the inverse of relative.
func (o options) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(o.dir, path)
}

func namesOf(flags []cli.Flag) (names []string) {
	for _, f := range flags {
		names = append(names, f.Names()[0])
	}
	return names
}

// said returns those of some flags that are on the command line, as words. The processes inherit
// the environment.
func said(c *cli.Context, flags []cli.Flag) (words []string) {
	for _, name := range namesOf(flags) {
		if program.Said(c, name) {
			words = append(words, fmt.Sprintf("--%s=%v", name, c.Value(name)))
		}
	}
	return words
}

// parse calls use with the flags as another process would see them.
func parse(c *cli.Context, flags []cli.Flag, words []string, use func(*cli.Context) error) error {
	var err error
	command := &cli.Command{Name: "up", Flags: flags, Action: func(c *cli.Context) error {
		err = use(c)
		return nil
	}}
	if err := program.Try(c.Context, command, append([]string{"up"}, words...)); err != nil {
		return exit.Usagef("up: %v", err)
	}
	return err
}

// configOf returns the configuration of a node with these flags, without its defaults.
func configOf(c *cli.Context, words []string) (config server.Config, err error) {
	err = parse(c, node.Flags(), words, func(c *cli.Context) error {
		config, err = node.Options{Streams: program.Streams{Err: io.Discard}}.Config(c)
		return err
	})
	return config, err
}
