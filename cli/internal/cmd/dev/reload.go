package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// randomCommands is the number of commands of the workload that run before a push.
const randomCommands = 200

// files are a script and its tests, each with its modules. What is tested and pushed is one such
// copy, whatever is saved meanwhile.
type files struct {
	script, tests scripting.Source
	hasTests      bool
	err           error // the error from reading them
}

func readFiles(path string) (f files) {
	if f.script, f.err = scripting.ReadSource(path); f.err != nil {
		return f
	}
	f.tests, f.err = scripting.ReadSource(luatest.Beside(path))
	f.hasTests = f.err == nil
	if errors.Is(f.err, fs.ErrNotExist) {
		f.err = nil
	}
	return f
}

func (f files) equal(g files) bool {
	return bytes.Equal(f.script.Text, g.script.Text) && bytes.Equal(f.tests.Text, g.tests.Text)
}

// wasSaved reports whether the files have changed, and then stayed the same between two polls.
// Comparing contents works with every editor and file system.
func (s *shell) wasSaved() bool {
	if s.Script == "" {
		return false
	}
	previous := s.polled
	s.polled = readFiles(s.Script)
	return s.polled.equal(previous) && !s.polled.equal(s.seen)
}

// saved handles a change of the files. It never pushes to a live cluster.
func (s *shell) saved(ctx context.Context) error {
	s.seen = s.polled
	s.printf("%s or its tests were saved", s.Script)
	if err := s.verify(ctx); err != nil {
		return err
	}
	if s.IsLive || !s.Write {
		s.printf(`not pushed; "reload" does that`)
		return nil
	}
	return s.push(ctx)
}

func (s *shell) reload(ctx context.Context, _ []string) error {
	if s.Script == "" {
		return exit.Usagef("there is no file to reload; start with: tidelock dev SCRIPT")
	}
	if err := s.mayWrite(); err != nil {
		return err
	}
	s.seen = readFiles(s.Script)
	if err := s.verify(ctx); err != nil {
		return err
	}
	return s.push(ctx)
}

// verify checks and tests the files.
func (s *shell) verify(ctx context.Context) error {
	err := s.seen.err
	if err == nil {
		err = check(s.Out, s.seen.script, s.Language)
	}
	if err == nil && s.seen.hasTests {
		err = s.test(ctx)
	}
	if err != nil {
		return fmt.Errorf("not pushed: %w", err)
	}
	return nil
}

// check prints the errors and warnings of a script.
func check(w io.Writer, src scripting.Source, language uint32) (err error) {
	problem := "the script has errors"
	for _, f := range scripting.CheckIn(src, language) {
		if f.Warning {
			fmt.Fprintln(w, "warning:", quote.Lines(f.ScriptError.Error()))
			continue
		}
		fmt.Fprintln(w, quote.Lines(f.ScriptError.Error()))
		if f.Name() != "" {
			problem = "the script has errors; " + scripting.Exemption(f.Name())
		}
		err = exit.Mark(errors.New(problem), exit.ErrRefused)
	}
	return err
}

func (s *shell) test(ctx context.Context) error {
	f, err := luatest.NewIn(s.seen.script, s.seen.tests, s.Language)
	if err != nil {
		return err
	}
	ran, failed := 0, 0
	report := func(name string, err error) {
		ran++
		if err != nil {
			failed++
			s.printf("FAIL  %s: %v", name, err)
		}
	}
	for _, t := range f.Tests {
		if err := ctx.Err(); err != nil {
			return err
		}
		report(t.Name, f.Run(t, func(line string) { s.printf("%s", line) }))
	}
	if f.HasWorkload() && failed == 0 {
		_, err := f.Random(randomCommands, 1)
		report("random", err)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d tests failed", failed, ran)
	}
	s.printf("%d passed, 0 failed", ran)
	return nil
}

func (s *shell) push(ctx context.Context) error {
	if err := s.addServices(ctx); err != nil {
		return err
	}
	o := script.PushOptions{Options: s.Options.Options, Language: s.Language}
	var printed strings.Builder // by check
	scriptfile.Warn(&printed, s.seen.script, s.Language)
	lines := slices.Collect(strings.Lines(printed.String()))
	o.Err = progress.Hidden{Writer: unrepeated{s.Out, lines}}
	if err := script.Push(ctx, o, s.seen.script); err != nil {
		return err
	}
	return errors.Join(s.loadServices(), s.refresh(ctx))
}

// unrepeated passes on the messages of a push that were not printed before. Each is one write.
type unrepeated struct {
	out     io.Writer
	printed []string
}

// Write implements io.Writer.
func (w unrepeated) Write(message []byte) (int, error) {
	if slices.Contains(w.printed, string(message)) {
		return len(message), nil
	}
	return w.out.Write(message)
}
