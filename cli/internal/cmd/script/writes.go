package script

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func changesRows(writes reserved.Writes) bool {
	return slices.ContainsFunc(writes, func(w reserved.CollectionWrites) bool {
		return w.Added+w.Changed+w.Deleted > 0
	})
}

// printWrites prints a line for each collection, and below it one for each field.
func printWrites(out io.Writer, writes reserved.Writes) {
	for _, w := range writes {
		rows := func(n int64) string { return countOf(n, "row") }
		if w.By == "convert" || w.By == "revert" {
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
		if w.Migration != "" {
			text += " by " + w.Migration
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
