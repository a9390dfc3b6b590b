package script

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// warningsOf returns the lines that tidelock check prints about a script.
func warningsOf(src scripting.Source, language uint32) string {
	var printed strings.Builder
	scriptfile.Warn(&printed, src, language)
	return printed.String()
}

// printLines prints each line in a write of its own, by which tidelock dev knows it again.
func printLines(w io.Writer, text string) {
	for line := range strings.Lines(text) {
		fmt.Fprint(w, line)
	}
}

// warnOfLosses prints the timers and requests that the change would hold up, and the checker's
// notes about the two scripts and the rows.
func (c *change) warnOfLosses(ctx context.Context) error {
	if c.isExamined {
		return nil
	}
	losses, err := queryPatiently[deploy.Warnings](ctx, c, c.next.Warnings)
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		return nil // the entry is refused too
	}
	for _, w := range losses.Warnings {
		c.warn(withMachine(w, c.options))
	}
	for _, note := range losses.Notes {
		if c.options.JSON || !strings.Contains(c.sourceWarnings, note) {
			c.note(withMachine(note, c.options))
		}
	}
	return err
}

// warn prints a warning once.
func (c *change) warn(warning string) {
	if !slices.Contains(c.warnings, warning) {
		c.warnings = append(c.warnings, warning)
		quote.Fprintf(c.options.Err, "warning: %s\n", warning)
	}
}

// note is warn, but a program gets the warning in the result. It may expect nothing more on
// standard error.
func (c *change) note(warning string) {
	if !c.options.JSON {
		c.warn(warning)
	} else if !slices.Contains(c.notes, warning) {
		c.notes = append(c.notes, warning)
	}
}

// withMachine completes the command at the end of a warning. The script does not know its machine,
// and names the program as clients of 0.10 expect.
func withMachine(warning string, o connect.Options) string {
	if !reserved.EndsWithCommand(warning) {
		return warning
	}
	const link = "raft-client"
	at := strings.LastIndex(warning, link)
	return warning[:at] + "tidelock" + warning[at+len(link):] + connect.MachineSuffix(o)
}
