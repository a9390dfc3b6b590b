package node

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/monitored"
	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// flags are the flags of every node. Each has an environment variable: RAFT_ and its name.
func flags() []cli.Flag {
	return slices.Concat(
		program.Flags("identity and peers", identityFlags()...),
		program.Flags("addresses", addressFlags()...),
		program.Flags("script and data", dataFlags()...),
		tlsflags.Transport(), tlsflags.Server(),
		program.Flags("routes", routeFlags()...),
		program.Flags("timing", timingFlags()...),
		program.Flags("logs", append(logFlags(), monitored.Flags()...)...),
	)
}

func identityFlags() []cli.Flag {
	return []cli.Flag{
		args.NodeID(&cli.Uint64Flag{
			Name: "id", EnvVars: variable("id"), DefaultText: "required without discover",
			Usage: "`ID` of this node: a positive number, never reused",
		}),
		text("peers", "", "none", "the other nodes of a new cluster: a `LIST` of id or id=host:port"),
		text("join", "", "none", "nodes of a running cluster to join: a `LIST` as for --peers"),
		text("discover", "", "none", "find id and peers by a DNS name with several addresses, or a "+
			"`LIST` of host[:port]; the port is 9000 by default"),
		&cli.BoolFlag{
			Name: "auto-init", EnvVars: variable("auto-init"),
			Usage: "with --id: form a new cluster without init whenever the data directories are empty, " +
				"as on loopback",
		},
		&cli.BoolFlag{
			Name: "learner", EnvVars: variable("learner"),
			Usage: "with --discover: never become a voter automatically",
		},
		&cli.DurationFlag{
			Name: "replace-after", Value: defaults.ReplaceAfter, EnvVars: variable("replace-after"),
			DefaultText: fmt.Sprintf("%v for the vote, %v for replicas", defaults.ReplaceVoteAfter,
				defaults.ReplaceAfter),
			Usage: "with --discover: `TIME` of silence after which other nodes take the vote and the " +
				"replicas of a node; 0: never",
		},
		text("cluster", defaults.Cluster, "",
			"`NAME` of the cluster; messages from other clusters are refused"),
		text("zone", "", "none", "`NAME` of the failure zone; replicas are spread over zones"),
		pluginflags.Config(),
	}
}

func addressFlags() []cli.Flag {
	return []cli.Flag{
		text("bind", defaults.Bind, "",
			"`HOST` to listen on; with --discover and no --id, all by default"),
		number("base-port", defaults.BasePort, "", "node N listens for peers on `PORT` plus N"),
		text("listen", "", "bind and base-port",
			"`ADDRESS` to listen on for peers; for several transports, a list of TRANSPORT://host:port"),
		text("advertise", "", "listen", "`ADDRESS` that peers connect to; with --discover, the host "+
			"name by default"),
		text("discover-listen", "", "the host of listen, the port of discover",
			"`ADDRESS` to listen on for discovery"),
		text("transport", defaults.Transport, "", "transport `PLUGIN`, or a list; addresses without "+
			"TRANSPORT:// use the first"),
		text("api-listen", "", "bind, 8100 plus id", "`ADDRESS` to listen on for clients"),
		text("peer-apis", "", "their host, 8100 plus id",
			"API addresses of the peers: a `LIST` of id=host:port"),
		text("api", "", "all", "API `PLUGIN` that serves clients, or a list"),
		number("api-connections", 0, "16384", "maximum `NUMBER` of client connections"),
	}
}

func dataFlags() []cli.Flag {
	return []cli.Flag{
		args.Input(text("script", "", "kv",
			"Lua `FILE` of the machine, or redis; same as --machine.lua.script"), "kv", "redis"),
		text("machine", defaults.Machine, "", "machine `PLUGIN` to replicate"),
		text("data", "", "data/node<id>",
			"data `DIRECTORY`; with --discover and no --id, the parent of node<id>"),
		text("store", defaults.Store, "", "`PLUGIN` that stores the log; naming another converts it"),
		number("snapshot-entries", 0, "1000000",
			"`NUMBER` of entries between snapshots; more while the log is smaller than the state"),
		text("snapshot-bytes", "", "64MiB", "`BYTES` of entries between snapshots"),
		text("disk-reserve", "", "an eighth of the disk, at most 512MiB",
			"free `BYTES` that large machines must leave on the disk"),
		&cli.DurationFlag{
			Name: "history", Value: defaults.Retain, EnvVars: variable("history"),
			Usage: "`TIME` for which old snapshots and entries are retained, for restore --at; 0: none. " +
				"Deleted data is gone after twice as long",
		},
		text("history-bytes", "", "a quarter of the disk, at most 4GiB",
			"most `BYTES` that --history retains; they count as free space"),
		text("memory-limit", "", "that of the container or host",
			"`BYTES` of memory that the node may use, where it finds a wrong limit"),
		&cli.DurationFlag{
			Name: "check-files", Value: defaults.CheckFiles, EnvVars: variable("check-files"),
			Usage: "`TIME` between two checks of the node's files for damage",
		},
		text("backup", "", "none",
			"`URL` for backups: s3://bucket/prefix?every=1h&keep=30&log=on, file:///dir"),
	}
}

func timingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.DurationFlag{
			Name: "election", Value: defaults.Election, EnvVars: variable("election"),
			Usage: "minimum `TIME` without a heartbeat before an election",
		},
		&cli.DurationFlag{
			Name: "heartbeat", DefaultText: "a fifth of election, at most 100ms",
			EnvVars: variable("heartbeat"), Usage: "`TIME` between heartbeats of the leader",
		},
		&cli.DurationFlag{
			Name: "tick", Value: defaults.Tick, EnvVars: variable("tick"),
			Usage: "`TIME` between ticks, the unit of --heartbeat and --election",
		},
		number("priority", 0, "",
			"election priority `NUMBER`; leadership moves to the node with the lowest, 0 by default"),
		number("clock-drift", 0, "no lease reads",
			"maximum clock drift in `PPM`; enables lease reads, which need clocks that never stop"),
		&cli.Uint64Flag{
			Name: "seed", EnvVars: variable("seed"), DefaultText: "random",
			Usage: "`NUMBER` that seeds all random choices",
		},
		number("procs", 0, "one per CPU; 1 if nodes outnumber them",
			"`NUMBER` of threads that run Go code"),
	}
}

func logFlags() []cli.Flag {
	return []cli.Flag{
		text("log-level", "info", "", "`LEVEL`: debug, info, warn or error"),
		text("log-format", "text", "", "`FORMAT`: text or json"),
		&cli.BoolFlag{
			Name: "trace-rpc", EnvVars: variable("trace-rpc"),
			Usage: "log every message between nodes, at level debug",
		},
	}
}

// text returns a flag of a string. shown describes a default that is not a value.
func text(name, value, shown, usage string) *cli.StringFlag {
	return &cli.StringFlag{
		Name: name, Value: value, DefaultText: shown, Usage: usage, EnvVars: variable(name),
	}
}

// number is text for an integer.
func number(name string, value int, shown, usage string) cli.Flag {
	return &cli.IntFlag{
		Name: name, Value: value, DefaultText: shown, Usage: usage, EnvVars: variable(name),
	}
}

func variable(flag string) []string { return []string{pluginflags.Variable(flag)} }

// choices returns the choice for each name of a list.
func choices(c *cli.Context, kind plugins.Kind, list string) []server.Plugin {
	var chosen []server.Plugin
	for name := range strings.SplitSeq(args.List(list), ",") {
		chosen = append(chosen, choice(c, kind, name))
	}
	return chosen
}

// apis returns the choice for each API that --api names. Without that flag it returns those with
// options of their own, or none if all are as usual.
func apis(c *cli.Context) []server.Plugin {
	if list := c.String("api"); list != "" {
		return choices(c, plugins.API, list)
	}
	isUsual := true
	var all []server.Plugin
	for _, p := range plugins.List(plugins.API) {
		all = append(all, choice(c, plugins.API, p.Name))
		isUsual = isUsual && len(all[len(all)-1].Options) == 0
	}
	if isUsual {
		return nil
	}
	return all
}

// choice returns a plugin with the options that are set.
func choice(c *cli.Context, kind plugins.Kind, name string) server.Plugin {
	name = registered(kind, name)
	value := func(flag string) (string, bool) { return c.String(flag), c.IsSet(flag) }
	return server.Plugin{Name: name, Options: pluginflags.Options(kind, name, value)}
}

// checkUnusedTLS returns an error if a transport that does not run has a certificate, and one that
// runs has none: the flags would promise TLS that the node does not have.
func checkUnusedTLS(c *cli.Context, config server.Config) error {
	plain := slices.IndexFunc(config.Transports, func(p server.Plugin) bool {
		return p.Options["tls.cert"] == "" && p.Options["tls.mode"] != string(secure.Off)
	})
	if plain < 0 || config.PeerTLS != (secure.Peers{}) {
		return nil
	}
	for _, p := range plugins.List(plugins.Transport) {
		runs := slices.ContainsFunc(config.Transports, func(t server.Plugin) bool {
			return t.Name == p.Name
		})
		for _, option := range []string{"tls.cert", "tls.key", "tls.ca"} {
			if name := pluginflags.Name(p.Kind, p.Name, option); !runs && c.String(name) != "" {
				return badFlag(name, " is for transport %s only, and transport %s would run without TLS; "+
					"use --transport.tls.cert, .key and .ca, which serve all transports, or turn TLS off with "+
					"--transport.tls.mode off",
					p.Name, config.Transports[plain].Name)
			}
		}
	}
	return nil
}

// warnOfBytes logs the strings of a script that are not UTF-8. Other errors of the script are
// reported when it is loaded.
func warnOfBytes(log *slog.Logger, script string) {
	if script == "" {
		return
	}
	if src, err := scripting.ReadSource(script); err == nil {
		for _, problem := range scripting.Foreign(src) {
			log.Warn("the script has a string that is not UTF-8", "problem", problem.Error())
		}
	}
}

// registered returns the registered name of a plugin. It ignores case, but prefers an exact match.
func registered(kind plugins.Kind, name string) string {
	found := name
	for _, p := range plugins.List(kind) {
		switch {
		case p.Name == name:
			return name
		case strings.EqualFold(p.Name, strings.TrimSpace(name)):
			found = p.Name
		}
	}
	return found
}
