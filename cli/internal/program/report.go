package program

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/prose"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Report prints an error to w as Run does. The caller marks the error by exit.Reported.
func Report(w io.Writer, c *cli.Context, err error) {
	words := Line(c)
	if len(words) == 0 {
		words = []string{c.App.Name}
	}
	report(w, words, err, invocationOf(c).isProse)
}

// report prints the error of a sorted command line. An error often quotes a misplaced value, and
// ends up in a log, so tokens are hidden.
func report(w io.Writer, line []string, err error, isProse bool) {
	name, path := nameOf(line[0]), line[1:]
	isFlag := func(word string) bool { return strings.HasPrefix(word, "-") }
	if end := slices.IndexFunc(path, isFlag); end >= 0 {
		path = path[:end]
	}
	var text strings.Builder
	if isProse {
		text.WriteString(prose.Of(err, prose.Context{}))
	} else {
		fmt.Fprintln(&text, name+":", quote.Lines(err.Error()))
	}
	if exit.Of(err) == exit.Usage {
		quote.Fprintf(&text, "Try: %s --help\n", strings.Join(append([]string{name}, path...), " "))
	}
	fmt.Fprint(w, access.HideTokens(text.String()))
}

// asksForJSON is WantsJSON for a command line that may be invalid.
func asksForJSON(words []string) bool {
	output := os.Getenv("RAFT_OUTPUT")
	for i, word := range words {
		if word == "--" {
			break
		}
		switch name, value, hasValue := strings.Cut(word, "="); {
		case name != "--output" && name != "-output":
		case hasValue:
			output = value
		case i+1 < len(words):
			output = words[i+1]
		}
	}
	return strings.EqualFold(strings.TrimSpace(output), "json")
}
