package try

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// TestOptions are the options of the command.
type TestOptions struct {
	program.Streams
	Paths    []string
	Only     *regexp.Regexp // names of the tests to run; nil: all
	Random   int            // random commands per workload
	Seed     uint64
	Coverage bool
	Verbose  bool
	JSON     bool
	Language uint32 // the language version of the machines

	from string // the path of an earlier version of the machine; empty: as the test file says
}

// NewTest returns the command that runs the tests of machines, which are written in Lua.
func NewTest(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "test", Usage: "run the tests of scripts", ArgsUsage: "[FILE|DIRECTORY...]",
		Description: "Runs the tests of machines. For bank.lua it runs bank_test.lua; for a\n" +
			"directory, all *_test.lua in it and below. The default is the current directory. With\n" +
			"--random N, the workload of each file also runs N random commands: the invariant must\n" +
			"hold after each, no call and no timer may end in a script error, some command must\n" +
			"succeed, and a machine restored from a snapshot must behave like one that was not\n" +
			"restored. With --from, the new migrations and their reverses run on the rows that each\n" +
			"test of that earlier version leaves, and with --random the workload also runs across the\n" +
			"push. After each test the remaining timers fire. Functions that never ran are listed.\n" +
			"The exit code is 1 if a test fails, 64 if there is nothing to run, and 65 if a script\n" +
			"cannot be run.\n\n" +
			"  tidelock test\n" +
			"  tidelock test bank.lua --run transfer -v\n" +
			"  tidelock test bank.lua --coverage\n" +
			"  tidelock test bank.lua --random 1000 --from bank_v1.lua\n" +
			"  tidelock test examples --random 1000 --seed 7",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "run", Usage: "run only tests whose names match `REGEX`"},
			&cli.IntFlag{Name: "random", Usage: "run `NUMBER` random commands of each workload"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`NUMBER` that seeds the random commands"},
			&cli.StringFlag{Name: "from", Usage: "also test the upgrade from the version in `FILE`"},
			&cli.BoolFlag{Name: "coverage", DisableDefaultText: true,
				Usage: "print statement coverage and the uncovered lines"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, DisableDefaultText: true,
				Usage: "print every test and its output"},
			scriptfile.LanguageFlag(), program.OutputFlag(),
		},
		Action: func(c *cli.Context) error {
			o, err := parse(c, s)
			if err != nil {
				return exit.Mark(err, exit.ErrUsage)
			}
			return runTests(c.Context, o)
		},
	}
}

func parse(c *cli.Context, s program.Streams) (TestOptions, error) {
	o := TestOptions{
		Streams: s, Paths: c.Args().Slice(), Random: c.Int("random"), Seed: c.Uint64("seed"),
		Verbose: c.Bool("verbose"), Coverage: c.Bool("coverage"), from: c.String("from"),
	}
	var err error
	if o.JSON, err = program.WantsJSON(c); err != nil {
		return o, err
	}
	if o.Language, err = scriptfile.Language(c); err != nil {
		return o, err
	}
	if o.Coverage && o.Language == scripting.OldestLanguage {
		return o, fmt.Errorf("--coverage needs a --language above %d", scripting.OldestLanguage)
	}
	if o.Random < 0 || o.Random > luatest.MaxCommands {
		return o, fmt.Errorf("--random must be from 0 to %d, got %d", luatest.MaxCommands, o.Random)
	}
	if pattern := c.String("run"); pattern != "" {
		only, err := regexp.Compile(pattern)
		if err != nil {
			return o, fmt.Errorf("--run: %w", err)
		}
		o.Only = only
	}
	if len(o.Paths) == 0 {
		o.Paths = []string{"."}
	}
	return o, nil
}

// find lists the test files in the order of paths, without duplicates.
func find(paths []string) (files []string, err error) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			files = append(files, luatest.Beside(path))
			if _, err := os.Stat(files[len(files)-1]); err != nil {
				return nil, fmt.Errorf("the tests of %s: %w", path, err)
			}
			continue
		}
		err = filepath.WalkDir(path, func(file string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && file != path && strings.HasPrefix(d.Name(), "."):
				return fs.SkipDir
			case !d.IsDir() && strings.HasSuffix(file, luatest.Suffix):
				files = append(files, file)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("look for tests: %w", err)
		}
	}
	seen := map[string]bool{}
	files = slices.DeleteFunc(files, func(file string) bool {
		twice := seen[filepath.Clean(file)]
		seen[filepath.Clean(file)] = true
		return twice
	})
	if len(files) == 0 {
		return nil, fmt.Errorf("no *%s in %s", luatest.Suffix, strings.Join(paths, ", "))
	}
	return files, nil
}

func runTests(ctx context.Context, o TestOptions) error {
	files, err := find(o.Paths)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	if o.from != "" && len(files) > 1 {
		return exit.Usagef("test: --from needs one script, got %d test files", len(files))
	}
	r := &reporter{out: o.Out, quiet: o.JSON, verbose: o.Verbose, rows: []row{}}
	for _, file := range files {
		if err := r.file(ctx, o, file); err != nil {
			return err
		}
	}
	if err := r.missing(o); err != nil && r.bad() == 0 {
		return err
	}
	if o.JSON {
		err = connect.PrintJSON(o.Out, r.rows)
	} else {
		_, err = fmt.Fprintf(o.Out, "%d passed, %d failed\n", r.count(passed), r.bad())
	}
	switch {
	case err != nil:
		return err
	case r.count(refused) > 0:
		return exit.Reported(exit.Mark(errFailed, exit.ErrRefused))
	case r.count(failed) > 0:
		return exit.Reported(errFailed)
	}
	return nil
}

// missing returns an error if something that the options ask for has not run.
func (r *reporter) missing(o TestOptions) error {
	switch {
	case o.Only != nil && r.named == 0 &&
		(r.random == 0 || !o.Only.MatchString(randomTest) && !o.Only.MatchString("")):
		return exit.Usagef("test: no tests to run: no name matches --run %s", o.Only)
	case o.Random > 0 && r.random == 0:
		return exit.Usagef("test: --random needs a workload, and no test file has one")
	case len(r.rows) == 0:
		return exit.Usagef("test: no tests to run; a workload runs with --random")
	}
	return nil
}

// randomTest is the name of the test that runs a workload.
const randomTest = "random"

var errFailed = fmt.Errorf("test")

// The outcomes of a test.
const (
	passed  = "ok"
	failed  = "failed"
	refused = "refused" // the machine or its tests cannot be run
)

// row is the result of a test in JSON.
type row struct {
	File     string        `json:"file"`
	Test     string        `json:"test"` // or random, migrations, upgrade; empty for a refused file
	Line     int           `json:"line,omitempty"`
	Outcome  string        `json:"outcome"` // ok, failed or refused
	Message  string        `json:"message,omitempty"`
	Printed  []string      `json:"printed,omitempty"`
	Timers   []string      `json:"timers,omitempty"`   // failures of timers that the test has not read
	Warnings []string      `json:"warnings,omitempty"` // answers that no node would give
	Tally    luatest.Tally `json:"tally,omitempty"`    // for random commands: the count of each result

	Coverage *coverage `json:"coverage,omitempty"` // for all tests of the file; set in its last row
	NotRun   []string  `json:"not_run,omitempty"`  // likewise: the functions that never ran

	NotReached []string `json:"not_reached,omitempty"` // likewise: the timers that never fired
}

// reporter collects rows and, unless quiet, prints them.
type reporter struct {
	out            io.Writer
	quiet, verbose bool
	rows           []row
	warned         []string
	named, random  int // tests and workloads that have run
}

func (r *reporter) count(outcome string) (n int) {
	for _, x := range r.rows {
		if x.Outcome == outcome {
			n++
		}
	}
	return n
}

func (r *reporter) bad() int { return len(r.rows) - r.count(passed) }

// file runs the tests of a file. Errors are those of the context and of the output.
func (r *reporter) file(ctx context.Context, o TestOptions, path string) error {
	f, err := luatest.LoadIn(path, o.Language)
	if err != nil {
		return r.add(row{File: path, Outcome: refused, Message: err.Error()})
	}
	scriptfile.Warn(o.Err, f.Machine, o.Language)
	tests, rows, bad := r.tests, len(r.rows), r.bad()
	if o.Coverage {
		tests = r.covered
	}
	if err := tests(ctx, o, f); err != nil || len(r.rows) == rows {
		return err
	}
	if err := r.nameNotReached(f); err != nil || o.Only != nil || r.bad() > bad {
		return err
	}
	return r.nameNotRun(f)
}

// tests is file for a file that is loaded.
func (r *reporter) tests(ctx context.Context, o TestOptions, f *luatest.File) error {
	tests, before := 0, r.bad()
	for _, t := range f.Tests {
		if o.Only != nil && !o.Only.MatchString(t.Name) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		tests++
		r.named++
		x := row{File: f.Path, Test: t.Name, Line: t.Line}
		noteTimers(f, &x)
		noteWarnings(f, &x)
		f.OnSuspicion = func(place, text string) { r.warn(o.Err, place+": "+text) }
		err := f.Run(t, func(line string) { x.Printed = append(x.Printed, line) })
		if err := r.add(x.withResult(err)); err != nil {
			return err
		}
	}
	if tests > 0 && !r.quiet && !r.verbose && r.bad() == before {
		if _, err := quote.Fprintf(r.out, "ok    %s: %d of %d tests\n", f.Path, tests,
			len(f.Tests)); err != nil {
			return err
		}
	}
	if err := r.workload(ctx, o, f); err != nil {
		return err
	}
	return r.upgrade(ctx, o, f)
}

// workload runs the workload of a file, if the options ask for that.
func (r *reporter) workload(ctx context.Context, o TestOptions, f *luatest.File) error {
	switch {
	case o.Random > 0 && !f.HasWorkload():
		return r.skip(ctx, f, "random: there is no workload")
	case o.Random == 0 && len(f.Tests) == 0:
		return r.skip(ctx, f, "there are no tests; the workload runs with --random")
	case o.Random == 0:
		return ctx.Err()
	}
	r.random++
	tally, err := f.Random(o.Random, o.Seed)
	return r.add(row{File: f.Path, Test: randomTest, Tally: tally}.withResult(err))
}

// warn prints a warning about the running script, once.
func (r *reporter) warn(w io.Writer, warning string) {
	if !slices.Contains(r.warned, warning) {
		r.warned = append(r.warned, warning)
		quote.Fprintf(w, "warning: %s\n", warning)
	}
}

// skip prints what has not run in a file.
func (r *reporter) skip(ctx context.Context, f *luatest.File, why string) error {
	if r.quiet || ctx.Err() != nil {
		return ctx.Err()
	}
	_, err := quote.Fprintf(r.out, "skip  %s: %s\n", f.Path, why)
	return err
}

func (x row) withResult(err error) row {
	x.Outcome = passed
	if err != nil {
		x.Outcome, x.Message = failed, err.Error()
	}
	return x
}

// add adds a row. It prints failures, random tests and those with failed timers; with verbose, all.
func (r *reporter) add(x row) error {
	r.rows = append(r.rows, x)
	if r.quiet || x.Outcome == passed && !r.verbose && x.Tally == nil && x.Timers == nil &&
		x.Warnings == nil {
		return nil
	}
	word, name := "ok   ", x.File
	if x.Outcome != passed {
		word = "FAIL "
	}
	if x.Test != "" {
		name += ": " + x.Test
	}
	if x.Tally != nil && x.Outcome == passed {
		name += ": " + x.Tally.String()
	}
	lines := []string{word + " " + quote.Terminal(name)}
	for _, text := range slices.Concat(x.Printed, x.Timers, x.Warnings, []string{x.Message}) {
		if text != "" {
			lines = append(lines, "      "+strings.ReplaceAll(text, "\n", "\n      "))
		}
	}
	_, err := fmt.Fprintln(r.out, quote.Lines(strings.Join(lines, "\n")))
	return err
}
