package fleet

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// line is the output for a machine in JSON. Its form is stable.
type line struct {
	Machine string `json:"machine"`
	State   State  `json:"state"`
	Result  any    `json:"result,omitempty"`
	*exit.Body
	Warnings []string `json:"warnings,omitempty"`
}

// finish prints the remaining lines and the summary, and then err. It returns the error that
// decides the exit code: that of the first machine that has one, or else err or an interrupt.
func (f *Fleet) finish(ctx context.Context, err error) error {
	var first error
	for _, m := range f.Machines {
		m.isFinal, first = true, cmp.Or(first, m.Err)
	}
	f.printFinal()
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("stopped before the end: %w", ctx.Err())
	}
	if err != nil {
		err = f.Options.Report(err, 0)
	}
	fmt.Fprintln(f.Options.Err, f.summary()+f.commonError())
	if first != nil {
		return exit.Reported(first)
	}
	return cmp.Or(err, f.outErr)
}

// summary returns a line such as "3 machines: 2 changed, 1 unchanged".
func (f *Fleet) summary() string {
	var parts []string
	for _, s := range states {
		if n := f.Count(s); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, s))
		}
	}
	noun := english.PluralWord(len(f.Machines), "machine", "")
	return fmt.Sprintf("%d %s: %s", len(f.Machines), noun, strings.Join(parts, ", "))
}

// commonError returns the end of the summary: the most frequent code of the failed machines, if
// several have it, and its message if that is the same for all of them.
func (f *Fleet) commonError() string {
	messages, most := map[string][]string{}, ""
	for _, m := range f.Machines {
		if m.State != Failed {
			continue
		}
		body := f.Options.OfMachine(m.Name).BodyOf(m.Err)
		messages[body.Error] = append(messages[body.Error], body.Message)
		if len(messages[body.Error]) > len(messages[most]) {
			most = body.Error
		}
	}
	n := len(messages[most])
	if n < 2 {
		return ""
	}
	if distinct := slices.Compact(messages[most]); len(distinct) == 1 {
		return quote.Sprintf("; %d with %s: ", n, most) + quote.Lines(distinct[0])
	}
	return quote.Sprintf("; %d with %s", n, most)
}

// Count returns the number of machines that are in one of the states.
func (f *Fleet) Count(in ...State) (n int) {
	for _, m := range f.Machines {
		if slices.Contains(in, m.State) {
			n++
		}
	}
	return n
}

// printFinal prints the lines of the next machines in order, as far as they are final.
func (f *Fleet) printFinal() {
	for ; f.printed < len(f.Machines) && f.Machines[f.printed].isFinal; f.printed++ {
		m := f.Machines[f.printed]
		f.meter.Clear()
		f.outErr = cmp.Or(f.outErr, f.print(m))
		m.Result, m.Text = nil, "" // they may be large
	}
}

func (f *Fleet) print(m *Machine) error {
	o, text := f.Options, m.Text
	l := line{Machine: m.Name, State: m.State, Result: m.Result, Warnings: m.warnings}
	if m.Err != nil {
		l.Body = new(o.OfMachine(m.Name).BodyOf(m.Err))
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, l)
	}
	if m.isRows && text == "" {
		return nil
	}
	if l.Body != nil {
		failure := quote.Sprintf("%s: ", l.Error) + quote.Lines(l.Message)
		if strings.Contains(text, "\n") {
			text = failure + "\n" + text
		} else {
			text = strings.TrimSpace(text + " " + failure)
		}
	}
	prefix := fmt.Sprintf("%-*s  ", f.width, m.Name)
	if !m.isValue {
		prefix += fmt.Sprintf("%-*s  ", len(Unchanged), m.State)
	}
	var b strings.Builder
	for part := range strings.SplitSeq(text, "\n") {
		if part == "" {
			b.WriteString(strings.TrimSpace(prefix) + "\n")
		} else {
			b.WriteString(prefix + part + "\n")
		}
	}
	_, err := io.WriteString(o.Out, program.Data(o.Out, b.String()))
	return err
}

// printWarnings prints each new warning of the machines once, with the machines that have it.
func (f *Fleet) printWarnings(machines []*Machine) {
	var distinct []string
	names := map[string][]string{}
	for _, m := range machines {
		for _, w := range m.warnings[m.warned:] {
			if names[w] == nil {
				distinct = append(distinct, w)
			}
			names[w] = append(names[w], m.Name)
		}
		m.warned = len(m.warnings)
	}
	for _, w := range distinct {
		fmt.Fprintf(f.Options.Err, "%s (on %s)\n", quote.Lines(w), Some(names[w]))
	}
}

// Some returns the first of several names, and the number of the others.
func Some(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}
