package inspect

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// printTable prints a row for each group of each node. It omits the column GROUP if there is only
// the default group, and QUARANTINED if no node is quarantined.
func printTable(w io.Writer, nodes []diagnose.Node) error {
	commits := newestCommits(nodes)
	_, several := commits[core.DefaultGroup]
	several = len(commits) > 1 || len(commits) == 1 && !several
	rows := [][]string{{"NODE", "GROUP", "ROLE", "TERM", "LEADER", "COMMIT", "APPLIED", "LAG", "LAST",
		"QUARANTINED", "ENDPOINT"}}
	quarantined := false
	for _, n := range nodes {
		if n.Status == nil {
			rows = append(rows, []string{number(n.ID), "-", "unreachable", "-", "-", "-", "-", "-", "-",
				"-", fmt.Sprintf("%s (%s)", cmp.Or(n.Endpoint, "-"), n.Error)})
			continue
		}
		if len(n.Status.Groups) == 0 && (n.IsGateway() || n.Status.Unreached != "") {
			id, role := number(n.ID), "waiting"
			if n.IsGateway() {
				id, role = "-", "gateway"
			}
			rows = append(rows, []string{id, "-", role, "-", "-", "-", "-", "-", "-", "-",
				fmt.Sprintf("%s (%s)", n.Endpoint, n.Status.Unreached)})
		}
		for _, g := range n.Status.Groups {
			if n.IsGateway() {
				g.Role = "gateway"
			}
			quarantined = quarantined || g.Quarantined != nil
			rows = append(rows, []string{number(n.ID), fmt.Sprint(g.Group), g.Role, fmt.Sprint(g.Term),
				number(g.Leader), fmt.Sprint(g.CommitIndex), fmt.Sprint(g.AppliedIndex),
				fmt.Sprint(commits[g.Group] - g.AppliedIndex), fmt.Sprint(g.LastIndex),
				quarantine(g.Quarantined), n.Endpoint})
		}
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		if !quarantined {
			row = slices.Delete(row, 9, 10)
		}
		if !several {
			row = slices.Delete(row, 1, 2)
		}
		for i := range row {
			row[i] = quote.Terminal(row[i])
		}
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	return printRetained(w, nodes)
}

// printRetained prints the earliest state that a node can replay, if any reports one.
func printRetained(w io.Writer, nodes []diagnose.Node) error {
	var earliest *core.RetainedLog
	for _, n := range nodes {
		g := n.Group()
		if g != nil && g.Retained != nil && (earliest == nil || g.Retained.Index < earliest.Index) {
			earliest = g.Retained
		}
	}
	if earliest == nil {
		return nil
	}
	at := time.Unix(0, earliest.Time).UTC()
	var short string
	if earliest.LacksMS > 0 {
		short = fmt.Sprintf("; --history asks for %v",
			time.Duration(earliest.KeepMS)*time.Millisecond)
	}
	_, err := fmt.Fprintf(w, "the last %v can be undone, back to entry %d of %s%s\n",
		max(time.Since(at), 0).Round(time.Second), earliest.Index, at.Format(time.RFC3339Nano), short)
	return err
}

// maxNamed is the number of collections that a row names.
const maxNamed = 3

// quarantine formats the index and the collections in which the state of a replica differed.
func quarantine(q *core.Quarantine) string {
	if q == nil {
		return "-"
	}
	text := fmt.Sprint("at ", q.Index)
	if n := len(q.Collections); n > 0 {
		text += ": " + strings.Join(q.Collections[:min(n, maxNamed)], ",")
		if n > maxNamed {
			text += fmt.Sprintf(" and %d more", n-maxNamed)
		}
	}
	if q.Restored {
		text += ", being verified"
	}
	return text
}

// newestCommits returns the highest known commit index of each group.
func newestCommits(nodes []diagnose.Node) map[core.GroupID]core.Index {
	commits := make(map[core.GroupID]core.Index)
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, g := range n.Status.Groups {
			commits[g.Group] = max(commits[g.Group], g.CommitIndex, g.AppliedIndex)
		}
	}
	return commits
}

func number(id core.NodeID) string {
	if id == 0 {
		return "-"
	}
	return fmt.Sprint(id)
}
