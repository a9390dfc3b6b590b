// Package gateway is the command that serves the APIs of a cluster in front of its nodes.
package gateway

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/config/monitored"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/process/container"
	"github.com/tidelock-raft/tidelock/cli/internal/process/front"
	"github.com/tidelock-raft/tidelock/cli/internal/process/logqueue"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	Listen      string
	Nodes       []connect.Endpoint
	APIs        []clients.API // default: all
	Connections int           // limit of client connections; default: as on a node
	DrainDelay  time.Duration

	log        *slog.Logger
	security   security
	needsLogin bool
	newMonitor func() (*monitor.Monitor, error)
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "gateway", Usage: "serve all APIs on one address in front of a cluster",
		Description: "Serves the APIs of a node on one address, and forwards requests to the nodes.\n" +
			"It finds the leader, and retries requests that a failed node has not answered. It runs\n" +
			"until SIGINT or SIGTERM, and then drains the requests in flight.\n\n" +
			"  tidelock gateway --nodes 1=127.0.0.1:8101,2=127.0.0.1:8102\n" +
			"  tidelock gateway --config config.ini",
		Flags:  node.GatewayFlags(),
		Action: func(c *cli.Context) error { return supervisor.ReportingError(unattended(s, c)) },
	}
}

// unattended runs the gateway in a process of its own. As with a node, the log goes through a
// queue, so that its reader neither blocks nor ends the process.
func unattended(s program.Streams, c *cli.Context) error {
	logqueue.IgnoreSignals()
	queue := logqueue.New(s.Err, logqueue.Notice(newLogger))
	defer queue.Close(logqueue.LastLines)
	s.Err = queue
	o, err := parse(s, c)
	if err == nil {
		slog.SetDefault(o.log)
		defer garbage.Tend(1)()
		health := container.Announce(o.log)
		defer health.Close()
		watch := func(ctx context.Context, api *clients.Server) func() {
			health.Serving(container.Server{
				Address: api.Addr(), TLS: filesOf(c, "api.tls"), Client: filesOf(c, "tls"),
			}, o.APIs)
			return o.security.watch(ctx)
		}
		err = run(c.Context, s.In, front.Config{
			Listen: o.Listen, Nodes: o.Nodes, APIs: o.APIs, Connections: o.Connections,
			DrainDelay: o.DrainDelay, TLS: o.security.server, Client: o.security.clientConfig(),
			NeedsLogin: o.needsLogin, Log: o.log, NewMonitor: o.newMonitor, Watch: watch,
		})
	}
	if err == nil {
		return nil
	}
	err = exit.Restartable(err)
	program.Report(queue, c, err)
	return exit.Reported(err)
}

// filesOf returns the certificate and the key in the flags with a prefix.
func filesOf(c *cli.Context, prefix string) secure.Files {
	return secure.Files{Cert: c.String(prefix + ".cert"), Key: c.String(prefix + ".key")}
}

// run runs the gateway and, for tidelock up, the nodes of the plan that in has.
func run(ctx context.Context, in io.Reader, c front.Config) (err error) {
	if !supervisor.IsAsked() {
		return front.Run(ctx, c)
	}
	if c.Supervisor, ctx, err = supervisor.Open(ctx, in, c.Log); err != nil {
		return err
	}
	err = front.Run(ctx, c)
	return errors.Join(err, c.Supervisor.Close())
}

func newLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }

func parse(s program.Streams, c *cli.Context) (o Options, err error) {
	if c.NArg() > 0 {
		return o, exit.Usagef("gateway: unexpected argument %q", c.Args().First())
	}
	tail := new(monitor.Tail)
	c.App.ErrWriter = io.MultiWriter(tail, s.Err)
	if o.APIs, err = node.ConfigureGateway(c); err != nil {
		return o, err
	}
	if o.Nodes, err = connect.ParseEndpoints(c.String("nodes")); err != nil {
		return o, err
	}
	o.Streams, o.Listen = s, args.Address(c.String("listen"))
	o.Connections, o.DrainDelay = c.Int("api-connections"), c.Duration("drain-delay")
	if o.DrainDelay < 0 {
		return o, exit.Usagef("--drain-delay must not be negative, got %v", o.DrainDelay)
	}
	log := newLogger(c.App.ErrWriter)
	o.log = log
	o.newMonitor = func() (*monitor.Monitor, error) { return monitored.New(c, 0, log, tail) }
	if o.security, err = loadSecurity(c, log); err == nil {
		o.needsLogin, err = node.GatewayNeedsLogin(c, o.APIs)
	}
	return o, err
}
