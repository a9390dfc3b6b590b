// Command mutants tests the checkers of the simulator: it introduces one fault at a time into
// production code, and runs simulated clusters until a checker reports a violation.
//
//	go run ./plugins/sim/mutants                  every mutant
//	go run ./plugins/sim/mutants -run 'commit'    those whose name matches
//	go run ./plugins/sim/mutants -compile         only check that they compile
//
// A mutant replaces an exact piece of source. The compiler gets the changed file as an overlay, so
// the working tree stays as it is. The exit code is 1 if a mutant is not noticed, or if the file
// does not contain its piece of source exactly once.
//
// Run the command at the root of the module. Read next: the lists in consensus.go and the other
// files, then package plugins/sim.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Mutant is a fault in production code.
type Mutant struct {
	Name string // the wrong behaviour, as a sentence
	File string // relative to the root of the module
	Old  string // source that the file contains exactly once
	New  string // its replacement
	// Test is the test of Package that must fail. If it is empty, simulated clusters run until a
	// checker reports a violation.
	Test    string
	Package string // default: plugins/sim
	// Rule, if set, names the checker of cli/internal/lab/rules that must report a violation. Whole
	// nodes run until it does.
	Rule string
	// Violates, if set, is the rule that a simulated cluster must violate: one of Package, or else
	// one with application.lua, timers.lua or routes.lua.
	Violates string
	// With is a second change, in another file, for a rule that is checked in two places. Only its
	// File, Old and New are used.
	With *Mutant
}

// lists holds all mutants, by the part of the system that they break.
var lists = [][]Mutant{
	damage, alarms,
	web,
	functions, providers,
	space,
	consensus, places, records, storage, service, machine, scenarios, language, flipped(),
	requests, health, streams, rules, applications, machines,
	backups,
	tables,
	operators,
	settings, tasks,
	nodeShares,
	routesPort,
	libraries,
	advice,
	timers,
	deliveries,
}

// wholeNodes is the package that runs whole nodes in virtual time.
const wholeNodes = "cli/internal/lab/whole"

// Time limits of one mutant.
const (
	buildLimit = 10 * time.Minute
	runLimit   = 10 * time.Minute
)

func main() {
	only := flag.String("run", "", "run only the mutants whose name matches this regular expression")
	seeds := flag.Int("seeds", 100, "the maximum number of simulated clusters for a mutant")
	compile := flag.Bool("compile", false, "compile the mutants and run no tests")
	flag.Parse()
	if err := run(*only, *seeds, *compile); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(only string, seeds int, compileOnly bool) error {
	chosen, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	mutants := slices.DeleteFunc(slices.Concat(lists...), func(m Mutant) bool {
		return !chosen.MatchString(m.Name)
	})
	if len(mutants) == 0 {
		return fmt.Errorf("no mutant has a name that matches %q", only)
	}
	if compileOnly {
		c, err := newTypeChecker(mutants)
		if err != nil {
			return err
		}
		return report(mutants, c.check)
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return report(mutants, func(m *Mutant) (string, error) { return m.catch(dir, seeds) })
}

// report checks each mutant, and prints a line for it.
func report(mutants []Mutant, check func(*Mutant) (string, error)) error {
	failed := 0
	for _, m := range mutants {
		began := time.Now()
		result, err := check(&m)
		if err != nil {
			failed++
			result = err.Error()
		}
		fmt.Printf("%s  %s  %s  %.0f s\n", m.Name, m.File, result, time.Since(began).Seconds())
	}
	if failed > 0 {
		return fmt.Errorf("%d failed the check", failed)
	}
	return nil
}

var (
	errStale    = errors.New("STALE: its source is not there exactly once")
	errSurvived = errors.New("SURVIVED")
	errLate     = errors.New("NOT CAUGHT IN TIME")
)

// catch builds the tests with the mutant, runs them, and returns what noticed the mutant.
func (m *Mutant) catch(dir string, seeds int) (string, error) {
	overlay, err := m.overlay(dir)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "sim.test")
	folder := m.folder()
	build := []string{"test", "-c", "-overlay", overlay, "-o", binary, "./" + folder}
	if out, err := output(".", buildLimit, "go", build...); err != nil {
		return "", fmt.Errorf("DOES NOT COMPILE: %s", out)
	}
	args := []string{"-test.run", "^TestUntilCaught$", "-sim.until", fmt.Sprint(seeds),
		"-sim.rule", m.Violates}
	if m.Test != "" {
		args = []string{"-test.run", "^" + strings.ReplaceAll(m.Test, "/", "$/^") + "$"}
	}
	if m.Rule != "" || m.Test == operated {
		args = []string{"-test.run", "^" + cmp.Or(m.Test, "TestSeeds") + "$",
			"-whole.seeds", fmt.Sprint(seeds), "-whole.until", m.Rule}
	}
	out, err := output(folder, runLimit, binary, args...)
	needsRule := m.Rule != "" || m.Violates != ""
	if err == nil || needsRule && !errors.Is(err, errLate) && !caughtLine.MatchString(out) {
		return "", errSurvived
	}
	if errors.Is(err, errLate) {
		return "", errLate
	}
	return verdict(m, out), nil
}

// folder returns the folder of the package whose tests must fail.
func (m *Mutant) folder() string {
	if m.Rule != "" {
		return filepath.FromSlash(wholeNodes)
	}
	return filepath.FromSlash(cmp.Or(m.Package, "plugins/sim"))
}

// sources returns the changed text of the mutant's files, by absolute path.
func (m *Mutant) sources() (map[string]string, error) {
	changed := map[string]string{}
	for piece := m; piece != nil; piece = piece.With {
		source, err := os.ReadFile(piece.File)
		if err != nil {
			return nil, err
		}
		path, err := filepath.Abs(piece.File)
		if err != nil {
			return nil, err
		}
		if strings.Count(string(source), piece.Old) != 1 || changed[path] != "" {
			return nil, errStale
		}
		changed[path] = strings.Replace(string(source), piece.Old, piece.New, 1)
	}
	return changed, nil
}

// overlay writes the changed files and the overlay file for the compiler, and returns its path.
func (m *Mutant) overlay(dir string) (string, error) {
	changed, err := m.sources()
	if err != nil {
		return "", err
	}
	broken := map[string]string{}
	for path, text := range changed {
		broken[path] = filepath.Join(dir, fmt.Sprintf("broken%d.go", len(broken)))
		if err := os.WriteFile(broken[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": broken})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, list, 0o600)
}

// output runs a command in a folder and returns its output. The error is errLate after the limit.
func output(folder string, limit time.Duration, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	command := exec.CommandContext(ctx, name, args...)
	command.Dir = folder
	out, err := command.CombinedOutput()
	if ctx.Err() != nil {
		err = errLate
	}
	return string(out), err
}

var caughtLine = regexp.MustCompile(`caught by (.*) after (\d+) seeds?`)

// verdict returns what noticed the mutant, according to the output of the tests.
func verdict(m *Mutant, out string) string {
	runs := strings.Count(out, "run ")
	switch found := caughtLine.FindStringSubmatch(out); {
	case m.Test != "":
		return m.Test
	case found != nil:
		return found[1] + ", " + found[2]
	case strings.Contains(out, "panic: test timed out"):
		return fmt.Sprintf("no end, %d", runs)
	case strings.Contains(out, "panic:"):
		return fmt.Sprintf("assertion, %d", runs)
	}
	return fmt.Sprintf("killed, %d", runs)
}
