package script

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// writesLanguage is the first version of the language whose plans report the writes of migrate.
// tidelock dev --language may push in a lower one.
const writesLanguage = 12

func changesRows(writes reserved.Writes) bool {
	return slices.ContainsFunc(writes, func(w reserved.CollectionWrites) bool {
		return w.Added+w.Changed+w.Deleted > 0
	})
}

// writes returns the field of that name.
func (a answer) writes() (w reserved.Writes, err error) {
	text, err := json.Marshal(a["writes"])
	if err == nil {
		err = json.Unmarshal(text, &w)
	}
	if err != nil {
		return nil, fmt.Errorf("decode the writes in the reply: %w", err)
	}
	return w, nil
}

// addWrites adds the writes of convert to the report of a plan, which has those of migrate.
func (c *change) addWrites(report answer) error {
	writes, err := report.writes()
	writes.Add(c.conversion...)
	delete(report, "writes")
	if len(writes) > 0 {
		report["writes"] = writes
	}
	return err
}

// planned returns the writes that addWrites has put into a report.
func (a answer) planned() reserved.Writes {
	w, _ := a["writes"].(reserved.Writes)
	return w
}

// totalWrites is the sum of the writes on several machines. They may be added concurrently.
type totalWrites struct {
	mu       sync.Mutex
	writes   reserved.Writes
	risks    []string // see change.risks
	machines int64
}

func (t *totalWrites) add(w reserved.Writes, risks ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes.Add(w...)
	t.risks, t.machines = append(t.risks, risks...), t.machines+1
}

// print prints the sum, unless the output is JSON, which has the writes of each machine.
func (t *totalWrites) print(o connect.Options) {
	if len(t.writes) > 0 && !o.JSON {
		fmt.Fprintf(o.Out, "sum over %s:\n", countOf(t.machines, "machine"))
		printWrites(o.Out, t.writes)
	}
}

// printWrites prints a line for each collection, and below it one for each field.
func printWrites(out io.Writer, writes reserved.Writes) {
	for _, w := range writes {
		rows := func(n int64) string { return countOf(n, "row") }
		if w.By == "convert" {
			rows = func(n int64) string { return humanize.Comma(n) + " of " + countOf(w.Rows, "row") }
		}
		text := phrases(w.Added, w.Changed, w.Deleted, "deleted",
			func(verb string, n int64) string { return rows(n) + " " + verb })
		if text == "" {
			text = rows(0) + " changed"
		}
		if w.IsSample {
			text += fmt.Sprintf(" (a sample of %s)", countOf(w.Rows, "row"))
		}
		quote.Fprintf(out, "%s %s: %s\n", w.By, w.Collection, text)
		for _, f := range w.Fields {
			quote.Fprintf(out, "  %s: %s\n", f.Field, phrases(f.Added, f.Changed, f.Removed, "removed",
				func(verb string, n int64) string { return verb + " in " + countOf(n, "row") }))
		}
		if f := w.Others; f != (reserved.FieldWrites{}) {
			fmt.Fprintf(out, "  other fields: %s\n", phrases(f.Added, f.Changed, f.Removed, "removed",
				func(verb string, n int64) string { return verb + " " + countOf(n, "time") }))
		}
	}
}

// phrases joins a phrase for each of three numbers that is not zero.
func phrases(added, changed, gone int64, verb string, phrase func(string, int64) string) string {
	var all []string
	for i, n := range []int64{added, changed, gone} {
		if n > 0 {
			all = append(all, phrase([]string{"added", "changed", verb}[i], n))
		}
	}
	return strings.Join(all, ", ")
}

// countOf returns a text such as "1 row" or "3,000 rows".
func countOf(n int64, noun string) string { return english.Plural(int(n), noun, "") }
