package script

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func statsCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "stats", Usage: "show the calls, failures, steps and latency of each function",
		Description: "Counts each call in the cluster once. ERRORS counts script errors: calls that\n" +
			"ended with the code error or limit. REFUSALS counts the calls that the script refused,\n" +
			"as with fail, but not the refusals of a node, such as busy. STEPS is the mean. P50 and\n" +
			"P99 are times in the machine, without the wait for the log. Nodes keep the counts in\n" +
			"memory.\n\n" +
			"  tidelock script stats\n" +
			"  tidelock script stats --on-machine shop --output json",
		Flags: connect.QueryFlags(),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			return withSession(o, func(s session) error {
				var report scripting.Statistics
				if err := s.report(c.Context, reserved.Stats, "", &report); err != nil {
					return err
				}
				if o.JSON {
					return connect.PrintJSON(o.Out, report)
				}
				return printStats(o.Out, &report)
			})
		}),
	}
}

// report runs the query @stats or @logs, and decodes its answer.
func (s session) report(ctx context.Context, query, argument string, into any) error {
	_, reply, err := s.Ask(ctx, core.RequestQuery, reserved.EncodeReport(query, argument))
	text, err := reserved.ReportIn(reply.Value, err)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func printStats(w io.Writer, r *scripting.Statistics) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FUNCTION\tKIND\tCALLS\tERRORS\tSTEPS\tMAX STEPS\tP50\tP99\tREFUSALS")
	for _, f := range r.Functions {
		p50, p99 := "-", "-"
		if f.Latency.Count() > 0 {
			p50, p99 = rounded(f.MedianNS), rounded(f.P99NS)
		}
		quote.Fprintf(table, "%s\t%s\t%d\t%d\t%d\t%d\t%s\t%s\t%s\n", f.Name, string(f.Kind), f.Calls,
			f.Crashes, f.Steps/max(f.Calls, 1), f.MaxSteps, p50, p99, refusals(f.Codes))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(w, "\ncommands: from index %d on", r.From)
	if !r.Since.IsZero() {
		fmt.Fprintf(w, " (%s)", r.Since.Format(time.RFC3339))
	}
	_, err := fmt.Fprintf(w, ", as node %d has counted them\n", r.Node)
	for _, s := range r.Replicas {
		if s.Error != "" {
			quote.Fprintf(w, "queries of node %d: missing; %s\n", s.Node, s.Error)
		} else {
			fmt.Fprintf(w, "queries of node %d: since %s\n", s.Node, s.Started.Format(time.RFC3339))
		}
	}
	for _, f := range r.Functions {
		if f.IsCrashing {
			quote.Fprintf(w, "the %s %s keeps failing with script errors; see script logs\n", string(f.Kind),
				f.Name)
		}
	}
	return err
}

// rounded formats nanoseconds with two significant digits.
func rounded(ns uint64) string {
	unit := time.Duration(1)
	for n := ns; n >= 100; n /= 10 {
		unit *= 10
	}
	return time.Duration(ns).Round(unit).String()
}

// refusals formats counts by code, the largest first.
func refusals(codes map[string]uint64) string {
	list := slices.SortedFunc(maps.Keys(codes), func(a, b string) int {
		return cmp.Or(cmp.Compare(codes[b], codes[a]), strings.Compare(a, b))
	})
	for i, code := range list {
		list[i] = fmt.Sprintf("%s=%d", code, codes[code])
	}
	return cmp.Or(strings.Join(list, " "), "-")
}
