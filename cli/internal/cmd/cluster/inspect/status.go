package inspect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// NewStatus returns tidelock cluster status, which prints the health of a cluster, with a row for
// each node.
func NewStatus(env connect.Env) *cli.Command {
	return connect.Bare(env, "status", "print the health of the cluster",
		"Asks every node. The first line is the number of failures that the cluster tolerates,\n"+
			"followed by a row for each node. LAG is the number of committed entries that the node\n"+
			"has not applied yet, and how much older its state is. CONTACT is the time since it\n"+
			"last heard from the leader. The exit code is 0 if the cluster is healthy, 5 if not\n"+
			"(cluster why shows the reason), and 2 if no node answers. With three or more voters,\n"+
			"it is also 5 while a machine that is set to three or more replicas tolerates no failure.\n\n"+
			"  tidelock cluster status\n"+
			"  tidelock cluster status --output json",
		RunStatus)
}

// RunStatus prints the status, and reports its errors.
func RunStatus(ctx context.Context, o connect.Options) error {
	nodes, err := o.AskForHealth(ctx)
	if err != nil {
		return o.Report(err, 0)
	}
	var s diagnose.Overview
	if v := o.ViewOf(ctx, nodes); o.JSON {
		s = connect.PlainOverview(ctx, o, v)
		err = connect.PrintJSON(o.Out, s)
	} else {
		s = v.Overview()
		err = printOverview(o.Out, s)
	}
	if err == nil {
		err = diagnose.Reachable(nodes)
	}
	if fails := !s.Healthy || len(s.Fragile) > 0; err == nil && fails {
		err = exit.ErrUnhealthy
	}
	return exit.Reported(err)
}

// maxColumns is the maximum width of the table.
const maxColumns = 100

func printOverview(w io.Writer, s diagnose.Overview) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	hasZones := slices.ContainsFunc(s.Nodes, func(r diagnose.Row) bool { return r.Zone != "" })
	fmt.Fprint(table, "NODE\t")
	if hasZones {
		fmt.Fprint(table, "ZONE\t")
	}
	fmt.Fprint(table, "ROLE\tTERM\tCOMMIT\tAPPLIED\tLAG\tCONTACT\t")
	hasPlugins := slices.ContainsFunc(s.Nodes, func(r diagnose.Row) bool { return r.Transport != "" })
	if hasPlugins {
		fmt.Fprint(table, "STORE\tTRANSPORT\t")
	}
	fmt.Fprintln(table, "PROBLEM")
	for _, r := range s.Nodes {
		cells := cellsOf(r)
		if hasZones {
			cells = slices.Insert(cells, 1, cmp.Or(r.Zone, "-"))
		}
		if hasPlugins {
			cells = slices.Insert(cells, len(cells)-1, cmp.Or(r.Store, "-"), cmp.Or(r.Transport, "-"))
		}
		for i := range cells {
			cells[i] = quote.Terminal(cells[i])
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	_ = table.Flush() // a strings.Builder takes everything
	text := quote.Terminal(s.Headline) + "\n"
	for line := range strings.Lines(b.String()) {
		if cells := []rune(strings.TrimRight(line, " \n")); len(cells) > maxColumns {
			line = string(cells[:maxColumns-1]) + "…\n"
		}
		text += line
	}
	if len(s.Fragile) > 0 {
		weak := diagnose.Hazard{Reason: "no failure is tolerated", Machines: s.Fragile}
		text += quote.Sprintf("do not stop a voter; %s\n", weak.String())
	}
	if len(s.Findings)+len(s.Fragile) > 0 {
		text += "see tidelock cluster why for details\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func cellsOf(r diagnose.Row) []string {
	node := "-"
	if r.Node != 0 {
		node = fmt.Sprint(r.Node)
	}
	role := r.Role
	if r.Drained {
		role = "drained " + role
	}
	problem := cmp.Or(strings.Join(r.Problems, ","), r.Error, "-")
	if r.Role == "unreachable" || r.Role == "stranger" || r.Role == "waiting" {
		if len(r.Problems) > 0 && r.Error != "" {
			problem += ": " + r.Error
		}
		return []string{node, role, "-", "-", "-", "-", "-", problem}
	}
	lag, contact := fmt.Sprint(r.LagEntries), "-"
	switch {
	case r.Member == "voter" && r.Outgoing:
		role += " (old and new voter)"
	case r.Member != "" && r.Member != "voter":
		role += " (" + r.Member + ")"
	}
	if r.LagEntries > 0 && r.LagMS >= 0 {
		lag += ", " + short(r.LagMS)
	}
	if r.ContactMS >= 0 {
		contact = short(r.ContactMS)
	}
	return []string{node, role, fmt.Sprint(r.Term), fmt.Sprint(r.Commit), fmt.Sprint(r.Applied), lag,
		contact, problem}
}

// short formats milliseconds for a narrow column.
func short(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	if d >= time.Minute {
		return d.Round(time.Second).String()
	}
	return d.Round(10 * time.Millisecond).String()
}
