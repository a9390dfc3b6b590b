package dev

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// editor is an output that calls save when the shell prints a text.
type editor struct {
	strings.Builder
	text string
	save func()
}

func (e *editor) Write(p []byte) (int, error) {
	if strings.Contains(string(p), e.text) {
		e.save()
	}
	return e.Builder.Write(p)
}

func TestReloadPrintsEachWarningOfAPushOnce(t *testing.T) {
	t.Parallel()
	const first = `local m = state.map("old")
return { name = "x", version = 1, commands = { put = function() m:set(1, 1) return "stored" end } }`
	path := filepath.Join(t.TempDir(), "x.lua")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	write(first)
	out := &editor{text: "stored", save: func() {
		write(strings.NewReplacer("old", "new", "= 1", "= 2", "set(1", "set(ctx.index()").Replace(first))
	}}
	w := struct{ io.Writer }{out} // hides WriteString
	s := program.Streams{In: strings.NewReader("put\nreload\n"), Out: w, Err: w}
	code := tidelock(t.Context(), s, "dev", path, "--timeout", "1m", "--bind", ownHost())
	got := out.String()
	checks := 1 + strings.Count(got, "were saved") // the shell may see the file before the command
	if code != exit.OK || strings.Count(got, "[hidden-rows]") != 1 ||
		strings.Count(got, "[entry-as-key]") != checks {
		t.Errorf("got %d, %s", code, got)
	}
}
