package why

import (
	"fmt"
	"io"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// printReport prints a report for a person. Unless all is set, a finding that follows from another
// is one line of that, and the reasons of /safez are left to the errors that explain them.
func printReport(w io.Writer, r diagnose.Report, all bool) error {
	var b strings.Builder
	fmt.Fprintln(&b, quote.Terminal(r.Headline))
	if len(r.Findings)+len(r.Unchecked) == 0 {
		b.WriteString("nothing is wrong\n")
	} else if len(r.Findings) == 0 {
		b.WriteString("no problem was found in what was checked\n")
	}
	for _, what := range r.Unchecked {
		quote.Fprintf(&b, "not checked: %s\n", what)
	}
	findings := r.Findings
	if !all {
		findings = diagnose.Fold(findings)
	}
	for len(findings) > 0 {
		n := 1
		for !all && n < len(findings) && findings[n].Follows != "" {
			n++
		}
		printFinding(&b, findings[0], findings[1:n])
		findings = findings[n:]
	}
	showsGate := all || diagnose.Healthy(r.Findings)
	if showsGate && len(r.Unsafe) > 0 {
		b.WriteString("\n")
		for _, h := range r.Unsafe {
			quote.Fprintf(&b, "/safez fails: %s\n", h.String())
		}
	}
	for _, n := range r.Notes {
		quote.Fprintf(&b, "\nnote: %s\n", n.Text)
		printRemedies(&b, n.Remedies)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// printFinding prints a finding, with a line for each that follows from it.
func printFinding(b *strings.Builder, f diagnose.Finding, effects []diagnose.Finding) {
	quote.Fprintf(b, "\n%s %s: %s\n", f.Severity, f.Cause, f.Text)
	for _, line := range f.Evidence {
		quote.Fprintf(b, "  %s\n", line)
	}
	for _, e := range effects {
		quote.Fprintf(b, "  also %s: %s\n", e.Cause, e.Text)
	}
	printRemedies(b, f.Remedies)
	if f.Guide != "" {
		quote.Fprintf(b, "  More: %s\n", f.Guide)
	}
}

func printRemedies(b *strings.Builder, remedies []diagnose.Remedy) {
	for i, r := range remedies {
		lead := fmt.Sprintf("%d.", i+1)
		for _, line := range r.Lines() {
			quote.Fprintf(b, "  %2s %s\n", lead, line)
			lead = ""
		}
	}
}
