// Package bench is the command that puts a cluster under load, and measures latencies and the work
// of the nodes.
//
// The load is a closed loop, in which each client waits for an answer before its next request. With
// a fixed rate, it is an open loop, in which requests start when they are due, whether or not
// earlier ones are answered. In an open loop, the latency counts from the time when the request was
// due, so that it includes the delay that a stalled cluster causes.
package bench

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// Options are the options of bench.
type Options struct {
	connect.Options
	Clients     []int
	InFlight    int // concurrent requests of each client
	Connections int // shared by the clients
	Rate        int // requests per second in total; 0: a closed loop
	Duration    time.Duration
	WarmUp      time.Duration
	Keys        int
	Prefix      string // of every key
	Size        int    // value size in bytes
	Reads       int    // percentage of queries
	words       []template
}

// defaultPrefix keeps the keys of a run apart from those of applications. It has only letters,
// because a script may restrict the characters of a key.
const defaultPrefix = "tidelockbench"

// Limits of the flags.
const (
	maxRequests    = 65_536 // clients × in-flight
	maxConnections = 1_024
	maxRate        = 10_000_000
	maxKeys        = 100_000_000
	maxSize        = 1 << 20
)

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "bench", Usage: "measure throughput and latency of a cluster",
		Description: "Puts (and gets) random keys, and prints throughput, latencies and the work of\n" +
			"the nodes. Each client waits for an answer before its next request. With --rate,\n" +
			"requests start on a fixed schedule, and latency is measured from the scheduled time,\n" +
			"so that it includes stalls of the cluster. The rate and the latencies count only\n" +
			"successes; any error makes the exit code 5. All keys begin with --prefix. They remain\n" +
			"for later runs, until tidelock del --prefix " + defaultPrefix + " deletes them.\n\n" +
			"  tidelock bench --clients 1,64,256 --duration 10s\n" +
			"  tidelock bench --clients 64 --reads 90 --output json\n" +
			"  tidelock bench --rate 5000 --clients 256\n" +
			"  tidelock bench --call 'incr {key} 1' --query 'range {key} null 10' --reads 20",
		Flags: append(loadFlags(), program.Flags(program.Load,
			&cli.IntSliceFlag{Name: "clients", Value: cli.NewIntSlice(1, 64, 256),
				Usage: "`LIST` of client counts, one run for each"},
			&cli.IntFlag{Name: "in-flight", Value: 1,
				Usage: "`NUMBER` of concurrent requests per client"},
			&cli.IntFlag{Name: "rate", DefaultText: "unlimited",
				Usage: "`NUMBER` of requests per second, in an open loop"},
			&cli.IntFlag{Name: "reads", DefaultText: "0, or 100 with --query and without --call",
				Usage: "`PERCENT` of requests that are queries"},
			args.Data(&cli.StringFlag{Name: "call", DefaultText: "put {key} {value}",
				Usage: "`WORDS` of the command: name and arguments as for tidelock call; {key} is a " +
					"random key and {value} the value"}),
			args.Data(&cli.StringFlag{Name: "query", DefaultText: "get {key}",
				Usage: "`WORDS` of the query"}),
		)...),
		Action: func(c *cli.Context) error {
			o, err := parse(env, c)
			if err == nil {
				err = o.check()
			}
			if err != nil {
				return err
			}
			return run(c.Context, o)
		},
		Subcommands: []*cli.Command{newCheck(env)},
	}
}

// loadFlags are the flags that bench and check share.
func loadFlags() []cli.Flag {
	return append(connect.QueryFlags(), connect.SessionFlag(),
		&cli.IntFlag{Name: "connections", Value: 1,
			Usage: "`NUMBER` of connections to each node, shared by the clients"},
		&cli.DurationFlag{Name: "duration", Value: 10 * time.Second, Usage: "`TIME` of each run"},
		&cli.DurationFlag{Name: "warm-up", Value: 2 * time.Second,
			Usage: "unmeasured warm-up `TIME` before each run"},
		&cli.IntFlag{Name: "keys", Value: 100_000, Usage: "`NUMBER` of distinct keys"},
		args.Data(&cli.StringFlag{Name: "prefix", Value: defaultPrefix,
			Usage: "`TEXT` before the 8 digits of each key; existing keys of that form are overwritten"}),
		&cli.IntFlag{Name: "size", Value: 128, Usage: "size of each value in `BYTES`"},
		&cli.BoolFlag{Name: "json", Usage: "same as --output json"},
	)
}

func parse(env connect.Env, c *cli.Context) (Options, error) {
	common, err := connect.Parse(env, c, 0, 0)
	common.JSON = common.JSON || c.Bool("json")
	o := Options{
		Options: common, Clients: c.IntSlice("clients"), InFlight: max(c.Int("in-flight"), 0),
		Connections: c.Int("connections"), Rate: c.Int("rate"), Duration: c.Duration("duration"),
		WarmUp: c.Duration("warm-up"), Keys: c.Int("keys"), Size: c.Int("size"),
		Reads: c.Int("reads"), Prefix: c.String("prefix"),
	}
	if err != nil {
		return o, err
	}
	if c.IsSet("query") && !c.IsSet("call") && !c.IsSet("reads") {
		o.Reads = 100
	}
	o.words = []template{
		newTemplate(core.RequestCommand, cmp.Or(c.String("call"), "put {key} {value}")),
		newTemplate(core.RequestQuery, cmp.Or(c.String("query"), "get {key}")),
	}
	for _, t := range o.words {
		if t.err != nil {
			return o, exit.Mark(t.err, exit.ErrUsage)
		}
	}
	return o, nil
}

func (o Options) check() error {
	for _, n := range o.Clients {
		if n < 1 || o.InFlight < 1 || n > maxRequests/o.InFlight {
			return exit.Usagef("--clients times --in-flight must be from 1 to %d, got %d times %d",
				maxRequests, n, o.InFlight)
		}
	}
	switch {
	case o.Connections < 1 || o.Connections > maxConnections:
		return exit.Usagef("--connections must be from 1 to %d, got %d", maxConnections, o.Connections)
	case o.Rate < 0 || o.Rate > maxRate:
		return exit.Usagef("--rate must be from 0 to %d, got %d", maxRate, o.Rate)
	case o.Duration <= 0 || o.WarmUp < 0:
		return exit.Usagef("--duration must be positive and --warm-up not negative, got %v "+
			"and %v", o.Duration, o.WarmUp)
	case o.Keys < 1 || o.Keys > maxKeys:
		return exit.Usagef("--keys must be from 1 to %d, got %d", maxKeys, o.Keys)
	case o.Size < 0 || o.Size > maxSize:
		return exit.Usagef("--size must be from 0 to %d, got %d", maxSize, o.Size)
	case o.Reads < 0 || o.Reads > 100:
		return exit.Usagef("--reads must be from 0 to 100, got %d", o.Reads)
	}
	return nil
}

func run(ctx context.Context, o Options) error {
	connections, err := o.connect()
	if err != nil {
		return o.Report(err, 0)
	}
	defer closeAll(connections)
	printer := newPrinter(o.Out, o.JSON)
	failed := false
	for _, n := range o.Clients {
		members := o.atMembers(ctx)
		before := newSurvey(ctx, members, connections[0])
		r := newLoad(o, connections, n).run(ctx)
		if err := ctx.Err(); err != nil {
			return o.Report(err, 0)
		}
		after := newSurvey(ctx, members, connections[0])
		r.Nodes = stages(before.working(), after.working())
		r.outages, _ = outages(members, before, after)
		if err := printer.print(r); err != nil {
			return err
		}
		warn(o.Err, r)
		failed = failed || r.Errors > 0
	}
	if failed {
		return exit.Mark(fmt.Errorf("some requests failed"), exit.ErrUnhealthy)
	}
	return nil
}

// connect opens the connections that the clients share.
func (o Options) connect() ([]connect.Client, error) {
	var all []connect.Client
	for range o.Connections {
		one, err := o.OpenClient()
		if err != nil {
			closeAll(all)
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

func closeAll(connections []connect.Client) {
	for _, c := range connections {
		_ = c.Close() // the measurement is complete
	}
}
