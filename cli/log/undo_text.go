package log

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/core/quote"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// maxCallers is the number of functions and users that a plan lists.
const maxCallers = 10

// undoPlan is the result of undo without --confirm.
type undoPlan struct {
	rerun.Plan
	options undoOptions
}

// Text implements connect.Result.
func (p *undoPlan) Text(w io.Writer) error {
	var b strings.Builder
	for _, c := range p.Calls[:min(len(p.Calls), maxCallers)] {
		quote.Fprintf(&b, "undo %s of %s", counted(c.Calls, "call"), c.Function)
		if c.User != "" {
			quote.Fprintf(&b, " by %s", c.User)
		}
		b.WriteByte('\n')
	}
	if n := len(p.Calls) - maxCallers; n > 0 {
		fmt.Fprintf(&b, "... and those of %d more functions and users\n", n)
	}
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "COLLECTION\tRESTORE\tDELETE\tCHANGED SINCE\tDONE\tKEPT")
	for _, c := range p.Collections {
		quote.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\n", c.Name, c.Restore, c.Delete+c.Expired, c.Changed,
			c.Restored, c.Kept)
	}
	_ = table.Flush() // b is in memory
	printExpired(&b, p.Expired)
	printConflicts(&b, p.Plan, "changed since")
	printWarnings(&b, p.Plan)
	for _, v := range p.Values {
		quote.Fprintf(&b, "state.value %s goes back from %s to %s; if it is a counter, add --keep %s\n",
			v.Name, v.Now, v.Back, v.Name)
	}
	if p.Invariant != "" {
		quote.Fprintf(&b, "afterwards, the invariant %s\n", p.Invariant)
	}
	printNotUndone(&b, p.Plan)
	fmt.Fprintln(&b, p.advice())
	_, err := io.WriteString(w, b.String())
	return err
}

func (p *undoPlan) advice() string {
	how := "at once"
	if p.Steps > 1 {
		how = fmt.Sprintf("in %d steps", p.Steps)
	}
	switch {
	case p.Left() == 0:
		return "No row is left to restore."
	case p.Changed > 0 && !p.options.skips:
		return fmt.Sprintf("Nothing was changed. --skip-changed --confirm writes the other %s, %s.",
			counted(p.Left(), "row"), how)
	}
	return fmt.Sprintf("Nothing was changed. --confirm writes %s, %s.", counted(p.Left(), "row"), how)
}

func printExpired(w io.Writer, n int) {
	if n > 0 {
		fmt.Fprintf(w, "deleted, since their earlier value would have expired by now: %s\n",
			counted(n, "row"))
	}
}

func printWarnings(w io.Writer, p rerun.Plan) {
	if p.Stranded > 0 {
		fmt.Fprintf(w, "warning: the undo deletes %s, but not all that the same calls have deleted "+
			"comes back; data that they have moved is then in neither place\n",
			counted(p.Stranded, "new row"))
	}
	if p.Rewritten > 0 {
		fmt.Fprintf(w, "warning: written or deleted again after this undo, last in entry %d: %s; they "+
			"stay as they are\n", p.RewrittenAt, counted(p.Rewritten, "row"))
	}
}

func printConflicts(w io.Writer, p rerun.Plan, label string) {
	for _, c := range p.Conflicts {
		quote.Fprintf(w, "%s: %s: %s\n", label, c.Row, c.Reason)
	}
	if n := p.Changed - len(p.Conflicts); n > 0 {
		fmt.Fprintf(w, "%s: %s\n", label, counted(n, "more row"))
	}
}

func printNotUndone(w io.Writer, p rerun.Plan) {
	var parts []string
	for _, part := range []struct {
		n    int
		noun string
	}{
		{p.Events, "event"}, {p.Requests, "outgoing request"}, {p.Timers, "new timer"},
		{p.Cancelled, "cancelled timer"}, {len(p.Pushes), "new script"},
	} {
		if part.n > 0 {
			parts = append(parts, counted(part.n, part.noun))
		}
	}
	if parts != nil {
		fmt.Fprintf(w, "cannot be undone: %s\n", strings.Join(parts, ", "))
	}
}

// undone is the result of undo with --confirm.
type undone struct {
	rerun.Plan
	Earlier int `json:"earlier"` // the part of Restored that an earlier run has written
	options undoOptions
}

// Text implements connect.Result.
func (p *undone) Text(w io.Writer) error {
	var b strings.Builder
	printConflicts(&b, p.Plan, "skipped")
	printWarnings(&b, p.Plan)
	printExpired(&b, p.Lapsed)
	for _, v := range p.Values {
		quote.Fprintf(&b, "state.value %s has gone back from %s to %s\n", v.Name, v.Now, v.Back)
	}
	if p.Invariant != "" && p.Invariant != "holds" {
		quote.Fprintf(&b, "warning: the invariant %s\n", p.Invariant)
	}
	printNotUndone(&b, p.Plan)
	if p.Earlier > 0 {
		fmt.Fprintf(&b, "an earlier run had restored %s\n", counted(p.Earlier, "row"))
	}
	if p.Restored > 0 {
		own := rerun.Selection{From: p.First, To: p.Last}
		if p.First != p.Last {
			own.Command = "@undo"
		}
		fmt.Fprintf(&b, "to take this back: raft-client log undo %s%s\n", own, p.options.suffix)
	}
	fmt.Fprintf(&b, "OK restored=%d skipped=%d kept=%d\n", p.Restored, p.Changed, p.Kept)
	_, err := io.WriteString(w, b.String())
	return err
}
