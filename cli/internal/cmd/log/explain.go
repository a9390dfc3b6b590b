package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// maxLimit bounds --limit of explain.
const maxLimit = 1_000_000

// explainOptions are the options of explain.
type explainOptions struct {
	connect.Options
	source source.Source
	index  core.Index
	script string // the file of another script; empty: none
	limit  int    // zero: the default
	again  again
}

func newExplain(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "explain", Usage: "show what an entry has read and written, by line",
		ArgsUsage: "[SOURCE] INDEX",
		Description: "Runs an entry again in this process, with its original state, time, user and\n" +
			"random numbers. Prints what each call has read, written, printed and scheduled, and what\n" +
			"a failure has undone. It changes nothing.\n" +
			"SOURCE is the data directory of a stopped node, or the URL of scheduled backups. Without\n" +
			"it, the command reads the running cluster. --collection and --key stand in place of INDEX\n" +
			"for the entry that last wrote a row.\n\n" +
			"  tidelock log explain 1090\n" +
			"  tidelock log explain --collection orders --key 42\n" +
			"  tidelock log explain 1090 --script shop.lua\n" +
			"  tidelock log explain data/node1 1090 --output json",
		Flags: flags(source.FromFlag(),
			&cli.StringFlag{Name: "script", DefaultText: "the one that ran",
				Usage: "run the calls in the script of this `FILE`, and show what differs"},
			&cli.IntFlag{Name: "limit", Value: rerun.DefaultLimit,
				DefaultText: fmt.Sprint(rerun.DefaultLimit, "; in JSON, all"),
				Usage:       "print at most this `NUMBER` of lines, and count the rest"},
			&cli.StringFlag{Name: "collection", Usage: "`NAME` of the collection that has the row"},
			args.Data(&cli.StringFlag{Name: "key", DefaultText: "that of a state.value",
				Usage: "`KEY` of the row; 7 is an integer, '\"7\"' and seven are strings"}),
			args.Data(&cli.StringFlag{Name: "owner",
				Usage: "`KEY` of the row that owns it, in a map within rows"})),
		Action: func(c *cli.Context) (err error) {
			o := explainOptions{script: c.String("script"), limit: c.Int("limit"), again: againOf(c)}
			if o.limit < 1 || o.limit > maxLimit {
				return exit.Usagef("--limit must be from 1 to %d, got %d", maxLimit, o.limit)
			}
			if c.IsSet("collection") || c.IsSet("key") || c.IsSet("owner") {
				err = o.findEntry(env, c)
			} else if o.Options, o.source, err = source.OfCommand(env, c, 0); err == nil {
				o.index, err = parseIndex(c.Args().Get(c.NArg() - 1))
			}
			if err != nil {
				return err
			}
			if !c.IsSet("limit") {
				o.limit = 0
			}
			return report(o.Options, explain(c.Context, o))
		},
	}
}

func parseIndex(word string) (core.Index, error) {
	n, err := strconv.ParseUint(word, 10, 53)
	if err != nil || n == 0 {
		return 0, exit.Usagef("want the index of an entry, as log show prints it, got %.40q", word)
	}
	return core.Index(n), nil
}

// report prints an error as the commands of a client do, unless it is one of usage.
func report(o connect.Options, err error) error {
	if err != nil && exit.Of(err) != exit.Usage && !exit.IsReported(err) {
		return o.Report(err, 0)
	}
	return err
}

// Explain does what log explain does, on a running cluster. script may be empty. It does not print
// its errors.
func Explain(ctx context.Context, o connect.Options, index core.Index, script string) error {
	return explain(ctx, explainOptions{o, source.OfCluster(o), index, script, 0, nil})
}

// explained is the result of explain in JSON.
type explained struct {
	Entry row    `json:"entry"`
	About string `json:"about"` // the kind of the entry in words
	rerun.Explanation
	Error   string `json:"error,omitempty"` // the code with which the whole entry has failed
	Message string `json:"message,omitempty"`

	isOther bool // the calls have run in another script
}

func explain(ctx context.Context, o explainOptions) error {
	return source.Retry(func() error { return explainOnce(ctx, o) })
}

func explainOnce(ctx context.Context, o explainOptions) error {
	options := rerun.Options{Limit: o.limit}
	if o.JSON && o.limit == 0 {
		options.Limit = math.MaxInt / 2
	}
	replaying := moment.Options{Meter: progress.New(o.Err), Warnings: o.Err}
	if o.script != "" {
		src, err := scripting.ReadSource(o.script)
		if err != nil {
			return exit.Mark(err, exit.ErrUsage)
		}
		options.Script, replaying.Copies = &src, 2
	}
	request := source.Request{Source: o.source, NeedsEntries: true}
	request.Before = o.index
	log, err := request.Open(ctx, source.Machine{Name: o.OnMachine}, replaying)
	if err != nil {
		return err
	}
	defer log.Close()
	if err := checkRetained(log, o.index, o.again); err != nil {
		return err
	}
	e, err := log.Entry(ctx, o.index)
	if err != nil {
		return err
	}
	x := explained{Entry: rowOf(&e, e.Index), isOther: o.script != ""}
	x.Calls = []rerun.Call{}
	if x.Entry.request != nil {
		r, err := moment.Open(ctx, log.Spans, request.Moment, replaying)
		if err != nil {
			return err
		}
		defer r.Close() // nothing of it lasts
		if err := x.run(r, &e, options); err != nil {
			return err
		}
	}
	x.About = aboutOf(&x.Entry)
	return o.Print(&x, nil)
}

// checkRetained returns an error of usage unless a log has an entry and the state before it.
func checkRetained(log *source.Log, index core.Index, again again) error {
	if _, ok := spanOf(log.Spans, index-1, index); ok {
		return nil
	}
	if index > log.Committed {
		return exit.Usagef("there is no entry %d; the last committed one is %d", index, log.Committed)
	}
	isEmpty := func(r interval) bool { return r.first > r.last }
	all := slices.DeleteFunc(intervalsOf(log.Spans, 1), isEmpty)
	gap := moment.GapAt(log.Spans, index)
	if gap != "" {
		gap = ", as " + gap
	}
	return exit.Usagef("entry %d is not retained%s; the entries that can run again are %s%s", index,
		gap, cmp.Or(listIntervals(all), "none"), again.inArchive(log))
}

// run plays the entry on the state before it.
func (x *explained) run(r *moment.Replay, e *core.Entry, o rerun.Options) (err error) {
	m, ok := r.Inner().(*scripting.Machine)
	if !ok {
		return errNoScript
	}
	x.Explanation, err = rerun.Explain(m, e, o, func() error { return r.Play(e) })
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		return exit.WithCode(err, exit.Refused)
	}
	if errors.Is(err, rerun.ErrNoScript) || err == nil && !m.Ready() {
		return errNoScript
	}
	if results := r.Results(); err == nil && len(results) == 1 && results[0].Failure != nil {
		x.Error, x.Message = results[0].Failure.Code, results[0].Failure.Message
	}
	return err
}

var errNoScript = fmt.Errorf("%w", &core.Failure{Code: "not_found",
	Message: "no script is installed at this entry; only the calls of a Lua machine can run again"})
