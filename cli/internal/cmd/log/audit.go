package log

import (
	"cmp"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

func newAudit(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "audit", Usage: "print who has changed members, scripts and users",
		Description: "Prints the audit trail of a running cluster: changes of users and, while access\n" +
			"control is on, changes of members and scripts, backups, exports, recoveries and each\n" +
			"script eval. Snapshots keep the last 10,000 records.\n\n" +
			"  tidelock log audit --last 20",
		Flags: append(connect.Flags(),
			&cli.Uint64Flag{Name: "last", Usage: "print the last `NUMBER` records", DefaultText: "all"}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			var trail []access.Record
			if _, err := o.Access(c.Context, access.Request{Audit: true}, &trail); err != nil {
				return o.Report(err, 0)
			}
			if last, n := c.Uint64("last"), uint64(len(trail)); last > 0 && last < n {
				trail = trail[n-last:]
			}
			return printTrail(o, trail)
		}),
	}
}

func printTrail(o connect.Options, trail []access.Record) error {
	if o.JSON {
		for _, r := range trail {
			if err := connect.PrintJSON(o.Out, r); err != nil {
				return err
			}
		}
		return nil
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "INDEX\tTIME\tUSER\tACTION")
	for _, r := range trail {
		if r.Failure != "" {
			r.Action += " (refused: " + r.Failure + ")"
		}
		quote.Fprintf(table, "%d\t%s\t%s\t%s\n", r.Index,
			time.Unix(0, r.Time).UTC().Format(time.RFC3339), cmp.Or(r.User, "-"), r.Action)
	}
	return table.Flush()
}
