package main

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// table builds a table in Markdown.
type table struct {
	strings.Builder
	shown []bool // for each column
}

// newTable starts a table. A column whose heading begins with + is shown only with -details.
func (o options) newTable(head ...string) *table {
	t := new(table)
	names, rule := make([]string, len(head)), make([]string, len(head))
	for i, heading := range head {
		name, isDetail := strings.CutPrefix(heading, "+")
		names[i], rule[i] = name, "-"
		t.shown = append(t.shown, o.details || !isDetail)
	}
	t.line(names)
	t.line(rule)
	return t
}

func (t *table) line(cells []string) {
	for i, cell := range cells {
		if t.shown[i] {
			fmt.Fprintf(t, "| %s ", cell)
		}
	}
	t.WriteString("|\n")
}

// row adds a row.
func (t *table) row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = fmt.Sprint(cell)
		if n, ok := cell.(int); ok {
			texts[i] = number("%.0f", float64(n))
		}
	}
	t.line(texts)
}

// surroundings returns the date and the computer of a measurement.
func surroundings() string {
	return fmt.Sprintf("%s, %d processors, %s.",
		time.Now().UTC().Format(time.DateOnly), runtime.NumCPU(), runtime.Version())
}

// section is the part of a page that record writes.
const section testcluster.Section = "scale"

// record writes a part, which begins with its heading, into a page. It replaces the previous text
// of the same part.
func record(path, text string) error {
	return section.Update(path, func(old string) string { return "\n" + merge(old, text) })
}

// merge inserts a part into the text of the others, in the order of parts.
func merge(old, text string) string {
	held := map[string]string{}
	for _, one := range strings.Split(old+"\n"+text, "### ")[1:] {
		title, _, _ := strings.Cut(one, "\n")
		held[title] = "### " + strings.TrimRight(one, "\n") + "\n\n"
	}
	var all strings.Builder
	for _, p := range parts {
		all.WriteString(held[p.title])
	}
	return all.String()
}

func number(format string, v float64) string { return testcluster.Number(format, v) }
