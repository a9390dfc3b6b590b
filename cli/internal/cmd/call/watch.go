package call

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// WatchOptions are the options of watch.
type WatchOptions struct {
	connect.Options
	Query string    // reserved.Events or reserved.Changes
	Topic any       // a topic or a key prefix; nil: all
	From  api.Place // index zero: only new events
	Count uint64    // zero: unlimited
}

// NewWatch returns the command that follows the events of the machine, or the changes of its keys.
//
// It runs the watcher of the APIs, api.Streams, over a client. Nodes keep no state for a watcher:
// any node can continue where another stopped, and a slow watcher delays no other client.
func NewWatch(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "watch", Usage: "print events of the machine, or changes of keys", ArgsUsage: "[TOPIC]",
		Description: "Prints the events of one topic, or of all, as lines of JSON until it is\n" +
			"interrupted. It prints events in order and exactly once, even if nodes fail. Nodes\n" +
			"keep only the newest events. If some were dropped before they were printed, it prints\n" +
			"the indexes of their entries: {\"lost\":{\"from\":12,\"to\":90}}. --from does not detect\n" +
			"that the cluster was restored between two runs.\n\n" +
			"With --keys it prints the changes, put or del, of keys with a prefix. Nodes keep the\n" +
			"newest changes from the time when keys were first watched. Older changes are printed as\n" +
			"lost, too. The key-value machine emits no events, so it needs --keys.\n\n" +
			"  tidelock watch paid\n" +
			"  tidelock watch --from 120           # all topics, from entry 120 on\n" +
			"  tidelock watch --from 130.1         # from event 1 of entry 130 on\n" +
			"  tidelock watch paid --count 1       # wait for one event\n" +
			"  tidelock watch --keys user:         # '' is all keys",
		Flags: append(connect.MachineFlags(), &cli.StringFlag{
			Name: "from", EnvVars: []string{"RAFT_FROM"}, DefaultText: "new events only",
			Usage: "start at the entry `INDEX`, or at its event INDEX.NUMBER",
		}, &cli.Uint64Flag{
			Name: "count", EnvVars: []string{"RAFT_COUNT"}, DefaultText: "unlimited",
			Usage: "exit after this `NUMBER` of events",
		}, args.Data(&cli.StringFlag{
			Name: "keys", Usage: "print changes of keys with this `PREFIX` instead of events",
		})),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			from, err := parse(c.String("from"))
			if err != nil {
				return err
			}
			o := WatchOptions{Options: common, Query: reserved.Events, From: from, Count: c.Uint64("count")}
			if c.NArg() > 0 {
				o.Topic = c.Args().First()
			}
			if c.IsSet("keys") {
				if o.Topic != nil {
					return exit.Usagef("watch: a topic and --keys are mutually exclusive; use only one of them")
				}
				o.Query, o.Topic = reserved.Changes, c.String("keys")
			}
			return runWatch(c.Context, o)
		}),
	})
}

// parse parses the flag --from.
func parse(word string) (p api.Place, err error) {
	if word == "" {
		return p, nil
	}
	if p, err = api.ParsePlace(word); err != nil {
		return p, exit.Usagef("--from must be a positive index or INDEX.NUMBER, got %q", word)
	}
	return p, nil
}

// errEnough ends a watch that has printed Options.Count events.
var errEnough = errors.New("watch: enough events")

func runWatch(ctx context.Context, o WatchOptions) error {
	c, err := o.OpenClient()
	if err != nil {
		return o.Report(err, 0)
	}
	defer c.Close()
	if err = greet(ctx, o, c); err == nil {
		remote := o.Remote(c)
		defer remote.Close()
		err = remote.Run(ctx, func(ctx context.Context, s *api.Streams) error {
			return follow(ctx, o, c, s)
		})
	}
	if errors.Is(err, errEnough) || ctx.Err() != nil {
		return nil
	}
	return o.Report(err, 0)
}

// greet sends one query that lists nothing, so that a watch which cannot begin fails like other
// commands do.
func greet(ctx context.Context, o WatchOptions, c connect.Client) error {
	data, err := scripting.EncodeCall(o.Query, o.Topic, 0, 0)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	r := client.Request{Kind: core.RequestQuery, Level: core.Linearizable, Data: data}
	if r.Target = o.Target; r.Target != "" {
		r.Level = core.Stale // it may have what --from asks for, even without a leader
	}
	reply, err := c.Do(ctx, r)
	if err == nil {
		o.warnOfFlags(reply.Index)
	}
	return err
}

// follow prints events until there is an error. While no node can tell whether there are any, it
// says so and tries again. With a target, there is no other node to try.
func follow(ctx context.Context, o WatchOptions, c connect.Client, streams *api.Streams) error {
	p, t := printer{options: o}, api.Topic{Keys: o.Query == reserved.Changes, From: o.From}
	t.Name, _ = o.Topic.(string)
	explain := sync.OnceFunc(func() { o.warnIfMute(ctx, c) })
	return api.Resume(ctx, func() error {
		return streams.Watch(ctx, t, func(e api.Event) error {
			t.From = e.Next
			if e.Kind == api.Alive {
				explain() // not earlier, so that the stream begins without delay
			}
			return p.print(e)
		})
	}, func(err error) error {
		if o.Target != "" {
			return exit.Mark(err, client.ErrUnavailable)
		}
		if !p.isStalled {
			p.isStalled = true
			quote.Fprintf(o.Err, "watch: %v; trying again\n", err)
		}
		return nil
	})
}

// printer prints a stream.
type printer struct {
	options   WatchOptions
	printed   uint64
	isStalled bool // the stall was reported
}

func (p *printer) print(e api.Event) error {
	if p.isStalled {
		p.isStalled = false
		fmt.Fprintln(p.options.Err, "watch: continuing")
	}
	switch e.Kind {
	case api.Alive:
		return nil
	case api.Lost:
		return connect.PrintJSON(p.options.Out,
			map[string]any{"lost": map[string]any{"from": e.First, "to": e.Last}})
	}
	v, err := govalue.Decode[any](e.Value)
	if err != nil {
		return fmt.Errorf("decode event: %w", err)
	}
	if fields, ok := v.(map[string]any); ok && p.options.Query == reserved.Events {
		event := map[string]any{"value": nil} // the machine leaves out nil, but an event has a value
		maps.Copy(event, fields)
		v = event
	}
	if err := connect.PrintValue(p.options.Out, true, v); err != nil {
		return err
	}
	if p.printed++; p.printed == p.options.Count {
		return errEnough
	}
	return nil
}
