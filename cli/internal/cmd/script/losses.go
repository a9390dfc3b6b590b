package script

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/migrated"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// warnOfSource prints the warnings of tidelock check.
func (c *change) warnOfSource() {
	var printed strings.Builder
	scriptfile.Warn(io.MultiWriter(c.options.Err, &printed), c.src, c.language)
	c.checked = printed.String()
}

// warnOfLosses prints what the change would lose or hold up. It is called just before the entry.
// It refuses a migrate that would change migrated data again, and a function rollback that would
// undo the work of the version that it goes back to.
func (c *change) warnOfLosses(ctx context.Context) error {
	if c.isPlanned {
		return nil
	}
	data, err := scripting.EncodeCall(reserved.Losses, c.src.Name, string(c.src.Text), c.language)
	losses, err := c.queryPatiently(ctx, data, err)
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		return nil // the entry is refused too
	}
	warnings, _ := losses["warnings"].([]any)
	notes, refusal := c.checkRepetition(ctx, data, losses)
	if refusal == nil && c.leaves != 0 {
		notes, refusal = c.checkFunction(notes)
	}
	if refusal != nil {
		return refusal
	}
	for i, w := range slices.Concat(warnings, notes) {
		switch text := withMachine(fmt.Sprint(w), c.options); {
		case strings.Contains(c.checked, text): // it is about the source, and is printed
			if c.options.JSON && i >= len(warnings) {
				c.notes = append(c.notes, text)
			}
		case i < len(warnings):
			c.warn(text)
		default:
			c.note(text)
		}
	}
	return err
}

// checkRepetition returns the notes of an answer to the query losses, without those about a
// migration that undos have taken back. It refuses to repeat a migrate that is not repeatable.
func (c *change) checkRepetition(ctx context.Context, query []byte, losses answer) ([]any, error) {
	notes, _ := losses["notes"].([]any)
	c.hasMigratedNote = slices.ContainsFunc(notes, migrated.IsNote)
	if !c.hasMigratedNote || c.skipsChecks {
		return notes, nil
	}
	isUndone, err := migrated.IsUndone(ctx, c.options, query)
	if isUndone {
		return slices.DeleteFunc(notes, migrated.IsNote), nil
	} else if losses["repeatable"] == true || ctx.Err() != nil {
		return notes, ctx.Err()
	}
	var reason string
	for _, note := range notes {
		if migrated.IsNote(note) {
			reason = fmt.Sprint(note)
			cause, _, _ := strings.Cut(reason, ";")
			c.note(cause) // a program finds it among the warnings
		}
	}
	if err != nil {
		reason += fmt.Sprintf("; the log could not be searched for an undo (%v)", err)
	}
	return nil, &core.Failure{Code: scripting.Refused, Message: reason + "; nothing has changed; " +
		"make migrate skip the rows that are already migrated; if it already does, add --skip-checks"}
}

// acceptMigrated ends the checks of migrated data, after a push that has passed them.
func (c *change) acceptMigrated(ctx context.Context) {
	hash := sha256.Sum256(c.src.Text)
	data, err := scripting.EncodeCall(reserved.Accept, hash[:])
	_, _ = c.command(ctx, data, err) // if this fails, the checks go on
}

// warn prints a warning about the data, once.
func (c *change) warn(warning string) {
	if c.addRisk(warning) {
		quote.Fprintf(c.options.Err, "warning: %s\n", warning)
	}
}

// note is warn, but for a program it leaves the warning to withNotes. A program may expect
// nothing more on standard error.
func (c *change) note(warning string) {
	if c.addRisk(warning) {
		c.remark(warning)
	}
}

// remark is note for a warning that does not say that this push may harm data.
func (c *change) remark(warning string) {
	if c.options.JSON {
		c.notes = append(c.notes, warning)
	} else {
		quote.Fprintf(c.options.Err, "warning: %s\n", warning)
	}
}

// addRisk records a warning for the gate, and reports whether it is new.
func (c *change) addRisk(warning string) (isNew bool) {
	if isNew = !slices.Contains(c.risks, warning); isNew && !reserved.IsHarmless(warning) {
		c.risks = append(c.risks, warning)
	}
	return isNew
}

// withNotes adds what is not printed for a program to an answer.
func (c *change) withNotes(a answer) answer {
	if len(c.notes) > 0 {
		a["warnings"] = c.notes
	}
	if changesRows(c.writes) {
		a["writes"] = c.writes
	}
	return a
}

// withMachine completes the command at the end of a warning. The script does not know its machine,
// and names the program as clients of 0.9 expect.
func withMachine(warning string, o connect.Options) string {
	if !reserved.EndsWithCommand(warning) {
		return warning
	}
	const link = "raft-client"
	at := strings.LastIndex(warning, link)
	return warning[:at] + "tidelock" + warning[at+len(link):] + connect.MachineSuffix(o)
}
