// Package scriptfile reads scripts for commands, and warns of probable mistakes.
package scriptfile

import (
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Warn writes the warnings of tidelock check about a script to w, and the errors of scripting.Vet.
func Warn(w io.Writer, src scripting.Source, language uint32) {
	for _, f := range scripting.CheckIn(src, language) {
		if f.Warning {
			quote.Fprintf(w, "warning: %v\n", f.ScriptError)
		} else if f.Name() != "" {
			quote.Fprintf(w, "error: %v\n", f.ScriptError)
		}
	}
}

// Vet is scripting.Vet. The error is exit.ErrRefused.
func Vet(src scripting.Source, language uint32) error {
	if err := scripting.Vet(src, language); err != nil {
		return exit.Mark(err, exit.ErrRefused)
	}
	return nil
}

// Read calls scripting.ReadSource, and writes a warning to w for each string that is not UTF-8. The
// error is exit.ErrUsage.
func Read(w io.Writer, path string) (scripting.Source, error) {
	src, err := scripting.ReadSource(path)
	if err != nil {
		return src, exit.Mark(err, exit.ErrUsage)
	}
	for _, problem := range scripting.Foreign(src) {
		quote.Fprintf(w, "warning: %v\n", problem)
	}
	return src, nil
}
