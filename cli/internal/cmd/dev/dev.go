// Package dev is the command that opens a prompt on three nodes in this process, or on a running
// cluster, and installs a script whenever its file is saved. docs/scripts/develop.md is the manual.
package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/dev/prompt"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Options are the options of the command.
type Options struct {
	connect.Options
	devcluster.Config
	IsLive bool // use the cluster at Endpoints
	Write  bool // allow commands on it
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "dev", Usage: "try a script at a prompt, on three nodes", ArgsUsage: "[SCRIPT]",
		Description: "Runs three nodes in this process, with the script or the key-value machine,\n" +
			"and reads commands: those of the machine, and others that show its state, answer its\n" +
			"outgoing requests, kill nodes, cut the network or advance the time. Type help for a\n" +
			"list. When the script is saved, it is checked, tested and pushed, and the state is kept.\n" +
			"The data is removed on exit.\n\n" +
			"With --endpoints on the command line, the prompt connects to that cluster and starts\n" +
			"in read-only mode.\n\n" +
			"  tidelock dev shop.lua\n" +
			"  tidelock dev shop.lua <commands.txt\n" +
			"  tidelock dev shop.lua --store pebble --transport grpc\n" +
			"  tidelock dev --endpoints a:8101,b:8102,c:8103",
		Flags: append(slices.DeleteFunc(connect.MachineFlags(), isTarget),
			&cli.StringFlag{Name: "bind", Value: defaults.Bind, EnvVars: []string{"RAFT_BIND"},
				Usage: "`HOST` on which the three nodes listen for clients"},
			&cli.BoolFlag{Name: "insecure", EnvVars: []string{"RAFT_INSECURE"}, DisableDefaultText: true,
				Category: program.Connection,
				Usage:    "allow a --bind that other hosts reach; any of them may then do everything"},
			&cli.IntFlag{Name: "port", DefaultText: "8101, if it is free",
				Usage: "`PORT` of node 1 for clients; nodes 2 and 3 use the next two"},
			&cli.StringFlag{Name: "transport", Value: devcluster.MemoryTransport,
				Usage: "transport `PLUGIN` of the three nodes"},
			&cli.StringFlag{Name: "store", Value: defaults.Store,
				Usage: "store `PLUGIN` of the three nodes"},
			&cli.StringFlag{Name: "machine", Value: defaults.Machine,
				Usage: "machine `PLUGIN` of the three nodes"},
			&cli.StringSliceFlag{Name: "option",
				Usage: "`OPTION=VALUE` of a plugin, such as store.wal.segment=1MiB; repeatable"},
			&cli.StringFlag{Name: "config",
				Usage: "configuration `FILE` of a node, of which only [webhook.NAME] is used"},
			&cli.BoolFlag{Name: "write", DisableDefaultText: true,
				Usage: "with --endpoints, start with commands allowed"},
			scriptfile.LanguageFlag(),
		),
		Before: ignoreContext,
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			o := Options{Options: common, IsLive: isLive(c), Write: c.Bool("write")}
			o.Script, o.Bind, o.Port = c.Args().First(), c.String("bind"), c.Int("port")
			o.Insecure = c.Bool("insecure")
			if highest := 1<<16 - devcluster.Size; o.Port < 0 || o.Port > highest {
				return exit.Usagef("--port must be from 1 to %d, got %d", highest, o.Port)
			}
			if c.IsSet("language") && o.Script == "" {
				return exit.Usagef("--language needs a SCRIPT")
			}
			var err error
			if o.Language, err = scriptfile.Language(c); err != nil {
				return err
			}
			if err := cmp.Or(o.choosePlugins(c), o.readWebhooks(c.String("config"))); err != nil {
				return err
			}
			if !o.IsLive && program.Said(c, args.OnMachine) {
				return exit.Usagef("--on-machine needs --endpoints: the nodes of dev have one machine")
			}
			if !o.IsLive { // endpoints and credentials in the environment are for another cluster
				o.Options = connect.Options{Env: env, Timeout: o.Timeout, JSON: o.JSON, Level: o.Level}
				o.Write = true
			}
			return run(c.Context, o)
		}),
	}
}

// readWebhooks takes the webhooks from a configuration file, if path is not empty.
func (o *Options) readWebhooks(path string) (err error) {
	switch {
	case path == "":
	case o.IsLive:
		err = exit.Usagef("--config is for the nodes of dev, and cannot be used with --endpoints")
	default:
		var services []string
		o.Webhooks, services, err = node.Webhooks(path)
		for _, name := range services {
			fmt.Fprintf(o.Err, "warning: [service.%s] is not used: dev sends no outgoing requests; answer "+
				"them at the prompt, or run tidelock up\n", name)
		}
	}
	return err
}

// isLive reports whether the command line names a cluster.
func isLive(c *cli.Context) bool {
	return program.Said(c, "endpoints") ||
		program.Said(c, "context") && c.String("context") != connect.NoContext
}

// ignoreContext keeps the current context from the nodes in this process.
func ignoreContext(c *cli.Context) error {
	if isLive(c) {
		return nil
	}
	return c.Set("context", connect.NoContext)
}

// isTarget reports whether a flag is --target, which the command "on" replaces.
func isTarget(f cli.Flag) bool { return f.Names()[0] == "target" }

// startTimeout bounds the first election of the nodes in this process.
const startTimeout = time.Minute

func run(ctx context.Context, o Options) (err error) {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP) // a closed terminal must not leave data
	defer stop()
	s := &shell{Options: o}
	if o.Script != "" {
		if s.seen = readFiles(o.Script); s.seen.err != nil {
			return exit.Mark(s.seen.err, exit.ErrUsage)
		}
		if err := check(o.Err, s.seen.script, o.Language); err != nil {
			return err
		}
		if o.Services, err = s.declaredServices(); err != nil {
			return err
		}
	}
	if !o.IsLive {
		rule := clients.Exposure{Insecure: o.Insecure}
		if _, err := rule.NeedsLogin(net.JoinHostPort(o.Bind, "PORT"), secure.Off); err != nil {
			return exit.Usagef("--bind: %w, and dev has none; let any host do everything with "+
				"--insecure", err)
		}
		if s.cluster, err = devcluster.Start(o.Config); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.cluster.Close()) }()
		if err := s.awaitNodes(ctx); err != nil {
			return err
		}
	}
	if err := s.refresh(ctx); err != nil {
		return err
	}
	s.greet()
	if s.prompt, err = prompt.Open(o.In, o.Out, s.complete); err != nil {
		return err
	}
	defer s.prompt.Close()
	s.Out, s.Err = s.prompt, s.prompt
	defer s.stopLoad()
	if !o.IsLive {
		s.cluster.OnOutput(outputTo(s.prompt, time.Now))
		defer s.cluster.OnOutput(nil)
		defer s.cluster.Respond(nil)
	}
	if o.Script != "" {
		if err := s.loadServices(); err != nil {
			s.printf("warning: %v", err)
		}
	}
	return s.loop(ctx)
}

// awaitNodes sets the endpoints, and waits until the cluster can lose a node.
func (s *shell) awaitNodes(ctx context.Context) error {
	for id := core.NodeID(1); id <= devcluster.Size; id++ {
		s.Endpoints = append(s.Endpoints, connect.Endpoint{ID: id, Address: s.cluster.Address(id)})
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for !s.cluster.IsReady() {
		if err := sleep.For(ctx, retryPause); err != nil {
			return fmt.Errorf("wait for a leader: %w", err)
		}
	}
	return nil
}

func (s *shell) greet() {
	d, where, scheme := s.machine.Load(), "3 nodes in this process", "http"
	if s.IsLive {
		where = "a live cluster"
	}
	if s.TLS != nil {
		scheme = "https"
	}
	var pages []string
	for _, e := range s.Endpoints {
		pages = append(pages, scheme+"://"+e.Address+"/ui")
	}
	s.printf("%s version %d on %s. Type help for the commands.", d.Name, d.Version, where)
	s.printf("pages: %s", strings.Join(pages, " "))
	if !s.IsLive {
		s.printf("routes: %s %s %s", s.cluster.RoutesAddress(1), s.cluster.RoutesAddress(2),
			s.cluster.RoutesAddress(3))
		s.printf("log: %s", s.cluster.LogFile())
	}
}
