// Package node is the command tidelock node, with node init and node config. It turns flags,
// environment variables and the configuration file into a server.Config, and runs the node. The
// gateway, and commands that prepare a data directory, take their flags from here.
package node

import (
	"cmp"
	"context"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/monitored"
	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Options are the dependencies of the command.
type Options struct {
	program.Streams
	Run func(context.Context, server.Config) error // default server.Run
}

// New returns the command. Its name is node, or raft-node if it is a program of its own.
func New(name string, s program.Streams) *cli.Command {
	return Options{Streams: s, Run: unattended}.Command(name)
}

// Command returns the command with these options.
func (o Options) Command(name string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: "run a node of a cluster",
		Description: "Runs a node until SIGINT or SIGTERM. By default, node N listens for peers on\n" +
			"port 9000+N and for clients on port 8100+N. With --discover and no --id, these\n" +
			"ports are 9001 and 8101, and discovery uses port 9000.\n\n" +
			"  tidelock node --config tidelock.ini --discover db.example.org    (on every host)\n" +
			"  tidelock node init --config tidelock.ini    (once, to form that cluster)\n" +
			"  tidelock node --id 1 --peers 2,3\n" +
			"  tidelock node --id 1 --peers 2=b:9002,3=c:9003 --bind a --config tls.ini\n" +
			"  tidelock node --id 1 --script bank.lua --store.wal.segment 16MiB\n" +
			"  tidelock node --id 4 --join 1,2,3    (after tidelock cluster add 4 ADDRESS)\n" +
			"  tidelock node --id 1 --config config.ini    (with the nodes and flags of the file)\n\n" +
			"--peers and --join are only used while the data directory is empty. After that, the\n" +
			"membership comes from the log. On loopback or with --auto-init, keep them in a service all\n" +
			"the same, or a node that has lost its directory starts a cluster of its own. In a new\n" +
			"cluster, --id and --peers must name the same members on every node.",
		Flags: Flags(), Subcommands: []*cli.Command{o.initCommand(), o.configCommand()},
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return exit.Usagef("unexpected argument %q; quote lists that have spaces, and turn a "+
					"flag off as in --insecure=false", c.Args().First())
			}
			return supervisor.ReportingError(o.run(c))
		},
	}
}

// config converts the flags to a configuration.
func (o Options) config(c *settings) (server.Config, error) {
	if err := c.checkID(); err != nil {
		return server.Config{}, err
	}
	list, join := args.List(c.String("peers")), args.List(c.String("join"))
	if list != "" && join != "" {
		return server.Config{}, about(exit.Usagef("--peers starts a cluster and --join joins one; use "+
			"only one of them"), "peers", "join")
	}
	peers, err := parsePeers(list+join, args.List(c.String("peer-apis")), join != "")
	if err != nil {
		return server.Config{}, err
	}
	log, err := newLogger(o.Err, strings.ToLower(o.level(c.Context)),
		strings.ToLower(c.String("log-format")))
	if err != nil {
		return server.Config{}, err
	}
	config := server.Config{
		ID: core.NodeID(c.Uint64("id")), Peers: peers, Join: join != "", Cluster: c.String("cluster"),
		Dir: c.String("data"), Bind: c.bind(), BasePort: c.Int("base-port"),
		Listen: c.String("listen"), Advertise: c.String("advertise"),
		APIListen: args.Address(c.String("api-listen")), APIConnections: c.Int("api-connections"),
		Seed: c.Uint64("seed"), Tick: c.Duration("tick"), Heartbeat: c.Duration("heartbeat"),
		Election: c.Duration("election"), SnapshotEntries: c.Int("snapshot-entries"),
		Zone: c.String("zone"), Priority: c.Int("priority"), ClockDrift: c.Int("clock-drift"),
		TraceRPC: c.Bool("trace-rpc"), Log: log, Version: build.Version(),
		Transports: choices(c.Context, plugins.Transport, c.String("transport")),
		Store:      choice(c.Context, plugins.Store, c.String("store")),
		Machine:    choice(c.Context, plugins.Machine, c.String("machine")),
		APIs:       apis(c.Context),
		APITLS:     tlsflags.API(c.Context), Insecure: c.Bool("insecure"),
		PeerTLS: tlsflags.Peers(c.Context), CheckFiles: c.Duration("check-files"),
		AutoInit: c.Bool("auto-init"),
		OptionsOf: func(store string) map[string]string {
			return choice(c.Context, plugins.Store, store).Options
		},
	}
	if _, isSet := c.origins["store"]; !isSet {
		config.Store.Name = "" // a forgotten flag converts no log
	}
	if err := cmp.Or(c.addDiscovery(&config), checkUnusedTLS(c.Context, config)); err != nil {
		return config, err
	}
	if script := c.String("script"); script != "" {
		config.Machine.Options["script"] = script
	}
	warnOfBytes(log, config.Machine.Options["script"])
	for _, name := range []string{"tick", "heartbeat", "election", "history"} {
		if d := c.Duration(name); d < 0 {
			return config, badFlag(name, " must not be negative, got %v", d)
		}
	}
	if procs := c.Int("procs"); procs < 0 {
		return config, badFlag("procs", " must not be negative, got %d", procs)
	}
	if err := c.addDisk(&config); err != nil {
		return config, err
	}
	if _, err := memoryLimit(c.Context); err != nil {
		return config, err
	}
	if _, err := monitored.Traces(c.Context); err != nil {
		return config, about(err, "trace-endpoint", "trace-ratio")
	}
	if err = c.addSections(&config); err == nil {
		config.Backup, err = parseBackup(c.String("backup"))
	}
	return config, err
}

// addDisk sets the limits of snapshots, of the reserve and of the retained log.
func (s *settings) addDisk(config *server.Config) (err error) {
	if config.SnapshotBytes, err = bytesOf(s.Context, "snapshot-bytes"); err != nil {
		return err
	}
	if config.DiskReserve, err = bytesOf(s.Context, "disk-reserve"); err != nil {
		return err
	}
	config.RetainBytes, err = bytesOf(s.Context, "history-bytes")
	hasNoRoom := config.RetainBytes == 0 && s.String("history-bytes") != ""
	if s.Duration("history") == 0 || hasNoRoom {
		config.Retain = -1 // zero is the default
	} else if _, isSet := s.origins["history"]; isSet {
		config.Retain = s.Duration("history")
	}
	return err
}

// addSections sets the services, the routes, the webhooks and the issuers.
func (s *settings) addSections(config *server.Config) (err error) {
	if config.Services, err = s.services(); err != nil {
		return err
	}
	if config.Routes, err = s.routes(); err != nil {
		return err
	}
	config.Webhooks = webhooksOf(&s.file)
	config.Issuers, err = s.issuers()
	return err
}

// level returns the level of the log: debug with --trace-rpc, unless --log-level is set.
func (o Options) level(c *cli.Context) string {
	if c.Bool("trace-rpc") && !c.IsSet("log-level") {
		return "debug"
	}
	return c.String("log-level")
}

// bytesOf returns the size in a flag, or zero if it is not set.
func bytesOf(c *cli.Context, flag string) (int64, error) {
	var size plugins.Bytes
	if text := c.String(flag); text != "" {
		if err := size.UnmarshalText([]byte(text)); err != nil {
			return 0, badFlag(flag, ": %w, got %q", err, text)
		}
	}
	return int64(size), nil
}
