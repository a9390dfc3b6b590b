package describe

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// PrintMachine prints each function with the first sentence of its comment.
func PrintMachine(w io.Writer, d core.Description) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s version %d\n", d.Name, d.Version)
	if d.Doc != "" {
		fmt.Fprintln(&b, d.Doc)
	}
	hasTypes := false
	for i, f := range d.Functions {
		if i == 0 || f.IsQuery != d.Functions[i-1].IsQuery {
			b.WriteString(map[bool]string{false: "\nCommands:\n", true: "\nQueries:\n"}[f.IsQuery])
		}
		fmt.Fprintf(&b, "  %s\n", f.Signature())
		printSummary(&b, f.Doc)
		hasTypes = hasTypes ||
			slices.ContainsFunc(f.Annotations, func(a core.Annotation) bool { return a.Type != "" })
	}
	printRoutes(&b, d.Routes)
	for i, name := range slices.Sorted(maps.Keys(d.Named)) {
		if i == 0 {
			b.WriteString("\nTypes:\n")
		}
		fmt.Fprintf(&b, "  %s = %s\n", name, d.Named[name])
	}
	if hasTypes && !d.ChecksTypes {
		b.WriteString("\nTypes are not checked.\n")
	}
	return write(w, b.String())
}

func printRoutes(b *strings.Builder, routes []core.Route) {
	for i, r := range routes {
		if i == 0 {
			b.WriteString("\nRoutes:\n")
		}
		b.WriteString("  " + r.Pattern)
		if r.Webhook != "" {
			b.WriteString(", signed by the webhook " + r.Webhook)
		}
		b.WriteString("\n")
		printSummary(b, r.Doc)
	}
}

// printSummary prints the first sentence of a comment, if there is one.
func printSummary(b *strings.Builder, doc string) {
	if doc != "" {
		fmt.Fprintf(b, "      %s\n", strings.SplitAfter(strings.ReplaceAll(doc, "\n", " "), ". ")[0])
	}
}

// PrintFunctions prints everything that is known of functions.
func PrintFunctions(w io.Writer, functions []core.Function) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, f := range functions {
		kind := "command"
		if f.IsQuery {
			kind = "query"
		}
		location := ""
		if f.File != "" {
			location = fmt.Sprintf(", at %s:%d", f.File, f.Line)
		}
		fmt.Fprintf(table, "%s %s%s\n", kind, f.Signature(), location)
		if f.Doc != "" {
			fmt.Fprintln(table, f.Doc)
		}
		for i, name := range f.Parameters {
			if a := f.Annotation(i); a.Type != "" || a.Doc != "" {
				fmt.Fprintf(table, "  %s\t%s\t%s\n", name, a.Type, a.Doc)
			}
		}
		if f.Result != (core.Annotation{}) {
			fmt.Fprintf(table, "  returns\t%s\t%s\n", f.Result.Type, f.Result.Doc)
		}
	}
	_ = table.Flush() // a strings.Builder takes everything
	return write(w, b.String())
}

// write writes text without blanks at the ends of lines, and so that a comment cannot control the
// terminal.
func write(w io.Writer, text string) error {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.ReplaceAll(line, "\t", " ")
		b.WriteString(quote.Terminal(strings.TrimRight(line, " \r\n")) + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
