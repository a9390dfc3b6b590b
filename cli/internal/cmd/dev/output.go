package dev

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxOutput is the number of outputs of the script that are shown in a second.
const maxOutput = 100

// outputTo returns a function that shows what the script prints, and tracebacks. Its calls must not
// overlap.
func outputTo(w io.Writer, now func() time.Time) func(scripting.Output) {
	var began time.Time
	n := 0
	return func(o scripting.Output) {
		if t := now(); t.Sub(began) >= time.Second {
			began, n = t, 0
		}
		text := o.Place + ": " + o.Text
		switch n++; {
		case n > maxOutput+1:
			return
		case n > maxOutput:
			text = fmt.Sprintf("more than %d lines; output is suppressed for the rest of this second",
				maxOutput)
		case o.Place == "":
			text = strings.Join(append([]string{o.Function + " had a script " +
				"error: " + o.Text}, o.Traceback...), "\n  ")
		}
		fmt.Fprintln(w, quote.Lines(text))
	}
}
