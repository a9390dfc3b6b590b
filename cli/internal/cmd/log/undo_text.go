package log

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/core/quote"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The text of a plan lists so many functions and users, and so many changed rows. JSON has all.
const (
	maxCallers   = 10
	maxConflicts = 8
	listsAll     = "--output json lists all"
)

// undoPlan is the result of undo without --confirm.
type undoPlan struct {
	rerun.Plan
	run *undoing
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
		fmt.Fprintf(&b, "... and those of %d more functions and users; %s\n", n, listsAll)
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
	p.run.printNotUndone(&b, p.Plan)
	fmt.Fprintln(&b, p.advice())
	_, err := io.WriteString(w, b.String())
	return err
}

func (p *undoPlan) advice() string {
	how := "at once"
	if p.Steps > 1 {
		how = fmt.Sprintf("in %d steps", p.Steps)
	}
	if p.Left() == 0 {
		return "No row is left to restore."
	}
	flags, rows := "--confirm", counted(p.Left(), "row")
	if p.Breaks && !p.run.selection.Force {
		flags, how = "--force "+flags, how+", and breaks the invariant"
	} else if p.Stranded > 0 && !p.run.selection.Force {
		flags, how = "--force "+flags, how+", and deletes moved data that does not come back"
	}
	if p.Changed > 0 && !p.run.skips {
		flags, rows = "--skip-changed "+flags, "the other "+rows
	}
	return fmt.Sprintf("Nothing was changed. %s writes %s, %s.", flags, rows, how)
}

func printExpired(w io.Writer, n int) {
	if n > 0 {
		fmt.Fprintf(w, "deleted, since their earlier value would have expired by now: %s\n",
			counted(n, "row"))
	}
}

func printWarnings(w io.Writer, p rerun.Plan) {
	if p.Partial > 0 {
		fmt.Fprintf(w, "undone only in part: %s\n", counted(p.Partial, "call"))
	}
	if p.Rewritten > 0 {
		fmt.Fprintf(w, "warning: written or deleted again after this undo, last in entry %d: %s; they "+
			"stay as they are\n", p.RewrittenAt, counted(p.Rewritten, "row"))
	}
}

func printConflicts(w io.Writer, p rerun.Plan, label string) {
	for _, c := range p.Conflicts[:min(len(p.Conflicts), maxConflicts)] {
		quote.Fprintf(w, "%s: %s: %s\n", label, c.Row, c.Reason)
	}
	if n := len(p.Conflicts) - maxConflicts; n > 0 {
		fmt.Fprintf(w, "%s: %s; %s\n", label, counted(n, "more row"), listsAll)
	}
}

// amount is a number of things.
type amount struct {
	n    int
	noun string
}

// listAmounts returns a text such as "1 event, 2 timers". It leaves out those that are zero.
func listAmounts(all ...amount) string {
	var parts []string
	for _, a := range all {
		if a.n > 0 {
			parts = append(parts, counted(a.n, a.noun))
		}
	}
	return strings.Join(parts, ", ")
}

func (u *undoing) printNotUndone(w io.Writer, p rerun.Plan) {
	ran := listAmounts(amount{p.TimersSince, "timer"}, amount{p.AnswersSince, "answer"})
	if ran != "" {
		fmt.Fprintf(w, "run since: %s; they do not run again, so do their work on the restored rows "+
			"by commands\n", ran)
	}
	lasting := listAmounts(amount{p.Events, "event"}, amount{p.Requests, "outgoing request"},
		amount{p.Timers, "new timer"}, amount{p.Cancelled, "cancelled timer"},
		amount{len(p.Pushes), "new script"})
	if lasting != "" {
		fmt.Fprintf(w, "cannot be undone: %s\n", lasting)
	}
	for _, o := range p.Omitted {
		quote.Fprintf(w, "cannot be undone: %s\n", u.omitted(o))
	}
}

// undone is the result of undo with --confirm.
type undone struct {
	rerun.Plan
	Earlier int `json:"earlier"` // the part of Restored that an earlier run has written
	run     *undoing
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
	if p.Invariant != "" && p.Invariant != reserved.InvariantHolds {
		quote.Fprintf(&b, "warning: the invariant %s\n", p.Invariant)
	}
	p.run.printNotUndone(&b, p.Plan)
	if p.Earlier > 0 {
		fmt.Fprintf(&b, "an earlier run had restored %s\n", counted(p.Earlier, "row"))
	}
	if p.Restored > 0 {
		fmt.Fprintln(&b, p.run.takeBack(p.Plan))
	}
	fmt.Fprintf(&b, "OK restored=%d skipped=%d kept=%d", p.Restored-p.Lapsed, p.Changed, p.Kept)
	if p.Lapsed > 0 {
		fmt.Fprintf(&b, " expired=%d", p.Lapsed)
	}
	b.WriteByte('\n')
	_, err := io.WriteString(w, b.String())
	return err
}

// takeBack names the command that undoes the steps of the undo, and none of another undo.
func (u *undoing) takeBack(p rerun.Plan) string {
	own, what := rerun.Selection{From: cmp.Or(p.Resumed, p.First), To: p.Last}, "this"
	if own.From != own.To {
		own.Command = "@undo"
	}
	if p.Resumed != 0 {
		what = "the steps since the last other undo"
	}
	return fmt.Sprintf("to take %s back: tidelock log undo %s%s", what, own, u.suffix)
}
