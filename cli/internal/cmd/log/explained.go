package log

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core/quote"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// aboutOf says what kind of entry a row has.
func aboutOf(r *row) string {
	if r.request == nil {
		return cmp.Or(r.about, "entry that cannot be read: "+r.Command)
	}
	return cmp.Or(kindOf(r.request), "command")
}

// counted is english.Plural without digit groups, because some of the texts are in JSON.
func counted(n int, noun string) string {
	return fmt.Sprint(n, " ", english.PluralWord(n, noun, ""))
}

// Text implements connect.Result.
func (x *explained) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprint(&b, "entry ", x.Entry.Index)
	if x.Entry.Time != moment.Format(0) { // a log begins without a time
		fmt.Fprint(&b, " at ", x.Entry.Time)
	}
	if x.Entry.User != "" {
		quote.Fprintf(&b, " by %s", x.Entry.User)
	}
	quote.Fprintf(&b, ": %s\n", x.About)
	if len(x.Calls) > 0 && x.Script != "" {
		quote.Fprintf(&b, "script %s\n", x.Script)
	}
	for i := range x.Calls {
		printCall(&b, &x.Calls[i])
	}
	if x.OmittedCalls > 0 {
		fmt.Fprintf(&b, "... and %s; --limit shows more\n", counted(x.OmittedCalls, "more call"))
	}
	x.printEnd(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

// printEnd prints what the calls do not show.
func (x *explained) printEnd(w io.Writer) {
	isCall := func(c rerun.Call) bool { return c.Function != "" }
	hasRun := slices.ContainsFunc(x.Calls, isCall)
	isShown := slices.ContainsFunc(x.Calls, func(c rerun.Call) bool {
		return c.Error == x.Error && c.Message == x.Message
	})
	switch {
	case x.Entry.request == nil:
	case x.Error == reserved.Wait:
	case x.Error != "" && !hasRun && x.Entry.callsScript():
		quote.Fprintf(w, "nothing has run: the entry was refused, or repeats a command that has "+
			"failed. Its result is %s: %s\n", x.Error, x.Message)
	case x.Error != "" && !isShown && !(x.isOther && hasRun):
		quote.Fprintf(w, "the entry fails with %s: %s\n", x.Error, x.Message)
	case !hasRun && x.Entry.callsScript():
		fmt.Fprintln(w, "nothing has run: the entry repeats a command, and got its recorded result")
	case len(x.Calls) == 0:
		fmt.Fprintln(w, "no row has changed")
	}
	switch {
	case !x.isOther || !hasRun:
	case x.Differ == 0:
		fmt.Fprintln(w, "nothing differs from what really happened")
	default:
		fmt.Fprintf(w, "calls that differ from what really happened: %d\n", x.Differ)
	}
}

// callsScript reports whether the entry has a client's call of a function of the script.
func (r *row) callsScript() bool {
	request := reserved.CallIn(r.request)
	if calls, _, ok := callsOfBatch(request); ok {
		return len(calls) > 0
	}
	name := nameOf(request)
	return !strings.HasPrefix(name, "@") || name == byname.Name || name == reserved.Route
}

func printCall(w io.Writer, c *rerun.Call) {
	quote.Fprintf(w, "%s\n", c.Title)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	hasPlaces := slices.ContainsFunc(c.Lines, func(l rerun.Line) bool { return l.Place != "" })
	for _, l := range c.Lines {
		mark := ""
		if l.IsUndone {
			mark = "undone: "
		}
		if hasPlaces {
			quote.Fprintf(table, "  %s\t%s\t%s%s\n", l.Place, l.Verb, mark, l.Text)
		} else {
			quote.Fprintf(table, "  %s\t%s%s\n", l.Verb, mark, l.Text)
		}
	}
	_ = table.Flush() // w is in memory
	if c.OmittedLines > 0 {
		fmt.Fprintf(w, "  ... and %s; --limit shows more\n", counted(c.OmittedLines, "more line"))
	}
	if c.Ending != "" {
		quote.Fprintf(w, "  %s\n", c.Ending)
	}
	for _, call := range c.Traceback {
		quote.Fprintf(w, "    at %s\n", call)
	}
	if c.IsUndone && c.HasReturned {
		fmt.Fprintln(w, "  undone, since its transaction has failed")
	}
	if len(c.Hottest) > 0 {
		fmt.Fprintf(w, "  %d steps, the most at:\n", c.Steps)
	}
	for _, cost := range c.Hottest {
		quote.Fprintf(w, "    %s  %d steps in %s\n", cost.Place, cost.Steps,
			counted(int(cost.Runs), "run"))
	}
	for _, d := range c.Differences {
		quote.Fprintf(w, "  differs: %s\n", d)
	}
	if n := c.OmittedDifferences; n > 0 {
		fmt.Fprintf(w, "  ... and %s; --limit shows more\n", counted(n, "more difference"))
	}
}
