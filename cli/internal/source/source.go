// Package source reads scripts for commands, and warns of probable mistakes.
package source

import (
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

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
