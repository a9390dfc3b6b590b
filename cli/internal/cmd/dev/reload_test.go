package dev

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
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

// editing runs a session of dev with some input. It saves the next of some edits of a script each
// time the shell prints "saving", and returns the output.
func editing(t *testing.T, input, script string, edits ...*strings.Replacer) string {
	path := filepath.Join(t.TempDir(), "x.lua")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	write(script)
	out := &editor{text: "saving", save: func() {
		script, edits = edits[0].Replace(script), edits[1:]
		write(script)
	}}
	w := struct{ io.Writer }{out} // hides WriteString
	s := program.Streams{In: strings.NewReader(input), Out: w, Err: w}
	tidelock(t.Context(), s, "dev", path, "--timeout", "1m", "--bind", ownHost())
	return out.String()
}

func TestReloadPrintsEachWarningOfAPushOnce(t *testing.T) {
	t.Parallel()
	got := editing(t, "put\nreload\n", `local m = state.map("m")
return { name = "x", version = 1, internal = { old = function() end }, commands = {
  put = function() m:set(1, 1) timer.at(ctx.time() + 1e9, "old") return "saving" end } }`,
		strings.NewReplacer("old", "new", "set(1", "set(ctx.index()"))
	checks := 1 + strings.Count(got, "were saved") // the shell may see the file before the command
	if !strings.Contains(got, "OK version=1") || strings.Count(got, "warning: ") != checks+1 ||
		strings.Count(got, "[entry-as-key]") != checks {
		t.Errorf("got %s", got)
	}
}

func TestSavingReversesAChangedMigration(t *testing.T) {
	t.Parallel()
	const scale = `{ name = "scale", convert = { m = function(n) return n * 10 end },
	  revert = { m = function(n) return n / 10 end } }`
	const oneWay = `{ name = "seven", rollback = false, discards = { "m" },
	  convert = { m = function() return 7 end } }`
	got := editing(t, "put\n"+strings.Repeat("edit\nreload\nget\n", 5), `local m = state.map("m")
return { name = "x", version = 1, migrations = { --[[list]] },
  commands = { put = function() m:set(1, 3) end },
  queries = { edit = function() return "saving" end,
    get = function() return "has " .. m:get(1) .. "." end } }`,
		strings.NewReplacer("--[[list]]", scale), strings.NewReplacer("10", "100"),
		strings.NewReplacer(strings.ReplaceAll(scale, "10", "100"), "--[[list]]"),
		strings.NewReplacer("--[[list]]", oneWay), strings.NewReplacer("return 7", "return 8"))
	values := strings.Join(regexp.MustCompile(`has \d+\.`).FindAllString(got, -1), " ")
	if values != "has 30. has 300. has 3. has 7. has 7." || !strings.Contains(got, "start afresh") {
		t.Errorf("got %s", got)
	}
}
