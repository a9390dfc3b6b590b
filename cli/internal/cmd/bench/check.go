package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Limits are the limits that a cluster must not exceed.
type Limits struct {
	P99  time.Duration // write latency
	Sync time.Duration // mean time of a write to the log of a node
	Skew time.Duration // clock difference between any two nodes
}

// minRate is the share of the requested rate that the cluster must reach.
const minRate = 0.98

func newCheck(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "check whether a cluster can sustain a load",
		Description: "Sends requests at a fixed rate, and prints PASS or FAIL for node\n" +
			"availability, throughput, latency, disks and clocks. The exit code is 5 if a check\n" +
			"fails. The requests are puts of keys that begin with --prefix, and the keys\n" +
			"remain. For a script without put, use bench --call.\n\n" +
			"  tidelock bench check --rate 2000 --duration 30s\n" +
			"  tidelock bench check --max-p99 20ms --max-sync 5ms",
		Flags: append(loadFlags(), program.Flags(program.Load+" and limits",
			&cli.IntSliceFlag{Name: "clients", Value: cli.NewIntSlice(256),
				Usage: "maximum `NUMBER` of concurrent requests"},
			&cli.IntFlag{Name: "in-flight", Value: 1, Hidden: true},
			&cli.IntFlag{Name: "rate", Value: 1000, Usage: "`NUMBER` of writes per second"},
			&cli.DurationFlag{Name: "max-p99", Value: 50 * time.Millisecond,
				Usage: "maximum 99th-percentile `TIME` of a write"},
			&cli.DurationFlag{Name: "max-sync", Value: 20 * time.Millisecond,
				Usage: "maximum mean `TIME` of a synced log write on any node"},
			&cli.DurationFlag{Name: "max-skew", Value: 250 * time.Millisecond,
				Usage: "maximum `TIME` by which the clocks of two nodes differ"},
		)...),
		Action: func(c *cli.Context) error {
			o, err := parse(env, c)
			if err == nil {
				err = o.check()
			}
			if err == nil && (len(o.Clients) != 1 || o.Rate == 0) {
				err = exit.Usagef("--clients and --rate must be one positive number each")
			}
			if err != nil {
				return err
			}
			return runChecks(c.Context, o, Limits{
				P99: c.Duration("max-p99"), Sync: c.Duration("max-sync"), Skew: c.Duration("max-skew"),
			})
		},
	}
}

// Verdict is the result of one check.
type Verdict struct {
	Name string `json:"name"`
	Pass bool   `json:"pass"`
	Text string `json:"text"`
}

// runChecks puts the cluster under load and prints the verdicts.
func runChecks(ctx context.Context, o Options, limits Limits) error {
	connections, err := o.connect()
	if err != nil {
		return o.Report(err, 0)
	}
	defer closeAll(connections)
	members := o.atMembers(ctx)
	answered, skew := clocks(ctx, members, connections[0])
	before := newSurvey(ctx, members, connections[0])
	r := newLoad(o, connections, o.Clients[0]).run(ctx)
	if err := ctx.Err(); err != nil {
		return o.Report(err, 0)
	}
	after := newSurvey(ctx, members, connections[0])
	r.Nodes = stages(before.working(), after.working())
	var still int
	r.outages, still = outages(members, before, after)
	answered = min(answered, still)
	verdicts := verdictsOn(r, limits, answered, len(members.Endpoints), skew)
	failed := 0
	for _, v := range verdicts {
		word := "PASS"
		if !v.Pass {
			word = "FAIL"
			failed++
		}
		if !o.JSON {
			if _, err := quote.Fprintf(o.Out, "%s  %-10s  %s\n", word, v.Name, v.Text); err != nil {
				return err
			}
		}
	}
	if o.JSON {
		err = connect.PrintJSON(o.Out, struct {
			Pass     bool      `json:"pass"`
			Verdicts []Verdict `json:"verdicts"`
			Run      Result    `json:"run"`
		}{failed == 0, verdicts, r})
	}
	if failed > 0 {
		err = errors.Join(err, exit.Mark(fmt.Errorf("%d of %d checks failed", failed, len(verdicts)),
			exit.ErrUnhealthy))
	}
	return err
}

func verdictsOn(r Result, limits Limits, answered, asked int, skew time.Duration) []Verdict {
	all := []Verdict{{
		"nodes", answered == asked && len(r.outages) == 0,
		fmt.Sprintf("%d of %d answer", answered, asked),
	}, {
		"throughput", r.Rate >= minRate*r.Due,
		fmt.Sprintf("%.0f writes/s of %.0f", r.Rate, r.Due),
	}, {
		"errors", r.Errors == 0, fmt.Sprintf("%d", r.Errors),
	}, {
		"latency", r.Requests > 0 && micros(r.P99) <= limits.P99,
		fmt.Sprintf("p99 %v, at most %v; p50 %v, longest %v", micros(r.P99), limits.P99,
			micros(r.P50), micros(r.Max)),
	}}
	for _, outage := range r.outages {
		all[0].Text += "; " + outage
	}
	if r.Cause != "" {
		all[2].Text += ", the first: " + r.Cause
	}
	for _, s := range r.Nodes {
		took := time.Duration(s.WriteMS * 1e6).Round(time.Microsecond)
		all = append(all, Verdict{"disk", s.Writes > 0 && took <= limits.Sync, fmt.Sprintf(
			"node %d: a synced write of %.1f entries takes %v, at most %v", s.Node, s.EntriesPerWrite,
			took, limits.Sync)})
	}
	return append(all, Verdict{"clocks", answered > 0 && skew <= limits.Skew, fmt.Sprintf(
		"at least %v apart, at most %v", skew.Round(time.Microsecond), limits.Skew)})
}

func micros(us int64) time.Duration { return time.Duration(us) * time.Microsecond }

// clocks returns the number of nodes that answer, and a lower bound of the greatest difference
// between two of their clocks. It is a bound because a node reads its clock at an unknown time
// between the request and the reply.
func clocks(ctx context.Context, o Options, c connect.Client) (answered int, skew time.Duration) {
	type offset struct{ least, most int64 } // from the clock of this host
	var all []offset
	for _, e := range o.Endpoints {
		asked := time.Now()
		s, ok := statusAt(ctx, c, e)
		if !ok {
			continue
		}
		answered++
		heard := time.Now()
		if s.Time != 0 {
			all = append(all, offset{s.Time - heard.UnixNano(), s.Time - asked.UnixNano()})
		}
	}
	for _, a := range all {
		for _, b := range all {
			skew = max(skew, time.Duration(a.least-b.most))
		}
	}
	return answered, skew
}
